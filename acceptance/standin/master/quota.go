package master

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// Quota of a role: scalars by name.
type Quota struct {
	Role       string                   `json:"role"`
	Guarantees map[string]info.ScalarOf `json:"guarantees,omitempty"`
	Limits     map[string]info.ScalarOf `json:"limits,omitempty"`
	// V2 is set when a master of 1.9.0 or later wrote it: older ones cannot read it.
	V2 bool `json:"v2,omitempty"`
}

// empty reports whether the quota was removed. The leader that removed it still lists it
// (src/master/quota_handler.cpp).
func (q Quota) empty() bool { return len(q.Guarantees) == 0 && len(q.Limits) == 0 }

// quotaInfo is the older form of a quota, in requests and answers.
type quotaInfo struct {
	Role      string          `json:"role"`
	Guarantee []info.Resource `json:"guarantee,omitempty"`
	Force     bool            `json:"force,omitempty"`
}

// quotaStatus is the answer of GET /quota, newest first.
func (m *Master) quotaStatus(p who) any {
	var out struct {
		Infos   []quotaInfo `json:"infos,omitempty"`
		Configs []Quota     `json:"configs,omitempty"`
	}
	for _, q := range slices.Backward(m.registrar.read().Quotas) {
		if !p.may("get_quotas", q.Role) {
			continue
		}
		i := quotaInfo{Role: q.Role}
		for _, n := range slices.Sorted(maps.Keys(q.Guarantees)) {
			value := info.Value{Kind: info.Scalar, Scalar: new(q.Guarantees[n])}
			i.Guarantee = append(i.Guarantee, info.Resource{Name: n, Value: value})
		}
		out.Infos = append(out.Infos, i)
		if q.V2 = false; m.build.AtLeast("1.9.0") {
			out.Configs = append(out.Configs, q)
		}
	}
	return out
}

// setQuota answers POST /quota.
func (m *Master) setQuota(_ who, body []byte) error {
	var in quotaInfo
	if json.Unmarshal(body, &in) != nil || in.Role == "" {
		return says("Failed to parse set quota request JSON '%s'", body)
	}
	all := map[string]info.ScalarOf{}
	for _, g := range in.Guarantee {
		all[g.Name] = info.ScalarOf{Value: info.Number(info.Total(in.Guarantee, g.Name))}
	}
	const invalid = "Failed to validate set quota request: "
	return m.registrar.attempt(func(reg *Registry) error {
		switch {
		case len(all) == 0:
			return says(invalid + "QuotaInfo with empty 'guarantee'")
		case reg.dropQuota(in.Role):
			return says(invalid+"Cannot set quota for role '%s' which already has quota", in.Role)
		case strings.Contains(in.Role, "/"):
			return says("Setting quota on nested role '%s' is not supported yet", in.Role)
		}
		reg.Quotas = append(reg.Quotas, Quota{in.Role, all, all, m.build.AtLeast("1.9.0")})
		if over := m.overcommit(reg.Quotas); over != "" && !in.Force {
			return refuse(http.StatusConflict,
				"Quota guarantees overcommit the cluster (use 'force' to bypass this check): Total %s", over)
		}
		return nil
	})
}

// removeQuota answers DELETE /quota/<role>.
func (m *Master) removeQuota(w http.ResponseWriter, r *http.Request) {
	if !endpoint.Method(w, r, http.MethodDelete) {
		return
	}
	path := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/"), "master/")
	role := strings.TrimPrefix(path, "quota/")
	had := false
	m.registrar.mustChange(func(reg *Registry) { had = reg.dropQuota(role) })
	if !had {
		endpoint.Text(w, http.StatusBadRequest, "Failed to remove quota for path '/master/%s': Role '%s' has no quota set", path, role)
	}
}

func (r *Registry) dropQuota(role string) bool {
	before := len(r.Quotas)
	r.Quotas = slices.DeleteFunc(r.Quotas, func(q Quota) bool { return q.Role == role })
	return len(r.Quotas) < before
}

// updateQuota replaces the quota of the roles that are listed, all or none.
func (m *Master) updateQuota(w http.ResponseWriter, body json.RawMessage) {
	var in struct {
		Force   bool    `json:"force"`
		Configs []Quota `json:"quota_configs"`
	}
	if !endpoint.Argument(w, "update_quota", body, &in) {
		return
	}
	done(w, m.registrar.attempt(func(reg *Registry) error {
		for _, q := range in.Configs {
			if strings.Contains(q.Role, "/") {
				return says("Updating quota on nested role '%s' is not supported yet", q.Role)
			}
			for n, g := range q.Guarantees {
				if l, limited := q.Limits[n]; limited && g.Value > l.Value {
					return says("Invalid QuotaConfig: 'QuotaConfig.guarantees' { %s } is not contained within "+
						"the 'QuotaConfig.limits' { %s }", scalars(q.Guarantees), scalars(q.Limits))
				}
			}
			q.V2 = !q.empty()
			reg.dropQuota(q.Role)
			reg.Quotas = append(reg.Quotas, q)
		}
		if over := m.overcommit(reg.Quotas); over != "" && !in.Force {
			return says("Invalid QuotaConfig: total %s (use 'force' flag to bypass this check)", over)
		}
		return nil
	}))
}

func scalars(m map[string]info.ScalarOf) string {
	var parts []string
	for _, n := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, fmt.Sprintf("%s: %v", n, float64(m[n].Value)))
	}
	return strings.Join(parts, ", ")
}

// overcommit says by what the guarantees exceed all agents together.
func (m *Master) overcommit(qs []Quota) string {
	want, have := map[string]float64{}, map[string]float64{}
	for _, q := range qs {
		for n, v := range q.Guarantees {
			want[n] += float64(v.Value)
		}
	}
	m.mu.Lock()
	for _, a := range m.agents {
		for _, r := range a.info.Resources {
			if r.Kind == info.Scalar {
				have[r.Name] += float64(r.Scalar.Value)
			}
		}
	}
	m.mu.Unlock()
	over := false
	for n, v := range want {
		over = over || v > have[n]
	}
	if !over {
		return ""
	}
	return fmt.Sprintf("quota guarantees '%s' exceed cluster capacity '%s'", quantities(want), quantities(have))
}

func quantities(m map[string]float64) string {
	var parts []string
	for n, v := range m {
		parts = append(parts, n+":"+strconv.FormatFloat(v, 'g', -1, 64))
	}
	sort.Strings(parts)
	return strings.Join(parts, "; ")
}
