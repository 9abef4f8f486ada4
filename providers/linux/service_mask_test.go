package linux

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestWayBackRemovesItsOwnMask(t *testing.T) {
	s := Service{Name: "containerd", Masked: On()}
	past := plan.Snapshot{Objects: []plan.ReplacedObject{
		{Kind: steps.ServiceThing, ID: s.Name, Was: "running 1 enabled", Left: "stopped 0 masked"}}}
	facts := plan.Facts{steps.Service{Name: s.Name}.Key(): steps.ServiceFact{Loaded: true, Enabled: "masked"}}
	c := s.Return(past).Diff(plan.Input{Facts: facts})
	if c.Refusal != nil || c.Ops[0].(steps.ServiceDo).Verb != steps.Unmask {
		t.Errorf("got %v, %s", c.Ops, c.Problem())
	}
}
