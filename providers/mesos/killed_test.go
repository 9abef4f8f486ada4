package mesos

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// Masters and agents whose run is killed at any moment run with the declared flags and
// files after the next one.
func TestKilledDaemons(t *testing.T) {
	w := newWorld(t)
	next := func(change func(args)) {
		t.Helper()
		d, ds := w.desired(change)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		w.hosts = conformance.Killed(t, d, w.hosts)
	}
	next(nil)
	next(func(a args) {
		a["environment"] = object(args{"GLOG_v": str("1")})
		a["flags"] = object1("executor_registration_timeout", "6mins", "cgroups_enable_cfs", "true")
	})
	if p, ds := w.plan(nil, plan.Options{}); ds.HasErrors() || p.Empty() {
		t.Errorf("the change of the agents was not made: %v", ds)
	}
}
