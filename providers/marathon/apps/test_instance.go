package apps

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// A test instance is a copy of an app with one task on a changed agent. It must become healthy, and answer the app's
// routes as the serving tasks do.

const (
	testSuffix = "-clusterform-test"
	// offerPatience is how long it waits for room on the agent.
	offerPatience = 15 * time.Second
	// uncheckedRun is how long a task without a health check must run.
	uncheckedRun = 3 * time.Second
	// warmUp is how long a healthy task may answer with errors.
	warmUp = 30 * time.Second
)

func canBeCopied(def object) bool { return !isPod(def) && !hasPersistent(def) && !hasExternal(def) }

// suitsTest reports whether a further task does no harm: the app serves requests, keeps no data, and may run twice.
func suitsTest(s *app.Spec, def object) bool {
	strategy := member(def, "upgradeStrategy")
	return slices.ContainsFunc(s.Ports, func(p app.Port) bool { return len(p.Routes) > 0 }) && canBeCopied(def) &&
		len(volumes(def)) == 0 && s.Overlap.Or(true) && !neverOverlaps(strategy)
}

// sitesOf returns a host name and a path for each port that has a route of HTTP, by its index.
func sitesOf(s *app.Spec) map[int]string {
	sites := map[int]string{}
	for i, p := range s.Ports {
		for _, r := range slices.Backward(p.Routes) {
			if r.Host.Set && !strings.Contains(r.Host.V, "*") {
				path := strings.TrimPrefix(r.Path.V, strings.TrimSuffix(r.StripPrefix.V, "/"))
				sites[i] = r.Host.V + path
			}
		}
	}
	return sites
}

// testCopy copies a running definition. Without labels and service ports, no proxy sends it requests.
func testCopy(running object, hostname string) (def object) {
	_ = json.Unmarshal(definition.Encoded(running), &def) // it was JSON
	for _, name := range slices.Concat(readOnly, []string{"labels", "dependencies", "ports"}) {
		delete(def, name)
	}
	def["id"], def["instances"] = text(def["id"])+testSuffix, 1.0
	def["constraints"] = []any{[]any{"hostname", "CLUSTER", hostname}}
	_, ports := portsOf(def)
	for _, p := range ports {
		delete(p, "labels")
		delete(p, "servicePort")
		if p["port"] != nil && def["requirePorts"] != true {
			p["port"] = 0.0
		}
	}
	for _, h := range objects(def["healthChecks"]) { // it is checked sooner, and has as much time as the app
		if protocol := text(h["protocol"]); strings.HasPrefix(protocol, "MESOS_") || protocol == "COMMAND" {
			h["gracePeriodSeconds"] = number(h["gracePeriodSeconds"], 300) + number(h["delaySeconds"], 15) +
				number(h["intervalSeconds"], 60)*number(h["maxConsecutiveFailures"], 3)
			h["delaySeconds"], h["intervalSeconds"] = 0.0, 1.0
		}
	}
	return def
}

// trial runs the test instances of some apps on one agent. Only its removals can fail, so that these always run.
type trial struct {
	Platform
	workload.Trial
	// waiting has the apps whose copies have no result yet, with the time from which their state counts.
	waiting map[string]time.Time
	began   time.Time
	healthy []pair
	removed map[string]bool
}

// pair is a request to a copy, and the same to a serving task.
type pair struct {
	app           string
	copy, serving reach.Server
}

// Try implements workload.Platform. It begins with a removal, because a killed run may have left copies.
func (s serving) Try(asked workload.Trial) []plan.Operation {
	t := &trial{Platform: s.Platform, Trial: asked}
	watch := []plan.Query{t.app("").each()}
	return []plan.Operation{
		steps.Call{What: "remove earlier test instances", Watch: watch, Next: t.reset},
		steps.Call{What: "start test instances of apps on the first changed agent", Watch: watch, Next: t.start,
			Timeout: 2 * app.Deadline},
		steps.Tunnel{What: "the answers of the test instances", Do: t.ask, Optional: true},
		steps.Call{What: "remove the test instances", Watch: watch, Next: t.discard}}
}

// discardCopy removes the app's test instance.
func (a App) discardCopy() plan.Operation {
	t := &trial{Platform: a.Platform, Names: func() []string { return []string{a.id} }}
	return steps.Call{What: "remove the test instance of " + a.id, Watch: []plan.Query{a.each()}, Next: t.discard,
		Incidental: true}
}

func (t *trial) app(id string) App { return App{Platform: t.Platform, id: id} }

func (t *trial) reset(f plan.Facts, turn steps.Turn) steps.Move {
	m := t.discard(f, turn)
	if m.Done {
		t.waiting, t.healthy, t.removed = nil, nil, nil
	}
	return m
}

func (t *trial) discard(f plan.Facts, turn steps.Turn) steps.Move {
	if len(t.Names()) == 0 {
		return steps.Move{Done: true}
	}
	if turn.Sent == 0 {
		t.removed = map[string]bool{}
	}
	for _, id := range t.Names() {
		a := t.app(id + testSuffix)
		if now, why := a.now(f); why != "" {
			return steps.Move{State: why}
		} else if now.def != nil && !t.removed[id] {
			t.removed[id] = true
			return steps.Move{Send: new(a.request(http.MethodDelete, a.path()+"?force=true", nil))}
		}
	}
	return steps.Move{Done: true}
}

func (t *trial) start(f plan.Facts, turn steps.Turn) steps.Move {
	if t.waiting == nil {
		return t.submit(f)
	}
	var states []string
	for _, id := range slices.Sorted(maps.Keys(t.waiting)) {
		now, why := t.app(id + testSuffix).now(f)
		if why == "" {
			why = t.judge(id, now, f)
		}
		switch limit := t.seen.app(t.Platform, id).timeout; {
		case why == "":
			delete(t.waiting, id)
		case turn.Expired || time.Since(t.began) > limit:
			t.Fail(id, fmt.Sprintf("after %s, %s", limit, why))
			delete(t.waiting, id)
		default:
			states = append(states, id+": "+why)
		}
	}
	return steps.Move{Done: len(states) == 0, State: strings.Join(states[:min(len(states), 3)], "; ")}
}

// submit sends all copies in one request.
func (t *trial) submit(f plan.Facts) steps.Move {
	var copies []any
	t.waiting, t.began = map[string]time.Time{}, time.Now()
	for _, id := range t.Names() {
		now, _ := t.app(id).now(f)
		isThere := func(x task) bool { return x.Host == t.Hostname }
		if now.def != nil && !(hasFixedPort(now.def) && slices.ContainsFunc(now.Tasks, isThere)) {
			copies, t.waiting[id] = append(copies, testCopy(now.def, t.Hostname)), t.began
		}
	}
	if copies == nil {
		return steps.Move{Done: true}
	}
	return steps.Move{State: "they are submitted",
		Try: new(t.app("").request(http.MethodPut, list+"?force=true&partialUpdate=false", copies))}
}

func hasFixedPort(def object) bool {
	_, ports := portsOf(def)
	return def["requirePorts"] == true && hostNetwork(def) ||
		slices.ContainsFunc(ports, func(p object) bool { return number(p["hostPort"], 0) > 0 })
}

// judge says what the copy of an app still waits for; "" when it has a result.
func (t *trial) judge(id string, now shown, f plan.Facts) string {
	failed := now.Failure.State != "" && now.Failure.Version == now.Version
	lasted := func(d time.Duration, state string) string {
		if time.Since(t.waiting[id]) >= d {
			return ""
		}
		return state
	}
	switch {
	case failed && !workload.PullFailed(now.Failure.Message):
		t.Fail(id, "it ended with "+now.Failure.State+": "+now.Failure.Message)
		return ""
	case failed:
		return ""
	case now.TasksRunning+now.TasksStaged == 0:
		return lasted(offerPatience, "no offer has had room for it")
	case now.TasksHealthy == 0 && (len(now.HealthChecks) > 0 || now.TasksRunning == 0):
		t.waiting[id] = time.Now()
		return "it isn't healthy yet"
	case len(now.HealthChecks) == 0 && lasted(uncheckedRun, "it runs") != "":
		return "it runs"
	case len(objects(now.def["readinessChecks"])) > 0: // it may not be ready for requests
		return ""
	}
	original, _ := t.app(id).now(f)
	for index, site := range t.seen.app(t.Platform, id).sites {
		t.healthy = append(t.healthy, pair{id, reach.Server{Address: now.addressOf(index), Site: site},
			reach.Server{Address: original.addressOf(index), Site: site}})
	}
	return ""
}

// addressOf returns that of a port of a ready task, "" for none.
func (s shown) addressOf(index int) string {
	for _, t := range s.Tasks {
		if s.ready(t) && index < len(t.Ports) {
			return net.JoinHostPort(t.Host, strconv.Itoa(t.Ports[index]))
		}
	}
	return ""
}

// ask compares the answers of all healthy copies.
func (t *trial) ask(ctx context.Context, dial steps.Dial, _ func(string)) error {
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true}
	var all sync.WaitGroup
	for _, p := range t.healthy {
		all.Go(func() {
			if why := p.differs(ctx, transport); why != "" && ctx.Err() == nil {
				t.Fail(p.app, why)
			}
		})
	}
	all.Wait()
	return nil
}

// differs says how the copy keeps failing a request that the serving task answers each time.
func (p pair) differs(ctx context.Context, via http.RoundTripper) string {
	for began := time.Now(); ; time.Sleep(time.Second / 2) {
		got, want := p.copy.Status(ctx, via), p.serving.Status(ctx, via)
		worse := got == 0 || reach.IsError(got) || got >= http.StatusBadRequest && want < http.StatusBadRequest
		switch {
		case !worse || ctx.Err() != nil || want == 0 || want >= http.StatusInternalServerError:
			return ""
		case time.Since(began) > warmUp && got == 0:
			return fmt.Sprintf("it is healthy, but doesn't answer %s", p.copy.Site)
		case time.Since(began) > warmUp:
			return fmt.Sprintf("it is healthy, but answers %s with status %d; the app's tasks answer with %d",
				p.copy.Site, got, want)
		}
	}
}
