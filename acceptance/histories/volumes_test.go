package histories

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/world"
)

// removedDir is the work_dir of an agent after it has left.
const removedDir = "/var/lib/mesos.removed"

func inVolume(k key) bool {
	return k.kind == fileOf && (strings.HasPrefix(k.name, world.VolumesDir) || strings.HasPrefix(k.name, removedDir))
}

// volumesSurvive allows data to move on its host. No history deletes a volume.
func volumesSurvive(_ *trial, o *outcome) string {
	for k, content := range o.before.where(inVolume) {
		onHost := o.after.where(func(other key) bool { return inVolume(other) && other.of == k.of })
		if !slices.Contains(slices.Collect(maps.Values(onHost)), content) {
			return fmt.Sprintf("the content of the %s is gone", k)
		}
	}
	return ""
}

// putDatabase deploys another team's app with a persistent volume.
func (t *trial) putDatabase() {
	app := t.definition("orders", 0, map[string]string{"team": "billing"})
	app["instances"] = 1
	app["cmd"] = "echo " + world.Rows + " >data/rows; " + task
	app["upgradeStrategy"] = object{"minimumHealthCapacity": 0, "maximumOverCapacity": 0}
	app["container"] = object{"type": "MESOS",
		"volumes": []object{{"containerPath": "data", "mode": "RW", "persistent": object{"size": 16}}}}
	t.marathon("spare", http.MethodPut, "orders?partialUpdate=false", app)
	if len(t.seen.where(inVolume)) == 0 {
		panic(violation{"Marathon makes volumes", "no agent has the data of /orders"})
	}
}

// fetchVolumes takes the data of all volumes off the agents, so that later steps need no consent.
func (t *trial) fetchVolumes() {
	for k := range t.seen.where(inVolume) {
		t.w.Erase(k.of, world.VolumesDir, removedDir)
	}
	t.look()
}

// strandVolume gives an agent with a volume a new id, or removes it. Both need consent.
func (t *trial) strandVolume(n int) {
	t.settle()
	host := t.declared.agents[n%len(t.declared.agents)]
	t.w.Write(host, map[string]string{world.VolumesDir + "/roles/billing/invoices/rows": world.Rows})
	t.look()
	c := changeNamed("rack")
	if len(t.declared.agents) == len(agents) {
		c = changeNamed("host")
	}
	t.earlier = t.declared
	t.edit(func(declared *config) { c.edit(t, declared, n) })
	t.applyWith(t.afterRefusal(t.command("apply"), "data-loss"), succeeds, cut{})
	t.fetchVolumes()
}
