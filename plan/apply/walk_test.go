package apply_test

import (
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
)

// stubborn always differs from its declaration, and names the query that tells why.
type stubborn struct{ Thing }

func (s stubborn) Diff(Input) Change {
	return Change{Action: Update, Ops: []Operation{Set{Name: s.Name, Value: s.Value}}, DiagnosticQuery: Get{Name: "log"}}
}

// If something still differs after its operations succeeded, the error says why, where it can.
func TestUnconvergedTellsWhy(t *testing.T) {
	w := NewWorld("a")
	w.Lanes["a"].Values["log"] = "no such directory"
	p := MustMake(t, Declare(&Resource{Addr: "thing.x", Lane: "a", Spec: stubborn{Thing{Name: "x", Value: "1"}}}), w, Options{})
	if _, ds := apply.Walk(t.Context(), p, w, apply.Options{}); !strings.Contains(ds.Error(),
		"the host still differs from the configuration") || !strings.Contains(ds.Error(), "no such directory") {
		t.Errorf("%v", ds)
	}
}
