package apply_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// impossible is a thing that can't be made as declared.
type impossible struct{ Thing }

func (impossible) Diff(Input) Change { return Change{Refusal: Impossible("There is no such thing.")} }

func TestLastPassIsProvedFirst(t *testing.T) {
	for name, x := range map[string]struct {
		spec   Spec
		reacts bool
		want   string
	}{
		"a problem":                     {impossible{}, false, "There is no such thing."},
		"tasks that die":                {killer{Thing{Name: "after", Value: "x"}, 3, false}, true, "would end 3 tasks"},
		"a problem that a pass may end": {impossible{}, true, ""},
	} {
		d := twoPasses("a", "b", "c")
		after := d.Resources[3]
		if after.Spec = x.spec; x.reacts {
			after.Triggers = after.Needs
		}
		_, ds := planner.Make(context.Background(), d, plainWorld(), Options{})
		switch {
		case x.want == "" && len(ds) == 0:
		case x.want == "" || len(ds) != 1 || !strings.Contains(ds[0].Detail, x.want):
			t.Errorf("%s: want %q, got %v", name, x.want, ds)
		case !strings.HasPrefix(ds[0].Detail, `The later pass "as declared"`):
			t.Errorf("%s: the pass isn't named: %v", name, ds)
		}
	}
}

func TestLastPassMustNotHarmApps(t *testing.T) {
	d := twoPasses("a", "b", "c")
	amend(d.Groups[0], func(ms []Member, d *Decision) {
		if ms[0].Changing && ms[0].Specs[0].(Thing).Value == "alone" {
			d.Problems = diag.List{{Kind: diag.Refused, Summary: "Pods would fail"}}
		}
	})
	if _, ds := planner.Make(context.Background(), d, plainWorld(), Options{}); len(ds) != 1 ||
		ds[0].Kind != diag.Refused {
		t.Errorf("the first pass isn't refused: %v", ds)
	}
}
