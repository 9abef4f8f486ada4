package apptest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/steps"
)

// Memory is any number of platforms in memory, behind the host m1. Each is declared by a block of the
// type memory. It is also the smallest example of the contract. Its tasks understand echo and exit,
// and keep running without exit. Nothing takes time.
type Memory struct {
	records map[query]record
	ledgers map[string][]byte // by configuration
}

// NewMemory returns a target with the platforms memory.one and memory.two.
func NewMemory() Target {
	m := &Memory{map[query]record{}, map[string][]byte{}}
	return Target{
		Providers: memoryProviders, Apps: "memory.one", Second: "memory.two", Jobs: "memory.one",
		Config:  "host \"m1\" {\n  address = \"10.0.0.1\"\n}\nmemory \"one\" {}\nmemory \"two\" {}\n",
		Connect: func(res *eval.Result) Hosts { return memoryHost{m, res.Name} },
	}
}

func memoryProviders() []providers.Provider {
	block := providers.Define("memory", "A platform in memory", false,
		func(in *providers.Instance, _ *struct{}) (providers.Expansion, diag.List) {
			return providers.Expansion{Handle: platform(in.Addr)}, nil
		})
	kind := func(runs string) app.Kind {
		var without []app.Excuse
		for _, a := range abilities {
			if a.appliesTo(app.Kind{Runs: runs}) {
				without = append(without, app.Excuse{Ability: a.Type, Reason: "it has only what is required"})
			}
		}
		return app.Kind{Runs: runs, Block: "memory", Schema: &struct{}{}, Doc: "nothing", Without: without,
			Of: func(handle any) app.Platform { p, _ := handle.(app.Platform); return p },
			Left: func(address string, c plan.Orphan) app.Workload {
				return workload{query: query{address, c.Kind, c.Data["name"]}, def: definition{Owner: c.Configuration}}
			}}
	}
	return []providers.Provider{{Blocks: []providers.Block{block}},
		app.Provider(move.Hosts{}, kind(app.Apps), kind(app.Jobs))}
}

// query asks for the record of a workload.
type query struct{ platform, kind, name string }

func (q query) Key() string { return fmt.Sprint(q.platform, q.kind, q.name) }

// record is what the platform has of a workload. A version is an index of versions, from 1.
type record struct {
	versions         []definition
	present, healthy int // 0 for none
	tasks            []task
	runs             []app.Run // the newest first
}

func (r record) version(n int) (d definition) {
	if n > 0 {
		d = r.versions[n-1]
	}
	return d
}

func (r record) running() []task {
	return slices.DeleteFunc(slices.Clone(r.tasks), func(t task) bool { return t.Ended() })
}

type definition struct {
	Owner, Command string
	Token          secret.Text
	Ports          []string
	Instances      int // -1 for as many as there are
	CPUs           float64
}

// same reports whether the tasks of two definitions are the same.
func (d definition) same(x definition) bool {
	return d.Command == x.Command && d.Token.Reveal() == x.Token.Reveal() && d.CPUs == x.CPUs &&
		reflect.DeepEqual(d.Ports, x.Ports)
}

type task struct {
	app.Instance
	definition
	output map[string]string // by stream
}

// start runs the command of the present version.
func (r *record) start(run string) task {
	t := task{app.Instance{ID: fmt.Sprint("task", len(r.tasks)), Host: "m1", Run: run}, r.version(r.present),
		map[string]string{}}
	for command := range strings.SplitSeq(t.Command, "; ") {
		switch word, rest, _ := strings.Cut(command, " "); {
		case word == "echo" && strings.HasSuffix(rest, " >&2"):
			t.output[app.Stderr] += strings.TrimSuffix(rest, " >&2") + "\n"
		case word == "echo":
			t.output[app.Stdout] += rest + "\n"
		case command == "exit 0":
			t.State = app.Stopped
		case word == "exit":
			t.State = app.Failed
		}
	}
	r.tasks = append(r.tasks, t)
	return t
}

// converge starts the tasks that the present version lacks, and then stops all others. Tasks before
// the index first are replaced in any case.
func (r *record) converge(first int) error {
	def, kept := r.version(r.present), map[string]bool{}
	for _, t := range r.tasks[first:] {
		if !t.Ended() && t.same(def) && len(kept) < def.Instances {
			kept[t.ID] = true
		}
	}
	for len(kept) < def.Instances {
		t := r.start("")
		if t.Ended() {
			return errors.New("its tasks exit")
		}
		kept[t.ID] = true
	}
	r.stop(func(t task) bool { return !kept[t.ID] })
	r.healthy = r.present
	return nil
}

func (r *record) stop(which func(task) bool) {
	for i, t := range r.tasks {
		if !t.Ended() && which(t) {
			r.tasks[i].State = app.Stopped
		}
	}
}

// operation changes the record of a workload.
type operation struct {
	query
	do func(*record) error
}

func (o operation) Describe() string { return "change " + o.name }

type platform string

func (platform) Reach() ([]string, string) { return []string{"m1"}, "" }

func (platform) Feed(*providers.Instance) (app.Feed, diag.List) { return app.Feed{}, nil }

func (p platform) workload(in *providers.Instance, name string, t app.Task) workload {
	return workload{query: query{string(p), in.Type, cmp.Or(name, in.Label)}, def: definition{
		Owner: in.World.Name, Command: t.Command.V.Line, Token: secret.New(t.Env.V.Values["TOKEN"]), CPUs: t.CPUs.V}}
}

func (p platform) Accept(in *providers.Instance, s *app.Spec) (app.App, diag.List) {
	w := p.workload(in, s.Name.V, s.Task)
	w.def.Instances, w.stopsFirst = s.Instances.Or(-1), !s.Overlap.Or(true)
	for _, port := range s.Ports {
		w.def.Ports = append(w.def.Ports, port.Name)
	}
	return w, nil
}

func (p platform) AcceptJob(in *providers.Instance, s *app.JobSpec) (app.Job, diag.List) {
	return p.workload(in, s.Name.V, s.Task), nil
}

// workload is an app or a job.
type workload struct {
	query
	def        definition
	stopsFirst bool
}

func (w workload) Name() string               { return w.name }
func (w workload) Data() map[string]string    { return map[string]string{"name": w.name} }
func (w workload) Declared() string           { return fmt.Sprint(w.def, w.def.Token.Reveal()) }
func (w workload) Images() []string           { return nil }
func (w workload) Queries() []plan.Query      { return []plan.Query{w.query} }
func (w workload) Usage(plan.Facts) app.Usage { return app.Usage{} }

func (w workload) read(ask app.Ask) (record, error) {
	f, err := ask(w.query)
	r, _ := f[w.Key()].(record)
	return r, err
}

func (w workload) Compare(in plan.Input) app.State {
	r, asked := in.Facts[w.Key()].(record)
	now, name := r.version(r.present), func(n int) string { return strings.TrimPrefix(strconv.Itoa(n), "0") }
	s := app.State{Asked: asked, Exists: r.present > 0, Owner: now.Owner, Replaces: !now.same(w.def),
		Running: len(r.running()), Instances: now.Instances, Wanted: w.def.Instances,
		ExternallyScaled: w.def.Instances < 0 || in.Ignores("instances"),
		Version:          name(r.present), Healthy: name(r.healthy), Replacing: len(in.Predecessors) > 0}
	if s.Submitted = !s.Replaces; s.ExternallyScaled {
		s.Wanted = max(1, now.Instances)
	}
	if r.healthy != r.present {
		s.Unhealthy = "its tasks exit"
	}
	differs := func(field string, before, after any) {
		if d := (plan.Delta{Field: field, Before: fmt.Sprint(before), After: fmt.Sprint(after)}); d.Before != d.After {
			s.Deltas = append(s.Deltas, d)
		}
	}
	differs("command", now.Command, w.def.Command)
	differs("cpus", now.CPUs, w.def.CPUs)
	differs("ports", now.Ports, w.def.Ports)
	differs("instances", now.Instances, s.Wanted)
	if now.Token.Reveal() != w.def.Token.Reveal() {
		s.Deltas = append(s.Deltas, plan.Delta{Field: "env.TOKEN", Secrecy: plan.Secret})
	}
	return s
}

func (w workload) Outlines(f plan.Facts) (present, declared app.Outline) {
	outline := func(d definition) app.Outline {
		return app.Outline{Ports: providers.Map(d.Ports, func(name string) app.TaskPort {
			return app.TaskPort{Name: name}
		})}
	}
	r, _ := f[w.Key()].(record)
	return outline(r.version(r.present)), outline(w.def)
}

func (w workload) Capacity(_ plan.Input, s app.State) app.Capacity {
	if w.def.CPUs > 8 {
		return app.Capacity{Impossible: "No host has more than 8 CPUs."}
	} else if w.stopsFirst && s.Replaces {
		return app.Capacity{Accepted: true}
	}
	return app.Capacity{Least: min(s.Running, s.Wanted), Accepted: s.Wanted == 0}
}

func (w workload) Apply(goal app.Goal, s app.State) []plan.Operation {
	return []plan.Operation{operation{w.query, func(r *record) error {
		now, next := r.version(r.present), w.def
		if s.Exists && !s.Replaces {
			next = now
		}
		switch next.Instances = s.Wanted; {
		case goal == app.Restart:
			return r.converge(len(r.tasks))
		case goal == app.Remove && now.Owner == w.def.Owner:
			r.present, r.runs = 0, nil
		case goal != app.Deploy && goal != app.GoBack:
		case r.present == 0 || !now.same(next) || now.Instances != next.Instances:
			r.versions = append(r.versions, next)
			r.present = len(r.versions)
		}
		if w.kind == app.Jobs && r.present > 0 {
			return nil
		}
		return r.converge(0)
	}}}
}

func (w workload) Revision(ask app.Ask, version string) (app.App, error) {
	r, err := w.read(ask)
	n, _ := strconv.Atoi(version)
	for i, old := range r.versions {
		if version == app.Previous && !old.same(r.version(r.present)) && !strings.Contains(old.Command, "exit") {
			n = i + 1
		}
	}
	if n == 0 || n > len(r.versions) {
		return nil, cmp.Or(err, errors.New("there is no such version"))
	}
	if w.def = r.version(n); version == app.Previous {
		w.def.Instances = -1
	}
	return w, nil
}

func (w workload) Endpoints(ask app.Ask) (out []app.Endpoint, err error) {
	r, err := w.read(ask)
	for _, t := range r.running() {
		for _, port := range t.Ports {
			address := fmt.Sprint("m1:", 31000+len(out))
			out = append(out, app.Endpoint{Task: t.ID, Port: port, Address: address, Ready: true})
		}
	}
	return out, err
}

func (w workload) Versions(app.Ask, int) ([]app.StoredVersion, error) { return nil, nil }

func (w workload) Observe(o app.Observer) (seen app.Observation, err error) {
	seen.Endpoints, err = w.Endpoints(o.Ask)
	r, _ := w.read(o.Ask) // Endpoints has the error
	for range r.running() {
		seen.AddRunning(app.LiveTask{Host: "m1", Started: o.Now}, true)
	}
	return seen, err
}

func (w workload) Tasks(ask app.Ask, ended bool) (out []app.Instance, err error) {
	r, err := w.read(ask)
	for _, t := range r.tasks {
		if t.Outdated = w.kind == app.Apps && !t.same(r.version(r.present)); ended || !t.Ended() {
			out = append(out, t.Instance)
		}
	}
	return out, err
}

func (w workload) task(ask app.Ask, id string) (task, error) {
	r, err := w.read(ask)
	if at := slices.IndexFunc(r.tasks, func(t task) bool { return t.ID == id }); at >= 0 {
		return r.tasks[at], nil
	}
	return task{}, cmp.Or(err, errors.New("there is no such task"))
}

func (w workload) Logs(ask app.Ask, tasks []app.Instance, stream string,
	last int) (func() ([]app.LogChunk, error), error) {
	return func() (out []app.LogChunk, err error) {
		for ; len(tasks) > 0 && err == nil; tasks = tasks[1:] {
			var t task
			t, err = w.task(ask, tasks[0].ID)
			text := t.output[stream]
			out = append(out, app.LogChunk{Task: tasks[0], Text: []byte(text[max(0, len(text)-last):])})
		}
		return out, err
	}, nil
}

func (w workload) Exec(c app.Console, in app.Instance, command []string) (int, error) {
	t, err := w.task(c.Ask, in.ID)
	if err != nil {
		return 0, err
	}
	var line strings.Builder
	line.WriteString("TOKEN=" + steps.Quote(t.Token.Reveal()))
	for _, word := range command {
		line.WriteString(" " + steps.Quote(word))
	}
	return c.Shell([]string{t.Host}, line.String())
}

func (w workload) Pause() plan.Operation {
	return operation{w.query, func(*record) error { return nil }} // it has no schedules
}

func (w workload) Runs(ask app.Ask) ([]app.Run, error) {
	r, err := w.read(ask)
	return r.runs, err
}

func (w workload) Start(known []app.Run, _ time.Duration) plan.Operation {
	return operation{w.query, func(r *record) error {
		if app.Begun(r.runs, known) != nil {
			return nil
		}
		run := app.Run{ID: fmt.Sprint("run", len(r.tasks)), State: "ACTIVE", Started: time.Now()}
		if t := r.start(run.ID); t.Ended() {
			if run.State, run.Finished = "SUCCESS", time.Now(); t.State == app.Failed {
				run.State = "FAILED"
			}
		}
		r.runs = slices.Insert(r.runs, 0, run)
		return nil
	}}
}

func (w workload) Stop(run app.Run) plan.Operation {
	return operation{w.query, func(r *record) error {
		r.stop(func(t task) bool { return t.Run == run.ID })
		at := slices.IndexFunc(r.runs, func(x app.Run) bool { return x.ID == run.ID })
		r.runs[at].State, r.runs[at].Finished = "FAILED", time.Now()
		return nil
	}}
}

// memoryHost is the host m1, as one configuration sees it.
type memoryHost struct {
	*Memory
	configuration string
}

func (h memoryHost) Open(context.Context, string) (plan.Lane, error) { return memoryLane{h}, nil }
func (h memoryHost) Join(string, plan.MemberRef)                     {}
func (h memoryHost) Close()                                          {}

// Shell runs the line on this machine.
func (h memoryHost) Shell(_ []string, line string) (int, error) {
	cmd := exec.Command("sh", "-c", line)
	err := cmd.Run()
	if cmd.ProcessState == nil {
		return 0, err
	}
	return cmd.ProcessState.ExitCode(), nil
}

type memoryLane struct{ h memoryHost }

func (l memoryLane) Read(_ context.Context, qs []plan.Query) (plan.Reading, error) {
	out := plan.Reading{Facts: plan.Facts{}, Ledger: l.h.ledgers[l.h.configuration]}
	for _, q := range qs {
		if q, ok := q.(query); ok {
			out.Facts[q.Key()] = l.h.records[q]
		}
	}
	return out, nil
}

func (l memoryLane) Run(_ context.Context, b plan.Batch, _ func(plan.Progress)) (out []plan.Outcome, _ error) {
	if b.Ledger != nil {
		l.h.ledgers[l.h.configuration] = append([]byte(nil), b.Ledger...)
	}
	for _, step := range b.Steps {
		o := plan.Outcome{Failed: -1}
		o.Skipped = slices.ContainsFunc(step.After, func(i int) bool { return out[i].Skipped || out[i].Err != nil })
		for i := 0; i < len(step.Ops) && !o.Skipped && o.Err == nil; i++ {
			op := step.Ops[i].(operation)
			r := l.h.records[op.query]
			r.tasks, r.runs = slices.Clone(r.tasks), slices.Clone(r.runs) // facts keep the old ones
			if o.Err = op.do(&r); o.Err != nil {
				o.Failed = i
			}
			l.h.records[op.query] = r
		}
		out = append(out, o)
	}
	return out, nil
}

func (memoryLane) States([]plan.Operation, plan.Facts) []plan.ReplacedObject { return nil }
func (memoryLane) Lock(context.Context, plan.Holder, []plan.Query) error     { return nil }
func (memoryLane) Unlock(context.Context) error                              { return nil }
func (memoryLane) Close() error                                              { return nil }
