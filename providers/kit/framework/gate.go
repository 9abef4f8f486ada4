package framework

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// waits until an instance works, and fails as soon as its process shows that it won't. An instance
// that is cut off from the leader only needs to answer.
func (f *Framework) waits(i Instance, cutOff bool) steps.WaitFor {
	w := steps.WaitFor{
		What:    fmt.Sprintf("%s on %s to answer and to be registered", f.Title, i.Host.Name),
		Checks:  "it answers and is registered",
		Queries: f.askWorks(i), Fails: f.fails, Timeout: f.start, Logs: f.Name,
	}
	alive := f.ask(i, "/ping") // Metronome answers this itself; Marathon fails to pass it on
	if cutOff {
		w.Queries = append(w.Queries, alive)
	}
	w.Until = func(facts plan.Facts) (bool, string) {
		own, _ := alive.In(facts)
		if own.Status != 0 && !own.Denied() || f.leaderRejectsLogin(i, facts) {
			return f.connected(facts, "")
		}
		ok, why := f.works(i, facts)
		return ok, why + f.ended(facts)
	}
	return w
}

// askWorks returns the queries of works and lastExit.
func (f *Framework) askWorks(i Instance) []plan.Query {
	qs := append(f.asked(f.info(i)), f.askExit())
	if f.Mesos != nil {
		qs = append(qs, f.Mesos.Summary())
	}
	return qs
}

// works reports whether an instance leads or reaches the leader, and the masters count the framework.
func (f *Framework) works(i Instance, facts plan.Facts) (bool, string) {
	switch said, why := f.answer(i, facts, f.info(i)); {
	case why != "":
		return false, why
	case said.Leader == "":
		return false, "no instance leads"
	case said.FrameworkID == "" && !f.Headers, string(said.Config.Master) == "null":
		return false, said.Leader + " leads, but hasn't registered with the masters"
	default:
		return f.connected(facts, said.FrameworkID)
	}
}

// leaderRejectsLogin reports whether the instance has accepted the declared login and reached the
// leader, which has the old one until its own turn.
func (f *Framework) leaderRejectsLogin(i Instance, facts plan.Facts) bool {
	a, _ := f.info(i).In(facts)
	return a.Status == http.StatusUnauthorized && a.Header.Get("X-Marathon-Via") != ""
}

// reached waits until another instance can connect to this one under the name that it announces:
// once it leads, the others forward their requests there.
func (f *Framework) reached(i Instance, lanes map[string]plan.Facts) []plan.Operation {
	peer, found := providers.First(f.Hosts(), func(host string) bool {
		return host != i.Host.Name && f.active(lanes[host])
	})
	if !found {
		return nil
	}
	q := steps.TCP{Address: f.API.Servers[f.index(i)].Names[0]}
	w := steps.WaitFor{
		What: fmt.Sprintf("%s to reach %s on %s", peer, f.Title, i.Host.Name), Queries: []plan.Query{q},
		Timeout: 15 * time.Second, Hint: "Correct hostnames, or let the instances reach each other.",
		Until: func(facts plan.Facts) (bool, string) {
			a, _ := q.In(facts)
			return a.Open, a.Error
		},
	}
	return []plan.Operation{steps.Delegate{What: w.Describe(), Lane: peer, Ops: []plan.Operation{w}, Optional: true}}
}

// ended says that the service manager had to restart the program, "" if it hadn't. Without
// this, a program that exits at every start looks like a slow one.
func (s *Software) ended(facts plan.Facts) string {
	service, _ := steps.Service{Name: s.Name}.In(facts)
	switch {
	case service.Restarts > 0:
		return fmt.Sprintf("; its process ended, and was started again %s", providers.Count(service.Restarts, "time"))
	case service.Sub == "auto-restart":
		return "; its process ended, and will be started again"
	}
	return ""
}

// connected reports whether the masters list the framework as connected, by its id or, if that
// isn't known, by its name. If the masters aren't declared, or don't let clusterform list frameworks,
// the framework counts as connected.
func (f *Framework) connected(facts plan.Facts, id string) (bool, string) {
	if f.Mesos == nil {
		return true, "the masters aren't declared"
	}
	a, _ := f.Mesos.Summary().In(facts)
	if a.Denied() || !f.Tenant.Listed() {
		return true, "the masters don't show their frameworks"
	}
	type answer struct {
		Frameworks []struct {
			ID, Name  string
			Active    bool
			Connected *bool // not in every version
		}
	}
	summary, err := f.Mesos.Summary().Decode[answer](facts)
	if err != nil {
		return false, "the masters don't say which frameworks are connected: " + strconv.Itoa(a.Status) + " " + a.Error
	}
	name := f.frameworkName()
	for _, r := range summary.Frameworks {
		if (r.ID == id || id == "" && r.Name == name) && r.Active && (r.Connected == nil || *r.Connected) {
			return true, "registered as " + r.ID
		}
	}
	why := "the masters have no connection with the framework " + cmp.Or(id, name)
	if f.Mesos.HasOwnRules() {
		why += ", or their access rules hide it from clusterform (view_frameworks)"
	}
	return false, why
}

// gate waits for an instance after it changed, and for one that worked before masters restarted. A
// plan only asks this instance who leads.
type gate struct {
	f *Framework
	i Instance
}

func (g gate) Queries() []plan.Query { return g.f.asked(g.f.leader(g.i)) }
func (g gate) Claim() plan.Claim     { return plan.Claim{} }

func (g gate) Diff(in plan.Input) plan.Change {
	own := g.f.leader(g.i)
	_, why := g.f.answer(g.i, in.Facts, own)
	if g.f.Mesos != nil && slices.Equal(in.Changed, []string{g.f.Mesos.Restarted}) {
		if why == "" {
			ops := []plan.Operation{g.f.waits(g.i, g.cutOff(in))}
			return plan.Change{Action: plan.Wait, Ops: ops, Why: []string{"it exits when the leading master restarts"}}
		}
	} else if len(in.Changed) > 0 {
		cutOff := g.cutOff(in)
		ops := []plan.Operation{g.f.waits(g.i, cutOff)}
		if !in.Rollback { // only waits follows an instance to its earlier port
			ops = append(ops, g.f.reached(g.i, in.Lanes)...)
		}
		c := plan.Change{Action: plan.Wait, Ops: ops, Why: []string{"its service changes"}, NeedsPeers: cutOff}
		if cutOff {
			c.Notes = []string{"requests to this instance fail until the leader has also changed between HTTP and HTTPS. Tasks keep running"}
		}
		return c
	}
	if _, ok := own.In(in.Facts); !ok {
		return plan.Change{Action: plan.Unknown}
	}
	c := plan.NoChange()
	if why != "" {
		c.Notes = append(c.Notes, g.f.Title+" doesn't work here now: "+why)
	}
	return c
}

// cutOff reports whether the instance can't pass requests on to the leader after its restart.
// Instances do that with their own protocol, and the leader changes last (LeaderProxyFilter.scala).
func (g gate) cutOff(in plan.Input) bool {
	switches := func(other Instance) bool {
		return other.Host != g.i.Host && g.f.switchesProtocol(in.Lanes[other.Host.Name])
	}
	return !g.f.sharesCA() && !g.f.leads(g.i.Host.Name, in.Facts) && slices.ContainsFunc(g.f.Instances, switches)
}

// trial tests the framework after its leader has changed. Standbys start no tasks, and the leader changes last, so only
// then does a changed instance lead.
type trial struct {
	f *Framework
	i Instance
}

func (t trial) Queries() []plan.Query { return t.f.asked(t.f.leader(t.i)) }
func (t trial) Claim() plan.Claim     { return plan.Claim{} }

func (t trial) Diff(in plan.Input) plan.Change {
	if len(in.Changed) == 0 || in.Rollback || !t.f.leads(t.i.Host.Name, in.Facts) {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Wait, Ops: t.f.StartTask, Why: []string{"its service changes"}}
}
