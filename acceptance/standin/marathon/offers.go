package marathon

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// offer is what a master offers, as far as it is looked at.
type offer struct {
	ID         info.ID         `json:"id"`
	Agent      info.ID         `json:"agent_id"`
	Hostname   string          `json:"hostname"`
	Resources  []task.Resource `json:"resources"`
	Attributes []struct {
		Name string `json:"name"`
		info.Value
	} `json:"attributes"`
	Allocation     task.Allocation `json:"allocation_info"`
	Unavailability *struct {
		Start    task.Span  `json:"start"`
		Duration *task.Span `json:"duration"`
	} `json:"unavailability"`
}

// reasons for which an offer is not used, in the order in which they are looked at.
var reasons = []string{"UnfulfilledRole", "UnfulfilledConstraint", "NoCorrespondingReservationFound", "AgentMaintenance", "InsufficientCpus",
	"InsufficientMemory", "InsufficientDisk", "InsufficientGpus", "InsufficientPorts", "DeclinedScarceResources"}

// waiting is what an app with instances to start was offered.
type waiting struct {
	since    string
	declined map[string]int // the latest offers, by reason
}

// wanting lists the instances to start now. With late, it includes those whose delay isn't
// over.
func (m *Marathon) wanting(late bool) (out []*instance) {
	for _, i := range m.instances {
		if b := m.delays[i.App]; !i.Gone && !i.active() && (late || b == nil || !time.Now().Before(b.until)) {
			out = append(out, i)
		}
	}
	return out
}

// offers uses what is offered and declines the rest.
func (m *Marathon) offers(list []offer) {
	for _, w := range m.queue {
		clear(w.declined)
	}
	for n := range list {
		o := &list[n]
		var infos []task.Info
		left := o.Resources
		for _, i := range m.wanting(false) {
			if m.stuck || len(infos) == m.flags.number("max_instances_per_offer") {
				break
			}
			if i.Spec.resident() && m.flags.text("mesos_authentication_principal") == "" {
				m.log("ERROR", "No principal set. Set --mesos_authentication_principal to enable using local volumes in Marathon.")
				m.stuck = true // until the next start
				break
			}
			used, rest, ports, reason := m.match(i, o, left)
			if reason != "" {
				m.waitingFor(i.App).declined[reason]++
				continue
			}
			left = rest
			i.Attempt++
			i.State, i.Agent, i.Host, i.IP, i.Ports, i.Attributes = task.Staging, o.Agent.Value, o.Hostname, "", ports, o.attributes()
			i.StagedAt, i.StartedAt, i.Ready = stamp(time.Now()), "", false
			m.changed(i, "Provisioned")
			infos = append(infos, m.launch(i, used))
		}
		if len(infos) == 0 {
			refuse := float64(m.flags.number("decline_offer_duration")) / 1000
			if len(m.wanting(true)) > 0 {
				refuse = 5
			}
			m.call("DECLINE", info.Object{{Name: "offer_ids", Value: []info.ID{o.ID}}, {Name: "filters", Value: info.Object{{Name: "refuse_seconds", Value: refuse}}}})
			continue
		}
		m.call("ACCEPT", info.Object{{Name: "offer_ids", Value: []info.ID{o.ID}}, {Name: "filters", Value: info.Object{{Name: "refuse_seconds", Value: 0}}},
			{Name: "operations", Value: []any{info.Object{{Name: "type", Value: "LAUNCH"}, {Name: "launch", Value: info.Object{{Name: "task_infos", Value: infos}}}}}}})
	}
}

func (o *offer) attributes() map[string]string {
	out := map[string]string{"hostname": o.Hostname, "@hostname": o.Hostname}
	for _, a := range o.Attributes {
		out[a.Name] = a.String()
	}
	return out
}

// match looks for the resources of an instance in what is left of an offer. why is the reason
// against the offer, or "" if it fits.
func (m *Marathon) match(i *instance, o *offer, left []task.Resource) (used, rest []task.Resource, ports []int,
	why string) {
	a := i.Spec
	rest = slices.Clone(left)
	if o.Allocation.Role != a.Role {
		return nil, nil, nil, "UnfulfilledRole"
	}
	for _, c := range a.Constraints {
		if !m.fulfilled(c, i, o.attributes()) {
			return nil, nil, nil, "UnfulfilledConstraint"
		}
	}
	if u := o.Unavailability; u != nil && m.flags.on("maintenance_mode") {
		start := time.Unix(0, u.Start.Nanoseconds).Add(-time.Duration(m.flags.number("draining_seconds")) * time.Second)
		if time.Now().After(start) && (u.Duration == nil || time.Now().Before(time.Unix(0, u.Start.Nanoseconds+u.Duration.Nanoseconds))) {
			return nil, nil, nil, "AgentMaintenance"
		}
	}
	allowed := func(r task.Resource) bool {
		role := cmp.Or(r.For(), "*")
		return r.Readable() && m.accepts(a, role)
	}
	if !slices.ContainsFunc(o.Resources, allowed) {
		return nil, nil, nil, "UnfulfilledRole"
	}
	for n, need := range []struct {
		name   string
		amount float64
	}{{"cpus", float64(a.CPUs)}, {"mem", float64(a.Mem)}, {"disk", float64(a.Disk)}, {"gpus", float64(a.GPUs)}} {
		for _, r := range rest {
			if take := min(need.amount, scalar(r)); r.Name == need.name && allowed(r) && take > 0 {
				r.Value = info.Value{Kind: info.Scalar, Scalar: &info.ScalarOf{Value: info.Number(take)}}
				used = append(used, r)
				need.amount -= take
			}
		}
		if need.amount > 1e-6 {
			return nil, nil, nil, reasons[4+n]
		}
	}
	taken, ports, ok := pick(hostPorts(a), rest, allowed)
	if !ok {
		return nil, nil, nil, "InsufficientPorts"
	}
	used = task.Sum(used, taken)
	rest, _ = task.Subtract(rest, used) // it was found there
	return used, rest, ports, ""
}

// accepts reports whether an app takes resources of a role, "*" for unreserved ones.
func (m *Marathon) accepts(a *App, role string) bool {
	if a.AcceptedResourceRoles != nil {
		return slices.Contains(a.AcceptedResourceRoles, role)
	}
	switch m.flags.text("accepted_resource_roles_default_behavior") {
	case "reserved":
		return role != "*"
	case "unreserved":
		return role == "*"
	}
	return true
}

// hostPorts are the ports of hosts that an app needs; 0 stands for any.
func hostPorts(a *App) (out []int) {
	for _, p := range a.PortDefinitions {
		if !a.RequirePorts {
			p.Port = 0
		}
		out = append(out, p.Port)
	}
	if a.Container != nil {
		for _, p := range a.Container.PortMappings {
			if p.HostPort != nil {
				out = append(out, *p.HostPort)
			}
		}
	}
	return out
}

// pick takes ports out of an offer, any ones at random.
func pick(wanted []int, from []task.Resource, allowed func(task.Resource) bool) (used []task.Resource, ports []int, ok bool) {
	free := map[int]task.Resource{}
	for _, r := range from {
		if r.Name != "ports" || !allowed(r) {
			continue
		}
		for _, span := range r.Ranges.Range {
			for p := span.Begin; p <= span.End; p++ {
				free[int(p)] = r
			}
		}
	}
	ports = []int{}
	for _, p := range wanted {
		if p == 0 && len(free) > 0 {
			any := slices.Sorted(maps.Keys(free))
			any = slices.DeleteFunc(any, func(p int) bool { return slices.Contains(wanted, p) })
			if len(any) > 0 {
				p = any[rand.IntN(len(any))]
			}
		}
		r, there := free[p]
		if !there {
			return nil, nil, false
		}
		delete(free, p)
		r.Value = info.Value{Kind: info.Ranges, Ranges: &info.RangesOf{Range: []info.Range{{Begin: uint64(p), End: uint64(p)}}}}
		used, ports = append(used, r), append(ports, p)
	}
	return used, ports, true
}

// fulfilled looks at one constraint. Values of the app's other instances count, except for those of
// an earlier configuration.
func (m *Marathon) fulfilled(c []string, i *instance, has map[string]string) bool {
	value, want := has[c[0]], ""
	if len(c) > 2 {
		want = c[2]
	}
	counts := map[string]int{}
	for _, o := range m.staying(i.App) {
		if o != i && o.active() && (i.Spec.VersionInfo == nil || o.Version >= i.Spec.VersionInfo.LastConfigChangeAt) {
			counts[o.Attributes[c[0]]]++
		}
	}
	_, there := has[c[0]]
	matches := func() bool { return regexp.MustCompile("^(?:" + want + ")$").MatchString(value) } // checked
	switch c[1] {
	case "UNIQUE":
		return there && counts[value] == 0
	case "CLUSTER":
		return there && (want == "" || want == value) && (len(counts) == 0 || counts[value] > 0)
	case "GROUP_BY":
		groups, _ := strconv.Atoi(want) // 0 where it is not said
		least := slices.Min(append(slices.Collect(maps.Values(counts)), counts[value]))
		return there && (counts[value] == 0 || len(counts) >= groups && counts[value] <= least)
	case "LIKE":
		return there && matches()
	case "UNLIKE":
		return !there || !matches()
	case "MAX_PER":
		most, _ := strconv.Atoi(want) // checked
		return there && counts[value] < most
	}
	return there && value == strings.TrimSuffix(want, ".0") // IS
}

func (m *Marathon) waitingFor(app string) *waiting {
	if m.queue[app] == nil {
		m.queue[app] = &waiting{stamp(time.Now()), map[string]int{}}
	}
	return m.queue[app]
}

// showQueue lists the apps that wait for offers, and why they have declined the latest ones.
func (m *Marathon) showQueue(*request) (*reply, error) {
	list, counts := []any{}, map[string]int{}
	for _, i := range m.instances { // also those of which no agent has said anything yet
		if !i.Gone && (!i.active() || i.State == "TASK_STAGING") {
			counts[i.App]++
		}
	}
	for _, a := range m.state.apps {
		w := m.waitingFor(a.ID)
		if counts[a.ID] == 0 || m.stuck {
			delete(m.queue, a.ID)
			continue
		}
		var summary []object
		for _, reason := range reasons {
			summary = append(summary, object{"reason": reason, "declined": w.declined[reason]})
		}
		o := object{"count": counts[a.ID], "since": w.since,
			"processedOffersSummary": object{"rejectSummaryLastOffers": summary}}
		if a.Pod != nil {
			o["pod"] = a.spec()
		} else {
			o["app"] = a
		}
		list = append(list, o)
	}
	return ok(object{"queue": list})
}

func scalar(r task.Resource) float64 {
	if r.Scalar == nil {
		return 0
	}
	return float64(r.Scalar.Value)
}
