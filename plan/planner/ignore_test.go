package planner_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

// pair is a thing with a label, which one operation writes together.
type pair struct {
	Thing
	label string
	knows bool // how to leave the label alone
}

func (p pair) Queries() []Query { return []Query{Get{Name: p.Name}, Get{Name: p.Name + ".label"}} }

func (p pair) Diff(in Input) Change {
	label, _ := in.Facts[p.Name+".label"].(string)
	if p.knows && in.Ignores("label") {
		p.label = label
	}
	c := p.Thing.Diff(Input{Facts: in.Facts})
	if label != p.label {
		c.Deltas = append(c.Deltas, Delta{Field: "label", Before: label, After: p.label})
		if c.Action == None {
			c.Action = Update
		}
	}
	if c.Action != None {
		c.Ops = []Operation{Set{Name: p.Name, Value: p.Value}, Set{Name: p.Name + ".label", Value: p.label}}
	}
	return c
}

// Ignored fields are never overwritten, not even together with other fields.
func TestIgnoredFieldsStay(t *testing.T) {
	for _, knows := range []bool{true, false} {
		w := NewWorld("a")
		w.Lanes["a"].Values = map[string]string{"x": "1", "x.label": "theirs"}
		declare := func(value string) *Desired {
			r := NewThing("a", "x", value)
			r.Spec, r.IgnoreChanges = pair{Thing{Name: "x", Value: value}, "ours", knows}, []string{"label"}
			return Declare(r)
		}
		if p := MustMake(t, declare("1"), w, Options{}); !p.Empty() {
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
		MustWalk(t, p, w)
		if v := w.Lanes["a"].Values; v["x"] != "2" || v["x.label"] != "theirs" {
			t.Errorf("the lane has %v", v)
		}
	}
}
