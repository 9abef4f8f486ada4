package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// Blocks are the role blocks that declare what a registry holds.
func (r Roles) Blocks(v *version.Version) []providers.NestedBlock {
	roles := map[string]*providers.Body{}
	of := func(name string) *providers.Body {
		if roles[name] == nil {
			roles[name] = &providers.Body{}
		}
		return roles[name]
	}
	for _, w := range r.Weights {
		if w.Weight != 1 {
			of(w.Role).Set("weight", cty.NumberFloatVal(w.Weight), "")
		}
	}
	if release.QuotaLimits.In(v) {
		for _, q := range r.Configs {
			var b providers.Body
			b.SetMap("guarantees", amounts(plainScalars(q.Guarantees)), "")
			b.SetMap("limits", amounts(plainScalars(q.Limits)), "")
			of(q.Role).Block("quota", b)
		}
	} else {
		for _, q := range r.Infos {
			var b providers.Body
			b.SetMap("guarantees", amounts(q.guarantees()), "")
			of(q.Role).Block("quota", b)
		}
	}
	var out []providers.NestedBlock
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		out = append(out, providers.NestedBlock{Type: "role", Labels: []string{name}, Body: *roles[name]})
	}
	return out
}

// amounts are scalars as people write them.
func amounts(m map[string]float64) map[string]string {
	out := map[string]string{}
	for name, f := range m {
		out[name] = Written(name, amount.Number(f))
	}
	return out
}

// Written is an amount of a resource as people write it: 14GB for 14336 of mem, and
// 31000-32000 for [31000-32000] of ports.
func Written(name, v string) string {
	bare, _, _ := strings.Cut(name, "(")
	if text, ranges := strings.CutPrefix(v, "["); ranges && strings.HasSuffix(bare, "ports") && !strings.Contains(v, ",") {
		return strings.TrimSuffix(text, "]")
	}
	if n := amount.Parse(v).Scalar; (bare == "mem" || bare == "disk") && n == float64(int64(n)) {
		return providers.Megabytes(n)
	}
	return v
}

// AskReserved is the question that Reserved needs an answer to.
func AskReserved(m operator.Masters) steps.Ask { return reservation{Masters: m}.query() }

// Reserved returns reservation blocks for the resources that agents have reserved for roles. agents
// are the names of hosts by ip:port, own is the principal that clusterform uses. Notes name
// reservations that no block can declare.
func Reserved(f plan.Facts, m operator.Masters, agents map[string]string, own string) (blocks []providers.NestedBlock, notes []string) {
	var view message.Agents
	if why, _ := operator.Read(f, AskReserved(m), &view); why != "" {
		return nil, []string{"Reservations aren't here: " + why + "."}
	}
	type one struct {
		name  string
		hosts []string
		body  providers.Body
	}
	found := map[string]*one{} // by role and reserved resources
	for _, s := range view.Slaves {
		at := s.Address()
		host := agents[at]
		if host == "" {
			continue
		}
		for _, role := range slices.Sorted(maps.Keys(s.Reserved)) {
			for _, r := range reservationsOf(role, s.Reserved[role]) {
				if r.Principal != "" && r.Principal != own {
					notes = append(notes, fmt.Sprintf("The role %s has resources on %s that were reserved by %s. Only that principal can change them, so they aren't declared here.", role, host, r.Principal))
					continue
				}
				r.Masters, r.Agent = m, at
				have, _, _ := r.have(f)
				total, volumes := map[string]string{}, []volume{}
				for name, v := range have.total {
					total[name] = Written(name, v.Show())
				}
				for _, id := range slices.Sorted(maps.Keys(have.volumes)) {
					volumes = append(volumes, have.volumes[id])
				}
				key := operator.Compact([]any{role, r.Labels, total, volumes})
				if found[key] == nil {
					found[key] = &one{name: role, body: reservationBody(role, r.Labels, total, volumes)}
				}
				found[key].hosts = append(found[key].hosts, host)
			}
		}
	}
	names := map[string]int{}
	for _, key := range slices.Sorted(maps.Keys(found)) {
		o := found[key]
		if names[o.name]++; names[o.name] > 1 {
			o.name = fmt.Sprintf("%s-%d", o.name, names[o.name])
		}
		slices.Sort(o.hosts)
		o.body.Set("hosts", providers.HostsNamed(o.hosts), "")
		blocks = append(blocks, providers.NestedBlock{Type: "reservation", Labels: []string{o.name}, Body: o.body})
	}
	return blocks, notes
}

// reservationsOf tells the reservations of a role on an agent apart: by principal and labels.
func reservationsOf(role string, list []message.Resource) []reservation {
	var out []reservation
	for _, r := range list {
		of := r.Reservation
		if len(r.Reservations) == 1 && r.Reservations[0].Type == "DYNAMIC" {
			of = &r.Reservations[0]
		}
		if of == nil || slices.ContainsFunc(out, func(o reservation) bool { return o.owns(r) }) {
			continue
		}
		one := reservation{Role: role, Principal: of.Principal}
		if of.Labels != nil {
			one.Labels = map[string]string{}
			for _, l := range of.Labels.Labels {
				one.Labels[l.Key] = l.Value
			}
		}
		if one.owns(r) {
			out = append(out, one)
		}
	}
	return out
}

func reservationBody(role string, labels, total map[string]string, volumes []volume) providers.Body {
	var b providers.Body
	b.SetText("role", role, "")
	b.SetMap("resources", total, "")
	b.SetMap("labels", labels, "")
	for _, v := range volumes {
		var inner providers.Body
		inner.SetText("size", providers.Megabytes(v.Size), "")
		inner.SetText("path", cmp.Or(v.Path, "."), "")
		b.Block("volume", inner, v.ID)
	}
	return b
}
