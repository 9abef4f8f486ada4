package linux

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// TestLateGuard says that a check that timed out tells nothing: the command is refused, unless
// another guard says that nothing needs to be done.
func TestLateGuard(t *testing.T) {
	late := steps.OutputFact{Status: 124, Late: true}
	s := Command{Label: "init", Script: "init-db", Unless: "slow", CheckTimeout: 2 * time.Minute}
	ask := func(script string) steps.Output { return steps.Output{Script: script, Timeout: 2 * time.Minute} }
	c := s.Diff(plan.Input{Facts: facts(ask("slow"), late)})
	if c.IsChange() || !strings.Contains(c.Problem(), "unless didn't finish within 2m0s") || !strings.Contains(c.Problem(), "check_timeout") {
		t.Errorf("a late unless: %+v", c)
	}
	if c := s.Diff(plan.Input{Facts: facts(ask("slow"), steps.OutputFact{Status: 124})}); c.Action != plan.Create {
		t.Errorf("an unless that ends with 124 by itself: %+v", c)
	}
	s.OnlyIf = "other"
	for status, problem := range map[int]bool{0: true, 1: false} {
		if c := s.Diff(plan.Input{Facts: facts(ask("slow"), late, ask("other"), steps.OutputFact{Status: status})}); c.IsChange() || c.Refusal != nil != problem {
			t.Errorf("a late unless, and an onlyif that ends with %d: %+v", status, c)
		}
	}
}
