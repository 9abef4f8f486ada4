package metronome

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// A job is refused, or it equals what Metronome makes of it.
func FuzzJob(f *testing.F) {
	for _, text := range []string{
		`{"id": "a.b", "labels": {"a": ""}, "run": {"cmd": "work", "env": {"A": {"secret": "s"}},
			"secrets": {"s": {"source": "x"}}, "restart": {"activeDeadlineSeconds": 5}},
			"schedules": [{"id": "ab", "cron": "*/1 2 * * MON", "timezone": "Europe/Berlin", "enabled": false}]}`,
		`{"run": {"ucr": {"image": {"id": "a"}}, "networks": [{"mode": "container", "name": "n"}],
			"artifacts": [{"uri": "a", "extract": false}],
			"volumes": [{"containerPath": "a", "hostPath": "b", "mode": "RO"}],
			"placement": {"constraints": [{"attribute": "a", "operator": "EQ", "value": "b"}]}}}`,
		`{"dependencies": [{"id": {}}, {"id": {}}], "run": {"docker": 1, "networks": [{"name": []}, {"name": []}]}}`,
		`{"schedules": [1, null], "run": {"env": [], "volumes": [null]}}`, `[{"id": "a"}, 1]`, `{"run": 1}`, `{`,
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if parts, err := split(text); parts != nil || err != nil {
			return
		}
		var native, b providers.Body
		native.Set("json", cty.StringVal(text), "")
		b.Block("metronome", native)
		in := &providers.Instance{Label: "report", Body: b, World: &providers.World{Name: "shop"}}
		accepted, ds := handle().AcceptJob(in, &app.JobSpec{})
		if ds.HasErrors() {
			return
		}
		j := accepted.(Job)
		if deltas := definition.Differences(j.normal(answered(j.def)), j.normal(j.def), ""); deltas != nil {
			t.Errorf("%s differs from itself: %+v", text, deltas)
		}
	})
}
