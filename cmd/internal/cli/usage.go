package cli

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// normalize adds a second dash to flags that have only one, because pflag requires two: -out and
// --out are the same. No flag of clusterform has a one-letter name but -h. Arguments after -- or
// after the host of lab ssh belong to another command and stay unchanged.
func normalize(args []string) []string {
	out := make([]string, 0, len(args))
	foreign := -1 // position after which words are not ours, once known
	for i, arg := range args {
		if foreign >= 0 && i > foreign || arg == "--" {
			return append(out, args[i:]...)
		}
		dashed := strings.HasPrefix(arg, "-")
		if i >= 2 && !dashed && foreign < 0 && sshBefore(args[:i]) {
			foreign = i
		}
		if dashed && !strings.HasPrefix(arg, "--") && len(arg) > 2 {
			arg = "-" + arg
		}
		out = append(out, arg)
	}
	return out
}

// sshBefore reports whether the words end in "lab ssh" and flags.
func sshBefore(words []string) bool {
	for i := 1; i < len(words); i++ {
		if words[i-1] == "lab" && words[i] == "ssh" {
			return true
		}
	}
	return false
}

// usageError shows what is wrong with the command line.
func (a *app) usageError(err error) int {
	if ds, ok := errors.AsType[diag.List](err); ok {
		return a.fail(ds)
	}
	return a.fail(problem("Wrong command line", "%s", run.Sentence(err)))
}

func flagProblem(c *cobra.Command, err error) diag.Diagnostic {
	path := c.CommandPath()
	hint := "\n\nAll flags: " + path + " -help"
	var unknown *pflag.NotExistError
	var missing *pflag.ValueRequiredError
	var invalid *pflag.InvalidValueError
	var explained diag.List
	switch {
	case errors.As(err, &explained):
		explained[0].Detail += hint
		return explained[0]
	case errors.As(err, &unknown):
		name := unknown.GetSpecifiedName()
		if s := unknown.GetSpecifiedShortnames(); s != "" {
			name = s
		}
		d := diag.Diagnostic{Summary: "Unknown flag", Detail: path + " has no flag -" + name + "."}
		if remedy := habit("-" + name); remedy != "" && slices.Contains(likeTerraform, path) {
			d.Detail += " " + remedy
		} else if near := diag.Suggest(name, flagForms(c)); near != "" {
			d.Detail += " Did you mean -" + near + "?"
		}
		d.Detail += hint
		return d
	case errors.As(err, &missing):
		value, _ := pflag.UnquoteUsage(missing.GetFlag())
		return diag.Diagnostic{Summary: "Flag without its value", Detail: "-" + missing.GetSpecifiedName() + " needs a value: -" + missing.GetSpecifiedName() + "=" + value + "." + hint}
	case errors.As(err, &invalid):
		f := invalid.GetFlag()
		value, usage := pflag.UnquoteUsage(f)
		return diag.Diagnostic{Summary: "Invalid flag value", Detail: "-" + f.Name + " does not take \"" + invalid.GetValue() + "\". It takes " + value + ": " + usage + "." + hint}
	}
	return diag.Diagnostic{Summary: "Wrong command line", Detail: run.Sentence(err) + hint}
}

// bound rejects negative values of a flag, and 0 unless zero is set.
func bound(f *pflag.FlagSet, name string, zero bool) {
	fl := f.Lookup(name)
	fl.Value = bounded{fl.Value, zero}
}

type bounded struct {
	pflag.Value
	zero bool
}

var errOutOfBounds = errors.New("out of bounds")

func (b bounded) Set(text string) error {
	if strings.HasPrefix(text, "-") || text == "0" && !b.zero {
		return errOutOfBounds
	}
	return b.Value.Set(text)
}

// flagForms returns the names of the flags of a command, and -allow with each of its values.
func flagForms(c *cobra.Command) []string {
	var names []string
	add := func(f *pflag.Flag) { names = append(names, f.Name) }
	c.Flags().VisitAll(add)
	c.InheritedFlags().VisitAll(add)
	if c.Flags().Lookup("allow") != nil {
		names = append(names, prefixed("allow=", plan.Dangers())...)
	}
	return names
}

// likeTerraform are the commands that get the flags of Terraform out of habit.
var likeTerraform = []string{"clusterform init", "clusterform validate", "clusterform plan", "clusterform apply",
	"clusterform destroy"}

// habit returns the hint for a word that isn't a command or a flag here; "" if there is none.
func habit(word string) string { return habits[cmp.Or(synonyms[word], word)] }

// habits maps commands and flags of Terraform and other tools to their equivalents here.
var habits = map[string]string{
	"import":       "Blocks adopt what is already on the host: declare it, and plan shows the differences. For a whole cluster, clusterform adopt writes the configuration.",
	"refresh":      "Every plan reads the hosts again. To see what changed since the last apply: clusterform drift",
	"force-unlock": "To see who holds a lock: clusterform lock status. To release it: clusterform lock break HOST",
	"workspace":    "Use a directory or a variables file for each environment: clusterform plan -var-file=prod.cfvars.hcl",
	"state":        "There is no state file: every plan reads the hosts. To see what changed since the last apply: clusterform drift",
	"taint":        "Change the block, or the host: plan shows every difference.",
	"get":          "Every command downloads missing modules.",
	"providers":    "All providers are built in.",
	"restart": "To replace the tasks of an app: clusterform app restart NAME. " +
		"To restart a daemon: clusterform reboot -daemon=SERVICE -limit=HOST",
	"rollback": "To undo the last change: clusterform apply -rollback. For one app: clusterform app rollback NAME",
	"kill":     "To replace one task: clusterform app restart NAME -task=ID",
	"stop":     "To stop an app: clusterform app scale NAME 0. To stop a run of a job: clusterform job stop NAME",
	"describe": "To look at an app, a job or a host: clusterform status NAME",
	"explain":  "To read about a block or an attribute: clusterform schema mesos.agents",
	"deploy":   "Change the configuration, and run clusterform apply.",
	"docs":     "The manual is in the directory docs of the source, and every command has -help.",
	"maintenance": "To move the tasks off a host: clusterform drain HOST -reason=TEXT. To end that: clusterform " +
		"undrain HOST. To update or reboot hosts one by one: clusterform patch, clusterform reboot",
	"uncordon": "To let a drained host take tasks again: clusterform undrain HOST",
	"lint":     "To check the files: clusterform validate",
	"check": "To check the files: clusterform validate. The hosts: clusterform doctor. " +
		"A running cluster: clusterform status",
	"examples": "To start from an example: clusterform init -from=NAME DIR. clusterform init -help lists the names.",
	"hosts":    "To list the hosts: clusterform status. To look at one: clusterform status HOST",
	"shell":    "To log in to a host: clusterform ssh HOST. For a task of an app: clusterform app exec NAME -- sh",
	"diff":     "To see what would change: clusterform plan. To compare two images: clusterform image diff",
	"cert": "clusterform status warns of certificates that expire soon. To replace them: clusterform apply -renew. " +
		"To print the CAs: clusterform logins -ca",
	"reset": "To undo the last change: clusterform apply -rollback. To remove everything: clusterform destroy",

	"-lock":         "Commands that change hosts always take locks, and others never do. Remove the flag.",
	"-lock-timeout": "It takes no locks. Remove the flag.",
	"-refresh":      "There is no state file, so every plan reads the hosts. To read fewer: -limit=HOSTS",
	"-refresh-only": "There is no state to refresh. To see what changed since the last apply: clusterform drift",
	"-replace": "To replace the tasks of an app: clusterform app restart NAME. " +
		"To restart a daemon: clusterform reboot -daemon=SERVICE -limit=HOST",
	"-exclude":          "To leave out a block: -target='!ADDRESS'. To leave out a host: -limit='!HOST'",
	"-compact-warnings": "Warnings have only one form. Remove the flag.",
	"-upgrade": "All providers are built in. To upgrade a module or a cluster, change its source or its version " +
		"in the configuration.",
	"-backend": "There is no state file, and no backend to set up. Remove the flag.",
}

// synonyms maps further words to those of habits.
var synonyms = map[string]string{"undo": "rollback", "revert": "rollback", "redeploy": "restart", "inspect": "describe",
	"ps": "describe", "top": "describe", "tasks": "describe", "upgrade": "deploy", "update": "deploy", "doc": "explain",
	"cordon": "maintenance", "example": "examples", "host": "hosts", "nodes": "hosts", "certs": "cert",
	"-backend-config": "-backend", "-reconfigure": "-backend", "-migrate-state": "-backend", "-state": "-backend"}

// commandsNamed returns the commands with a name, at any depth.
func commandsNamed(c *cobra.Command, name string) (paths []string) {
	for _, sub := range c.Commands() {
		if sub.Name() == name && !sub.Hidden {
			paths = append(paths, sub.CommandPath())
		}
		paths = append(paths, commandsNamed(sub, name)...)
	}
	return paths
}

// unknownCommand says which command was meant.
func (a *app) unknownCommand(parent *cobra.Command, name string) int {
	var known []string
	for _, c := range parent.Commands() {
		known = append(known, c.Name())
	}
	detail := parent.CommandPath() + " has no command \"" + name + "\"."
	remedy, elsewhere := habit(name), commandsNamed(parent.Root(), name)
	switch {
	case remedy != "" && (!parent.HasParent() || parent.Name() == "app"):
		detail += " " + remedy
	case elsewhere != nil:
		detail += " Did you mean " + strings.Join(elsewhere, " or ") + "?"
	default:
		detail += diag.DidYouMean(name, known)
	}
	return a.fail(diag.List{{Summary: "Unknown command", Detail: detail + "\n\nAll commands: " + parent.CommandPath() + " -help"}})
}

// args accepts between least and most arguments; names are as in the usage line.
func argsBetween(least, most int, what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		wrong := func(detail string) error {
			return problem("Wrong arguments", "%s %s\n\nUsage: %s", c.CommandPath(), detail, useLine(c))
		}
		switch {
		case len(args) < least:
			return wrong("needs " + what + ".")
		case len(args) > most && most == 0:
			return wrong("accepts no argument, but got \"" + args[0] + "\".")
		case len(args) > most:
			return wrong("takes " + what + ", but got one more argument: \"" + args[most] + "\".")
		}
		return nil
	}
}
