package plan_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// pair is a thing with a label, which one operation writes together.
type pair struct {
	thing
	label string
	knows bool // how to leave the label alone
}

func (p pair) Queries() []Query { return []Query{get{p.Name}, get{p.Name + ".label"}} }

func (p pair) Diff(in Input) Change {
	label, _ := in.Facts[p.Name+".label"].(string)
	if p.knows && in.Ignores("label") {
		p.label = label
	}
	c := p.thing.Diff(Input{Facts: in.Facts})
	if label != p.label {
		c.Deltas = append(c.Deltas, Delta{Field: "label", Before: label, After: p.label})
		if c.Action == None {
			c.Action = Update
		}
	}
	if c.Action != None {
		c.Ops = []Operation{set{name: p.Name, value: p.Value}, set{name: p.Name + ".label", value: p.label}}
	}
	return c
}

// Ignored fields are never overwritten, not even together with other fields.
func TestIgnoredFieldsStay(t *testing.T) {
	for _, knows := range []bool{true, false} {
		w := newWorld("a")
		w.lanes["a"].vals = map[string]string{"x": "1", "x.label": "theirs"}
		declare := func(value string) *Desired {
			r := res("a", "x", value)
			r.Spec, r.IgnoreChanges = pair{thing{Name: "x", Value: value}, "ours", knows}, []string{"label"}
			return desired(r)
		}
		if p := mustMake(t, declare("1"), w, Options{}); !p.Empty() {
			t.Errorf("knows %v: only the label differs, and there is %+v", knows, p.Items[0].Change)
		}
		p, ds := planner.Make(context.Background(), declare("2"), w, Options{})
		if !knows {
			if !strings.Contains(ds.Error(), "ignore_changes leaves label to others") {
				t.Errorf("not refused: %v", ds)
			}
			continue
		}
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		mustWalk(t, p, w)
		if v := w.lanes["a"].vals; v["x"] != "2" || v["x.label"] != "theirs" {
			t.Errorf("the lane has %v", v)
		}
	}
}
