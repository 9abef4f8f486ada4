package follower

import (
	"slices"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// HAProxy counts the answers of each server since its start. The follower divides them into the recent ones of each
// task, and the usual ones of its route.

const (
	// A task's recent requests are those of at most a minute. With enough of them, ten seconds do.
	longestWindow, shortestWindow = time.Minute, 10 * time.Second
	enoughRequests                = 40
	// A route's failure doesn't count as usual until it has lasted this long.
	becomesUsual = time.Hour
	// The usual counts are halved at this size, so that newer requests weigh more.
	mostUsual = 20000
)

// tally has the answers of one route.
type tally struct {
	usual   table.Counts
	failing time.Time          // since when; zero if it doesn't fail
	tasks   map[string]*window // by name of the server
}

// window has the recent requests of a server.
type window struct {
	total   table.Counts // as HAProxy gave them last
	samples []answered   // the oldest first; none is empty
}

type answered struct {
	at time.Time
	table.Counts
}

func sum(samples []answered) (all table.Counts) {
	for _, s := range samples {
		all = all.Plus(s.Counts)
	}
	return all
}

// take adds what is new in a server's counts, and returns what is no longer recent.
func (w *window) take(total table.Counts, now time.Time) (old table.Counts) {
	news := table.Counts{Requests: total.Requests - w.total.Requests, Errors: total.Errors - w.total.Errors,
		Rejected: total.Rejected - w.total.Rejected}
	if min(news.Requests, news.Errors, news.Rejected) < 0 { // it was added again
		news = total
	}
	if w.total = total; news.Requests > 0 {
		w.samples = append(w.samples, answered{now, news})
	}
	for len(w.samples) > 0 {
		age := now.Sub(w.samples[0].at)
		if age < longestWindow && (age < shortestWindow || sum(w.samples[1:]).Requests < enoughRequests) {
			break
		}
		old, w.samples = old.Plus(w.samples[0].Counts), w.samples[1:]
	}
	return old
}

// stillFails reports whether the requests of its last second had failures.
func (w *window) stillFails() bool {
	return slices.ContainsFunc(w.samples, func(s answered) bool {
		return s.Errors+s.Rejected > 0 && w.samples[len(w.samples)-1].at.Sub(s.at) < time.Second
	})
}

// count reads the servers of a route into its status. With first, their requests are from before the follower's start.
func (t *tally) count(r *table.RouteStatus, sides []side, servers map[string]haproxy.Server, first bool,
	now time.Time) {
	var old table.Counts
	for name, s := range servers {
		if t.tasks[name] == nil {
			t.tasks[name] = &window{}
		}
		w := t.tasks[name]
		if old = old.Plus(w.take(s.Counts, now)); first || s.Left {
			old, w.samples = old.Plus(sum(w.samples)), nil
		}
	}
	for name, w := range t.tasks {
		if _, there := servers[name]; !there {
			old = old.Plus(sum(w.samples))
			delete(t.tasks, name)
		}
	}
	t.report(r, sides)
	t.learn(old, r.Failing, now)
	r.Usual = t.usual
}

// report sets Recent and Failing.
func (t *tally) report(r *table.RouteStatus, sides []side) {
	r.Recent, r.Failing = table.Counts{}, nil
	for _, s := range sides {
		all := table.Answers{Platform: s.Platform, App: s.App}
		var failing []table.Answers
		for _, address := range s.ready {
			if w := t.tasks[haproxy.ServerName(address)]; w != nil {
				one := table.Answers{Platform: s.Platform, App: s.App, Task: address, Counts: sum(w.samples)}
				if all.Counts = all.Plus(one.Counts); w.stillFails() {
					failing = append(failing, one)
				}
			}
		}
		if r.Recent = r.Recent.Plus(all.Counts); failing != nil {
			r.Failing = slices.Concat(r.Failing, []table.Answers{all}, failing)
		}
	}
}

// learn adds requests to the usual ones, unless they belong to a failure, which may just have ended.
func (t *tally) learn(old table.Counts, failing []table.Answers, now time.Time) {
	fails := old.Worse(t.usual) ||
		slices.ContainsFunc(failing, func(a table.Answers) bool { return a.Worse(t.usual) })
	excluded := fails || !t.failing.IsZero()
	switch {
	case !fails:
		t.failing = time.Time{}
	case t.failing.IsZero():
		t.failing = now
	case now.Sub(t.failing) > becomesUsual:
		excluded = false
	}
	if !excluded {
		t.usual = t.usual.Plus(old)
	}
	if u := t.usual; u.Requests > mostUsual {
		t.usual = table.Counts{Requests: u.Requests / 2, Errors: u.Errors / 2, Rejected: u.Rejected / 2}
	}
}

// countAnswers counts those of the present worker for all routes of HTTP.
func (f *follower) countAnswers(routes []table.Route, worker string, have map[string]map[string]haproxy.Server) {
	at, tallies := map[string]int{}, map[string]*tally{}
	for i, r := range f.status.Routes {
		at[r.Name] = i
	}
	for _, r := range routes {
		i, served := at[r.Name()]
		if r.TCP || !served {
			continue
		}
		t := f.tallies[r.Name()]
		if t == nil {
			t = &tally{tasks: map[string]*window{}}
		}
		if worker != f.counted { // after a reload, it begins at 0
			for _, w := range t.tasks {
				w.total = table.Counts{}
			}
		}
		t.count(&f.status.Routes[i], f.sides(r.Backends), have[haproxy.Backend(r)], f.counted == "", time.Now())
		tallies[r.Name()] = t
	}
	f.tallies, f.counted = tallies, worker
}
