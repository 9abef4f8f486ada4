package state

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// reservationBlock sets resources of running agents aside for a role.
type reservationBlock struct {
	Name      string                            `cf:",label"`
	Range     diag.Range                        `cf:",range"`
	Role      providers.Attr[string]            `cf:"role,required" doc:"role that the resources are reserved for"`
	Hosts     providers.Attr[providers.Hosts]   `cf:"hosts,required" doc:"agent hosts; each agent reserves the full amount"`
	Resources providers.Attr[map[string]string] `cf:"resources,required" doc:"cpus, mem, disk, ports and others, on each of the agents"`
	Principal providers.Attr[string]            `cf:"principal" doc:"principal of the reservation; default: the principal that made the reservation; for a new reservation the operator, if the masters require authentication"`
	Labels    providers.Attr[map[string]string] `cf:"labels" doc:"reservation labels, visible to frameworks"`
	Volumes   []volumeBlock                     `cf:"volume,block" doc:"a persistent volume on the reserved disk of each agent"`
}

type volumeBlock struct {
	ID        string                         `cf:",label"`
	Range     diag.Range                     `cf:",range"`
	Size      providers.Attr[providers.Size] `cf:"size,required" doc:"part of the reserved disk; existing volumes can be resized since Mesos 1.6.0"`
	Path      providers.Attr[string]         `cf:"path,required" doc:"path in the sandbox of a task"`
	OnRemoval providers.Attr[string]         `cf:"on_removal" doc:"policy when the volume is no longer declared: refuse (default) rejects the plan, destroy deletes the volume and its data, keep leaves the volume"`
}

// reservation is a dynamic reservation on one agent, with the volumes on it. Everything with the
// same role, principal and labels is one reservation (Mesos docs/reservation.md). It is one spec,
// because a volume must be destroyed before its disk can be released, and created after the disk is
// reserved.
type reservation struct {
	operator.Masters
	ID        string
	Role      string
	Principal string
	former    []string // other principals that it may have, if none is declared
	creator   string   // principal of new volumes
	Labels    map[string]string
	Host      string
	users     func(plan.Facts, string) []string // see Agent
	Agent     string                            // ip:port, since the agent's id may change
	gate      string                            // see Agent
	Want      map[string]string
	Volumes   []volume
	Refined   bool // from 1.4.0 on
	Version   *version.Version
	Gone      bool
	departed  bool // the agent has left the cluster
	// Consent says, by id, what to do with volumes that clusterform created and that are no longer
	// declared. For volumes that it doesn't name, the ledger's value counts.
	Consent map[string]string
}

// volume is a persistent volume.
type volume struct {
	ID, Path  string
	Size      float64 // MB
	OnRemoval string
}

const (
	refuse  = "refuse"
	destroy = "destroy"
	keep    = "keep"
)

func (c Cluster) newReservations(in *providers.Instance, b *Parts, r *reservationBlock,
	before reserved) ([]reservation, diag.List) {
	var ds diag.List
	errorf := func(at diag.Range, summary, detail string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, detail, args...)...)
	}
	if !release.ShownReservations.In(c.Version) {
		return nil, diag.Errorf(r.Range, "Reservations of a later version", "Reservations need Mesos 1.0.0; this cluster is declared with %s. Reserve statically, in resources of the agents: \"cpus(prod)\".", c.Version)
	}
	ds = append(ds, c.checkRole(r.Role.V, r.Role.At)...)
	if r.Role.V == "*" {
		errorf(r.Role.At, "Reservation for everybody", "Resources can't be reserved for the role *. Set another role.")
	}
	want, more := amount.Declared(r.Resources)
	ds = append(ds, more...)
	for _, n := range slices.Sorted(maps.Keys(want)) {
		if strings.Contains(n, "(") {
			errorf(r.Resources.Item(n), "Role in two places", "Set the role in the role argument, and write only the name of the resource here.")
		}
	}
	if len(want) == 0 && !ds.HasErrors() {
		errorf(r.Resources.At, "Nothing is reserved", "resources is empty. Set what to reserve, such as { cpus = 1, mem = \"1GB\" }.")
	}
	s := reservation{Masters: c.Masters, Role: r.Role.V, Principal: r.Principal.V, Labels: r.Labels.V, Want: want, Refined: release.NestedRoles.In(c.Version), Version: c.Version}
	switch own := c.Operator; {
	case c.Closed && !r.Principal.Set:
		s.Principal = own
	case c.Closed && s.Principal != own:
		errorf(r.Principal.At, "Principal of somebody else", "Masters accept a reservation only for the principal that requests it, and clusterform authenticates as %q. Remove principal.", own)
	case !c.Closed && r.Principal.Set:
		errorf(r.Principal.At, "Principal without authentication", "The masters don't require authentication (http_readwrite in the authentication block), and they reject a reservation with a principal from unauthenticated clients. Remove it.")
	}
	if s.creator = s.Principal; !r.Principal.Set {
		s.former = []string{""}
	}
	s.Volumes, more = r.volumes(want)
	ds = append(ds, more...)
	var out []reservation
	for _, h := range r.Hosts.V {
		a, ok := c.agent(h)
		if !ok {
			errorf(r.Hosts.At, "Host without an agent", "%s runs no agent of this cluster.", h)
			continue
		}
		one := s
		one.Host, one.Agent, one.gate, one.ID, one.users = a.Host, a.Addr, a.Gate, c.claimID(in, r.Name, h), a.Users
		out = append(out, one)
	}
	ds = append(ds, c.alike(b, r)...)
	return out, append(ds, c.fits(before, r, want)...)
}

// alike refuses a reservation, or a volume, that Mesos could not tell from an earlier one.
func (c Cluster) alike(b *Parts, r *reservationBlock) diag.List {
	for i := range b.Reservations {
		o := &b.Reservations[i]
		if o.Name == r.Name {
			return nil
		}
		at := slices.IndexFunc(r.Hosts.V, func(h string) bool { return slices.Contains(o.Hosts.V, h) })
		if o.Role.V != r.Role.V || at < 0 {
			continue
		}
		h := r.Hosts.V[at]
		if o.Principal.V == r.Principal.V && maps.Equal(o.Labels.V, r.Labels.V) {
			return diag.Errorf(r.Range, "Duplicate reservation", "The reservations %q and %q have the same role, principal and labels on %s, so Mesos can't tell them apart. Merge them, or add a label to one of them.", o.Name, r.Name, h)
		}
		for _, v := range r.Volumes {
			if slices.ContainsFunc(o.Volumes, func(w volumeBlock) bool { return w.ID == v.ID }) {
				return diag.Errorf(v.Range, "Volume declared twice", "The reservation %q also has a volume %q for the role %s on %s, and masters reject a second volume with the same id. Use another id.", o.Name, v.ID, r.Role.V, h)
			}
		}
	}
	return nil
}

func (r *reservationBlock) volumes(want map[string]string) ([]volume, diag.List) {
	var ds diag.List
	var out []volume
	errorf := func(at diag.Range, summary, detail string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, detail, args...)...)
	}
	seen := map[string]bool{}
	sum := 0.0
	for _, b := range r.Volumes {
		v := volume{ID: b.ID, Path: b.Path.V, Size: float64(int64(b.Size.V) >> 20), OnRemoval: b.OnRemoval.Or(refuse)}
		switch {
		case seen[v.ID]:
			errorf(b.Range, "Volume declared twice", "There is another volume %q in this reservation.", v.ID)
		case v.ID == "" || strings.ContainsAny(v.ID, "/\\ \t\n") || v.ID == "." || v.ID == "..":
			errorf(b.Range, "Invalid volume name", "Invalid volume name %q: it must not be empty or contain slashes or spaces.", v.ID)
		case v.Size < 1:
			errorf(b.Size.At, "Volume without room", "Volumes are counted in megabytes; this is less than one.")
		case v.Path == "" || strings.HasPrefix(v.Path, "/") || slices.Contains(strings.Split(v.Path, "/"), ".."):
			errorf(b.Path.At, "Path outside the sandbox", "path must be relative to the task's sandbox, such as \"data\"; this is %q.", v.Path)
		case v.OnRemoval != refuse && v.OnRemoval != destroy && v.OnRemoval != keep:
			errorf(b.OnRemoval.At, "Unknown way to remove a volume", "on_removal is \"refuse\", \"destroy\" or \"keep\", not %q.", v.OnRemoval)
		}
		seen[v.ID] = true
		sum += v.Size
		out = append(out, v)
	}
	if have := amount.Parse(want["disk"]).Scalar; sum > have {
		errorf(r.Volumes[0].Range, "Volumes exceed their reservation", "The volumes need %s MB, but the reservation has %s MB of disk. Raise disk in resources.", amount.Number(sum), amount.Number(have))
	}
	return out, ds
}

func (s reservation) consent() map[string]string {
	out := map[string]string{}
	for _, v := range s.Volumes {
		out[v.ID] = v.OnRemoval
	}
	return out
}

// volumeKey is the key of a volume in a claim's data.
const volumeKey = "volume."

func (s reservation) Claim() plan.Claim {
	c := plan.Claim{Kind: reservationKind, ID: s.ID, Shared: true, Data: map[string]string{
		"role": s.Role, "principal": s.Principal, "labels": operator.Compact(s.Labels), "host": s.Host, "agent": s.Agent,
	}}
	for _, v := range s.Volumes {
		c.Data[volumeKey+v.ID] = v.OnRemoval
	}
	return c
}

func (s reservation) query() steps.Ask { return s.Ask("/slaves") }

func (s reservation) Queries() []plan.Query { return []plan.Query{s.query()} }

// once returns the volumes that clusterform created, by the ledger, and that are no longer
// declared, with what to do with them.
func (s reservation) once(owned *plan.Claim) map[string]string {
	out := map[string]string{}
	if owned == nil {
		return out
	}
	for k, way := range owned.Data {
		id, ok := strings.CutPrefix(k, volumeKey)
		if !ok || slices.ContainsFunc(s.Volumes, func(v volume) bool { return v.ID == id }) {
			continue
		}
		if now, set := s.Consent[id]; set {
			way = now
		}
		out[id] = way
	}
	return out
}

func (s reservation) Diff(in plan.Input) plan.Change {
	s = s.recalling(in.Owned)
	c := s.diff(in)
	at, why, _ := s.have(in.Facts)
	if why != "" {
		at.principal = s.Principal
		if in.Owned != nil {
			at.principal = in.Owned.Data["principal"]
		}
	}
	if p := s.otherPrincipal(at.principal, why == "" && len(s.missing(at)) > 0); p != "" && c.IsChange() {
		return plan.Change{Action: plan.None, Refusal: plan.Impossible(p)}
	}
	return c
}

var volumeDestroyed = plan.Rule{Kind: plan.Deletes,
	When: "A persistent volume with `on_removal = \"destroy\"` is removed from its reservation."}

func (s reservation) diff(in plan.Input) plan.Change {
	at, why, asked := s.have(in.Facts)
	if !asked {
		return plan.Change{Action: plan.Unknown}
	}
	if s.Gone {
		if at.absent && s.departed {
			return leave(why + ", and no longer declared")
		}
		if c, ok := untouched(in, why); ok {
			return c
		}
	}
	if p := s.moved(in.Owned); p != "" {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafe(p)}
	}
	if why != "" {
		deltas := s.deltas(held{})
		for _, v := range s.Volumes {
			deltas = append(deltas, plan.Delta{Field: "volume." + v.ID, After: v.String()})
		}
		return blind(in, why, append(s.reserve(), s.create(s.Volumes)...), deltas...)
	}
	for _, v := range s.Volumes {
		if slices.Contains(at.others, v.ID) {
			return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The role %s has a persistent volume %q in another reservation on the agent of %s, and masters reject a second volume with the same id. Use another id, or remove the other volume first, in its own apply.", s.Role, v.ID, s.Host)}
		}
	}
	c := plan.Change{Action: plan.Update}
	dropped := s.once(in.Owned)
	for _, id := range slices.Sorted(maps.Keys(dropped)) {
		v, there := at.volumes[id]
		switch {
		case !there:
			c.Deltas = append(c.Deltas, plan.Delta{Field: "volume." + id, Before: "(gone already)"})
		case dropped[id] == keep:
			c.Deltas = append(c.Deltas, plan.Delta{Field: "volume." + id, Before: "kept on the agent"})
		case dropped[id] == destroy && s.inUse(in, at, id) != "":
			return plan.Change{Action: plan.None, Refusal: plan.Impossible(s.inUse(in, at, id))}
		case dropped[id] == destroy:
			c.Deltas = append(c.Deltas, plan.Delta{Field: "volume." + id, Before: v.String()})
			c.Risk = plan.Risk{Level: plan.Irreversible}
			c.Why = append(c.Why, "a volume is destroyed with its data, because of its on_removal")
			c.Effects = append(c.Effects, volumeDestroyed.On("the volume "+id, "on "+s.Host, ""))
			c.Ops = append(c.Ops, s.destroyVolume(v))
			at = at.without(v)
		default:
			return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The persistent volume %q on the agent of %s is no longer declared and would be destroyed with its data. Declare it again with on_removal = \"destroy\" to destroy it, or \"keep\" to leave it on the agent; apply, then remove it.", id, s.Host)}
		}
	}
	shrunk, grown, problem := s.resizes(in, at)
	if problem != "" {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafe(problem)}
	}
	for _, v := range append(slices.Clone(shrunk), grown...) {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "volume." + v.ID + ".size", Before: amount.Number(at.volumes[v.ID].Size) + " MB", After: amount.Number(v.Size) + " MB"})
	}
	for _, v := range shrunk {
		c.Ops = append(c.Ops, s.resize(v, "shrink"))
		c.Notes = []string{resizeNote}
		at = at.resized(v)
	}
	if len(s.surplus(at)) > 0 {
		c.Ops = append(c.Ops, s.unreserve())
		c.Ends = []plan.End{{Kind: reservationKind, ID: "reserved resources", Shared: true, Users: usage{s, at}}}
	}
	if s.Gone {
		if len(c.Ops) == 0 {
			return plan.NoChange()
		}
		c.Action = plan.Delete
		c.Why = append(c.Why, "it is no longer declared")
		return c
	}
	var missing []volume
	for _, v := range s.Volumes {
		_, there := at.volumes[v.ID]
		if !there {
			missing = append(missing, v)
			c.Deltas = append(c.Deltas, plan.Delta{Field: "volume." + v.ID, After: v.String()})
		}
		if in.Owned != nil && there && in.Owned.Data[volumeKey+v.ID] != v.OnRemoval {
			c.Deltas = append(c.Deltas, plan.Delta{Field: "volume." + v.ID + ".on_removal", Before: in.Owned.Data[volumeKey+v.ID], After: v.OnRemoval})
		}
	}
	c.Deltas = append(c.Deltas, s.deltas(at)...)
	if len(s.missing(at)) > 0 {
		c.Ops = append(c.Ops, s.reserve()...)
	}
	for _, v := range grown {
		c.Ops = append(c.Ops, s.resize(v, "grow"))
	}
	c.Ops = append(c.Ops, s.create(missing)...)
	if len(c.Deltas) == 0 && len(c.Ops) == 0 {
		return plan.NoChange()
	}
	if len(at.total) == 0 {
		c.Action = plan.Create
	}
	return c
}

// moved refuses changes that would make it another reservation.
func (s reservation) moved(owned *plan.Claim) string {
	if owned == nil || s.Gone {
		return ""
	}
	was := owned.Data
	samePrincipal := was["principal"] == s.Principal || len(s.former) > 0
	if samePrincipal && was["role"] == s.Role && was["labels"] == operator.Compact(s.Labels) {
		return ""
	}
	return "Mesos identifies a reservation by role, principal and labels, so changing them makes another reservation. Give it another name: the old one is then removed, and the new one created."
}

// deltas compares amounts. What volumes of others use beyond the declared amount can't be released,
// and doesn't count.
func (s reservation) deltas(at held) []plan.Delta {
	return providers.Map(namesIn(s.missing(at), s.surplus(at)), func(n string) plan.Delta {
		return plan.Delta{Field: n, Before: at.total[n].Show(), After: s.Want[n]}
	})
}

// change is a call about the agent. The resources or volumes for the form field list are computed
// when the call is made, because the agent may already have some of them by that time.
func (s reservation) change(what, path, list string, of func(held) string, done func(held) bool) steps.Call {
	holds := func(f plan.Facts) (bool, string) {
		at, why, _ := s.have(f)
		if why != "" {
			return s.Gone && at.absent, why
		}
		return done(at), "it has " + at.String()
	}
	return s.Call(what, s.Queries(), holds, func(f plan.Facts) (steps.Ask, string) {
		at, why, _ := s.have(f)
		if why != "" {
			return steps.Ask{}, why
		}
		form := "slaveId=" + url.QueryEscape(at.id) + "&" + list + "=" + url.QueryEscape(of(at))
		return s.Request("POST", path, operator.Form, form), ""
	})
}

func (s reservation) reserve() []plan.Operation {
	return []plan.Operation{s.change("reserve "+s.amounts()+" for role "+s.Role+" on "+s.Host, "/reserve", "resources",
		func(at held) string { return s.as(at).resources(s.missing(at)) },
		func(at held) bool { return len(s.missing(at)) == 0 })}
}

func (s reservation) create(volumes []volume) []plan.Operation {
	var ops []plan.Operation
	for _, v := range volumes {
		ops = append(ops, s.change("make the volume "+v.ID+" on "+s.Host, "/create-volumes", "volumes",
			func(at held) string { return s.as(at).volumeJSON(v) },
			func(at held) bool { _, there := at.volumes[v.ID]; return there }))
	}
	return ops
}

func (s reservation) unreserve() plan.Operation {
	return s.change("give back what role "+s.Role+" had on "+s.Host, "/unreserve", "resources",
		func(at held) string { return s.as(at).resources(s.surplus(at)) },
		func(at held) bool { return len(s.surplus(at)) == 0 })
}

func (s reservation) destroyVolume(v volume) plan.Operation {
	return s.change("destroy the volume "+v.ID+" on "+s.Host, "/destroy-volumes", "volumes",
		func(at held) string { return s.as(at).volumeJSON(v) },
		func(at held) bool { _, there := at.volumes[v.ID]; return !there })
}

func (s reservation) amounts() string {
	part := func(n string) string { return n + " " + s.Want[n] }
	return strings.Join(providers.Map(slices.Sorted(maps.Keys(s.Want)), part), ", ")
}

// unreservation removes a reservation. It is made from the reservation's claim.
func (c Cluster) unreservation(cl plan.Orphan, consent map[string]string) plan.Spec {
	a, declared := c.agent(cl.Data["host"])
	return reservation{users: a.Users, former: []string{""}, creator: cl.Data["principal"],
		Masters: c.Masters, ID: cl.ID, Role: cl.Data["role"], Principal: cl.Data["principal"],
		Labels: labelsOf(cl.Data["labels"]),
		Host:   cl.Data["host"], Agent: cl.Data["agent"], Refined: release.NestedRoles.In(c.Version), Gone: true,
		departed: !declared || a.Addr != cl.Data["agent"], Consent: consent}
}
