package apps

import (
	"slices"

	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// imageSupport returns the setting that all declared agents lack for the images of a definition,
// "" for none.
func (a App) imageSupport(def object) string {
	if needed := runtimeOf(def); needed != workload.Commands && a.declared.Runtimes&needed == 0 {
		return needed.Setting()
	}
	return ""
}

func runtimeOf(def object) workload.Runtimes {
	switch c := member(def, "container"); {
	case !hasImage(def):
		return workload.Commands
	case c != nil && c["type"] != "MESOS":
		return workload.Docker
	}
	return workload.Images
}

func hasImage(def object) bool {
	c := member(def, "container")
	return c["docker"] != nil || c["appc"] != nil ||
		slices.ContainsFunc(containers(def), func(c object) bool { return c["image"] != nil })
}
