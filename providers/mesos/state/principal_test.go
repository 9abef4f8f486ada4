package state

import (
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// reserving applies a reservation with a volume.
func reserving(t *testing.T, operator string) (*world, *registry) {
	w, r := newWorld(t), &registry{}
	r.runs(w)
	w.operator = operator
	w.more = []string{reservationOf(object1("cpus", "2", "disk", "1GB"), volumeOf("v1", "512MB", "destroy"))}
	w.walk(plan.Options{})
	return w, r
}

func (w *world) planRefused(words string) {
	w.t.Helper()
	if _, ds := w.plan(plan.Options{}); !ds.HasErrors() || !strings.Contains(ds[0].Detail, words) {
		w.t.Errorf("%q is wanted among %v", words, ds)
	}
}

func TestReservationKeepsItsPrincipal(t *testing.T) {
	w, r := reserving(t, "")
	w.operator = "ops"
	if p, ds := w.plan(plan.Options{}); ds.HasErrors() || !p.Empty() {
		t.Fatalf("authentication changes the reservation: %v\n%s", ds, changes(p))
	}
	// It can shrink and get volumes, also once the ledger has been written again.
	w.more = []string{reservationOf(object1("cpus", "1", "disk", "1GB"),
		volumeOf("v1", "512MB", "destroy"), volumeOf("v2", "64MB", "destroy"))}
	w.walk(plan.Options{})
	if got := r.String(); strings.Count(got, `"principal"`) != 1 || !strings.Contains(got, `"v2","principal":"ops"`) {
		t.Errorf("only the new volume is the operator's:\n%s", got)
	}
	for _, w.operator = range []string{"", "ops"} {
		if p, ds := w.plan(plan.Options{}); ds.HasErrors() || !p.Empty() {
			t.Fatalf("as %q there is something to do: %v\n%s", w.operator, ds, changes(p))
		}
	}
	w.more[0] = strings.Replace(w.more[0], "1GB", "2GB", 1)
	w.planRefused("was made without authentication")
	w.more = nil
	if w.walk(plan.Options{}); len(r.reserved) > 0 {
		t.Errorf("the masters keep\n%s", r)
	}
}

func TestReservationOfAFormerOperator(t *testing.T) {
	w, _ := reserving(t, "ops")
	w.operator = ""
	if p, ds := w.plan(plan.Options{}); ds.HasErrors() || !p.Empty() {
		t.Fatalf("there is something to do: %v\n%s", ds, changes(p))
	}
	w.more[0] = strings.Replace(w.more[0], "512MB", "256MB", 1)
	w.planRefused(`was made by the principal "ops"`)
}

func TestReservationKeepsItsRole(t *testing.T) {
	w, _ := reserving(t, "")
	w.more[0] = regexp.MustCompile(`role\s*= "db"`).ReplaceAllString(w.more[0], `role = "web"`)
	w.planRefused("makes another reservation")
}

func TestReservationInUse(t *testing.T) {
	w, r := reserving(t, "")
	r.used = append(r.used, r.reserved[0])
	w.more = []string{reservationOf(object1("cpus", "2", "disk", "600MB"), volumeOf("v1", "512MB", "destroy"))}
	w.walk(plan.Options{})
	w.more = nil
	w.planRefused("is used by tasks of the role db on a1 (cpus 2)")
}
