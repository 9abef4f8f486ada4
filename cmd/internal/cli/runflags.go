package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps/lab"
)

// hostFlags are the flags of every command that reads hosts.
type hostFlags struct {
	loadFlags
	json        bool
	parallelism int
	timeout     time.Duration
	keep        time.Duration
	readTimeout time.Duration
	// noCache builds images without the cache. noPush keeps them out of registries. Only image build sets them.
	noCache, noPush bool
	// See run.Options for these.
	onlyImages bool
	release    images.Release
	// anyway opens a configuration in spite of errors. Only doctor and ssh set it.
	anyway bool
	bundle bundleFlag
	// imaginary puts new hosts that don't exist in the place of the declared ones. Only plan has this flag.
	imaginary bool
	// limit are the hosts of -limit. loginless says that the command uses no login of a cluster.
	limit     []string
	loginless bool
	// apart sends everything that a session says to the error stream; see objects.
	apart bool
}

// objects reports whether -json is set, for commands that write their own objects. Diagnostics and
// progress then go to the error stream.
func (h *hostFlags) objects() (asJSON bool) {
	asJSON = h.json
	h.json, h.apart = false, asJSON
	return asJSON
}

func (h *hostFlags) register(f *pflag.FlagSet) {
	h.loadFlags.register(f)
	f.BoolVar(&h.json, "json", false, "one JSON object per line")
	f.IntVar(&h.parallelism, "parallelism", 64, "work on at most `N` hosts at a time")
	f.DurationVar(&h.timeout, "timeout", 0, "stop the run after `DURATION`, such as 90s, 10m or 1h30m")
	f.DurationVar(&h.keep, "keep-connections", 0,
		"keep connections to hosts open for later commands, until idle for `DURATION`, such as 10m")
	f.DurationVar(&h.readTimeout, "read-timeout", 0,
		"wait `DURATION` for a host's facts (default 2m), and for each command that reads facts (default 30s)")
	bound(f, "read-timeout", true)
	bound(f, "parallelism", false)
	bound(f, "timeout", true)
	bound(f, "keep-connections", true)
}

// planFlags are the flags of commands that make a plan.
type planFlags struct {
	hostFlags
	targets          []string
	expand           bool
	allowUnreachable bool
	forget           []string
	rollback         bool
	allow            []string
	force, renew     bool
}

func (p *planFlags) register(f *pflag.FlagSet) {
	p.hostFlags.register(f)
	registerTarget(f, &p.targets)
	registerLimit(f, &p.limit)
	f.BoolVar(&p.expand, "expand", false, "show every resource with its operations")
	f.StringSliceVar(&p.forget, "forget", nil, "forget these `HOSTS`, which are no longer declared and gone permanently")
	registerUnreachable(f, &p.allowUnreachable)
}

func registerTarget(f *pflag.FlagSet, targets *[]string) {
	f.StringArrayVar(targets, "target", nil, "only the block, instance or resource with this `ADDRESS`, and its "+
		"dependencies; !ADDRESS excludes a target and its dependents; can be repeated")
}

func registerUnreachable(f *pflag.FlagSet, allow *bool) {
	f.BoolVar(allow, "allow-unreachable", false, "continue without unreachable hosts; groups count them as down")
}

func registerLimit(f *pflag.FlagSet, limit *[]string) {
	f.StringSliceVar(limit, "limit", nil, "only these `HOSTS`, names separated by commas; !NAME excludes a host")
}

// accept adds dangers, as -allow names them.
func (p *planFlags) accept(text string) error {
	if slices.Contains(strings.Split(text, ","), "unreachable") {
		return problem("Invalid flag value", "To continue without unreachable hosts, the flag is -allow-unreachable.")
	}
	words, err := plan.SplitConsents(text)
	if err != nil {
		return problem("Invalid flag value", "%s.", err)
	}
	for _, word := range words {
		if !slices.Contains(p.allow, word) {
			p.allow = append(p.allow, word)
		}
	}
	return nil
}

// registerChange adds the flags of the commands that plan a change of what runs.
func (p *planFlags) registerChange(f *pflag.FlagSet) {
	p.registerAllow(f)
	f.BoolVar(&p.rollback, "rollback", false, "roll back the last rollout: files, package versions and service states")
	f.BoolVar(&p.renew, "renew", false, "replace the keys and certificates that a CA has signed for the hosts")
	registerForce(f, &p.force)
}

func (p *planFlags) registerAllow(f *pflag.FlagSet) {
	f.Func("allow", "accept a `DANGER` for this run, or with DANGER:ADDRESS for one block or resource: "+
		"kills (kill tasks that can't be moved), "+
		"in-use (stop or remove something that is in use), "+
		"data-loss (delete data, or continue without it), "+
		"access (open, close or expose an address), "+
		"drops (drop a setting that the configuration lacks), "+
		"takeover (change what another tool or configuration made), "+
		"reruns (run commands again on a host that lost its ledger) or "+
		"shrink (remove many hosts that an inventory no longer lists)", p.accept)
}

func registerForce(f *pflag.FlagSet, force *bool) {
	f.BoolVar(force, "force", false, "cancel other deployments that lock an app, instead of waiting for them to finish")
}

// alone rejects flags that conflict with -rollback.
func (p *planFlags) alone(others map[string]bool) diag.List {
	if !p.rollback {
		return nil
	}
	others["-target"], others["-limit"], others["-forget"] = len(p.targets) > 0, len(p.limit) > 0, len(p.forget) > 0
	others["-renew"] = p.renew
	maps.DeleteFunc(others, func(_ string, set bool) bool { return !set })
	given := slices.Sorted(maps.Keys(others))
	if len(given) == 0 {
		return nil
	}
	return problem("Conflicting flags", "-rollback undoes the whole last rollout. Remove %s.", strings.Join(given, ", "))
}

// lockFlags are the flags of commands that take locks.
type lockFlags struct {
	lockTimeout time.Duration
	autoApprove bool
	dryRun      bool
}

func (l *lockFlags) register(f *pflag.FlagSet) {
	f.DurationVar(&l.lockTimeout, "lock-timeout", 0, "wait up to `DURATION` for locks of other runs, such as 30s or 5m")
	bound(f, "lock-timeout", true)
	f.BoolVar(&l.autoApprove, "auto-approve", false, "skip the confirmation prompt")
}

// registerDryRun is register for the commands whose plan the command plan can't show.
func (l *lockFlags) registerDryRun(f *pflag.FlagSet) {
	l.register(f)
	f.BoolVar(&l.dryRun, "dry-run", false, "only show the plan")
}

func (p *planFlags) options() plan.Options {
	return plan.Options{Parallelism: p.parallelism, Targets: p.targets, Limit: p.limit, Forget: p.forget,
		AllowUnreachable: p.allowUnreachable, Rollback: p.rollback, Allow: p.allow, Force: p.force, Renew: p.renew}
}

// session is a run.Session with the parts that commands use often.
type session struct {
	*run.Session
	res  *eval.Result
	view view.Run
	ctx  context.Context
	end  context.CancelFunc
}

// report shows diagnostics and returns their exit code.
func (s *session) report(ds diag.List) int {
	s.view.Diagnostics(ds)
	return exitCode(ds)
}

// namedHosts returns the hosts that arguments and -limit select together; nil without either.
func (s *session) namedHosts(args, limit []string) ([]string, diag.List) {
	if len(limit) == 0 {
		return args, s.Unknown(args)
	}
	return s.Limited(slices.Concat(args, limit))
}

// with opens a session, runs the body of a command in it, and returns the exit code.
func (a *app) with(ctx context.Context, h hostFlags, dir, operation string, body func(*session) int) int {
	s, code := a.open(ctx, h, dir, operation)
	if s == nil {
		return code
	}
	defer s.close()
	return body(s)
}

// open loads the configuration and prepares the connections to its hosts. If that fails, it shows
// the errors and returns a nil session and the exit code.
func (a *app) open(ctx context.Context, h hostFlags, dir, operation string) (s *session, code int) {
	ctx, end := withTimeout(ctx, h.timeout)
	from, ds := a.useBundle(h.bundle.file)
	if ds != nil {
		end()
		return nil, a.fail(ds)
	}
	o := a.sessionOptions(ctx, h, dir)
	o.Bundle = from
	if lone := loneDockerfile(dir); lone != "" && strings.HasPrefix(operation, "image ") {
		o.Files = impliedFiles(dir, lone)
	}
	o.View = func(res *eval.Result) view.Run {
		a.hide(res)
		return a.newView(h, sourcesOf(res), operation)
	}
	r, ds := run.Open(ctx, o)
	if r == nil {
		end()
		return nil, exitCode(ds)
	}
	if !h.loginless && !strings.HasPrefix(operation, "image ") {
		if ds = append(ds, r.TakeSeeds(ctx, h.limit)...); ds.HasErrors() && !h.anyway {
			r.Close()
			end()
			return nil, exitCode(ds)
		}
	}
	s = &session{Session: r, ctx: ctx, end: func() {
		end()
		if from != nil {
			from.Close()
		}
	}}
	s.renew()
	return s, exitCode(ds)
}

// sessionOptions are the options of a session on dir, except its view.
func (a *app) sessionOptions(ctx context.Context, h hostFlags, dir string) run.Options {
	o := run.Options{Options: a.evaluation(ctx, h.loadFlags, dir), Hosts: a.Hosts, Env: a.env, Signals: a.int,
		Program: buildName(), NoCache: h.noCache, NoPush: h.noPush, Anyway: h.anyway,
		OnlyImages: h.onlyImages, Release: h.release}
	o.Keep, o.ReadTimeout = h.keep, h.readTimeout
	if h.imaginary {
		o.Imagine()
	} else if s := lab.Of(dir); s != nil {
		a.err.Println(fmt.Sprintf("A lab stands in for the hosts. To end that: clusterform lab down -name=%s", s.Name))
	}
	if h.input && !h.json && a.interactive() {
		o.Ask = a.ask
	}
	return o
}

func (a *app) newView(h hostFlags, src view.Sources, operation string) view.Run {
	if h.json {
		return view.NewJSON(a.out, src, version, operation)
	}
	out := a.out
	if h.apart {
		out = a.err
	}
	return a.human(out, src)
}

// formVariable set to "resources" makes plans list their resources instead of the overview.
const formVariable = "CLUSTERFORM_PLAN"

func (a *app) human(out *view.Stream, src view.Sources) *view.Human {
	h := view.NewHuman(out, a.err, src)
	h.Resources = a.env(formVariable) == "resources"
	return h
}

// renew updates the session after images were built, which evaluates the configuration again.
func (s *session) renew() {
	s.res, s.view = s.Config(), s.View()
}

func (s *session) close() {
	s.Close()
	s.end()
}
