package master

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestQuorumIsNotRolledBack(t *testing.T) {
	for was, refused := range map[string]bool{"2": true, "3": false, "": false} {
		_, why := State{}.Return(plan.Snapshot{}, map[string]string{"quorum": was}, map[string]string{"quorum": "3"})
		if strings.Contains(why, "changed the quorum") != refused {
			t.Errorf("back to the quorum %q: %q", was, why)
		}
	}
}
