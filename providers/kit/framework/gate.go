package framework

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// waits until an instance answers, one leads, and the masters list the framework. An instance that
// is cut off from the leader only needs to answer.
func (f *Framework) waits(i Instance, cutOff bool) steps.WaitFor {
	info := f.info(i)
	w := steps.WaitFor{
		What: fmt.Sprintf("%s on %s to answer and to be registered", f.Title, i.Host.Name), Queries: f.asked(info), Timeout: f.start, Logs: f.Name,
		Hint: "The exit status of the service gives the cause: 1 a flag is wrong; 106 Mesos doesn't allow another principal; 107 libmesos is missing; 108 and 110 Mesos removed the framework, for instance because nothing was connected for failover_timeout. " +
			"After 108 or 110 stop all instances, delete state/framework-id and state/instance below " + f.Path() + " in ZooKeeper, and apply again: the " + f.Keeps + " are still defined, and their tasks start again.",
	}
	var masters steps.Ask
	if f.Mesos != nil {
		masters = f.Mesos.Summary()
		w.Queries = append(w.Queries, masters)
	}
	alive := f.ask(i, "/ping") // Metronome answers this itself; Marathon fails to pass it on
	if cutOff {
		w.Queries = append(w.Queries, alive)
	}
	w.Until = func(facts plan.Facts) (bool, string) {
		own, _ := alive.In(facts)
		answers := own.Status != 0 && !own.Denied()
		switch said, why := f.answer(i, facts, info); {
		case answers && f.Mesos == nil:
			return true, "it answers"
		case answers:
			return f.connected(facts, masters, "")
		case why != "":
			return false, why + f.ended(facts)
		case said.Leader == "":
			return false, "no instance leads"
		case said.FrameworkID == "" && !f.Headers:
			return false, said.Leader + " leads and has not registered with the masters yet"
		case f.Mesos == nil:
			return true, said.Leader + " leads"
		default:
			return f.connected(facts, masters, said.FrameworkID)
		}
	}
	return w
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
// isn't known, by its name. If the masters don't let clusterform list frameworks, the framework
// counts as connected.
func (f *Framework) connected(facts plan.Facts, masters steps.Ask, id string) (bool, string) {
	a, _ := masters.In(facts)
	if a.Denied() || !f.Tenant.Listed() {
		return true, "the masters don't show their frameworks"
	}
	var summary struct {
		Frameworks []struct {
			ID, Name  string
			Active    bool
			Connected *bool // not in every version
		}
	}
	if a.Status != http.StatusOK || json.Unmarshal(a.Body, &summary) != nil {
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
		c := plan.Change{Action: plan.Wait, Ops: []plan.Operation{g.f.waits(g.i, cutOff)}, Why: []string{"its service changes"}}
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
	only := strings.HasPrefix(g.f.API.Servers[0].URL, "https:")
	return !g.f.leads(g.i.Host.Name, in.Facts) && slices.ContainsFunc(g.f.Instances, func(other Instance) bool {
		was := g.f.past(in.Lanes[other.Host.Name])
		value, set := was[g.f.NoHTTP[0]]
		return other.Host != g.i.Host && was != nil && (set && value == g.f.NoHTTP[1]) != only
	})
}
