package zookeeper

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
)

// newerKeys are the keys of zoo.cfg that switch a protection on, each with a release before which no server reads it.
var newerKeys = []struct{ key, from string }{
	{"quorum.auth.enableSasl", "3.4.10"},
	{"secureClientPort", "3.5.0"},
	{sslQuorum, quorumTLSSince},
	{"sessionRequireClientSASLAuth", "3.5.6"},
	{"audit.enable", "3.6.0"},
	{"enforce.auth.enabled", "3.7.0"},
}

// guardKeys refuses a zoo.cfg that gains a protection which its server would ignore. Without pkg, the version is that
// of the running server.
func (e *ensemble) guardKeys(cfg, pkg *plan.Resource, me member) {
	cfg.Refuse(func(facts map[string]plan.Facts) *plan.Refusal {
		f := facts[me.host]
		status, _ := srvr(me.client).In(f)
		version := release(status.Answer)
		if pkg != nil {
			version = pkg.Spec.(linux.Package).Expected(f, len(pkg.Triggers) > 0)
		}
		return plan.Impossible(e.ignoredKey(f, me, version))
	})
}

func (e *ensemble) ignoredKey(f plan.Facts, me member, version string) string {
	cfg, _ := e.running().In(f)
	if e.declares(cfg) {
		return ""
	}
	present, declared := keysIn(cfg.Content), keysIn(e.zooCfgOf(me))
	for _, k := range newerKeys {
		value := declared[k.key]
		if value != "" && value != "false" && value != present[k.key] && !since(version, k.from) {
			remedy := "remove the key"
			if k.key == sslQuorum && e.peersCA != nil {
				remedy = "let anybody join as a peer: config = { sslQuorum = false }"
			}
			return fmt.Sprintf("ZooKeeper %s silently ignores %s, so the server wouldn't get this protection. "+
				"Upgrade ZooKeeper first, or %s.", linux.UpstreamVersion(version), k.key, remedy)
		}
	}
	return ""
}
