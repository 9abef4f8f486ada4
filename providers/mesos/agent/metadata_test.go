package agent

import (
	"testing"

	"github.com/clusterform/clusterform/steps"
)

func TestAgentWithoutHostnameTakesThatOfItsHost(t *testing.T) {
	for registered, want := range map[string]Verdict{"a1": Safe, "a1.example.com": Safe, "a10": Incompatible} {
		was, now := metadata{Hostname: registered}.beside(Info{}, steps.SystemFact{Hostname: "a1"})
		if got, why := Classify("equal", was, now); got != want {
			t.Errorf("registered as %s: %v", registered, why)
		}
	}
}
