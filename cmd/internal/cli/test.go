package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/configtest"
	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/lab"
)

type testFlags struct {
	loadFlags
	vm                  vmFlags
	json, verbose, keep bool
	junit               string
	filter              []string
}

func (a *app) testCommand() *cobra.Command {
	var f testFlags
	c := &cobra.Command{Use: "test [DIR]", Short: "Runs the tests of a configuration on throw-away hosts",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Runs the *.cftest.hcl files beside a configuration, one after the other. Each file gets
new lab hosts with the names of the configuration's hosts, which are removed in the
end: this needs Linux and root, as lab up does. Files whose runs only plan need no
hosts and run anywhere.

The runs of a file build on each other: after one that fails, the rest is skipped.
The exit code is 1 if a test fails.`,
		Example: `  clusterform test
  clusterform test -filter=web                 web.cftest.hcl
  clusterform test -filter="after a reboot"    a run, and those before it in its file
  clusterform test -vm                         on virtual machines, not containers
  clusterform test -keep                       leave the hosts to look around
  clusterform test -junit-xml=report.xml       for build servers`}
	f.register(c.Flags())
	f.vm.register(c.Flags())
	c.Flags().BoolVar(&f.json, "json", false, "one JSON object per line")
	c.Flags().BoolVar(&f.verbose, "verbose", false, "show the plan and the progress of each run")
	c.Flags().BoolVar(&f.keep, "keep", false, "leave the hosts, and show how to log in and how to remove them")
	c.Flags().StringVar(&f.junit, "junit-xml", "", "also write the results to `FILE` as JUnit XML")
	c.Flags().StringArrayVar(&f.filter, "filter", nil, "only the test file with this `NAME`, or the run and those before it; can be repeated")
	c.RunE = a.run(func(ctx context.Context, args []string) int { return a.test(ctx, f, dirOf(args)) })
	return c
}

// slowdown is about how much longer programs take on virtual machines without KVM.
const slowdown = 10

func (a *app) test(ctx context.Context, f testFlags, dir string) int {
	files, ds := configtest.Files(dir, f.filter)
	if len(files) == 0 && !ds.HasErrors() {
		ds = problem("No tests", "There are no *.cftest.hcl files in %s. To write one, see docs/operate/testing.md, or start from an example: clusterform init -from=development DIR", dir)
	}
	if ds.HasErrors() {
		a.err.PrintDiagnostics(ds, configtest.Sources(files))
		return exitCode(ds)
	}
	hosts := lab.Spec{InstallTools: true}
	if ds := f.vm.of(&hosts); ds.HasErrors() {
		return a.fail(ds)
	}
	if hosts.VM && !lab.HasKVM() {
		for _, file := range files {
			for _, r := range file.Runs {
				r.Timeout *= slowdown
			}
		}
	}
	human := view.NewTestsHuman(a.out)
	human.Verbose = f.verbose
	var v view.Tests = human
	if f.json {
		v = view.NewTestsJSON(a.out, version)
	}
	report := &view.TestsJUnit{Tests: v, Redact: func(text string) string { return a.secrets.Redact(text) }}
	t := configtest.Tests{View: report, Keep: f.keep, Make: a.makeHosts(v, hosts),
		Options: run.Options{Options: a.evaluation(ctx, f.loadFlags, dir), Hosts: a.Hosts, Env: a.env, Signals: a.int}}
	t.Options.View = func(res *eval.Result) view.Run {
		a.hide(res)
		if f.verbose && !f.json {
			return a.human(a.out, sourcesOf(res))
		}
		return view.NewHuman(view.NewStream(io.Discard), view.NewStream(io.Discard), sourcesOf(res))
	}
	good := t.Run(ctx, files)
	if f.junit != "" {
		if err := replaceFile(f.junit, report.XML(), 0o644); err != nil {
			return a.fail(fileProblem(f.junit, "Report cannot be written", err))
		}
	}
	switch {
	case t.Interrupted:
		return exitInterrupted
	case !good:
		return exitError
	}
	return exitOK
}

// checkTests finds mistakes in the test files of a directory.
func (a *app) checkTests(ctx context.Context, l loadFlags, dir string) (diag.List, view.Sources) {
	files, ds := configtest.Files(dir, nil)
	if ds.HasErrors() {
		return ds, configtest.Sources(files)
	}
	t := configtest.Tests{Options: run.Options{Options: a.evaluation(ctx, l, dir)}}
	return t.Check(ctx, files)
}

// makeHosts makes lab hosts for a test, in a lab like spec.
func (a *app) makeHosts(v view.Tests, spec lab.Spec) func(context.Context, []configtest.Machine) (*configtest.Machines, error) {
	if a.Machines != nil {
		return a.Machines
	}
	made := 0
	return func(ctx context.Context, hosts []configtest.Machine) (*configtest.Machines, error) {
		made++
		// The process id keeps the labs of parallel runs apart.
		spec := spec
		spec.Name = fmt.Sprintf("test-%d-%d", os.Getpid(), made)
		for _, h := range hosts {
			spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: h.Name, Containers: h.Engine, Kubelet: h.Kubelet})
		}
		s, err := lab.Up(ctx, spec, func(e lab.Event) {
			v.Running("hosts", strings.TrimSpace(e.Host+" "+e.Detail))
		})
		if s == nil { // nothing was made, perhaps because this machine can't run labs
			if ds := lab.Preflight(spec); ds.HasErrors() {
				for i, d := range ds {
					ds[i].Detail = strings.TrimSuffix(d.Detail, lab.Instead) + "Test files whose runs all have command = plan need no hosts and run anywhere."
				}
				return nil, ds
			}
		}
		m := &configtest.Machines{Remove: func(ctx context.Context) error {
			return lab.Down(ctx, spec.Name, lab.DownOptions{}, nil)
		}}
		if s != nil {
			m.Address = func(host string) string {
				h, _ := s.Host(host)
				return h.Address.String()
			}
			m.SSH = labLogin(s)
			m.Kept = "\nThe hosts were kept." + strings.TrimRight(view.LabReady(labState(s, nil)), "\n")
		}
		return m, err
	}
}

// labLogin is the way to the hosts of a lab.
func labLogin(s *lab.State) (c providers.SSH) {
	c.User.V, c.User.Set = lab.UserOps, true
	c.Sudo.V, c.Sudo.Set = true, true
	c.Identity.V, c.Identity.Set = providers.StringList{s.IdentityFile}, true
	c.KnownHosts.V, c.KnownHosts.Set = providers.StringList{s.KnownHosts}, true
	c.ConfigFile.V, c.ConfigFile.Set = "none", true
	return c
}
