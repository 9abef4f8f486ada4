package daemon

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestEmptyStartWithUnreadWorkers(t *testing.T) {
	store := &Store{Name: "registry", Read: func(plan.Facts) Replica { return Replica{} },
		Empty: func(*plan.Inquiry, string) bool { return true }}
	ask := steps.HTTP{URL: "http://a1/state"}
	worker := &Worker{Registry: store.Name, AskTasks: []plan.Query{ask},
		Tasks: func(plan.Facts) (string, []Task) { return "", nil }}
	declared := []*plan.Resource{{Lane: "m1", Spec: Service{Store: store}}, {Lane: "a1", Spec: Service{Worker: worker}}}
	for name, c := range map[string]struct {
		ranBefore bool
		worker    plan.Facts
		effects   int
	}{
		"a first start":    {false, nil, 0},
		"an unread worker": {true, nil, 1},
		"an idle worker":   {true, plan.Facts{ask.Key(): steps.HTTPFact{Status: 200}}, 0},
	} {
		q := &plan.Inquiry{Declared: declared, Known: map[string]plan.Facts{"m1": {}, "a1": c.worker}}
		if got := (emptyStart{store, c.ranBefore}).Effects(q, "m1"); len(got) != c.effects {
			t.Errorf("%s: %v", name, got)
		}
	}
}
