// Package configtest runs the test files of a configuration (*.cftest.hcl) on throw-away hosts.
//
// It knows neither flags nor the lab: the caller makes the hosts. Start reading at Tests.Run;
// commands.go has what a run block does, conditions.go what it asserts.
package configtest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/providers/kubernetes/kubeadm"
)

// Tests runs test files: each on hosts of its own, which have the names of the
// configuration's hosts and are removed in the end. A file whose runs only plan needs none.
type Tests struct {
	// Options are for a session. Their View is asked for each run.
	Options run.Options
	// Make makes hosts for a file.
	Make func(ctx context.Context, hosts []Machine) (*Machines, error)
	View view.Tests
	Keep bool // leaves the hosts
	// Interrupted says after a run that the user stopped it.
	Interrupted bool
}

// Machine is a host to be made.
type Machine struct {
	Name    string
	Engine  bool // a container engine runs on it
	Kubelet bool // it is a node of Kubernetes
}

// Machines are hosts that were made.
type Machines struct {
	eval.Placement
	Remove func(context.Context) error
	Kept   string // says how to look at the hosts and how to remove them
}

// engines are packages of container engines, which need hosts of their own kind.
var engines = []string{"docker.io", "docker-ce", "moby-engine", "containerd", "containerd.io", "podman"}

// AddMachines adds the hosts of a configuration to machines, with what it needs of them.
func AddMachines(machines map[string]Machine, res *eval.Result) {
	for name := range res.Hosts {
		machines[name] = cmp.Or(machines[name], Machine{Name: name})
	}
	if res.Desired == nil {
		return
	}
	for _, r := range res.Desired.Resources {
		if m, isHost := machines[r.Lane]; isHost {
			c := r.Spec.Claim()
			m.Engine = m.Engine || c.Kind == "package" && slices.Contains(engines, c.ID)
			m.Kubelet = m.Kubelet || c.Kind == kubeadm.NodeClaim
			machines[r.Lane] = m
		}
	}
}

// Run runs files one after the other, and reports whether all tests passed.
func (t *Tests) Run(ctx context.Context, files []*config.Test) bool {
	good := true
	for _, f := range files {
		if t.Interrupted = t.Interrupted || ctx.Err() != nil; t.Interrupted {
			break
		}
		t.View.File(f.File)
		good = t.file(ctx, f) && good
	}
	t.Interrupted = t.Interrupted || ctx.Err() != nil
	t.View.Done()
	return good && !t.Interrupted
}

// Check finds the mistakes in files that can be found without hosts.
func (t *Tests) Check(ctx context.Context, files []*config.Test) (ds diag.List, src view.Sources) {
	src = func(string) []byte { return nil }
	for _, f := range files {
		if _, failed := t.check(ctx, f); failed != nil {
			ds, src = append(ds, failed.Diagnostics...), failed.Sources.Or(src)
		}
	}
	return ds, src
}

func (t *Tests) file(ctx context.Context, f *config.Test) bool {
	machines, failed := t.check(ctx, f)
	if failed != nil {
		t.View.Result(*failed)
		t.skip(f, 0, "the file has errors")
		return false
	}
	o := t.Options
	o.Placement, o.Hosts = nowhere(), run.NewHosts
	if needsHosts(f) {
		began := time.Now()
		m, err := t.Make(ctx, machines)
		if m != nil {
			defer t.remove(ctx, f, m)
		}
		if err != nil {
			t.View.Result(view.TestResult{File: f.File, Status: view.TestError, Elapsed: time.Since(began), Diagnostics: run.Ended(ctx, run.Problems(err, "Hosts can't be created"))})
			t.skip(f, 0, "there are no hosts")
			return false
		}
		t.View.Hosts(names(machines), time.Since(began))
		o.Placement, o.Hosts = &m.Placement, t.Options.Hosts
	}
	since := time.Now()
	for i := range f.Runs {
		r := t.runBlock(ctx, f, i, o, since)
		t.View.Result(r)
		if r.Status != view.TestPass {
			t.skip(f, i+1, fmt.Sprintf("%q failed", r.Name))
			return false
		}
	}
	return true
}

func needsHosts(f *config.Test) bool {
	return slices.ContainsFunc(f.Runs, func(r *config.TestRun) bool { return r.Command != "plan" })
}

func names(machines []Machine) (out []string) {
	for _, m := range machines {
		out = append(out, m.Name)
	}
	return out
}

// skip reports the runs that are not started: a run builds on those before it.
func (t *Tests) skip(f *config.Test, from int, why string) {
	for _, r := range f.Runs[from:] {
		t.View.Result(view.TestResult{File: f.File, Name: r.Name, Status: view.TestSkip, Why: why})
	}
}

// remove removes hosts, also after an interruption.
func (t *Tests) remove(ctx context.Context, f *config.Test, m *Machines) {
	if t.Keep && m.Kept != "" {
		t.View.Say(m.Kept)
		return
	}
	if err := m.Remove(context.WithoutCancel(ctx)); err != nil {
		t.View.Result(view.TestResult{File: f.File, Status: view.TestError, Diagnostics: run.Problems(err, "Hosts can't be removed")})
	}
}

// nowhere gives each host an address that no machine has.
func nowhere() *eval.Placement {
	at := run.StandIns{}
	return &eval.Placement{Address: func(host string) string {
		a, _ := at.Lookup(host)
		return a.String()
	}}
}

// forRun are the options for one run of a file. The file is parsed again for each evaluation,
// because evaluating changes its expressions.
func forRun(o run.Options, f *config.Test, i int) (run.Options, *config.TestRun) {
	again, _ := config.ParseTest(f.Source, f.File)
	r := again.Runs[i]
	vars := &config.Vars{Name: f.File, Source: f.Source, Attrs: slices.Concat(again.Vars, r.Vars)}
	o.Vars = append(slices.Clone(o.Vars), eval.Var{Parsed: vars})
	o.Values, o.Testing = true, true
	o.Prompt, o.Lookup = nil, nil
	return o, r
}

// check evaluates all runs of a file without any host: mistakes are told before minutes are
// spent on hosts. It lists the hosts that are needed.
func (t *Tests) check(ctx context.Context, f *config.Test) ([]Machine, *view.TestResult) {
	hosts := map[string]Machine{}
	failed := view.TestResult{File: f.File, Status: view.TestError, Sources: view.Sources(func(string) []byte { return nil })}
	o := t.Options
	o.Placement = nowhere()
	told := map[string]bool{}
	for i := range f.Runs {
		o, r := forRun(o, f, i)
		res, ds := run.Load(ctx, o.Options)
		if len(r.Expected) > 0 {
			_, ds = res.Blocks(r.Expected)
		} else if !ds.HasErrors() {
			ds = checkConditions(res, r)
		}
		for _, d := range ds {
			if d.Severity == diag.Error && !told[d.Error()] {
				told[d.Error()] = true
				failed.Diagnostics = append(failed.Diagnostics, d)
				failed.Sources = run.SourcesOf(res)
			}
		}
		AddMachines(hosts, res)
	}
	if failed.Diagnostics != nil {
		return nil, &failed
	}
	return slices.SortedFunc(maps.Values(hosts), func(a, b Machine) int { return cmp.Compare(a.Name, b.Name) }), nil
}

// runBlock runs one run block. If it fails, the result has what its hosts logged since the given time.
func (t *Tests) runBlock(ctx context.Context, f *config.Test, i int, o run.Options, since time.Time) view.TestResult {
	began := time.Now()
	o, r := forRun(o, f, i)
	out := view.TestResult{File: f.File, Name: r.Name, Status: view.TestPass}
	t.View.Running(r.Name, "")
	rec := &recorder{}
	inner := o.View
	o.View = func(res *eval.Result) view.Run {
		rec.config, rec.Run = res, inner(res)
		rec.progress = func(e plan.Event) { t.View.Running(r.Name, string(e.Addr)) }
		return rec
	}
	var s *session
	opened, ds := run.Open(ctx, o)
	if opened != nil {
		s = &session{Session: opened, imagined: !needsHosts(f)}
		defer s.Close()
		ds = s.do(ctx, r)
	}
	if len(r.Expected) > 0 {
		ds = expected(rec, r)
	}
	out.Sources = run.SourcesOf(rec.config)
	var hosts []string // whose journals may tell more
	if ds.HasErrors() {
		out.Status = view.TestError
		for _, d := range ds {
			if r.On != nil && d.Kind != diag.Unreachable { // errors of plans already include the logs
				hosts = append(hosts, d.Host)
			}
		}
	} else if s != nil {
		if ds, hosts = s.examine(ctx, r, rec); ds.HasErrors() {
			out.Status = view.TestFail
		}
	}
	if ds = run.Ended(ctx, ds); ds.HasErrors() && out.Status == view.TestPass {
		out.Status = view.TestError
	}
	for _, d := range ds {
		if d.Severity == diag.Error {
			out.Diagnostics = append(out.Diagnostics, d)
		}
	}
	t.Interrupted = t.Interrupted || rec.stopped.Load()
	if s != nil && out.Status != view.TestPass {
		out.Journals = s.journals(ctx, hosts, since)
	}
	out.Elapsed = time.Since(began)
	return out
}

// expected compares the errors of a run with those that it expects.
func expected(rec *recorder, r *config.TestRun) (ds diag.List) {
	blocks, ds := rec.config.Blocks(r.Expected)
	met := make([]bool, len(blocks))
	for _, d := range rec.ds {
		if d.Severity != diag.Error {
			continue
		}
		i := slices.IndexFunc(blocks, func(b eval.Span) bool { return d.Subject != nil && b.Has(*d.Subject) })
		if i < 0 {
			ds = append(ds, d)
			continue
		}
		met[i] = true
	}
	for i, b := range blocks {
		if !met[i] {
			ds = append(ds, diag.Errorf(r.Expected[i].Range, "Expected failure is missing", "%s has no error, but this run expects one.", b.Name)...)
		}
	}
	return ds
}

// recorder keeps what a session says.
type recorder struct {
	view.Run
	config   *eval.Result
	ds       diag.List
	plans    []*planfile.Outline
	progress func(plan.Event)
	stopped  atomic.Bool // a first ^C only stops an apply
}

func (r *recorder) Diagnostics(ds diag.List) { r.ds = append(r.ds, ds...) }

func (r *recorder) Event(e plan.Event) {
	if e.Type == plan.ApplyStart {
		r.progress(e)
	}
	if e.Type == plan.Stopping {
		r.stopped.Store(true)
	}
	r.Run.Event(e)
}

func (r *recorder) Plan(p *planfile.Outline, o view.PlanOptions) {
	r.plans = append(r.plans, p)
	r.Run.Plan(p, o)
}

// planned lists what the plans of a run change, for people.
func (r *recorder) planned() string {
	const most = 12
	var lines []string
	for _, p := range r.plans {
		for _, it := range p.Items {
			if it.Action.IsChange() {
				var fields []string
				for _, d := range it.Deltas {
					fields = append(fields, d.Field)
				}
				line := fmt.Sprintf("    %-3s %s on %s", it.Action.Symbol(), it.Addr, it.Lane)
				if it.Action == plan.Update && len(fields) > 0 {
					line += ": " + strings.Join(fields, ", ")
				}
				lines = append(lines, line)
			}
		}
	}
	if len(lines) == 0 {
		return "The plan changes nothing."
	}
	if n := len(lines) - most; n > 1 {
		lines = append(lines[:most], fmt.Sprintf("    and %d more", n))
	}
	return "The plan:\n" + strings.Join(lines, "\n")
}
