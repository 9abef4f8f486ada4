package proxy

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestProxyIsRefusedWhereSELinuxConfinesIt(t *testing.T) {
	for _, c := range []struct {
		enforcing, refused bool
		modules            string
	}{{false, false, ""}, {true, true, ""}, {true, false, "permissive_haproxy_t\n"}} {
		q := &plan.Inquiry{Known: map[string]plan.Facts{"m1": {
			steps.System{}.Key(): steps.SystemFact{Enforcing: c.enforcing},
			askPermissive.Key():  steps.OutputFact{Stdout: []byte(c.modules)}}}}
		if (confined{}).Effects(q, "m1"); (q.Refusal != nil) != c.refused {
			t.Errorf("%+v: %v", c, q.Refusal)
		}
	}
}
