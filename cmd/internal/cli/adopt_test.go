package cli

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/planner"
)

func TestAdoptingOwnedHostsDoesNotSuggestApply(t *testing.T) {
	got := afterAdopting("again", &planner.Plan{OtherOwners: []string{"prod"}}, nil)
	if strings.Contains(got, "clusterform apply") || !strings.Contains(got, "(prod)") {
		t.Error(got)
	}
	if !strings.Contains(got, "removes its resources") {
		t.Errorf("the advice doesn't say what the other name removes: %s", got)
	}
}
