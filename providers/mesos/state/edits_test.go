package state

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

func TestOverviewHasTheWordsOfRolesAndReservations(t *testing.T) {
	w := newWorld(t)
	(&registry{weights: map[string]float64{}, quotas: map[string]quotaConfigJSON{}}).runs(w)
	w.walk(plan.Options{})
	w.more = []string{reservationOf(object1("cpus", "2", "disk", "1GB")),
		roleOf("db", "2", args{"limits": object1("mem", "2GB")})}
	p, ds := w.plan(plan.Options{})
	got := conformance.RenderOverview(p)
	for _, want := range []string{`reservation "db".role  db`, `reservation "db".hosts  a1`,
		`reservation "db".labels.for  db`, `reservation "db".resources.disk  1GB`, `role "db".weight`,
		`role "db".quota.limits.mem  2GB`} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s%v", want, got, ds)
		}
	}
}
