package state

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// quotaBlock is the quota of a role.
type quotaBlock struct {
	Range      diag.Range                        `cf:",range"`
	Guarantees providers.Attr[map[string]string] `cf:"guarantees" doc:"resources guaranteed to the role: cpus, mem, disk and others"`
	Limits     providers.Attr[map[string]string] `cf:"limits" doc:"resource limits of the role, since Mesos 1.9. Older versions use the guarantees as limits, and an upgrade keeps these limits unless you declare limits; {} for no limits"`
	Force      providers.Attr[bool]              `cf:"force" doc:"allow guarantees that exceed the resources of all agents"`
}

// quota is the quota of a role. From 1.9.0 on it is written as a whole through
// /api/v1; before, it must be removed to be changed, and its guarantees are its
// limits as well (Mesos docs/quota.md).
type quota struct {
	operator.Masters
	ID                 string
	Role               string
	Guarantees, Limits map[string]float64
	Force              bool
	V1                 bool
	Gone               bool
	// unlimited: no limits are declared. Those that masters made of the guarantees
	// before 1.9 stay (Mesos docs/upgrades.md, 1.9).
	unlimited bool
}

func (c Cluster) newQuota(in *providers.Instance, r roleBlock) (quota, diag.List) {
	b := r.Quota
	q := quota{Masters: c.Masters, ID: c.claimID(in, r.Role), Role: r.Role, V1: release.QuotaLimits.In(c.Version), Force: b.Force.V, unlimited: !b.Limits.Set}
	var ds diag.List
	switch {
	case !release.Quotas.In(c.Version):
		return q, diag.Errorf(b.Range, "Quota of a later version", "Quotas need Mesos 0.27.0; this cluster is declared with %s.", c.Version)
	case b.Limits.Set && !q.V1:
		return q, diag.Errorf(b.Limits.At, "Limits of a later version", "limits needs Mesos 1.9.0; in %s, a role gets no more than its guarantees. Remove limits.", c.Version)
	case r.Role == "*" && !release.DefaultRoleQuota.In(c.Version):
		return q, diag.Errorf(b.Range, "Quota of the default role", "A quota for the role * needs Mesos 1.10.0; this cluster is declared with %s.", c.Version)
	case strings.Contains(r.Role, "/"):
		top, _, _ := strings.Cut(r.Role, "/")
		return q, diag.Errorf(b.Range, "Quota of a role within a role", "Masters reject a quota for %q: only top-level roles such as %q can have one (MESOS-7402).", r.Role, top)
	case len(b.Guarantees.V) == 0 && (!b.Limits.Set || len(b.Limits.V) == 0):
		return q, diag.Errorf(b.Range, "Empty quota", "A quota needs guarantees, limits or both. Remove the quota block if the role has no quota.")
	}
	q.Guarantees, ds = scalarsOf(b.Guarantees)
	limits, more := scalarsOf(b.Limits)
	q.Limits, ds = limits, append(ds, more...)
	for _, n := range slices.Sorted(maps.Keys(q.Guarantees)) {
		if limit, has := q.Limits[n]; has && q.Guarantees[n] > limit {
			ds = append(ds, diag.Errorf(b.Guarantees.Item(n), "Guarantee above the limit", "The role is guaranteed %s of %s and limited to %s.", amount.Number(q.Guarantees[n]), n, amount.Number(limit))...)
		}
	}
	if !q.V1 {
		q.Limits = q.Guarantees
	}
	return q, ds
}

// scalarsOf reads amounts of which a quota may be: numbers, in megabytes for mem
// and disk.
func scalarsOf(a providers.Attr[map[string]string]) (map[string]float64, diag.List) {
	var ds diag.List
	out := map[string]float64{}
	for _, n := range slices.Sorted(maps.Keys(a.V)) {
		v, err := amount.Canonical(n, strings.TrimSpace(a.V[n]))
		f := 0.0
		if err == nil {
			f, err = strconv.ParseFloat(v, 64)
		}
		switch {
		case !amount.IsName(n) || strings.Contains(n, "("):
			ds = append(ds, diag.Errorf(a.Item(n), "Invalid resource name", "A quota can't limit %q; use cpus, mem, disk or gpus.", n)...)
		case err != nil:
			ds = append(ds, diag.Errorf(a.Item(n), "Invalid resource amount", "A quota needs amounts such as cpus = 4 or mem = \"8GB\"; %s = %q isn't one.", n, a.V[n])...)
		default:
			out[n] = amount.Rounded(f)
		}
	}
	return out, ds
}

func (s quota) Claim() plan.Claim {
	return plan.Claim{Kind: quotaKind, ID: s.ID, Shared: true, Data: map[string]string{"role": s.Role}}
}

func (s quota) query() steps.Ask { return s.Ask("/quota") }

func (s quota) Queries() []plan.Query { return []plan.Query{s.query()} }

type quotaConfigJSON struct {
	Role       string                    `json:"role"`
	Guarantees map[string]message.Scalar `json:"guarantees,omitempty"`
	Limits     map[string]message.Scalar `json:"limits,omitempty"`
}

type quotaInfoJSON struct {
	Role      string             `json:"role"`
	Guarantee []message.Resource `json:"guarantee"`
	Force     bool               `json:"force,omitempty"`
}

func (q quotaInfoJSON) guarantees() map[string]float64 {
	out := map[string]float64{}
	for _, r := range q.Guarantee {
		out[r.Name] = r.Amount().Scalar
	}
	return out
}

// have reads the role's quota; empty maps when it has none. From 1.9.0 on, masters keep listing a
// role whose quota was removed until another master leads.
func (s quota) have(f plan.Facts) (guarantees, limits map[string]float64, why string, asked bool) {
	var status Roles
	why, asked = operator.Read(f, s.query(), &status)
	if s.V1 {
		q, _ := providers.First(status.Configs, func(q quotaConfigJSON) bool { return q.Role == s.Role })
		return plainScalars(q.Guarantees), plainScalars(q.Limits), why, asked
	}
	q, _ := providers.First(status.Infos, func(q quotaInfoJSON) bool { return q.Role == s.Role })
	return q.guarantees(), q.guarantees(), why, asked
}

// none reports whether a role has no quota: neither guarantees nor limits.
func none[V any](guarantees, limits map[string]V) bool { return len(guarantees)+len(limits) == 0 }

func plainScalars(m map[string]message.Scalar) map[string]float64 {
	out := map[string]float64{}
	for n, v := range m {
		out[n] = v.Value
	}
	return out
}

func (s quota) Diff(in plan.Input) plan.Change {
	guarantees, limits, why, asked := s.have(in.Facts)
	if !asked {
		return plan.Change{Action: plan.Unknown}
	}
	if s.Gone {
		if c, ok := untouched(in, why); ok {
			return c
		}
		if none(guarantees, limits) {
			return plan.NoChange()
		}
		return plan.Change{Action: plan.Delete, Ops: s.remove(), Why: []string{"it is no longer declared"}}
	}
	var notes []string
	if s.V1 && s.unlimited && len(limits) > 0 && maps.Equal(guarantees, limits) {
		s.Limits = s.Guarantees
		notes = []string{"the role gets no more than its guarantees, as with masters before 1.9; limits = {} removes that limit"}
	}
	deltas := s.deltas(guarantees, limits)
	if why != "" {
		return blind(in, why, s.write(true), s.deltas(nil, nil)...)
	}
	if len(deltas) == 0 {
		return plan.NoChange()
	}
	had := !none(guarantees, limits)
	c := plan.Change{Action: plan.Update, Deltas: deltas, Ops: s.write(had), Notes: notes}
	if !had {
		c.Action = plan.Create
		if s.V1 {
			c.Notes = []string{"masters older than 1.9 fail to start on a registry with such a quota: remove it before a downgrade"}
		}
	}
	return c
}

// deltas compares amount by amount. A missing guarantee equals one of 0; a missing limit doesn't.
func (s quota) deltas(guarantees, limits map[string]float64) []plan.Delta {
	var out []plan.Delta
	part := func(field string, have, want map[string]float64, zero bool) {
		for _, n := range namesIn(have, want) {
			a, hasA := have[n]
			b, hasB := want[n]
			if sameScalar(a, b) && (zero || hasA == hasB) {
				continue
			}
			d := plan.Delta{Field: field + "." + n}
			if hasA {
				d.Before = amount.Number(a)
			}
			if hasB {
				d.After = amount.Number(b)
			}
			out = append(out, d)
		}
	}
	part("guarantees", guarantees, s.Guarantees, true)
	if s.V1 {
		part("limits", limits, s.Limits, false)
	}
	return out
}

func (s quota) is(f plan.Facts) (bool, string) {
	g, l, why, _ := s.have(f)
	return why == "" && len(s.deltas(g, l)) == 0, cmp.Or(why, "it is another one")
}

func (s quota) isGone(f plan.Facts) (bool, string) {
	g, l, why, _ := s.have(f)
	return why == "" && none(g, l), cmp.Or(why, "it is there")
}

// write sets the quota. Before 1.9 an existing quota must be removed first; had says that there may
// be one.
func (s quota) write(had bool) []plan.Operation {
	what := "set the quota of role " + s.Role
	if s.V1 {
		return []plan.Operation{s.update(what, s.Force, s.is, quotaConfigJSON{s.Role, jsonScalars(s.Guarantees), jsonScalars(s.Limits)})}
	}
	var ops []plan.Operation
	if had {
		done := func(f plan.Facts) (bool, string) {
			if ok, _ := s.is(f); ok {
				return true, ""
			}
			return s.isGone(f)
		}
		ops = append(ops, s.drop("remove the old quota of role "+s.Role, done))
	}
	set := quotaInfoJSON{Role: s.Role, Force: s.Force, Guarantee: []message.Resource{}}
	for _, n := range slices.Sorted(maps.Keys(s.Guarantees)) {
		set.Guarantee = append(set.Guarantee, message.Resource{Name: n, Type: "SCALAR", Scalar: &message.Scalar{Value: s.Guarantees[n]}})
	}
	post := s.Request("POST", "/quota", operator.JSON, operator.Compact(set))
	return append(ops, s.Call(what, s.Queries(), s.is, post.Always))
}

func (s quota) drop(what string, done steps.Condition) steps.Call {
	return s.Call(what, s.Queries(), done, s.Request("DELETE", "/quota/"+s.Role, "", "").Always)
}

// remove removes the quota. It uses force: the guarantees of other roles may already exceed the
// resources, and one guarantee less does no harm.
func (s quota) remove() []plan.Operation {
	what := "remove the quota of role " + s.Role
	if s.V1 {
		return []plan.Operation{s.update(what, true, s.isGone, quotaConfigJSON{Role: s.Role})}
	}
	return []plan.Operation{s.drop(what, s.isGone)}
}

func (s quota) update(what string, force bool, done steps.Condition, q quotaConfigJSON) steps.Call {
	post := s.Request("POST", "/api/v1", operator.JSON, operator.Compact(map[string]any{
		"type": "UPDATE_QUOTA", "update_quota": map[string]any{"force": force, "quota_configs": []quotaConfigJSON{q}},
	}))
	return s.Call(what, s.Queries(), done, post.Always)
}

func jsonScalars(m map[string]float64) map[string]message.Scalar {
	out := map[string]message.Scalar{}
	for n, v := range m {
		out[n] = message.Scalar{Value: v}
	}
	return out
}

func sameScalar(a, b float64) bool { return amount.Rounded(a) == amount.Rounded(b) }
