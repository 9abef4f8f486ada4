package app

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/transfer"
)

// An exact copy of a directory still lacks what surrounds it on its host. This file finds those losses.

// checkLinks adds the effect of links to data that no volume block accounts for.
func (sh *shipment) checkLinks(v Volume, from transfer.Place) error {
	targets, err := from.Links(sh.ask(from.Host))
	targets = slices.DeleteFunc(targets, func(target string) bool {
		within := func(dir string) bool { return strings.HasPrefix(target+"/", path.Clean(dir)+"/") }
		return providers.UseOf(target) != providers.DataPath ||
			slices.ContainsFunc(sh.volumes, func(other Volume) bool {
				return within(other.Path) || within(other.Host.V)
			})
	})
	if len(targets) > 0 {
		sh.effects = append(sh.effects, plan.Effect{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
			Object: "the targets of links in the volume " + v.Path,
			Detail: diag.Listed(targets, 5) + " on " + from.Host,
			Remedy: "Only the links are copied. If the app needs these files, move them into the volume first."})
	}
	return err
}
