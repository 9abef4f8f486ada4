package cli

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/fetch"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/all"
)

// loadFlags are the flags of every command that evaluates a configuration.
type loadFlags struct {
	vars  []eval.Var
	input bool
	// prompt, if set, gives the values of missing variables, and the user isn't asked.
	prompt func(name, description string, sensitive bool) (string, error)
	// missing accepts required variables without a value.
	missing bool
	// offline runs no program for the value of a variable.
	offline bool
	// names stands in for the resolver; nil asks it.
	names run.StandIns
	// reads says that the command needs no secrets except logins.
	reads bool
	// hostsOnly says that it needs no secrets except the logins to hosts.
	hostsOnly bool
	// empty accepts a directory without a configuration.
	empty bool
	// values is eval.Options.Values.
	values bool
}

func (l *loadFlags) register(f *pflag.FlagSet) {
	// Both go into one list, since their order counts.
	f.Func("var", "set a variable: `NAME=VALUE`; can be repeated", func(text string) error {
		name, value, ok := strings.Cut(text, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			return errors.New("a variable is set as NAME=VALUE")
		}
		l.vars = append(l.vars, eval.Var{Name: name, Value: value})
		return nil
	})
	const fileUsage = "read variables from `FILE` in HCL, JSON or YAML; the last -var or -var-file wins"
	f.Func("var-file", fileUsage, func(file string) error {
		l.vars = append(l.vars, eval.Var{File: file})
		return nil
	})
	f.BoolVar(&l.input, "input", true, "never prompt, even on a terminal")
}

// evaluation says what to evaluate.
func (a *app) evaluation(ctx context.Context, l loadFlags, dir string) eval.Options {
	o := eval.Options{Dir: dir, Cwd: a.cwd, Providers: all.Providers(), Vars: l.vars, Version: version, Environ: a.Environ, AllowMissing: l.missing, Empty: l.empty}
	o.Values, o.Placement = l.values, inLab(dir)
	o.Fetch = func(s fetch.Source) (fetch.Tree, diag.List) { return a.modules.Fetch(ctx, s) }
	o.Read = func(f *config.From, dir string) (cty.Value, diag.List) {
		return a.sources.Read(ctx, f, dir, l.offline || completing(a.Args))
	}
	if l.reads {
		o.Logins = run.Logins
	} else if l.hostsOnly {
		o.Logins = func(*plan.Desired) []string { return nil }
	}
	if l.names != nil {
		o.Lookup = l.names.Lookup
	} else if !completing(a.Args) { // completions must not wait for DNS
		o.Lookup = a.lookup(ctx)
	}
	switch {
	case l.missing:
	case l.prompt != nil:
		o.Prompt = l.prompt
	case l.input && a.interactive():
		o.Prompt = func(name, description string, sensitive bool) (string, error) {
			return a.askVariable(ctx, name, description, sensitive)
		}
	}
	return o
}

// load evaluates the configuration in dir, for commands that reach no host.
func (a *app) load(ctx context.Context, l loadFlags, dir string, console bool) (*eval.Result, diag.List) {
	o := a.evaluation(ctx, l, dir)
	o.Values, o.Empty = console, console
	res, ds := run.Load(ctx, o)
	a.hide(res)
	return res, slices.DeleteFunc(ds, l.names.Concern)
}

// loaded is load for commands that end if the configuration has errors. It shows the diagnostics.
func (a *app) loaded(ctx context.Context, l loadFlags, dir string, console bool) (res *eval.Result, code int) {
	res, ds := a.load(ctx, l, dir, console)
	a.err.PrintDiagnostics(ds, sourcesOf(res))
	return res, exitCode(ds)
}

// hide redacts the secrets of a configuration in all output from here on.
func (a *app) hide(res *eval.Result) {
	a.secrets = res.Secrets
	a.out.SetSecrets(res.Secrets)
	a.err.SetSecrets(res.Secrets)
}

func dirOf(args []string) string {
	if len(args) > 0 {
		return args[0]
	}
	return "."
}

// argument is an optional argument, "" if it isn't given.
func argument(args []string, i int) string {
	if i < len(args) {
		return args[i]
	}
	return ""
}
