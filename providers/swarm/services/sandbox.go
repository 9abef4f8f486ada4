package services

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/fetch"
)

// Swarm has no init containers. The program that is also the probe fetches the files, and then becomes the command.

var schemes = []string{"http", "https"}

// fetchWords is how many words come before the command.
const fetchWords = 4

// sandbox mounts the directory for the files of a task.
func (w *writer) sandbox() {
	used := len(w.b.Fetch.V) > 0 || w.b.Directory.V == app.Sandbox
	if !used && !w.b.Variables.Or(true) || has(w.out, mounts, "Target", app.Sandbox) {
		return
	}
	mount := object{"Type": "volume", "Target": app.Sandbox}
	// Only root can write to a new volume, and a mount of the type tmpfs would forbid programs.
	if name, _, _ := strings.Cut(w.b.User.V, ":"); used && !slices.Contains([]string{"", "0", "root"}, name) {
		set(mount, "VolumeOptions.DriverConfig",
			object{"Name": "local", "Options": object{"type": "tmpfs", "device": "tmpfs", "o": "mode=1777"}})
	}
	add(w.out, mounts, mount)
}

func (w *writer) fetch() {
	files := w.b.Fetch.V
	if len(files) == 0 {
		return
	}
	command := as[[]string](get(w.out, container+"Command"))
	if why := files.Problem(schemes...); why != "" {
		w.errorf(w.b.Fetch.At, "Invalid URL", "%s", why)
	} else if command == nil && !w.onBase() {
		w.errorf(w.b.Fetch.At, "Files without a command", "%s", needsCommand.Text())
	}
	set(w.out, container+"Command", append([]string{probeInside, "fetch", app.Sandbox, codec.JSON(files)}, command...))
	w.bind(probePath, probeInside)
	w.awaitFiles()
	for _, source := range files.OnHost() {
		w.bind(source, fetch.HostFiles+source)
	}
	if slices.ContainsFunc(files, func(f fetch.File) bool { return strings.HasPrefix(f.URI, "https:") }) {
		w.bind(fetch.Authorities, fetch.HostFiles+fetch.Authorities)
	}
}

var fetchedTest = []string{"CMD", probeInside, "fetched"}

// awaitFiles gives an app without a health check one that passes when its command has started. Swarm would otherwise
// count a task as running while it fetches. The check never ends a task.
func (w *writer) awaitFiles() {
	if get(w.out, container+"Healthcheck") != nil {
		return
	}
	set(w.out, health+"Test", fetchedTest)
	set(w.out, health+"Interval", 10*time.Second)
	set(w.out, health+"Retries", math.MaxInt32)
	w.service.implied = append(w.service.implied, health+"Interval", health+"Retries")
}

// onlyAwaitsFiles reports whether the health check of a spec is that of awaitFiles.
func onlyAwaitsFiles(spec object) bool {
	return slices.Equal(as[[]string](get(spec, health+"Test")), fetchedTest)
}

// onBase reports whether a list in command begins with the program, as in an app that runs in a base image.
func (w *writer) onBase() bool { return w.s.Command.Set && w.b.Directory.V == app.Sandbox }
