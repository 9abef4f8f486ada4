package maintenance

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

func TestRebootNamesWhatIsNotSaved(t *testing.T) {
	const answer = "unit adhoc.service\nunit systemd-udevd.service\nmount /data\nmount /run/lock\n" +
		"rule -A INPUT -j DROP\n"
	facts := plan.Facts{askVolatile.Key(): steps.OutputFact{Stdout: []byte(answer)}}
	effects := volatile{}.Effects(&plan.Inquiry{Known: map[string]plan.Facts{"h": facts}}, "h")
	got := providers.Map(effects, func(e plan.Effect) string { return e.Name() + e.Needs })
	want := []string{"stops the unit adhoc.service", "drops the mount /data",
		"drops the firewall rule -A INPUT -j DROP"}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}
