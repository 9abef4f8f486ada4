package docker

import (
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/linux"
)

var classicSetting = lazy.Compile(`containerd-snapshotter(?:"\s*:\s*|=)false|userns-remap`)

// DeclaresClassicStore reports whether the settings keep images out of containerd. e may be nil.
func (e *Engine) DeclaresClassicStore() bool {
	if e == nil {
		return false
	}
	settings := " " + strings.Join(e.args, " ")
	if e.settings != nil {
		settings += string(e.settings.Content)
	}
	return classicSetting.MatchString(settings) || driverOf(settings) == "overlay2"
}

// DefaultsToContainerd reports whether a new engine of the declared version keeps its images in containerd.
func (e *Engine) DefaultsToContainerd() bool {
	major, _, _ := strings.Cut(linux.UpstreamVersion(strings.TrimLeft(e.version, " ~>=")), ".")
	n, _ := strconv.Atoi(major)
	return n >= 29 && !e.DeclaresClassicStore()
}
