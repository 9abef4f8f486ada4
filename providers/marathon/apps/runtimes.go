package apps

import (
	"slices"

	"github.com/clusterform/clusterform/providers/mesos/workload"
)

// imageSupport returns the setting that all declared agents lack for the images of a definition,
// "" for none.
func (a App) imageSupport(def object) string {
	switch needed := runtimeOf(def); {
	case needed == workload.Docker && !a.declared.Docker:
		return `"docker" in containerizers`
	case needed == workload.Images && !a.declared.Images:
		return "image_providers"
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
