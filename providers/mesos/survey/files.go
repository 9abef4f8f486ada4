package survey

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Files don't say what a daemon runs with. They tell how it was started, and where a value came from.

// packaged is where the packages on a host keep the settings of a daemon, and what they call its service.
type packaged struct{ dir, defaults, job string }

func packagedOn(f plan.Facts, of release.Component) packaged {
	l := cmp.Or(source.FamilyOn(f), source.Mesosphere).Layout()
	if of == release.Master {
		return packaged{l.MasterDir, l.MasterDefault, process.MasterService}
	}
	return packaged{l.AgentDir, l.AgentDefault, l.AgentService}
}

// namesIn are the files of a directory, without hidden ones.
func namesIn(f plan.Facts, dir string) []string {
	list, _ := steps.Listing{Path: dir}.In(f)
	var out []string
	for _, e := range list.Entries {
		if e.Kind != steps.Dir && !strings.HasPrefix(e.Name, ".") {
			out = append(out, e.Name)
		}
	}
	return out
}

// unitFiles are the unit of the service and its drop-ins, or its job or script without systemd.
func (d *liveDaemon) unitFiles() (paths []string) {
	unit, _ := steps.Service{Name: d.service}.In(d.facts)
	for _, u := range unit.Files {
		paths = append(paths, u.Path)
	}
	return paths
}

var (
	execStart       = lazy.Compile(`(?m)^\s*ExecStart\s*=\s*[-@:+!]*(\S+)(.*)$`)
	environmentFile = lazy.Compile(`(?m)^\s*EnvironmentFile\s*=\s*-?(/\S+)`)
	setsFlags       = lazy.Compile(`(?m)^\s*Environment(File\s*=|\s*=.*MESOS_)`)
)

func isWrapper(program string) bool {
	return program == process.WrapperPath || program == process.StartPath
}

// startFiles are the scripts and files of variables that the service starts the daemon with.
func (d *liveDaemon) startFiles() (paths []string) {
	program := ""
	for _, file := range d.unitFiles() {
		for _, m := range environmentFile.FindAllStringSubmatch(content(d.facts, file), -1) {
			paths = append(paths, m[1])
		}
		for _, m := range execStart.FindAllStringSubmatch(content(d.facts, file), -1) {
			program = m[1]
		}
	}
	switch {
	case program == "", isWrapper(program):
		return append(paths, process.DefaultsPath, d.defaults)
	case !path.IsAbs(program), slices.Contains([]string{"/bin", "/usr/bin", "/usr/sbin"}, path.Dir(program)):
		return paths // no script of somebody's own
	}
	return append(paths, program)
}

// foreign reports whether the service would ignore the files that clusterform writes. Where there is
// no package, clusterform replaces the unit anyway, but not its drop-ins.
func (d *liveDaemon) foreign() bool {
	name, _ := source.InstalledMesos(d.facts)
	return d.service != d.job || slices.ContainsFunc(d.unitFiles(), func(file string) bool {
		text := content(d.facts, file)
		switch {
		case name == "" && !strings.HasSuffix(path.Dir(file), ".d"):
			return false
		case path.Base(file) == process.DropInName, setsFlags.MatchString(text):
			return true
		case !strings.Contains(file, "/systemd/"):
			return !strings.Contains(text, process.WrapperPath)
		}
		return slices.ContainsFunc(execStart.FindAllStringSubmatch(text, -1), func(m []string) bool {
			return !isWrapper(m[1]) || len(strings.Fields(m[2])) != 1
		})
	})
}

// at is where a flag or a variable was written, as far as that can be seen.
func (d *liveDaemon) at(name string) string {
	if slices.Contains(namesIn(d.facts, d.dir), name) && !d.foreign() {
		return d.host + ":" + path.Join(d.dir, name)
	}
	for _, file := range slices.Concat(d.startFiles(), d.unitFiles()) {
		if strings.Contains(strings.ToLower(content(d.facts, file)), strings.ToLower(name)+"=") {
			return d.host + ":" + file
		}
	}
	return d.host + ":the process of " + d.service
}

// paths are flags that name a file without a scheme.
var paths = []string{"credentials", "credential", "http_credentials", "jwt_secret_key", "executor_secret_key", "acls",
	"modules", "docker_config", "domain"}

// named asks for the files that start the daemon, and for those that its flags and variables refer to:
// credentials, access rules, modules, certificates.
func (d *liveDaemon) named() []plan.Query {
	qs := []plan.Query{steps.Listing{Path: d.dir}}
	files := slices.Concat(d.unitFiles(), d.startFiles(), []string{strings.TrimPrefix(d.given, "file://")})
	for _, m := range []map[string]string{d.flags, d.env} {
		for name, value := range m {
			file, url := strings.CutPrefix(value, "file://")
			if url || strings.HasSuffix(name, "_FILE") || slices.Contains(paths, name) {
				files = append(files, file)
			}
		}
	}
	if dir := d.flags["network_cni_config_dir"]; dir != "" {
		qs = append(qs, steps.Listing{Path: dir})
		for _, name := range namesIn(d.facts, dir) {
			files = append(files, path.Join(dir, name))
		}
	}
	for _, file := range slices.Sorted(slices.Values(files)) {
		if path.IsAbs(file) {
			qs = append(qs, text(file))
		}
	}
	return qs
}

// file is the content of the file that a flag names.
func (d *liveDaemon) file(value string) string {
	return content(d.facts, strings.TrimPrefix(value, "file://"))
}
