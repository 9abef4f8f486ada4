package master

import (
	"slices"
	"testing"
)

// Only a replica whose master has joined again is known to be dead.
func TestSupersededReplicas(t *testing.T) {
	addresses := map[string]string{"0000000003": "m1:5050", "0000000004": "m2:5050", "0000000009": "m3:5050",
		"0000000010": "m1:5050"}
	names := []string{"0000000010", "0000000003", "0000000004", "0000000009", "0000000001", "0000000002"}
	if got := superseded(names, addresses); !slices.Equal(got, []string{"0000000003"}) {
		t.Errorf("superseded are %v", got)
	}
}
