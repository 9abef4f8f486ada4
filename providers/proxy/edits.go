package proxy

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// routeAttributes read the attributes of a route block from the table.
var routeAttributes = []struct {
	name   string
	secret bool
	of     func(table.Route) string
}{
	{name: "aliases", of: func(r table.Route) string { return strings.Join(r.Hosts[min(1, len(r.Hosts)):], ", ") }},
	{name: "redirect_from", of: func(r table.Route) string { return strings.Join(r.Redirects, ", ") }},
	{name: "networks", of: func(r table.Route) string { return strings.Join(r.Allow, ", ") }},
	{name: "login.user", of: func(r table.Route) string { return loginPart(r, 1) }},
	{name: "login.password_hash", secret: true, of: func(r table.Route) string { return loginPart(r, 2) }},
	{name: "login.realm", of: func(r table.Route) string {
		return when(!slices.Contains(r.Hosts, loginPart(r, 0)), loginPart(r, 0)) // its default is the host
	}},
	{name: "task_tls.ca", of: func(r table.Route) string { return r.TaskTLS.CA }},
	{name: "task_tls.server_name", of: func(r table.Route) string { return r.TaskTLS.Name }},
	{name: "https_only", of: func(r table.Route) string { return strconv.FormatBool(r.HTTPSOnly) }},
	{name: "hsts", of: func(r table.Route) string { return strconv.FormatBool(r.HSTS) }},
	{name: "sticky", of: func(r table.Route) string { return strconv.FormatBool(r.Sticky) }},
	{name: "repeat", of: func(r table.Route) string { return strconv.FormatBool(!r.Once) }},
	{name: "strip_prefix", of: func(r table.Route) string { return r.Strip }},
	{name: "timeout", of: func(r table.Route) string {
		return when(r.Timeout != 0, providers.Duration{Duration: time.Duration(r.Timeout) * time.Second}.Written())
	}},
	{name: "port_index", of: func(r table.Route) string { return strconv.Itoa(r.Backends[0].Index) }},
	{name: "limited by", of: func(r table.Route) string {
		return strings.Join(slices.Sorted(maps.Keys(r.Backends[0].Labels)), ", ")
	}},
	// The rest has no attribute of its own: back ends and their shares, above all.
	{of: func(r table.Route) string {
		rest := table.Route{Hosts: []string{"any.example"}}
		rest.Backends = table.WithoutLabels(r.Backends)
		return summaries([]table.Route{rest})[rest.Name()]
	}},
}

func loginPart(r table.Route, n int) string {
	if len(r.Login) <= n {
		return ""
	}
	return r.Login[n]
}

// explain returns what turns a delta of the table into edits of the apps among all resources. It compares each table
// once, however many hosts have it and however many routes differ.
func (s routes) explain(all []*plan.Resource) plan.Explainer {
	byDigest := map[string]map[string][]plan.Edit{}
	return func(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		have, _ := s.present().In(in.Facts)
		if byDigest[have.Digest] == nil {
			byDigest[have.Digest] = s.edits(have.Content, all)
		}
		edits := byDigest[have.Digest][d.Field]
		return edits, len(edits) > 0
	}
}

// undoRoutes explains the return of an earlier table.
func undoRoutes(all []*plan.Resource) plan.Explainer {
	return func(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		var past routes
		invalid := func(r table.Route) bool { return r.Check() != nil }
		if json.Unmarshal([]byte(d.After), &past.list) != nil || slices.ContainsFunc(past.list, invalid) {
			return nil, false
		}
		edits := past.edits([]byte(d.Before), all)["content"]
		return edits, len(edits) > 0
	}
}

// edits returns those between a table and the declared one, by the fields of deltas: the names of routes, and
// content for all.
func (s routes) edits(present []byte, all []*plan.Resource) map[string][]plan.Edit {
	out, blocks, count := map[string][]plan.Edit{}, map[string]plan.Addr{}, map[string]int{}
	var old table.Table
	if json.Unmarshal(present, &old) != nil {
		return out
	}
	for _, r := range all {
		if app.WrittenOf(r) != nil {
			blocks[r.Spec.Claim().ID] = r.Addr.Instance()
		}
	}
	for _, r := range s.list {
		count[app.ClaimID(r.Backends[0])]++
	}
	for _, c := range pairRoutes(old, s.list) {
		owner := app.ClaimID(slices.Concat(c.after.Backends, c.before.Backends)[0])
		for _, edit := range c.edits(count[owner] > 1) {
			edit.Of = blocks[owner]
			for _, field := range providers.SortedSet([]string{nameOf(c.before), nameOf(c.after), "content"}) {
				out[field] = append(out[field], edit)
			}
		}
	}
	return out
}

// routeChange is a route before and after. One that doesn't exist has no back ends.
type routeChange struct{ before, after table.Route }

func nameOf(r table.Route) string {
	if r.Backends == nil {
		return ""
	}
	return r.Name()
}

// pairRoutes pairs routes by their names, and then those that are left by their back ends.
func pairRoutes(before, after table.Table) (out []routeChange) {
	left := map[string]table.Route{}
	for _, r := range before {
		if r.Check() == nil {
			left[r.Name()] = r
		}
	}
	for _, r := range after {
		out = append(out, routeChange{left[r.Name()], r})
		delete(left, r.Name())
	}
	for _, name := range slices.Sorted(maps.Keys(left)) {
		old := left[name]
		renamed := slices.IndexFunc(out, func(c routeChange) bool {
			return c.before.Backends == nil && c.after.Backends[0].SamePort(old.Backends[0])
		})
		if renamed >= 0 {
			out[renamed].before = old
		} else {
			out = append(out, routeChange{before: old})
		}
	}
	return out
}

// edits returns those of the route's block. named says that its app has others.
func (c routeChange) edits(named bool) (edits []plan.Edit) {
	if nameOf(c.before) != nameOf(c.after) {
		edits = plan.Edited("route", nameOf(c.before), nameOf(c.after))
	}
	if c.after.Backends == nil {
		return edits
	}
	if c.before.Backends == nil { // a new route shows how it differs from a plain one
		c.before.Backends = c.after.Backends
	}
	block := "route"
	if named {
		block = fmt.Sprintf("route %q", c.after.Name())
	}
	for _, a := range routeAttributes {
		d := plan.Delta{Before: a.of(c.before), After: a.of(c.after), Secrecy: plan.Secret.If(a.secret)}
		if d.Before != d.After && (!a.secret || d.Before != "" && d.After != "") {
			d.Field = strings.TrimSuffix(block+"."+a.name, ".")
			edits = append(edits, plan.Edit{Delta: d, Public: !a.secret})
		}
	}
	return edits
}

// explainProgram explains another content of the program that follows the platforms.
func explainProgram(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	edit := plan.Delta{Field: "follower", Before: "another build", After: "that of this clusterform"}
	switch isNew := d.Before == ""; {
	case d.Field != "content":
		return nil, isNew // the mode and owner of a missing file
	case isNew:
		edit.Before = "missing"
	}
	return []plan.Edit{{Delta: edit, Public: true}}, true
}

func undoProgram(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	edit := plan.Delta{Field: "follower", Before: "this build", After: "the earlier one"}
	return []plan.Edit{{Delta: edit, Public: true}}, d.Field == "content"
}
