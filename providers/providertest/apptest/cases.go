package apptest

import (
	"net"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// needTasks are the cases that Target.NoHosts leaves out.
var needTasks = []string{"endpoints", "logs", "exec", "scale", "run", "failed run"}

var appCases = []testCase{
	{"create", func(s *suite) {
		s.version, s.instances = "one", 2
		s.must("create", options{})
		s.serves("one", 2)
	}},
	{"second plan is empty", func(s *suite) { s.apply("") }},
	{"capacity", func(s *suite) {
		s.more = "cpus = 100000"
		r := s.try(options{planOnly: true})
		if notes := strings.Join(r.Items[0].Change.Notes, "\n"); !r.ds.HasErrors() {
			s.contains(notes, "can't check whether its tasks fit")
		}
		s.more = ""
	}},
	{"endpoints", func(s *suite) {
		l := s.connect()
		list, err := l.Workload.(app.App).Endpoints(l.Ask)
		if len(list) != 2 || list[0].Address == list[1].Address {
			s.Fatalf("%+v, %v", list, err)
		}
		for _, e := range list {
			_, _, err := net.SplitHostPort(e.Address)
			if err != nil || e.Port != "http" || !e.Ready || !slices.Contains(s.tasks(), e.Task) {
				s.Errorf("%+v", e)
			}
		}
		// An observation also uses the answers to Queries.
		ask := func(qs ...plan.Query) (plan.Facts, error) { return l.Ask(append(qs, l.Workload.Queries()...)...) }
		seen, err := l.Workload.(app.App).Observe(app.Observer{Ask: ask, Now: time.Now()})
		if seen.Ready != 2 || len(seen.Hosts) != 2 || seen.Started.IsZero() || len(seen.Failures) > 0 {
			s.Errorf("it observes %+v, %v", seen, err)
		}
	}},
	{"logs", func(s *suite) { s.contains(s.output(app.LogOptions{Stream: app.Stderr}), "err-one") }},
	{"exec", func(s *suite) { s.hasSecret() }},
	{"scale", func(s *suite) {
		before := s.tasks()
		s.instances = 3
		if t := s.apply("update").transition(); t.Redefines || t.Replaces || t.After.Instances != 3 {
			s.Errorf("the transition is %+v", t)
		}
		s.serves("one", 3)
		s.keeps(before, 2)
		s.instances = 2
		s.apply("update")
		s.serves("one", 2)
	}},
	{"restart", func(s *suite) {
		before := s.tasks()
		s.must("update", options{instead: func(r plan.Spec, _ app.Ask) plan.Spec {
			return r.(app.Resource).Restarted()
		}})
		s.serves("one", 2)
		s.keeps(before, 0)
	}},
	{"update", func(s *suite) {
		s.version = "two"
		if t := s.apply("update").transition(); !t.Redefines || !t.NewVersion || t.ChangesPorts() {
			s.Errorf("the transition is %+v", t)
		}
		s.serves("two", 2)
	}},
	{"secrets", func(s *suite) {
		s.secret += "-new"
		if deltas := s.apply("update").Items[0].Change.Deltas; len(deltas) != 1 || !deltas[0].Secret() {
			s.Errorf("%+v", deltas)
		}
		s.hasSecret()
	}},
	{"failed update is rolled back", func(s *suite) {
		s.version = "broken"
		s.fails(options{}, s.written("err-broken"), s.written("out-broken"), "The change was rolled back")
		s.serves("two", 2)
		s.hasSecret()
		if !s.Forgets {
			s.contains(s.output(app.LogOptions{Stream: app.Stderr, Failed: true}), "err-broken")
		}
		s.version = "two"
		s.apply("")
	}},
	{"killed run", func(s *suite) {
		s.version = "broken-again"
		s.fails(options{fault: killed})
		s.fails(options{}, s.written("err-broken-again"), "The change was rolled back")
		s.serves("two", 2)
	}},
	{"lost answer", func(s *suite) {
		s.version = "three"
		s.fails(options{fault: lostAnswer})
		before := s.tasks()
		s.apply("")
		s.serves("three", 2)
		s.keeps(before, 2)
	}},
	{"previous version", func(s *suite) {
		s.must("update", options{instead: func(r plan.Spec, ask app.Ask) plan.Spec {
			spec, err := r.(app.Resource).Earlier(ask)
			s.check(err)
			return spec
		}})
		s.serves("two", 2)
		s.version = "two"
		s.apply("")
	}},
	{"update without overlap", func(s *suite) {
		s.version, s.instances, s.more = "alone", 1, "cpus = 0.05\noverlap = false"
		if c := s.apply("update").Items[0].Change; !s.NoHosts {
			s.contains(strings.Join(c.Notes, "\n"), "downtime")
		}
		s.serves("alone", 1)
		s.version, s.instances, s.more = "two", 2, ""
		s.apply("update")
	}},
	{"foreign owner", foreignOwner},
	{"move", func(s *suite) {
		old, before := s.block, s.tasks()
		if s.version = "broken"; s.Second != "" {
			s.platform = s.Second
		} else {
			s.name += "-moved"
		}
		if s.fails(options{}, s.written("err-broken")); !s.NoHosts {
			s.output(app.LogOptions{Stream: app.Stdout}) // logs can be read also while no task runs
		}
		s.as(old, func() { s.keeps(before, 2) })
		s.version = "moved"
		s.apply("update delete")
		s.serves("moved", 2)
		s.as(old, func() { s.exists(false) })
	}},
	{"remove", remove},
	{"rollback of the removal", func(s *suite) {
		s.must("create", options{Rollback: true})
		s.serves("moved", 2)
		s.hasSecret()
		remove(s)
	}},
	{"adopt", adopt},
}

var jobCases = []testCase{
	{"create", func(s *suite) {
		s.version = "one"
		s.must("create", options{})
	}},
	{"second plan is empty", func(s *suite) { s.apply("") }},
	{"run", func(s *suite) {
		first := s.runJob("SUCCESS")
		s.version = "two"
		s.apply("update")
		s.runJob("SUCCESS")
		s.contains(s.output(app.LogOptions{Stream: app.Stdout}), "out-two")
		s.contains(s.output(app.LogOptions{Stream: app.Stdout, Run: first.ID}), "out-one")
	}},
	{"failed run", func(s *suite) {
		s.version = "broken"
		s.apply("update")
		run, l := s.runJob("FAILED"), s.connect()
		s.contains(app.LastLines(l, l.Ask, run.ID), "err-broken", "out-broken")
	}},
	{"lost answer", func(s *suite) {
		s.version = "endless"
		s.fails(options{fault: lostAnswer})
		s.apply("")
	}},
	{"stop", func(s *suite) {
		run, l, all := s.runJob(""), s.connect(), 4
		if s.NoHosts {
			all = 1
		}
		s.must("update", options{instead: func(r plan.Spec, _ app.Ask) plan.Spec {
			return r.(app.JobResource).Stopped([]app.Run{run})
		}})
		runs, err := l.Workload.(app.Job).Runs(l.Ask)
		if len(runs) != all || slices.ContainsFunc(runs, app.Run.Active) {
			s.Errorf("%+v, %v", runs, err)
		}
	}},
	{"foreign owner", foreignOwner},
	{"remove", remove},
	{"adopt", adopt},
}

func foreignOwner(s *suite) {
	other := s.block
	other.owner, other.version = "apptest-other", "other"
	s.as(other, func() { s.fails(options{}, `belongs to the configuration "apptest"`) })
	s.apply("")
}

func remove(s *suite) {
	s.absent = true
	s.apply("delete")
	s.exists(false)
}

// adopt finds the workload as declared and in no ledger. It then stays when its block is removed.
func adopt(s *suite) {
	s.absent = false
	s.must("create", options{fault: noLedger})
	s.apply("")
	s.absent = true
	s.apply("forget")
	s.exists(true)
	l := s.connect()
	l.do(l.Apply(app.Remove, app.State{})...)
	s.exists(false)
}

// as runs f with another declaration.
func (s *suite) as(b block, f func()) {
	defer func(now block) { s.block = now }(s.block)
	s.block = b
	f()
}

func (s *suite) exists(want bool) {
	s.Helper()
	l := s.connect()
	f, err := l.Ask(l.Queries()...)
	if state := l.Compare(plan.Input{Facts: f}); err != nil || state.Unread != "" || state.Exists != want {
		s.Fatalf("it should exist: %v; %+v, %v", want, state, err)
	}
}

// tasks returns the ids of the running tasks.
func (s *suite) tasks() (ids []string) {
	l := s.connect()
	list, err := l.Tasks(l.Ask, false)
	s.check(err)
	for _, t := range list {
		ids = append(ids, t.ID)
	}
	return ids
}

// keeps expects that n of the tasks still run.
func (s *suite) keeps(before []string, n int) {
	s.Helper()
	now := s.tasks()
	kept := slices.DeleteFunc(slices.Clone(before), func(id string) bool { return !slices.Contains(now, id) })
	if len(kept) != n && !s.NoHosts {
		s.Errorf("%d tasks of %q are among %q, want %d", len(kept), before, now, n)
	}
}

func (s *suite) output(o app.LogOptions) (text string) {
	s.Helper()
	l := s.connect()
	o.Bytes = 1 << 15
	tasks, err := app.LoggedTasks(l, l.Ask, o)
	s.check(err)
	next, err := l.Logs(l.Ask, tasks, o.Stream, o.Bytes)
	s.check(err)
	chunks, err := next()
	s.check(err)
	for _, c := range chunks {
		text += string(c.Text)
	}
	return text
}

// written returns a text that tasks write, or "" if none can run.
func (s *suite) written(text string) string {
	if s.NoHosts {
		return ""
	}
	return text
}

// serves expects that exactly n tasks run, all of them with a version. Without hosts, it expects that the
// platform has that version.
func (s *suite) serves(version string, n int) {
	s.Helper()
	if b := s.block; s.NoHosts {
		b.version, b.absent = version, false
		s.as(b, func() {
			l := s.connect()
			f, err := l.Ask(l.Queries()...)
			if state := l.Compare(plan.Input{Facts: f}); err != nil || !state.Exists || len(state.Deltas) > 0 {
				s.Fatalf("want the version %s: %+v, %v", version, state, err)
			}
		})
		return
	}
	text := s.output(app.LogOptions{Stream: app.Stdout})
	if len(s.tasks()) != n || strings.Count(text, "out-"+version+"\n") != n {
		s.Fatalf("want %d tasks of the version %s; %q wrote:\n%s", n, version, s.tasks(), text)
	}
}

// hasSecret expects that a command in a task sees the sensitive variable.
func (s *suite) hasSecret() {
	if s.Helper(); s.NoHosts {
		return
	}
	l := s.connect()
	command := []string{"sh", "-c", `test "$TOKEN" = "$0" && exit 7`, s.secret}
	if status, err := app.Exec(l.Workload.(app.App), l.Console, app.Which{Instance: 2}, command); status != 7 {
		s.Errorf("status %d, %v", status, err)
	}
}

// runJob starts a run twice, which must begin one. It waits for the given end; "" doesn't wait.
func (s *suite) runJob(end string) app.Run {
	s.Helper()
	l, wait := s.connect(), time.Duration(0)
	job := l.Workload.(app.Job)
	known, err := job.Runs(l.Ask)
	if s.check(err); end != "" {
		wait = 2 * time.Minute
	}
	l.do(job.Start(known, wait), job.Start(known, wait))
	runs, err := job.Runs(l.Ask)
	if len(runs) != len(known)+1 || runs[0].Active() != (end == "") || end != "" && runs[0].State != end {
		s.Fatalf("want one new run that ends as %q: %+v, %v", end, runs, err)
	}
	return *app.Begun(runs, known)
}
