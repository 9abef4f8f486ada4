package linux

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
)

// harmlessVerbs leave the process of a service running. Every other verb counts as one that doesn't. They are from
// systemctl(1), service(8) and invoke-rc.d(8).
var harmlessVerbs = strings.Fields(`start reload status show cat help is-active is-enabled is-failed
	list-units list-unit-files list-dependencies list-jobs list-sockets list-timers
	enable disable reenable preset mask unmask link revert edit add-wants add-requires
	daemon-reload reset-failed set-property thaw configtest`)

// harmfulNow are the harmless verbs that may end a process with --now.
var harmfulNow = []string{"disable", "reenable", "preset", "mask"}

// valuedOptions are the options of systemctl whose value may be the next word.
var valuedOptions = strings.Fields(`-s --signal --kill-whom --kill-who -p -P --property -t --type --state
	-n --lines -o --output --job-mode -H --host -M --machine`)

var (
	shellComment = lazy.Compile(`(?m)(^|\s)#.*`)
	// unquote also joins continued lines.
	unquote = strings.NewReplacer("\\\n", " ", `\`, "", `"`, "", "'", "")

	// systemctlCall captures the arguments.
	systemctlCall = lazy.Compile("\\bsystemctl[ \t]+([^;&|<>)`\n]+)")
	// initCall captures the service, the verb, and the start of a further word, which only a sentence would have.
	initCall = lazy.Compile(`(?:(?:^|[^\w.-])service +|\binvoke-rc\.d +|/etc/init\.d/)` +
		`(\S+) +([a-z][a-z-]*)( +[a-z])?`)
	// withVariable captures the name of a variable, and the text around it.
	withVariable = lazy.Compile(`^([^$]*)\$\{?(\w+)\}?([^$]*)$`)
	// literalUnit matches names and patterns. It leaves out variables and templates.
	literalUnit = lazy.Compile(`^[\w*?[][\w.:*?[\]-]*(@[\w*?[][\w.:*?[\]-]*)?$`)
)

// stoppedByScript returns the literal names and patterns of the services that a script may stop or restart. If it takes
// a name from a variable, these include all values that it gives to that.
func stoppedByScript(script string) (names []string) {
	script = unquote.Replace(shellComment.ReplaceAllString(script, ""))
	for _, call := range systemctlCall.FindAllStringSubmatch(script, -1) {
		names = append(names, stoppedBySystemctl(strings.Fields(call[1]))...)
	}
	for _, call := range initCall.FindAllStringSubmatch(script, -1) {
		if name, verb, further := call[1], call[2], call[3]; further == "" && !slices.Contains(harmlessVerbs, verb) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		names = append(names, valuesOf(name, script)...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return !literalUnit.MatchString(name) })
}

// ScriptStops reports whether a script may stop or restart a service, also through its socket. It resolves no aliases.
func ScriptStops(script, service string) bool {
	return slices.ContainsFunc(stoppedByScript(script), func(name string) bool {
		return name == service || name == service+".socket" || matchesUnit(name, service)
	})
}

// valuesOf returns what a word with one variable stands for, by the loops and assignments of a script.
func valuesOf(word, script string) (values []string) {
	parts := withVariable.FindStringSubmatch(word)
	if parts == nil {
		return nil
	}
	given := regexp.MustCompile(`\bfor ` + parts[2] + ` in ([^;\n]*)|\b` + parts[2] + `=([^\s;]*)`)
	for _, found := range given.FindAllStringSubmatch(script, -1) {
		for value := range strings.FieldsSeq(found[1] + found[2]) {
			values = append(values, parts[1]+value+parts[3])
		}
	}
	return values
}

func stoppedBySystemctl(args []string) []string {
	var words []string // the verb and the units
	for i, arg := range args {
		if isValue := i > 0 && slices.Contains(valuedOptions, args[i-1]); !isValue && !strings.HasPrefix(arg, "-") {
			words = append(words, arg)
		}
	}
	if len(words) == 0 {
		return nil
	}
	verb, now := words[0], slices.Contains(args, "--now")
	if !slices.Contains(harmlessVerbs, verb) || now && slices.Contains(harmfulNow, verb) {
		return words[1:]
	}
	return nil
}

func isPattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// matchesUnit reports whether a pattern of systemctl covers a service.
func matchesUnit(pattern, service string) bool {
	matches, _ := path.Match(pattern, service+".service")
	return matches
}
