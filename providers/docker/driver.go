package docker

import (
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
)

// These match a setting in daemon.json, on a command line and in a unit.
var (
	driverSetting      = lazy.Compile(`(?:"storage-driver"\s*:\s*"|(?:--storage-driver| -s)[= ])([^"\s]+)`)
	snapshotterSetting = lazy.Compile(`containerd-snapshotter(?:"\s*:\s*|=)true`)
)

// defaultSnapshotter is the driver of an engine that keeps its images in containerd.
const defaultSnapshotter = "overlayfs"

// driverOf returns the storage driver that settings choose, "" if the engine chooses.
func driverOf(settings string) string {
	if m := driverSetting.FindStringSubmatch(settings); m != nil {
		return m[1]
	}
	if snapshotterSetting.MatchString(settings) {
		return defaultSnapshotter
	}
	return ""
}

// driverChange finds the containers that an engine no longer sees: each storage driver has its own.
type driverChange struct{ *Engine }

var driverChanges = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A running engine with containers gets another storage driver or image store."}

func (d driverChange) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	if q.Rollback { // it returns to the containers that were left behind
		return nil
	}
	now, next := d.allSettings(q, lane)
	driver := driverOf(next)
	if driver == driverOf(now) {
		return nil
	}
	f, _ := q.Ask(lane, d.info("Driver"))
	running := strings.TrimSpace(output(d.info("Driver"), f))
	// Without a setting, the engine keeps the driver whose directory it finds, except for these.
	if driver == running || driver == "" && running != "vfs" && running != defaultSnapshotter {
		return nil
	}
	return d.containerEffects(q, lane, func(x inspected) []plan.Effect {
		if x.AutoRemove || x.isTask() { // no restart keeps their files
			return nil
		}
		return []plan.Effect{driverChanges.On("the container "+x.Name,
			"with another storage driver, the engine starts without its containers and images",
			"Keep the driver "+running+", or save the containers and images first.")}
	})
}
