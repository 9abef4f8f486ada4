package zookeeper

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/plantest"
	"github.com/clusterform/clusterform/steps"
)

func TestProtectionsThatAServerIgnores(t *testing.T) {
	for _, c := range []struct {
		version, present, key, value string
		refused                      bool
	}{
		{"3.4.14", "", "secureClientPort", "2281", true},
		{"3.6.4", "", "enforce.auth.enabled", "true", true},
		{"3.7.0", "", "enforce.auth.enabled", "true", false},
		{"3.4.14", "", "enforce.auth.enabled", "false", false},
		{"3.4.14", "secureClientPort=2281", "secureClientPort", "2281", false},
		{"", "", "secureClientPort", "2281", false},
	} {
		e := ensembleOf(1).with(map[string]string{c.key: c.value})
		cfg := &plan.Resource{}
		cfg.Refuse(e.refuse("s0"))
		e.guardKeys(cfg, nil, e.servers[0])
		why := plantest.Guarded(cfg, map[string]plan.Facts{"s0": {
			e.running().Key():     steps.FileFact{Kind: steps.Regular, Content: []byte(c.present)},
			srvr("s0:2181").Key(): steps.TCPFact{Answer: []byte("Zookeeper version: " + c.version + "-4c25, built\n")},
		}}).Change().Problem()
		if strings.Contains(why, "ignores "+c.key) != c.refused {
			t.Errorf("%+v: refused with %q", c, why)
		}
	}
}
