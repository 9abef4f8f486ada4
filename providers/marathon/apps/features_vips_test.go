package apps

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers/app"
)

func TestPortBehindVIP(t *testing.T) {
	named := object{"VIP_0": "/queue:4222"}
	for name, c := range map[string]struct {
		mode    string
		mapping object
		want    int64
		work    bool
	}{
		"no number":      {"container", object{"labels": named, "containerPort": 0, "servicePort": 10400}, 4222, true},
		"numeric VIP":    {"container", object{"labels": object{"VIP_0": "192.0.2.1:4222"}}, 4222, true},
		"two names":      {"container", object{"labels": object{"VIP_0": "/a:81", "VIP_1": "/b:81"}}, 81, true},
		"two ports":      {"container", object{"labels": object{"VIP_0": "/a:81", "VIP_1": "/a:82"}}, 10000, true},
		"container port": {"container", object{"labels": named, "containerPort": 9000}, 9000, false},
		"host port":      {"container", object{"labels": named, "hostPort": 0}, 10000, false},
		"bridge":         {"container/bridge", object{"labels": named}, 10000, false},
		"other label":    {"container", object{"labels": object{"peer": "queue:4222"}}, 10000, false},
	} {
		got, work := cty.Zero, false
		for _, s := range described(t, object{"networks": []any{object{"mode": c.mode}},
			"container": object{"docker": object{"image": "queue"}, "portMappings": []any{c.mapping}}}) {
			work = work || s.Fit == app.Impossible
			for _, port := range s.Common.Blocks {
				if inside, has := port.Body.Attrs["container"]; has {
					got = inside.Value
				}
			}
		}
		if !got.RawEquals(cty.NumberIntVal(c.want)) || work != c.work {
			t.Errorf("%s: port %#v, work %v; want %d, %v", name, got, work, c.want, c.work)
		}
	}
}
