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
	return e != nil && (classicSetting.MatchString(e.declared()) || driverOf(e.declared()) == "overlay2")
}

// DeclaresContainerdStore reports whether the settings keep images in containerd.
func (e *Engine) DeclaresContainerdStore() bool { return snapshotterSetting.MatchString(e.declared()) }

// declared returns the engine's arguments and its daemon.json as one text.
func (e *Engine) declared() string {
	settings := " " + strings.Join(e.args, " ")
	if e.settings != nil {
		settings += string(e.settings.Content)
	}
	return settings
}

// DefaultsToContainerd reports whether a new engine of the declared version keeps its images in containerd.
func (e *Engine) DefaultsToContainerd() bool {
	major, _, _ := strings.Cut(linux.UpstreamVersion(strings.TrimLeft(e.version, " ~>=")), ".")
	n, _ := strconv.Atoi(major)
	return n >= 29 && !e.DeclaresClassicStore()
}
