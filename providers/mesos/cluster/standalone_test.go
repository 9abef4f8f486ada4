package cluster

import (
	"testing"

	"github.com/clusterform/clusterform/providers"
)

func TestSeveralMastersNeedAnElection(t *testing.T) {
	b := &Block{Masters: &mastersBlock{}}
	b.Masters.Hosts.V = providers.Hosts{"m1", "m2"}
	if ds := checkStandalone(b); len(ds) != 1 || ds[0].Summary != "Several standalone masters" {
		t.Errorf("the diagnostics are %v", ds)
	}
}
