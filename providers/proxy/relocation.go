package proxy

import "github.com/clusterform/clusterform/plan"

var allHostsReplaced = plan.Rule{Kind: plan.Closes, Needs: plan.AllowInUse,
	When: "One run replaces all hosts of a proxy. The old ones stop before the new ones have the routes."}

// reportRelocations adds the gap of a proxy that changes all its hosts. An old host leaves when a new one runs, and
// that gets its routes only after all apps.
func reportRelocations(hosts map[string]*forecast, out map[string][]plan.Effect) {
	arrives, stays := map[string]bool{}, map[string]bool{} // by block
	for _, f := range hosts {
		if f.declared.proxy == nil {
			continue
		}
		if block := f.declared.addr.Block(); f.files[tablePath].Change.Action == plan.Create {
			arrives[block] = true
		} else {
			stays[block] = true
		}
	}
	for _, f := range hosts {
		c := f.files[tablePath]
		if c.Change.Action != plan.Delete || len(f.before.addresses()) == 0 && f.before.settings.DNS == nil {
			continue
		}
		if block := c.Addr.Block(); arrives[block] && !stays[block] {
			out[c.Key()] = append(out[c.Key()], allHostsReplaced.On("all routes of "+block,
				"its old hosts stop before the new ones have them",
				"Use two runs: add the new hosts and send the clients there, then remove the old ones."))
		}
	}
}
