package state

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// registry is what the masters in memory keep.
type registry struct {
	weights  map[string]float64
	quotas   map[string]quotaConfigJSON
	reserved []message.Resource
	used     []message.Resource
	calls    []string
}

// runs gives every host of a world the masters' API, for as long as the master of
// m1 runs.
func (r *registry) runs(w *world) {
	m1 := w.hosts["m1"]
	up := func() bool { return m1.Services["mesos-master"].Active == "active" }
	m1.Remote = func(h *conformance.Host, q plan.Query) any {
		a, ok := q.(steps.Ask)
		switch {
		case !ok || !up():
			return nil
		}
		var v any
		switch a.Path {
		case "/weights":
			list := []weightJSON{}
			for _, n := range slices.Sorted(maps.Keys(r.weights)) {
				list = append(list, weightJSON{n, r.weights[n]})
			}
			v = list
		case "/quota":
			infos, configs := []any{}, []any{}
			for _, n := range slices.Sorted(maps.Keys(r.quotas)) {
				var g []message.Resource
				for k, x := range r.quotas[n].Guarantees {
					g = append(g, message.Resource{Name: k, Type: "SCALAR", Scalar: &x})
				}
				infos, configs = append(infos, quotaInfoJSON{Role: n, Guarantee: g}), append(configs, r.quotas[n])
			}
			v = map[string]any{"infos": infos, "configs": configs}
		case "/slaves":
			slave := message.Agent{ID: "S1", PID: "slave(1)@10.0.0.21:5051", Active: w.hosts["a1"].Services["mesos-slave"].Active == "active", Reserved: map[string][]message.Resource{}}
			for _, x := range r.reserved {
				role := x.Role
				for _, y := range x.Reservations {
					role = y.Role
				}
				slave.Reserved[role] = append(slave.Reserved[role], x)
			}
			slave.InUse = r.used
			v = map[string]any{"slaves": []any{slave}}
		}
		return steps.HTTPFact{Status: 200, Body: []byte(operator.Compact(v))}
	}
	m1.Called = func(h *conformance.Host, q steps.HTTP) (int, string) {
		if !up() {
			return 503, "No leader elected"
		}
		u, _ := url.Parse(q.URL)
		r.calls = append(r.calls, q.Method+" "+u.Path)
		return r.call(q.Method, u.Path, q.Body)
	}
}

func (r *registry) call(method, path, body string) (int, string) {
	form, _ := url.ParseQuery(body)
	var list []message.Resource
	for _, k := range []string{"resources", "volumes"} {
		if form.Has(k) && json.Unmarshal([]byte(form.Get(k)), &list) != nil {
			return 400, "not JSON: " + form.Get(k)
		}
	}
	if len(list) > 0 && form.Get("slaveId") != "S1" {
		return 400, "No agent found with specified ID"
	}
	switch {
	case path == "/weights":
		var ws []weightJSON
		json.Unmarshal([]byte(body), &ws)
		for _, w := range ws {
			r.weights[w.Role] = w.Weight
		}
	case path == "/api/v1" && strings.Contains(body, "_VOLUME"):
		return r.resize(body)
	case path == "/api/v1":
		var in struct {
			Update struct {
				Configs []quotaConfigJSON `json:"quota_configs"`
			} `json:"update_quota"`
		}
		json.Unmarshal([]byte(body), &in)
		for _, c := range in.Update.Configs {
			r.quotas[c.Role] = c // an empty one is listed as well (src/master/quota_handler.cpp)
		}
	case method == "DELETE":
		delete(r.quotas, strings.TrimPrefix(path, "/quota/"))
	case path == "/quota":
		var in quotaInfoJSON
		json.Unmarshal([]byte(body), &in)
		if _, has := r.quotas[in.Role]; has {
			return 400, "Cannot set quota for role which already has quota"
		}
		c := quotaConfigJSON{Role: in.Role, Guarantees: map[string]message.Scalar{}}
		for _, g := range in.Guarantee {
			c.Guarantees[g.Name] = *g.Scalar
		}
		r.quotas[in.Role] = c
	case path == "/reserve":
		for _, x := range list {
			r.add(x)
		}
	case path == "/unreserve":
		for _, x := range list {
			if !r.take(x) {
				return 409, "Invalid UNRESERVE Operation"
			}
		}
	case path == "/create-volumes":
		plain := list[0]
		plain.Disk = nil
		if !r.take(plain) {
			return 409, "Invalid CREATE Operation"
		}
		r.reserved = append(r.reserved, list[0])
	case path == "/destroy-volumes":
		i := slices.IndexFunc(r.reserved, func(x message.Resource) bool {
			return x.Disk != nil && x.Disk.Persistence.ID == list[0].Disk.Persistence.ID
		})
		if i < 0 {
			return 409, "Invalid DESTROY Operation"
		}
		v := r.reserved[i]
		r.reserved = slices.Delete(r.reserved, i, i+1)
		v.Disk = nil
		r.add(v)
	default:
		return 404, "404 Not Found."
	}
	return 202, ""
}

// resize is GROW_VOLUME or SHRINK_VOLUME.
func (r *registry) resize(body string) (int, string) {
	type call struct {
		Agent struct {
			Value string `json:"value"`
		} `json:"agent_id"`
		Volume   message.Resource  `json:"volume"`
		Addition *message.Resource `json:"addition"`
		Subtract *message.Scalar   `json:"subtract"`
	}
	var in struct {
		G *call `json:"grow_volume"`
		S *call `json:"shrink_volume"`
	}
	if json.Unmarshal([]byte(body), &in) != nil {
		return 400, "not JSON: " + body
	}
	c := in.G
	if c == nil {
		c = in.S
	}
	i := slices.IndexFunc(r.reserved, func(x message.Resource) bool { return operator.Compact(x) == operator.Compact(c.Volume) })
	if i < 0 || c.Agent.Value != "S1" {
		return 409, "no such volume: " + body
	}
	size := c.Volume.Scalar.Value
	if in.G != nil {
		if !r.take(*c.Addition) {
			return 409, "Invalid GROW_VOLUME Operation"
		}
		i = slices.IndexFunc(r.reserved, func(x message.Resource) bool { return operator.Compact(x) == operator.Compact(c.Volume) })
		r.reserved[i].Scalar = &message.Scalar{Value: size + c.Addition.Scalar.Value}
		return 202, ""
	}
	r.reserved[i].Scalar = &message.Scalar{Value: size - c.Subtract.Value}
	plain := c.Volume
	plain.Disk, plain.Scalar = nil, c.Subtract
	r.add(plain)
	return 202, ""
}

func (r *registry) add(x message.Resource) {
	for i, y := range r.reserved {
		if y.Name == x.Name && y.Disk == nil && x.Scalar != nil {
			r.reserved[i].Scalar = &message.Scalar{Value: y.Scalar.Value + x.Scalar.Value}
			return
		}
	}
	r.reserved = append(r.reserved, x)
}

func (r *registry) take(x message.Resource) bool {
	for i, y := range r.reserved {
		if y.Name != x.Name || y.Disk != nil {
			continue
		}
		left := amount.Minus(y.Amount(), x.Amount())
		switch {
		case left.Kind == amount.Scalar && left.Scalar < 0:
			return false
		case left.None():
			r.reserved = slices.Delete(r.reserved, i, i+1)
		case left.Kind == amount.Scalar:
			r.reserved[i].Scalar = &message.Scalar{Value: left.Scalar}
		}
		return true
	}
	return false
}

func (r *registry) String() string {
	var out []string
	for _, n := range slices.Sorted(maps.Keys(r.weights)) {
		out = append(out, fmt.Sprintf("weight %s %g", n, r.weights[n]))
	}
	for _, n := range slices.Sorted(maps.Keys(r.quotas)) {
		out = append(out, "quota "+operator.Compact(r.quotas[n]))
	}
	for _, x := range r.reserved {
		out = append(out, operator.Compact(x))
	}
	return strings.Join(out, "\n")
}
