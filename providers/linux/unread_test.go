package linux

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestUnreadHostNeedsConsent(t *testing.T) {
	for _, finder := range []plan.Guard{deletion{dir: "/srv"}, replacedTree{"/srv"}, casualties{Name: "java"}} {
		effects := finder.Effects(&plan.Inquiry{Missing: map[string][]plan.Query{}}, "a")
		if len(effects) != 1 || effects[0].Needs != plan.AllowDataLoss {
			t.Errorf("%T finds %+v", finder, effects)
		}
	}
}
