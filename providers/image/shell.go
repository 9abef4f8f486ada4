package image

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/minimal"
)

// This file tells from a recipe whether an image has /bin/sh, since validate builds nothing.

// shellPackages have /bin/sh in Debian and Alpine.
var shellPackages = []string{"dash", "busybox", "busybox-binsh"}

// shellPlaces are the targets of copies that can result in /bin/sh.
var shellPlaces = []string{"/", "/bin", "/bin/sh"}

// isDistroless knows that only the debug tags of these images have a shell. Source: their README.
func isDistroless(name string) bool {
	return strings.HasPrefix(name, "gcr.io/distroless/") && !strings.Contains(name, ":debug")
}

func mayAddShell(step images.Step) bool {
	if step.Copy == nil {
		return true
	}
	taken := step.Copy.Take
	if taken == nil {
		return slices.Contains(shellPlaces, path.Clean(step.Copy.To))
	}
	// A script brings its interpreter.
	bringsShell := func(program string) bool { return path.Base(program) == "sh" || path.Ext(program) == ".sh" }
	hasShell := func(name string) bool { return slices.Contains(shellPackages, name) }
	return taken.KeepsConfig() || slices.ContainsFunc(taken.Programs.List, bringsShell) ||
		slices.ContainsFunc(taken.Packages.List, hasShell) ||
		minimal.Covers(taken.Paths.List, "/bin/sh")
}
