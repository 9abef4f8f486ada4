package app

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// An app with a move block is two resources: app.web and app.web.move. A claim has the platform and the
// name, but not the address, so either side can become the whole app without a change on its platform.
// The side that ends is the predecessor of the one that stays; see plan.Declared.Coexists.

// Mover does the part of a move that depends on the hosts of both sides. Package move implements it.
type Mover interface {
	// Copy puts the copy of an app's data before the operations of its change, or refuses that.
	Copy(r Resource, c plan.Change, in plan.Input, s State) plan.Change
	// NoteAgents adds to the change of a declared app the notes about the hosts that it leaves.
	NoteAgents(r Resource, c plan.Change, in plan.Input) plan.Change
	// Arrival and JobArrival return the finders for a workload that starts on another platform.
	Arrival(r Resource, origins []Origin) []plan.Guard
	JobArrival(JobResource) []plan.Guard
	// Departure returns those for an app that is deleted in favour of another.
	Departure(old, next Resource) []plan.Guard
}

// Move is a second platform of an app. Its other arguments override those of the app there.
type Move struct {
	Range     diag.Range                           `cf:",range"`
	To        providers.Attr[providers.Ref]        `cf:"to,required" doc:"the second platform, such as swarm.main"`
	Traffic   providers.Attr[Percentage]           `cf:"traffic" doc:"percentage of requests that proxies send to the second platform; default: 0%"`
	Without   providers.Attr[providers.StringList] `cf:"without" doc:"settings of the first platform's block that the app doesn't need on the second platform, such as fetch"`
	Name      providers.Attr[string]               `cf:"name" doc:"name on the second platform; default: that of the app"`
	Instances providers.Attr[int]                  `cf:"instances" doc:"number of tasks on the second platform; default: that of the app"`
	Program
	Volumes []Volume `cf:"volume,block" doc:"a volume of the tasks on the second platform"`

	body providers.Body
}

const moveBlock = "move"

// Percentage is a whole number from 0 to 100.
type Percentage int

func (p *Percentage) FromCty(v cty.Value) error {
	if v.Type() == cty.String {
		number, has := strings.CutSuffix(v.AsString(), "%")
		if n, err := strconv.Atoi(strings.TrimSpace(number)); has && err == nil && n >= 0 && n <= 100 {
			*p = Percentage(n)
			return nil
		}
	}
	return errors.New(`expected a whole percentage from "0%" to "100%"`)
}

// removes reports whether an argument is null.
func (m *Move) removes(name string) bool {
	v, written := m.body.Attrs[name]
	return written && v.Value.IsNull()
}

func (m *Move) share() int {
	if m == nil {
		return 0
	}
	return int(m.Traffic.V)
}

// check returns the kind of the second platform.
func (m *Move) check(ks Kinds, in *providers.Instance, s *Spec) (Kind, diag.List) {
	_, kind, ds := ks.platform(in, m.To)
	switch {
	case m.To.V.ID == s.Platform.V.ID:
		ds = diag.Errorf(m.To.At, "Move to the same platform",
			"The platform of the app is %s, too. If the move is over, remove the move block.", m.To.V.ID)
	case !s.Overlap.Or(true):
		ds = diag.Errorf(m.Range, "App must not run twice", "A move block runs the app on both platforms, and it has "+
			"overlap = false. Remove the move block and set platform = %s: the plan then stops the app first.",
			m.To.V.ID)
	}
	return kind, ds
}

// checkShares refuses traffic for a side that proxies don't serve, while they serve the other one.
func (m *Move) checkShares(sides []*plan.Resource) diag.List {
	for i, r := range sides {
		own, other := r.Spec.(Resource), sides[1-i].Spec.(Resource)
		if own.unproxied && !other.unproxied && own.share > 0 {
			return diag.Errorf(m.Traffic.Place(m.Range), "Traffic can't be shared", "%s serves the routes of the app "+
				"itself, so proxies send it nothing. Give the other platform all of their traffic, and move the "+
				"clients by changing the address of the route's host name.", PlatformOf(own.ID))
		}
	}
	return nil
}

// moved returns the resource of the app on its second platform.
func (d *Declaration) moved(m *Move) (*plan.Resource, diag.List) {
	in, at := d.In, nested(d.In.Body, moveBlock)
	own := in.Body.Blocks[at].Body
	in.Body = overridden(in.Body, own)
	in.Body.Attrs["platform"] = own.Attrs["to"]
	in.Body.Blocks = slices.Delete(in.Body.Blocks, at, at+1)
	side, _ := expander{d.Kinds, d.mover}.declare(&in, m.To) // Move.check has found the platform
	written := *m
	written.body = own
	side.Other, side.Move = d.Kind, &written
	r, _, ds := side.app(in.Addr, m.share())
	for _, p := range m.Ports {
		for _, route := range p.Routes {
			ds = append(ds, diag.Errorf(route.Range, "Route in a move block", "Both platforms serve the same "+
				"routes. Write this one in the app's own port block, and apply that before you add the move block.")...)
		}
	}
	if r != nil {
		r.Addr += "." + moveBlock
		r.Source = m.Range
	}
	return r, ds
}

// FirstSide returns the app that has the move block, if the resource is its second side.
func (r Resource) FirstSide(q *plan.Inquiry) (_ *plan.Resource, found bool) {
	if r.Written.Move == nil {
		return nil, false
	}
	return providers.First(q.Declared, func(other *plan.Resource) bool {
		_, isApp := other.Spec.(Resource)
		return isApp && other.Addr == r.Written.In.Addr
	})
}

// IsSecondSide reports whether a move block declares the app with the id of a claim.
func IsSecondSide(q *plan.Inquiry, id string) bool {
	return slices.ContainsFunc(q.Declared, func(r *plan.Resource) bool {
		declared, isApp := r.Spec.(Resource)
		return isApp && declared.ID == id && declared.Written.Move != nil
	})
}

// shareRoutes gives the first side of a move the routes that the second has from its labels. A proxy would otherwise
// send all their requests to the second.
func shareRoutes(first, second *plan.Resource) {
	r := first.Spec.(Resource)
	for _, e := range second.Spec.(Resource).ports {
		at := slices.IndexFunc(r.ports, func(own declaredPort) bool { return own.index == e.index })
		if e.declared == nil || r.unproxied || at >= 0 && r.ports[at].declared != nil {
			continue
		}
		e.platform, e.claim, e.share = PlatformOf(r.ID), r.ID, r.share
		if at >= 0 {
			r.ports[at] = e
		} else {
			r.ports = append(r.ports, e)
		}
	}
	first.Spec = r
}

// moving is what a resource knows for the case that it takes the place of an app elsewhere.
type moving struct {
	// exclusive says that it must not run twice, and unscaled that it doesn't set instances.
	exclusive, unscaled bool
	idle                bool     // its block has instances = 0
	share               int      // percentage of the traffic
	unproxied           bool     // its platform serves its routes; see SelfRouted
	ownAddresses        []string // of these routes
	overlaps            bool     // its block says that it may run twice
	Volumes             []Volume
	Node                *providers.Host // that has the volumes of a Keeper; nil for none
}

// awaitsRemoval reports whether its predecessor is removed before it starts. With a copy, its own step stops that one.
func (m moving) awaitsRemoval() bool { return m.exclusive && (m.Node == nil || !m.Copies()) }

// PlatformOf returns the address of the platform in the id of a claim.
func PlatformOf(id string) string {
	address, _, _ := strings.Cut(id, ":")
	return address
}

// TypeOf returns the type of the block with an address.
func TypeOf(address string) string {
	parts := plan.Addr(address).Parts()
	return parts[max(0, len(parts)-2)]
}

// yields reports whether a workload that existed before clusterform must go for its successor. It would
// otherwise keep running on the platform that it has left.
func (m managed) yields(in plan.Input) bool {
	switch next := in.Successor.(type) {
	case Resource:
		return next.exclusive || PlatformOf(next.ID) != PlatformOf(m.ID)
	case JobResource:
		return PlatformOf(next.ID) != PlatformOf(m.ID)
	}
	return false
}

// arrival completes the creation of an app that comes from another platform.
func (r Resource) arrival(c plan.Change, in plan.Input) plan.Change {
	if c.Action != plan.Create || r.Written == nil {
		return c
	}
	here, from := PlatformOf(r.ID), ""
	for _, old := range in.Predecessors {
		if PlatformOf(old.ID) != here {
			from = PlatformOf(old.ID)
		}
	}
	switch {
	case r.Written.Move != nil:
		c.Why = append(c.Why, fmt.Sprintf("the app also runs on %s now; once it is healthy there, it gets %d%% of "+
			"the traffic", here, r.share))
		c.Effects = append(c.Effects, r.declaredData()...)
	case from == "":
		return c
	case r.exclusive:
		c.Why = append(c.Why, fmt.Sprintf("it moves from %s to %s, and starts when it has stopped there", from, here))
		c.Notes = append(c.Notes, "downtime at a proxy: routes, VIPs and service ports only lead to it when all apps "+
			"of this run are healthy; for the shortest gap, change no other app in this run")
	case r.unproxied:
		c.Why = append(c.Why, fmt.Sprintf("it moves from %s to %s", from, here))
	default:
		c.Why = append(c.Why, fmt.Sprintf("it moves from %s to %s, and gets the traffic once it is healthy",
			from, here))
	}
	if r.unscaled && (r.Written.Move != nil || TypeOf(from) != TypeOf(here) && r.needsInstances(in)) {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The app doesn't set instances, so "+
			"the move to %s could change its number of tasks. Set instances; clusterform app list shows the "+
			"number.", here)}
	}
	if refusal := r.Written.dropsBlock(from); refusal != nil {
		return plan.Change{Action: plan.None, Refusal: refusal}
	}
	c.Guards = append(c.Guards, r.Written.mover.Arrival(r, OriginsOf(in))...)
	c.Notes = slices.Concat(c.Notes, r.Written.differences(from))
	return c
}

// needsInstances reports whether a move could change the number of tasks of an app that doesn't declare it.
func (r Resource) needsInstances(in plan.Input) bool {
	if r.Copies() { // it scales the old app to 0, where that would stay if the move is given up
		return true
	}
	return slices.ContainsFunc(OriginsOf(in), func(o Origin) bool {
		s := o.State
		return !s.Asked || s.Unread != "" || s.Exists && s.Instances != 1
	})
}

// unprotected names the protections that an app's labels give it, and that the routes of its successor's platform
// lack. Those of route blocks are effects of the proxy.
func (r Resource) unprotected(s State, next Resource) []plan.Effect {
	if !next.unproxied || len(s.Restrictions) == 0 {
		return nil
	}
	return []plan.Effect{SelfServed("the routes of "+r.App.Name(), PlatformOf(next.ID), s.Restrictions)}
}

var servedByIngress = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "An Ingress begins to serve a route that a proxy or the app's labels protect, as with a login or " +
		"allowed networks."}

// SelfServed is the effect of a platform that serves a route itself, without the protections of a proxy.
func SelfServed(route, platform string, lost []string) plan.Effect {
	return servedByIngress.On(route, "an Ingress on "+platform+" doesn't take over "+strings.Join(lost, ", "),
		"Serve the route with a proxy block, or check that ingress_annotations protect it as well as before.")
}

// departure completes the removal of an app that next replaces.
func (r Resource) departure(c plan.Change, s State, next Resource) plan.Change {
	there := next.App.Name() + " on " + PlatformOf(next.ID)
	// An adopted app isn't removed, so it keeps running beside its successor.
	besideNext := c.Action == plan.Delete || c.Action == plan.Forget && !s.Declared
	switch {
	case next.exclusive && c.Action == plan.Unknown:
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The app has overlap = false, so it "+
			"must stop here before %s starts, but %s doesn't answer: %s.", there, s.PlatformName(), s.Unread)}
	case besideNext && s.Alone && s.Running+s.Instances > 0 && !next.exclusive && !next.overlaps:
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The app never runs twice on %s, "+
			"but %s would start before it stops. Set overlap = false to stop it first, or overlap = true if both "+
			"may run.", PlatformOf(r.ID), there)}
	case c.Action != plan.Delete:
	case next.Copies():
		c.Why = []string{"it stops for the copy, and is removed when " + there + " is healthy"}
		c.Risk = plan.Risk{}
	case next.exclusive:
		c.Why = []string{"it has overlap = false, so it stops before " + there + " starts"}
		c.Notes = append(c.Notes, "if "+there+" doesn't become healthy, undo the change and apply again")
		if s.Running > 0 {
			c.Downtime = map[string]string{next.App.Name(): "no task runs between its stop and its start on " +
				PlatformOf(next.ID)}
		}
	case next.unproxied && TypeOf(PlatformOf(r.ID)) != TypeOf(PlatformOf(next.ID)):
		c.Why = []string{"it keeps running until " + there + " is healthy"}
		c.Notes = append(c.Notes, "downtime for clients of the proxy: it sends no requests to "+PlatformOf(next.ID)+
			"; point the host names of the routes at that platform first")
	default:
		c.Why = []string{"it keeps running until " + there + " is healthy and has the traffic"}
		c.Risk.Level = min(c.Risk.Level, plan.Drains)
	}
	return c
}
