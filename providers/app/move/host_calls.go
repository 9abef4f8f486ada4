package move

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/transfer"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// A move gives an app other hosts. That ends the calls to its old hosts, and its own calls to routes that admit only
// these. The plan checks both against the tasks.

// hostCalls finds both kinds of calls for an app that leaves Mesos.
type hostCalls struct {
	next    app.Resource
	origins []app.Origin
}

// Effects implements plan.Guard.
func (h hostCalls) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	sh := &shipment{Resource: h.next, in: plan.Input{Lanes: q.Known, Missing: q.Missing}}
	c := caller{Declaration: h.next.Written, start: h.next.Start()}
	if placer, tells := h.next.App.(app.Placer); tells {
		c.after = placer.Hosts(q, lane)
	}
	for _, p := range c.Callee().Ports {
		c.ports = append(c.ports, p.Host.V, p.Container.V)
	}
	for _, old := range oldSides(q, h.next, h.origins) {
		for _, host := range slices.Sorted(maps.Keys(sh.tasksOf(old))) {
			ports := sh.portsOn(host, old)
			c.before = append(c.before, host)
			c.ports = append(c.ports, ports...)
			if !slices.Equal(c.after, []string{host}) {
				effects = append(effects, h.callsTo(q, host, ports)...)
			}
		}
	}
	return append(effects, c.brokenCalls(q)...)
}

// jobCalls finds the broken calls of a job that moves. Any host may have run it.
type jobCalls struct{ next app.JobResource }

// Effects implements plan.Guard.
func (j jobCalls) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	placer, tells := j.next.Job.(app.Placer)
	if !tells {
		return nil
	}
	c := caller{Declaration: j.next.Written, after: placer.Hosts(q, lane)}
	c.before = slices.Sorted(maps.Keys(c.In.World.Hosts))
	if starter, tells := j.next.Job.(app.Starter); tells {
		c.start = starter.Starts("")
	}
	return c.brokenCalls(q)
}

// portsOn returns the ports that an old app has on a host, with or without declaring them.
func (sh *shipment) portsOn(host string, old app.Origin) []int {
	listening, _ := transfer.Place{Host: host, Dir: "/"}.Listeners(sh.ask(host), old.App.Name())
	ports := providers.Map(listening, func(l transfer.Listener) int { return l.Port })
	endpoints, _ := old.App.Endpoints(sh.ask(old.Lane)) // the plan names the hosts that it couldn't check
	for _, e := range endpoints {
		name, digits, _ := net.SplitHostPort(e.Address)
		if port, err := strconv.Atoi(digits); err == nil && sh.Written.In.World.Hosts[host].Is(name) {
			ports = append(ports, port)
		}
	}
	return ports
}

var oldHostCalled = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "An app leaves Mesos, and a declared app or job calls one of its ports by the address of its agent, " +
		"`$HOST` or Docker's bridge.",
	Unless:    "None for a call to `localhost`.",
	Unchecked: "agents that aren't declared hosts"}

// callsTo names the fields of declared workloads that have a host with one of its ports.
func (h hostCalls) callsTo(q *plan.Inquiry, host string, ports []int) (effects []plan.Effect) {
	declared := h.next.Written.In.World.Hosts[host]
	for _, f := range q.Once("fields with ports", func() []field { return fieldsWithPorts(q.Declared) }) {
		has := func(names ...string) bool {
			return f.HasAddress(func(name string, port int) bool {
				return slices.Contains(ports, port) && slices.Contains(names, name)
			})
		}
		e := oldHostCalled.On(fmt.Sprintf("%s of %s", f.Name, f.of),
			"it has the address of this app on "+host+", which ends with the move",
			"First call a declared port of the app, by its name in DNS or by a route with listen.")
		switch stays := f.onMesos && f.of != h.next.Written.In.Addr; {
		case has(declared.Names()...), stays && (has(hostVariables...) || has(bridgeNames...)):
			effects = append(effects, e)
		case stays && has(loopbackNames...):
			e.Detail = "possibly, if it reaches this app through the loopback address of " + host
			effects = append(effects, e.Waived())
		}
	}
	return effects
}

// field is a text of a workload.
type field struct {
	app.Text
	of      plan.Addr
	onMesos bool
}

func fieldsWithPorts(rs []*plan.Resource) (fields []field) {
	for _, r := range rs {
		d := app.WrittenOf(r)
		if d == nil || d.Move != nil {
			continue
		}
		for _, t := range withAssignments(d.OwnTexts()) {
			if t.HasAddress(func(_ string, port int) bool { return port != 0 }) {
				fields = append(fields, field{t, d.In.Addr, d.OnMesos()})
			}
		}
	}
	return fields
}

var assignment = lazy.Compile(`\b(\w+_(?:HOST|HOSTNAME|ADDR|ADDRESS|SERVER|PORT))=["']?(?:\$\{?)?([\w.-]+)`)

// withAssignments adds the hosts that a command line assigns to variables, as in DB_HOST=$HOST, with their ports.
func withAssignments(texts []app.Text) []app.Text {
	for _, t := range texts {
		for _, m := range assignment.FindAllStringSubmatch(t.Value, -1) {
			texts = append(texts, app.Text{Name: "env." + m[1], At: t.At, Value: m[2]})
		}
	}
	return app.WithPorts(texts)
}

var callRefused = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "An app or a job moves, and calls a route whose `networks` or labels admit its agent, but not all of " +
		"its new nodes.",
	Unchecked: "other addresses of the hosts than those in their clusters"}

// refusedCalls names a workload's calls to routes that admit one of its hosts before the move, but not all after it.
func (c caller) refusedCalls(q *plan.Inquiry) (effects []plan.Effect) {
	routes := q.Once("limited routes", func() []app.LimitedRoute {
		return app.LimitedRoutes(app.Callees(q.Declared))
	})
	for _, r := range routes {
		admits := func(host string) bool { return table.Admits(r.Networks, c.In.World.Hosts[host].IP()) }
		refused := slices.DeleteFunc(slices.Clone(c.after), admits)
		if r.App == c.In.Addr || len(refused) == 0 || !slices.ContainsFunc(c.before, admits) {
			continue
		}
		for _, t := range providers.Filter(c.OwnTexts(), r.IsCalledIn) {
			e := callRefused.On(fmt.Sprintf("its calls to %s in %s", r.App, t.Name),
				"that route doesn't admit "+diag.Listed(refused, 3),
				"First add the new nodes to the networks of the route, and apply.")
			if !slices.ContainsFunc(effects, e.Equal) {
				effects = append(effects, e)
			}
		}
	}
	return effects
}
