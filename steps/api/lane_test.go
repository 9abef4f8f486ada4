package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/steps"
)

// counter is a resource in an API that accepts a change only for the current version, as Swarm does.
type counter struct {
	API  steps.API
	Want int
}

// serveCounter starts such an API. after runs when it has accepted a change.
func serveCounter(t *testing.T, after func()) (counter, *atomic.Int32) {
	version := new(atomic.Int32)
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch now := fmt.Sprint(version.Load()); {
		case r.Method == http.MethodGet:
			io.WriteString(w, now)
		case r.URL.Query().Get("version") != now:
			w.WriteHeader(http.StatusConflict)
		default:
			version.Add(1)
			after()
		}
	})
	return counter{apiOf(s), 2}, version
}

func (c counter) get() steps.Ask        { return steps.Ask{API: c.API, Path: "/"} }
func (c counter) Queries() []plan.Query { return []plan.Query{c.get()} }
func (c counter) Claim() plan.Claim     { return plan.Claim{} }

func (c counter) next(f plan.Facts, _ steps.Turn) steps.Move {
	now, _ := c.get().In(f)
	if string(now.Body) == fmt.Sprint(c.Want) {
		return steps.Move{Done: true}
	}
	return steps.Move{Send: &steps.Ask{API: c.API, Method: http.MethodPost, Path: "/?version=" + string(now.Body)}}
}

func (c counter) call() steps.Call {
	return steps.Call{What: "count", Watch: c.Queries(), Next: c.next}
}

func (c counter) Diff(in plan.Input) plan.Change {
	if c.next(in.Facts, steps.Turn{}).Done {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Update, Ops: []plan.Operation{c.call()}}
}

// hosts are lanes that are lost when their flag is set.
type hosts struct {
	client Client
	down   map[string]*atomic.Bool
}

type host struct {
	Direct
	name string
	down *atomic.Bool
}

func (*hosts) Join(string, plan.MemberRef) {}

func (h *hosts) Open(_ context.Context, name string) (plan.Lane, error) {
	switch {
	case name == steps.DirectLane:
		return h.client.Direct(), nil
	case h.down[name] == nil:
		return nil, errors.New(name + " is unreachable")
	}
	return host{h.client.Direct(), name, h.down[name]}, nil
}

func (h host) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	if h.down.Load() {
		return plan.Reading{}, errors.New(h.name + " is lost")
	}
	return h.Direct.Read(ctx, qs)
}

func (h host) Send(ctx context.Context, q steps.Ask) (steps.HTTPFact, error) {
	f, err := h.Direct.Send(ctx, q)
	if h.down.Load() {
		return steps.HTTPFact{}, errors.New(h.name + " is lost")
	}
	return f, err
}

// The first host is unreachable, and the second is lost while it sends a request.
func TestNextHost(t *testing.T) {
	all := &hosts{down: map[string]*atomic.Bool{"m2": {}, "m3": {}}}
	c, version := serveCounter(t, func() { all.down["m2"].Store(true) })
	f := &Failover{Lanes: all, Names: []string{"m1", "m2", "m3"}}
	batch := plan.Batch{Steps: []plan.Step{{Ops: []plan.Operation{c.call()}}}}
	if out, err := f.Run(limited(t), batch, func(plan.Progress) {}); err != nil || out[0].Err != nil {
		t.Fatal(out, err)
	}
	if version.Load() != 2 {
		t.Errorf("version %d", version.Load())
	}
	all.down["m3"].Store(true)
	_, err := f.Stream(limited(t), c.get())
	if got := strings.ReplaceAll(fmt.Sprint(err), "\n", ", "); got != "m1 is unreachable, m2 is lost, m3 is lost" {
		t.Errorf("all are down: %s", got)
	}
}

// A refused request is no failure if somebody else has made the same change.
func TestRefusalOfWhatIsDone(t *testing.T) {
	for race, fails := range map[int32]bool{2: false, 7: true} {
		c, version := serveCounter(t, func() {})
		call := c.call()
		call.Next = func(f plan.Facts, turn steps.Turn) steps.Move {
			version.Store(race)
			return c.next(f, turn)
		}
		batch := plan.Batch{Steps: []plan.Step{{Ops: []plan.Operation{call}}}}
		out, err := direct(t).Run(limited(t), batch, func(plan.Progress) {})
		if err != nil || strings.Contains(fmt.Sprint(out[0].Err), "answered 409") != fails {
			t.Errorf("version %d: %+v %v", race, out, err)
		}
	}
}

func TestCallThatKnowsItsFailure(t *testing.T) {
	call := steps.Call{What: "deploy web", Timeout: time.Hour,
		Next: func(plan.Facts, steps.Turn) steps.Move { return steps.Move{Fail: "its task exits"} }}
	batch := plan.Batch{Steps: []plan.Step{{Ops: []plan.Operation{call}}}}
	out, err := direct(t).Run(limited(t), batch, func(plan.Progress) {})
	if err != nil || fmt.Sprint(out[0].Err) != "deploy web: its task exits" {
		t.Errorf("%+v %v", out, err)
	}
}

// A request that is only tried fails its call at once if the API means a missing right by its 403.
func TestForbiddenTry(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
	}))
	defer server.Close()
	for remedy, want := range map[string]string{
		"Add a rule": "drain a1: the API answered 403: Forbidden. Add a rule",
		"":           "drain a1: it was tried three times",
	} {
		q := steps.Ask{API: steps.API{Servers: []steps.Server{{URL: server.URL}}}, Method: "POST", IfForbidden: remedy}
		turns := 0
		call := steps.Call{What: "drain a1", Timeout: time.Hour, Next: func(plan.Facts, steps.Turn) steps.Move {
			if turns++; turns > 3 {
				return steps.Move{Fail: "it was tried three times"}
			}
			return steps.Move{Try: &q}
		}}
		batch := plan.Batch{Steps: []plan.Step{{Ops: []plan.Operation{call}}}}
		out, err := direct(t).Run(limited(t), batch, func(plan.Progress) {})
		if err != nil || fmt.Sprint(out[0].Err) != want {
			t.Errorf("%+v %v", out, err)
		}
	}
}

func TestApplyWithoutHosts(t *testing.T) {
	c, version := serveCounter(t, func() {})
	r := &plan.Resource{Addr: "counter.main", Lane: steps.DirectLane, NotAHost: true, Spec: c}
	desired, lanes := &plan.Desired{Name: "test", Resources: []*plan.Resource{r}}, &hosts{}
	p, ds := planner.Make(limited(t), desired, lanes, plan.Options{})
	if ds.HasErrors() || p.NothingToDo() {
		t.Fatal(ds)
	}
	if _, ds := apply.Walk(limited(t), p, lanes, apply.Options{}); ds.HasErrors() || version.Load() != 2 {
		t.Fatal(ds, version.Load())
	}
	if p, ds = planner.Make(limited(t), desired, lanes, plan.Options{}); len(ds) > 0 || !p.NothingToDo() {
		t.Errorf("the second plan isn't empty: %v", ds)
	}
}
