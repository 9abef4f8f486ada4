package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
)

// held is what one reservation has on its agent.
type held struct {
	id      string                  // of the agent
	absent  bool                    // the agent is not registered
	total   map[string]amount.Value // volumes included
	free    map[string]amount.Value // without them
	volumes map[string]volume
	others  []string                // ids of volumes that the role has in other reservations
	used    []string                // ids of volumes that tasks use now
	busy    map[string]amount.Value // what tasks use now
	// principal is the one that it was made with.
	principal string
}

func (v volume) String() string { return fmt.Sprintf("%s MB at %s", amount.Number(v.Size), v.Path) }

func (h held) String() string {
	var parts []string
	for _, n := range slices.Sorted(maps.Keys(h.total)) {
		parts = append(parts, n+" "+h.total[n].Show())
	}
	for _, id := range slices.Sorted(maps.Keys(h.volumes)) {
		parts = append(parts, "volume "+id)
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing")
}

// without is what is held once a volume is destroyed: its disk is still reserved.
func (h held) without(v volume) held {
	h.free, h.volumes = maps.Clone(h.free), maps.Clone(h.volumes)
	h.free["disk"] = amount.Plus(h.free["disk"], amount.Value{Kind: amount.Scalar, Scalar: v.Size})
	delete(h.volumes, v.ID)
	return h
}

// inUse refuses to change a volume that a task uses: masters answer 409 to a resize and 400 to its
// destruction.
func (s reservation) inUse(in plan.Input, at held, id string) string {
	if !slices.Contains(at.used, id) {
		return ""
	}
	who, which := "A task of the role "+s.Role+" uses", "Stop the task first; GET /tasks of the leading master shows which one it is."
	if s.users != nil {
		if names := s.users(in.Lanes[s.Host], id); len(names) > 0 {
			who, which = "The task "+strings.Join(names, ", ")+" uses", "Stop it first."
		}
	}
	return fmt.Sprintf("%s the persistent volume %q on the agent of %s, and Mesos can't change a volume in use. %s", who, id, s.Host, which)
}

// have reads what the agent has reserved. why says why that isn't known.
func (s reservation) have(f plan.Facts) (h held, why string, asked bool) {
	var view message.Agents
	why, asked = operator.Read(f, s.query(), &view)
	if why != "" {
		return held{}, why, asked
	}
	i := slices.IndexFunc(view.Slaves, func(a message.Agent) bool { return (a.Active || a.Deactivated) && a.Address() == s.Agent })
	if i < 0 {
		return held{absent: true}, "the agent of " + s.Host + " is not registered", true
	}
	h = held{id: view.Slaves[i].ID, total: map[string]amount.Value{}, free: map[string]amount.Value{}, volumes: map[string]volume{}}
	h.principal, h.busy = s.madeBy(view.Slaves[i].Reserved[s.Role]), map[string]amount.Value{}
	s = s.as(h)
	for _, r := range view.Slaves[i].InUse {
		if s.owns(r) && (r.Role == s.Role || len(r.Reservations) > 0 && r.Reservations[0].Role == s.Role) {
			h.busy[r.Name] = amount.Plus(h.busy[r.Name], r.Amount())
		}
		if id := r.Volume(); id != "" {
			h.used = append(h.used, id)
		}
	}
	for _, r := range view.Slaves[i].Reserved[s.Role] {
		if !s.owns(r) {
			if id := r.Volume(); id != "" {
				h.others = append(h.others, id)
			}
			continue
		}
		a := r.Amount()
		h.total[r.Name] = amount.Plus(h.total[r.Name], a)
		switch {
		case r.Disk == nil:
			h.free[r.Name] = amount.Plus(h.free[r.Name], a)
		case r.Disk.Persistence != nil && r.Disk.Volume != nil:
			h.volumes[r.Disk.Persistence.ID] = volume{ID: r.Disk.Persistence.ID, Path: r.Disk.Volume.ContainerPath, Size: a.Scalar}
		}
	}
	return h, "", true
}

// owns reports whether a resource belongs to this reservation: it is dynamic, not refined, on the
// agent's own disk, and has the same principal and labels.
func (s reservation) owns(r message.Resource) bool {
	if r.Disk != nil && r.Disk.Source != nil {
		return false
	}
	got := r.Reservation
	if n := len(r.Reservations); n > 0 {
		if n > 1 || r.Reservations[0].Type != "DYNAMIC" {
			return false
		}
		got = &r.Reservations[0]
	}
	return got != nil && got.Principal == s.Principal && sameLabels(got.Labels, s.Labels)
}

func sameLabels(got *message.Labels, want map[string]string) bool {
	n := 0
	if got != nil {
		n = len(got.Labels)
		for _, l := range got.Labels {
			if v, ok := want[l.Key]; !ok || v != l.Value {
				return false
			}
		}
	}
	return n == len(want)
}

func labelsOf(text string) map[string]string {
	var m map[string]string
	if json.Unmarshal([]byte(text), &m) != nil {
		return nil
	}
	return m
}

// missing is what is declared and not reserved.
func (s reservation) missing(at held) map[string]amount.Value {
	out := map[string]amount.Value{}
	for n, text := range s.Want {
		if d := amount.Minus(amount.Parse(text), at.total[n]); !d.None() {
			out[n] = d
		}
	}
	return out
}

// surplus returns what is reserved but not declared, except what volumes use.
func (s reservation) surplus(at held) map[string]amount.Value {
	out := map[string]amount.Value{}
	for n, have := range at.total {
		d := have
		if text, ok := s.Want[n]; ok {
			d = amount.Minus(have, amount.Parse(text))
		}
		if free := at.free[n]; d.Kind == amount.Scalar && free.Scalar < d.Scalar {
			d = amount.Value{Kind: amount.Scalar, Scalar: free.Scalar}
		}
		if !d.None() {
			out[n] = d
		}
	}
	return out
}

// resources writes amounts as resources of this reservation.
func (s reservation) resources(amounts map[string]amount.Value) string {
	list := []message.Resource{}
	for _, n := range slices.Sorted(maps.Keys(amounts)) {
		list = append(list, s.resource(n, amounts[n]))
	}
	return operator.Compact(list)
}

func (s reservation) resource(name string, a amount.Value) message.Resource {
	a.Scalar = amount.Rounded(a.Scalar)
	r := message.Resource{Name: name}
	r.Put(a)
	of := message.Reservation{Principal: s.Principal}
	if len(s.Labels) > 0 {
		of.Labels = &message.Labels{}
		for _, k := range slices.Sorted(maps.Keys(s.Labels)) {
			of.Labels.Labels = append(of.Labels.Labels, message.Label{Key: k, Value: s.Labels[k]})
		}
	}
	if s.Refined {
		of.Type, of.Role = "DYNAMIC", s.Role
		r.Reservations = []message.Reservation{of}
	} else {
		r.Role, r.Reservation = s.Role, &of
	}
	return r
}

func (s reservation) volumeJSON(v volume) string {
	return operator.Compact([]message.Resource{s.volumeResource(v)})
}

func (s reservation) volumeResource(v volume) message.Resource {
	r := s.resource("disk", amount.Value{Kind: amount.Scalar, Scalar: v.Size})
	r.Disk = &message.Disk{Persistence: &message.Persistence{ID: v.ID, Principal: s.creator},
		Volume: &message.Volume{ContainerPath: v.Path, Mode: "RW"}}
	return r
}

// usage finds the tasks on resources that a reservation gives back. Masters refuse to unreserve
// these for as long as the tasks run.
type usage struct {
	s  reservation
	at held
}

// busy reports whether tasks use more of a resource than is to stay reserved.
func (u usage) busy(name string) bool {
	return !amount.Minus(u.at.busy[name], amount.Parse(u.s.Want[name])).None()
}

func (u usage) Find(*plan.Inquiry, string) (out []plan.User, unknown string) {
	for _, name := range slices.Sorted(maps.Keys(u.s.surplus(u.at))) {
		if u.busy(name) {
			who := fmt.Sprintf("tasks of the role %s on %s (%s %s)", u.s.Role, u.s.Host, name, u.at.busy[name].Show())
			out = append(out, plan.User{Name: who, Is: []plan.Ident{plan.Tasks(u.s.Host)}})
		}
	}
	return out, ""
}
