// Package apptest holds a platform to the contract of package app. Run takes an app and a job through
// their lives with the real planner, on any platform that it can reach: one in memory (Memory), a
// stand-in, or a real one. It is for tests only. Start reading at Run, then cases.go.
package apptest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// Target is a platform that already runs. The suite changes only its own app and job, both named
// apptest, and keeps their ledger under that name.
type Target struct {
	// Providers returns new providers for each evaluation.
	Providers func() []providers.Provider
	// Config declares the hosts and the platforms, without a clusterform block. It is never applied.
	Config string
	// Apps and Jobs are the addresses of the platforms; "" skips their cases. Second is another
	// platform for apps, of any kind; without it, the app moves to another name.
	Apps, Second, Jobs string
	// Settings are added to the app and the job, such as an image that has sh.
	Settings string
	// Slow gives a broken version a minute to start a task, and health checks more time than their
	// interval. Container engines need that on a busy machine.
	Slow bool
	// NoHosts says that the platform has no host for tasks. The app then has no instances, except in a broken
	// version, and the cases that need a running task are left out.
	NoHosts bool
	// Forgets says that the platform deletes the tasks of a version that was rolled back, with their output.
	Forgets bool
	// Connect reaches the hosts for one run.
	Connect func(*eval.Result) Hosts
}

// Hosts are the lanes of one run.
type Hosts interface {
	plan.Lanes
	// Shell is app.Console.Shell.
	Shell(host []string, line string) (int, error)
	Close()
}

// Run tests a platform. Each case continues from the previous one, so the first failure ends the
// cases of the app or of the job.
func Run(t *testing.T, target Target) {
	run := func(kind, platform string, cases []testCase) {
		if platform == "" {
			return
		}
		s := &suite{Target: target, dir: t.TempDir(),
			kind: kind, owner: "apptest", platform: platform, name: "apptest", secret: secretText}
		for _, c := range slices.Concat([]testCase{{"abilities", (*suite).hasAbilities}}, cases) {
			if target.NoHosts && slices.Contains(needTasks, c.name) {
				continue
			}
			if !t.Run(kind+"/"+c.name, func(t *testing.T) { s.T = t; c.run(s) }) {
				return
			}
		}
	}
	run(app.Apps, target.Apps, appCases)
	run(app.Jobs, target.Jobs, jobCases)
}

type testCase struct {
	name string
	run  func(*suite)
}

const secretText = "open-sesame-apptest"

// block is the declaration of the app or the job.
type block struct {
	kind, owner, platform, name string
	// version is what the program prints. Versions whose names begin with broken exit at once.
	version   string
	instances int
	secret    string
	more      string // HCL that replaces the default of cpus
	absent    bool
}

func (b block) hcl(t Target) string {
	text := fmt.Sprintf("clusterform {\n  name = %q\n}\n", b.owner)
	if b.absent {
		return text
	}
	end, timeout, giveUp, check := "sleep 1000", "3m", "10s", "1s"
	if t.Slow {
		timeout, giveUp, check = "6m", "1m", "30s"
	}
	switch {
	case strings.HasPrefix(b.version, "broken"):
		end, timeout = "exit 3", giveUp
	case b.kind == app.Jobs && b.version != "endless":
		end = "exit 0"
	}
	if t.NoHosts && end != "exit 3" {
		b.instances = 0
	}
	if b.more == "" {
		b.more = "cpus = 0.05"
	}
	text += fmt.Sprintf(`%s "x" {
  platform = %s
  name     = %q
  command  = "echo out-%[4]s; echo err-%[4]s >&2; %s"
  env      = { TOKEN = sensitive(%q) }
  memory   = "32MiB"
  %s
  %s
`, b.kind, b.platform, b.name, b.version, end, b.secret, b.more, t.Settings)
	if b.kind == app.Apps {
		text += fmt.Sprintf(`  instances = %d
  timeout   = %q
  port "http" {}
  health {
    command  = "test '%s' != 'exit 3'"
    interval = "2s"
    timeout  = %q
  }
`, b.instances, timeout, end, check)
	}
	return text + "}\n"
}

// suite is the state that the cases share.
type suite struct {
	*testing.T
	Target
	block
	dir  string
	runs int
}

// session is one run of clusterform on the present declaration.
type session struct {
	desired *plan.Desired
	hosts   Hosts
}

// open evaluates the declaration, and keeps only the app or the job of it.
func (s *suite) open() session {
	s.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, "main.cf.hcl"), []byte(s.Config+s.hcl(s.Target)), 0o600); err != nil {
		s.Fatal(err)
	}
	res, ds := eval.Load(eval.Options{Dir: s.dir, Providers: s.Providers()})
	if ds.HasErrors() {
		s.Fatal(ds)
	}
	d := res.Desired
	d.Groups, d.Sequences = nil, nil
	d.Resources = slices.DeleteFunc(slices.Clone(d.Resources), func(r *plan.Resource) bool {
		r.Needs = []string{plan.Vacated(r.Addr)}
		return r.Addr.Block() != s.kind+".x"
	})
	return session{d, s.Connect(res)}
}

func (s *suite) hasAbilities() {
	c := s.open()
	defer c.hosts.Close()
	for _, fault := range implementationOf(c.desired.Resources[0]).faults() {
		s.Error(fault)
	}
}

// result is a plan, and the diagnostics of making and applying it.
type result struct {
	*planner.Plan
	ds diag.List
}

func (r result) text() (text string) {
	for _, d := range r.ds {
		text += d.Summary + ": " + d.Detail + "\n"
	}
	return text
}

// actions lists the changes of the plan.
func (r result) actions() string {
	var list []string
	for _, it := range r.Items {
		if it.Change.IsChange() {
			list = append(list, string(it.Change.Action))
		}
	}
	return strings.Join(list, " ")
}

// transition returns that of the plan's first change.
func (r result) transition() app.Transition {
	t, _ := r.Items[0].Change.Transition.(app.Transition)
	return t
}

// options say how a run differs from a plain apply.
type options struct {
	plan.Options
	planOnly bool
	// instead replaces the spec of the resource, as the commands for apps and jobs do.
	instead func(plan.Spec, app.Ask) plan.Spec
	fault   fault
}

// try plans and applies the declaration. No secret may show in the plan, the events or a ledger.
func (s *suite) try(o options) result {
	s.Helper()
	c := s.open()
	defer c.hosts.Close()
	if o.instead != nil {
		r := c.desired.Resources[0]
		r.Spec, o.Targets = o.instead(r.Spec, s.asking(c)), []string{string(r.Addr)}
	}
	lanes := &faulty{Lanes: c.hosts, s: s, fault: o.fault}
	p, ds := planner.Make(s.Context(), c.desired, lanes, o.Options)
	for _, it := range p.Items {
		s.hidesSecret("the plan", fmt.Sprintf("%+v", it.Change))
	}
	if s.runs++; !ds.HasErrors() && !o.planOnly {
		_, ds = apply.Walk(s.Context(), p, lanes, apply.Options{
			Holder: plan.Holder{Who: "apptest", Run: fmt.Sprint("run", s.runs), Since: time.Now()},
			Events: func(e plan.Event) { s.hidesSecret("an event", e.Line) }, LockTimeout: time.Minute})
	}
	r := result{p, ds}
	s.hidesSecret("a diagnostic", r.text())
	return r
}

func (s *suite) hidesSecret(where, text string) {
	if strings.Contains(text, secretText) {
		s.Errorf("a secret shows in %s:\n%s", where, text)
	}
}

// must expects a run to succeed with these actions.
func (s *suite) must(actions string, o options) result {
	s.Helper()
	r := s.try(o)
	if r.ds.HasErrors() || r.actions() != actions {
		s.Fatalf("the plan has %q, want %q\n%s", r.actions(), actions, r.text())
	}
	return r
}

// apply expects a run to succeed with these actions, and to leave nothing to do.
func (s *suite) apply(actions string) result {
	s.Helper()
	r := s.must(actions, options{})
	s.must("", options{planOnly: true})
	return r
}

// fails expects a run to fail with these words.
func (s *suite) fails(o options, words ...string) {
	s.Helper()
	r := s.try(o)
	if !r.ds.HasErrors() {
		s.Fatalf("the run succeeded with %q", r.actions())
	}
	s.contains(r.text(), words...)
}

func (s *suite) contains(text string, words ...string) {
	s.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			s.Fatalf("%q is missing in:\n%s", w, text)
		}
	}
}

func (s *suite) lane(c session) plan.Lane {
	l, err := c.hosts.Open(s.Context(), c.desired.Resources[0].Lane)
	s.check(err)
	return l
}

func (s *suite) asking(c session) app.Ask {
	l := s.lane(c)
	return func(qs ...plan.Query) (plan.Facts, error) {
		got, err := l.Read(s.Context(), qs)
		return got.Facts, err
	}
}

func (s *suite) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// live is the declared workload with a connection to its platform.
type live struct {
	app.Workload
	app.Console
	do func(...plan.Operation)
}

// connect reaches the workload until the end of the case, even if its block is absent.
func (s *suite) connect() live {
	s.Helper()
	defer func(absent bool) { s.absent = absent }(s.absent)
	s.absent = false
	c := s.open()
	s.Cleanup(c.hosts.Close)
	l := live{Ask: s.asking(c), Shell: c.hosts.Shell, do: func(ops ...plan.Operation) {
		out, err := s.lane(c).Run(s.Context(), plan.Batch{Steps: []plan.Step{{Ops: ops}}}, func(plan.Progress) {})
		s.check(err)
		s.check(out[0].Err)
	}}
	l.Attach = func(q steps.Ask, talk app.Protocol) (int, error) {
		stream, err := s.lane(c).(api.Caller).Stream(s.Context(), q)
		s.check(err)
		defer stream.Close()
		return talk(stream, strings.NewReader(""), io.Discard, io.Discard, nil)
	}
	switch r := c.desired.Resources[0].Spec.(type) {
	case app.Resource:
		l.Workload = r.App
	case app.JobResource:
		l.Workload = r.Job
	}
	return l
}

// fault is what goes wrong with the hosts of a run.
type fault int

const (
	// lostAnswer repeats the first operations, and then loses the connection.
	lostAnswer fault = iota + 1
	// killed ends the run after its first operations, before it learns their result.
	killed
	// noLedger changes the platform without a trace on the host.
	noLedger
)

type faulty struct {
	plan.Lanes
	s     *suite
	fault fault
	dead  bool
}

func (f *faulty) Open(ctx context.Context, name string) (plan.Lane, error) {
	l, err := f.Lanes.Open(ctx, name)
	return faultyLane{l, f}, err
}

type faultyLane struct {
	plan.Lane
	of *faulty
}

func (l faultyLane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	lost := errors.New("the connection is lost")
	if l.of.s.hidesSecret("a ledger", string(b.Ledger)); l.of.dead {
		return nil, lost
	}
	if l.of.fault == noLedger {
		b.Ledger = nil
	}
	out, err := l.Lane.Run(ctx, b, on)
	if len(b.Steps) == 0 || l.of.fault != lostAnswer && l.of.fault != killed {
		return out, err
	}
	if l.of.dead = true; l.of.fault == lostAnswer {
		if out, err = l.Lane.Run(ctx, b, on); err != nil || out[0].Err != nil {
			l.of.s.Errorf("repeated operations fail: %v, %v", out, err)
		}
	}
	return nil, lost
}
