package translate

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// Rewrite is how the block of a workload that has moved does without the blocks of its earlier platforms.
type Rewrite struct {
	Block plan.Addr
	Type  string     // Apps or Jobs
	At    diag.Range // of its header
	// Remove has the types of these blocks, and Add what they stand for.
	Remove []string
	Add    providers.Body
	// Problem says why it can't be rewritten, "" if it can.
	Problem string
}

// Rewrites returns one for each block that has the block of another kind of platform, unless it has a move block.
func Rewrites(rs []*plan.Resource) (out []Rewrite) {
	for _, r := range rs {
		d := app.WrittenOf(r)
		if d == nil || d.Other.Block != "" {
			continue
		}
		one := Rewrite{Block: d.In.Block, Type: d.In.Type, At: d.In.Range}
		for _, k := range d.Kinds.Of(d.In.Type) {
			if k.Block != d.Kind.Block && !d.Prepares(k) && app.Sets(d.In.Body, k.Block) {
				one.Remove = append(one.Remove, k.Block)
			}
		}
		t, _ := d.Translate(app.Kind{}) // the block has been accepted
		one.Add = t.Carried
		at := slices.IndexFunc(out, func(other Rewrite) bool { return other.Block == one.Block })
		if at < 0 {
			out = append(out, one)
		} else if first := &out[at]; !slices.Equal(first.Remove, one.Remove) || !isSame(first.Add, one.Add) {
			first.Problem = "It declares several " + d.In.Type + "s with different settings. Give each its own block."
			first.Remove = append(first.Remove, one.Remove...)
		}
	}
	return slices.DeleteFunc(out, func(r Rewrite) bool { return r.Remove == nil })
}

func isSame(a, b providers.Body) bool {
	sameBlock := func(x, y providers.NestedBlock) bool {
		return x.Type == y.Type && slices.Equal(x.Labels, y.Labels) && isSame(x.Body, y.Body)
	}
	return slices.EqualFunc(a.Blocks, b.Blocks, sameBlock) &&
		maps.EqualFunc(a.Attrs, b.Attrs, func(x, y providers.Value) bool { return x.Value.RawEquals(y.Value) })
}

// Meanings returns a text for each app and job that changes if what runs, or its routes, would.
func Meanings(rs []*plan.Resource) map[plan.Addr]string {
	out := map[plan.Addr]string{}
	for _, r := range rs {
		if app.WrittenOf(r) != nil {
			out[r.Addr] = r.Spec.(plan.Digester).Digest()
		}
	}
	for _, r := range app.Routes(rs) {
		text, _ := json.Marshal(r.Route) // it is stored as JSON
		out[r.App] += string(text)
	}
	return out
}
