package definition

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/fetch"
)

// Runtime is what starts a task on an agent.
type Runtime int

const (
	Bare    Runtime = iota // no image
	InMesos                // an image in the Mesos containerizer
	InDocker
)

// login matches the usual names of fetched files that leave .docker/config.json or .dockercfg in the sandbox.
var login = lazy.Compile(`(?i)^\.dockercfg$|` +
	`(^|[._-])docker([._-]?(cfg|config|auth|login|cred\w*|hub|registry))*\.(tar|tgz|tar\.gz|zip)$`)

var notInSecret = lazy.Compile(`[^a-z0-9]+`)

// Sandbox describes the list of files at a path, which must have its defaults, the working directory, and what the
// task uses of its agent. It must come before Task.
func (d *Describer) Sandbox(list string, r Runtime) {
	d.agent(r)
	var files app.Files
	for i, o := range Objects(Take(d.Def, list)) {
		f := fetch.File{Extract: o["extract"] == true, Executable: o["executable"] == true}
		f.URI, _ = o["uri"].(string)
		f.Path, _ = o["destPath"].(string)
		if name := path.Base(f.URI); f.Path == "" && name != f.Name() && f.Name() != "" {
			f.Path = name // Mesos keeps the query and the escapes
		}
		if f.Format() == fetch.Plain {
			f.Extract = false
		}
		if source := (fetch.File{URI: f.URI}); r == InDocker && login.MatchString(source.Name()) {
			name, _, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(source.Name(), ".")), ".")
			name = strings.TrimPrefix(notInSecret.ReplaceAllString(name, "-")+"-login", "-")
			d.Add(fmt.Sprintf("%s[%d]", list, i), app.RegistryLogin, source.Name(), name)
			continue
		}
		files = append(files, f)
	}
	if files != nil {
		starts := ""
		if r != Bare && !d.startsOwnProgram() {
			starts = app.ImageEntrypoint
			if d.Def["args"] == nil && !app.Sets(d.Own, "command") {
				starts = app.ImageCommand
			}
		}
		d.Add(list, app.Fetch, starts, files)
	}
	setsDirectory := func(n providers.NestedBlock) bool { return app.Sets(n.Body, "workdir") }
	if r != InMesos || slices.ContainsFunc(d.In.Body.Blocks, setsDirectory) {
		return
	}
	s := app.Setting{Fit: app.Differs, Says: "If the image has no WORKDIR, the task starts in / instead of its sandbox.",
		Advice: app.Advise("If the working directory matters, set directory in the block of the new platform.")}
	if files != nil {
		s.Feature, s.Value = app.Directory, app.Sandbox
		s.Says = "The task starts in its sandbox, with the fetched files. If the image has a WORKDIR, Mesos has " +
			"used that instead."
	}
	d.AddAs("working directory", s)
}

// startsOwnProgram reports whether a command line or a parameter replaces the entrypoint of the image.
func (d *Describer) startsOwnProgram() bool {
	return d.CommandLine() != "" ||
		slices.ContainsFunc(d.Settings, func(s app.Setting) bool { return s.Feature == app.Entrypoint })
}

// Loopback matches the names of the own host.
var Loopback = lazy.Compile(`\b(localhost|127\.0\.0\.1)\b`)

// ofScheduler matches the variables that only runs on Mesos get.
var ofScheduler = lazy.Compile(
	`\$\{?(HOST|MESOS_TASK_ID|mesos_task_id|MARATHON_\w+|METRONOME_\w+|CHRONOS_JOB_RUN_\w+)\b`)

// JobEnvironment describes what a run finds around it: its variables, and the network of its host if it is onHost. It
// must come before Task.
func (d *Describer) JobEnvironment(onHost bool) {
	texts := d.Texts()
	d.Common("sandbox", func(b *providers.Body, at string) { // the scripts of an image may use it too
		b.SetMap("env", map[string]string{app.SandboxVariable: app.Sandbox}, at)
	})
	if m := ofScheduler.FindStringSubmatch(texts); m != nil && d.Strings("env")[m[1]] == "" {
		d.Suspect(d.FieldWith(ofScheduler), "It uses "+m[1]+", which runs don't get there.",
			app.Advise("Set %s in env of the job.", m[1]))
	}
	if onHost && Loopback.MatchString(texts) {
		d.Add(d.inRoot("networks"), app.HostNetwork, "", true)
	}
}
