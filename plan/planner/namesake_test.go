package planner_test

import (
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

func TestTwoConfigurationsWithOneDefaultName(t *testing.T) {
	var (
		shop       = Origin{Path: "shop", Workstation: "a"}
		blog       = Origin{Path: "blog", Workstation: "a"}
		container  = Origin{Path: "shop", Workstation: "b"}
		checkout   = Origin{Repository: "shop", Path: "shop", Workstation: "a"}
		clone      = Origin{Repository: "shop", Path: "build-7", Workstation: "b"}
		otherClone = Origin{Repository: "blog", Path: "shop", Workstation: "a"}
	)
	declare := func(from Origin, names string) *Desired {
		var rs []*Resource
		for name := range strings.FieldsSeq(names) {
			rs = append(rs, NewThing("h", name, "1"))
		}
		d := Declare(rs...)
		d.Unnamed = true
		d.Origin = func() Origin { return from }
		return d
	}
	for name, x := range map[string]struct {
		first, second  Origin
		declares       string // the first declares a, b and c
		o              Options
		named, refused bool
	}{
		"the same directory":       {first: shop, second: shop, declares: "x"},
		"a new repository there":   {first: shop, second: checkout, declares: "x"},
		"a clone":                  {first: checkout, second: clone, declares: "x"},
		"a copy that adds":         {first: shop, second: blog, declares: "a b c x"},
		"another directory":        {first: shop, second: blog, declares: "a b x", refused: true},
		"another repository":       {first: checkout, second: otherClone, declares: "a b", refused: true},
		"a name":                   {first: shop, second: blog, declares: "x", named: true},
		"consent":                  {first: shop, second: blog, declares: "x", o: Options{Allow: []string{"takeover"}}},
		"destroy":                  {first: shop, second: blog, declares: "x", o: Options{Destroy: true}, refused: true},
		"a copy destroys":          {first: shop, second: blog, declares: "a b c", o: Options{Destroy: true}, refused: true},
		"a clone destroys":         {first: checkout, second: clone, declares: "a b c", o: Options{Destroy: true}},
		"rollback":                 {first: shop, second: blog, declares: "x", o: Options{Rollback: true}, refused: true},
		"no record, an edit":       {second: shop, declares: "a b x"},
		"no record, removals":      {second: shop, declares: "a"},
		"no record, other things":  {second: shop, declares: "a x", refused: true},
		"a container, an edit":     {first: shop, second: container, declares: "a b x"},
		"a container, other files": {first: shop, second: container, declares: "x", refused: true},
	} {
		w := NewWorld("h")
		MustWalk(t, MustMake(t, declare(x.first, "a b c"), w, Options{}), w)
		second := declare(x.second, x.declares)
		second.Unnamed = !x.named
		_, ds := planner.Make(t.Context(), second, w, x.o)
		if ds.HasErrors() != x.refused {
			t.Errorf("%s: %v", name, ds)
		} else if x.refused && (ds[0].Kind != diag.Refused || !strings.Contains(ds[0].Detail, "the thing c on h")) {
			t.Errorf("%s: the refusal is %v", name, ds)
		}
	}

	w := NewWorld("h")
	MustWalk(t, MustMake(t, declare(shop, "a"), w, Options{}), w)
	MustWalk(t, MustMake(t, declare(blog, "a x"), w, Options{}), w)
	for from, names := range map[Origin]string{shop: "a", blog: "x"} {
		if _, ds := planner.Make(t.Context(), declare(from, names), w, Options{}); !ds.HasErrors() {
			t.Errorf("after runs of both, %s removes the other's work", from.Path)
		}
	}
	MustWalk(t, MustMake(t, declare(blog, "x"), w, Options{Allow: []string{"takeover"}}), w)
	MustMake(t, declare(blog, "y"), w, Options{})
}
