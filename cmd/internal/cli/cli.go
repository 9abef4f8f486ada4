// Package cli is the command line: one file per command, each of which turns
// flags into options, makes one call, and ends with an exit code.
//
// It owns the flags, their help, the mapping from what went wrong to exit codes
// (exit.go) and prompts. What a command does with a configuration and its hosts is in
// package run: an if about those belongs there, into plan or a provider. Nothing
// imports it but cmd/clusterform. Start reading at Main, then plan.go and
// apply.go.
package cli

import (
	"context"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/clusterform/clusterform/cmd/internal/configtest"
	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/fetch"
	"github.com/clusterform/clusterform/hcl/from"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// World is everything a run gets from its process.
type World struct {
	Args    []string // without the name of the program
	Stdin   io.Reader
	Stdout  io.Writer
	Stderr  io.Writer
	Environ []string
	// Signals delivers requests to stop: the first one lets running steps finish, the second one
	// aborts the run.
	Signals <-chan os.Signal
	// Hosts makes the lanes of a configuration's hosts.
	Hosts func(*eval.Result, run.HostOptions) (run.Hosts, diag.List)
	// Machines makes the hosts of tests; nil makes lab hosts.
	Machines configtest.Maker
	// Lookup gives the IPv4 addresses of a host's name.
	Lookup func(ctx context.Context, name string) ([]netip.Addr, error)
}

// app is one run of the program.
type app struct {
	World
	secrets  *secret.Set
	out, err *view.Stream
	noColor  bool
	chdir    string
	cwd      string // before -chdir, "" without it
	dir      string // of the configuration; see inDirectory
	version  bool
	int      *run.Signals
	code     int
	editor   *term.Terminal // of the console
	modules  *fetch.Store
	sources  *from.Reader
	answers  map[string]string // to questions for variables
}

// Main runs the command line and returns the exit code.
func Main(ctx context.Context, w World) int {
	a := &app{World: w, secrets: &secret.Set{}, answers: map[string]string{}, dir: "."}
	a.out, a.err = view.NewStreams(w.Stdout, w.Stderr)
	a.prepare(a.out, w.Stdout)
	a.prepare(a.err, w.Stderr)
	ctx, closeLog, ds := a.debugging(ctx)
	if ds != nil {
		return a.fail(ds)
	}
	defer closeLog()
	ctx, a.int = run.Listen(ctx, w.Signals, a.remark)
	defer a.int.Close()
	a.modules, a.sources = a.moduleCache(), &from.Reader{Environ: w.Environ}
	if completing(w.Args) {
		return a.complete(ctx)
	}
	root := a.root()
	root.SetArgs(normalize(w.Args))
	if err := root.ExecuteContext(ctx); err != nil {
		return a.usageError(err)
	}
	return a.code
}

// prepare sets up a stream for the terminal that it writes to, if any.
func (a *app) prepare(s *view.Stream, w io.Writer) {
	s.Secrets = a.secrets
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return
	}
	s.TTY = a.env("TERM") != "dumb"
	s.Color = s.TTY && a.env("NO_COLOR") == ""
	s.Columns = func() int {
		width, _, _ := term.GetSize(int(f.Fd()))
		return max(width, 0)
	}
	s.Lent = func() bool {
		front, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP)
		return err == nil && front != unix.Getpgrp()
	}
}

// env returns a variable of the environment, "" when it is not set.
func (a *app) env(name string) string {
	for _, v := range slices.Backward(a.Environ) {
		if k, v, ok := strings.Cut(v, "="); ok && k == name {
			return v
		}
	}
	return ""
}

// interactive reports whether a person can answer a question.
func (a *app) interactive() bool {
	f, ok := a.Stdin.(*os.File)
	return ok && term.IsTerminal(int(f.Fd())) && a.err.TTY
}

func (a *app) remark(text string) { a.err.Println(text) }

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "clusterform",
		Short: "Manages clusters, their apps and minimal images from HCL files",
		Long: `clusterform creates clusters and minimal container images from a directory of HCL files.
It installs, adopts, upgrades and backs up Apache Mesos, Docker Swarm and Kubernetes over
SSH, runs apps and jobs on them, and moves these workloads from Mesos to the other two.
plan reads the hosts and shows what would change, and in which order; apply runs the plan.

CLUSTERFORM_DEBUG=FILE logs each connection, command and request, with its time.`,
		Example: `  clusterform init -from=production prod            start from an example
  clusterform adopt -host='m[1-3]' -host=a1 prod    start from a running cluster
  clusterform plan prod                             show what would change
  clusterform apply prod                            change it
  clusterform apply -rollback prod                  roll back the last change
  clusterform -chdir=prod image build               build and test its images`,
		Annotations:       map[string]string{},
		Args:              cobra.ArbitraryArgs,
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.RunE = a.run(func(_ context.Context, args []string) int {
		if a.version {
			return a.printVersion(false)
		}
		if len(args) > 0 {
			return a.unknownCommand(root, args[0])
		}
		a.help(root, a.err)
		return exitError
	})
	root.Flags().BoolVar(&a.version, "version", false, "same as the version command")
	root.PersistentFlags().StringVar(&a.chdir, "chdir", "", "change to `DIR` first")
	root.PersistentFlags().BoolVar(&a.noColor, "no-color", false, "disable colours (like the variable NO_COLOR)")
	for _, g := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Every day", []*cobra.Command{a.planCommand(), a.applyCommand(), a.statusCommand(), a.logsCommand(),
			a.validateCommand(), a.appCommand(), a.jobCommand(), a.imageCommand()}},
		{"Getting started", []*cobra.Command{a.initCommand(), a.adoptCommand(), a.labCommand()}},
		{"Inspecting", []*cobra.Command{a.doctorCommand(), a.driftCommand(), a.historyCommand(),
			a.inDirectory(a.outputCommand()), a.inDirectory(a.loginsCommand()), a.showCommand(),
			a.inDirectory(a.verifyCommand()), a.sshCommand()}},
		{"Maintenance", []*cobra.Command{a.patchCommand(), a.rebootCommand(), a.drainCommand(), a.undrainCommand(),
			a.execCommand(), a.backupCommand(), a.restoreCommand(), a.lockCommand(), a.mesosCommand(),
			a.destroyCommand()}},
		{"Configuration", []*cobra.Command{a.fmtCommand(), a.testCommand(), a.consoleCommand(), a.graphCommand(),
			a.bundleCommand()}},
		{"Other", []*cobra.Command{a.schemaCommand(), a.lspCommand(), a.completionCommand(), a.versionCommand()}},
	} {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title})
		for _, c := range g.commands {
			c.GroupID = g.title
			root.Annotations[g.title] += " " + c.Name() // cobra keeps only the order of the alphabet
		}
		root.AddCommand(g.commands...)
	}
	root.SetHelpCommand(a.helpCommand(root))
	root.SetHelpFunc(func(c *cobra.Command, _ []string) { a.help(c, a.out) })
	root.SetUsageFunc(func(c *cobra.Command) error { a.help(c, a.err); return nil })
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error { return diag.List{flagProblem(c, err)} })
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	a.complement(root)
	return root
}

// run wraps the body of a command: global flags first, then the exit code.
func (a *app) run(body func(context.Context, []string) int) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		if a.noColor {
			a.out.Color, a.err.Color = false, false
		}
		if a.chdir != "" {
			a.cwd, _ = os.Getwd()
			if err := os.Chdir(a.chdir); err != nil {
				a.code = a.fail(problem("Directory cannot be used", "-chdir=%s: %s.", a.chdir, reason(err)))
				return nil
			}
		}
		a.code = body(c.Context(), args)
		return nil
	}
}
