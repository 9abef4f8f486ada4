package apply_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
)

// Another configuration declares a file of the member that fails. The file may return to what this run found, but
// not to what it was before a killed run.
func TestRestoreBesideAnotherConfiguration(t *testing.T) {
	declare := func(value string, fail bool) *Desired {
		d, _ := Quorum(3, value, OneByOne)
		service := d.Resources[1]
		service.RecordedTriggers = service.Triggers
		service.Spec = Thing{Name: "svcm1", Value: "on", OnTrigger: true, Risk: Restart, Fail: fail}
		return d
	}
	for _, c := range []struct {
		found, want string
		allow       []string
	}{{"1", "1", nil}, {"2", "2", nil}, {"2", "1", []string{AllowTakeover}}} {
		w := NewWorld("m1", "m2", "m3")
		m1 := w.Lanes["m1"]
		MustWalk(t, MustMake(t, declare("1", false), w, Options{}), w)
		for kill := 1; m1.Values["filem1"] != c.found && kill < 20; kill++ {
			w.DieAfter = w.Ops + kill
			apply.Walk(t.Context(), MustMake(t, declare("2", false), w, Options{}), w, apply.Options{})
			w.DieAfter = 0
			for _, l := range w.Lanes {
				l.Held = nil
			}
		}
		other, elsewhere := Declare(NewThing("m1", "filem1", c.found)), NewWorld("m1")
		other.Name = "other"
		elsewhere.Lanes["m1"].Values["filem1"] = c.found
		MustWalk(t, MustMake(t, other, elsewhere, Options{}), elsewhere)
		m1.Others = elsewhere.Lanes["m1"].Ledger

		_, ds := apply.Walk(t.Context(), MustMake(t, declare("2", true), w, Options{Allow: c.allow}), w, apply.Options{})
		named := strings.Contains(fmt.Sprint(ds), `the configuration "other" also declares it`)
		if got := m1.Values["filem1"]; got != c.want || named != (c.want == "2") {
			t.Errorf("%+v: the file is %s: %v", c, got, ds)
		}
	}
}
