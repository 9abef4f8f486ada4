package plan_test

import (
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
)

// stubborn always differs from its declaration, and names the query that tells why.
type stubborn struct{ thing }

func (s stubborn) Diff(Input) Change {
	return Change{Action: Update, Ops: []Operation{set{name: s.Name, value: s.Value}}, DiagnosticQuery: get{"log"}}
}

// If something still differs after its operations succeeded, the error says why, where it can.
func TestUnconvergedTellsWhy(t *testing.T) {
	w := newWorld("a")
	w.lanes["a"].vals["log"] = "no such directory"
	p := mustMake(t, desired(&Resource{Addr: "thing.x", Lane: "a", Spec: stubborn{thing{Name: "x", Value: "1"}}}), w, Options{})
	if _, ds := apply.Walk(t.Context(), p, w, apply.Options{}); !strings.Contains(ds.Error(),
		"the host still differs from the configuration") || !strings.Contains(ds.Error(), "no such directory") {
		t.Errorf("%v", ds)
	}
}
