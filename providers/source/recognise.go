package source

import (
	"cmp"
	"maps"
	"path"
	"reflect"
	"slices"
	"strconv"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// packages are those that distributions don't have, so that they came from somewhere else.
var packages = append([]string{"marathon"}, MesosPackages...)

// system has the services of a system that can do without packages, and the programs that they start
// below a prefix.
type system struct {
	name     string
	services []string
	programs []string
	// entrypoint says that its images start the program themselves.
	entrypoint bool
}

var systems = []system{
	{"mesos", []string{"mesos-master", "mesos-slave", "mesos-agent"},
		[]string{"mesos-master", "mesos-agent", "mesos-slave"}, false},
	{"marathon", []string{"marathon"}, []string{"marathon"}, true},
	{"metronome", []string{"metronome"}, []string{"metronome"}, true},
}

// recognise finds where the programs on hosts came from.
var recognise = &providers.Recognise{
	Ask: func(s *providers.Survey, host string) []plan.Query {
		qs := append(linux.AskOrigins(packages), AskFamily()...)
		qs = append(qs, settings.AskProcesses)
		for _, name := range packages {
			if o, ok := linux.OriginOf(s.Facts[host], packages, name); ok && o.KeyPath != "" {
				qs = append(qs, keyFile(o))
			}
		}
		for _, y := range systems {
			qs = append(qs, steps.Package{Name: y.name})
			for _, service := range y.services {
				qs = append(qs, steps.Process{Service: service}, Unit(service))
			}
		}
		return qs
	},
	Find: func(s *providers.Survey) (out []providers.Found) {
		for _, y := range systems {
			out = append(out, y.sources(s)...)
		}
		return out
	},
}

func keyFile(o linux.Origin) steps.File { return steps.File{Path: o.KeyPath, Content: 256 << 10} }

// origin is where a system on a host came from: a repository, or what its service starts. Of a package
// file, only the family is known.
type origin struct {
	repository *linux.Origin
	started    Started
	family     Family // "" for the default
	name       string // of the package, "" for that of the family
}

func (y system) origin(f plan.Facts) (o origin, ok bool) {
	name, prefix := y.name, ""
	if y.name == "mesos" {
		installed, _ := InstalledMesos(f)
		name, prefix = cmp.Or(installed, name), prefixOfMesos(f)
		if family := FamilyOn(f); family != Mesosphere {
			o.family = family
		}
		if o.family != "" && o.family.Layout().Package != name {
			o.name = name
		}
	}
	p, _ := steps.Package{Name: name}.In(f)
	if prefix != "" && (p.Version == "" || prefix != "/usr") { // whatever is installed besides
		return origin{started: Started{Prefix: prefix}}, true
	}
	if r, known := linux.OriginOf(f, packages, name); known {
		o.repository = &r
		return o, true
	}
	if p.Version != "" {
		return o, o.family != ""
	}
	for _, service := range y.services {
		if s, known := StartedBy(f, service); known {
			s.Args, s.Env = nil, nil
			// A master needs no rights over its host, and nobody declares them for it.
			s.Privileged = s.Image != "" && (s.Privileged || service == y.services[0])
			o.started, ok = s, true
		}
	}
	return o, ok
}

// prefixOfMesos is the prefix of the daemons that run on the host itself, "" if none does.
func prefixOfMesos(f plan.Facts) string {
	for _, p := range settings.Processes(f) {
		if dir := path.Dir(p.Program); p.Service != "" && slices.Contains([]string{"sbin", "bin"}, path.Base(dir)) {
			return path.Dir(dir)
		}
	}
	return ""
}

// from is the handle of a source that was found.
type from struct {
	name  string
	hosts []string
}

// sources are the blocks for where the system on all these hosts came from.
func (y system) sources(s *providers.Survey) (out []providers.Found) {
	var all []origin
	var hosts [][]string
	for _, host := range slices.Sorted(maps.Keys(s.Facts)) {
		o, known := y.origin(s.Facts[host])
		if !known {
			continue
		}
		at := slices.IndexFunc(all, func(x origin) bool { return reflect.DeepEqual(x, o) })
		if at < 0 {
			at, all, hosts = len(all), append(all, o), append(hosts, nil)
		}
		hosts[at] = append(hosts[at], host)
	}
	for i, o := range all {
		f := providers.Found{Handle: from{y.name, hosts[i]},
			Labels: []string{y.name}}
		if i > 0 {
			f.Labels[0] += strconv.Itoa(i + 1)
		}
		f.Body.SetText("family", string(o.family), "")
		f.Body.SetText("package", o.name, "")
		switch {
		case o.repository != nil:
			repositoryOf(s.Facts[hosts[i][0]], *o.repository, hosts[i][0], &f.Body)
		case o.family == "":
			o.started.block(&f.Body)
		default:
			f.Notes = []string{"adopt found no repository with this package on these hosts. " +
				"Before you add a host, declare where it comes from."}
		}
		out = append(out, f)
	}
	return out
}

// block is the source of programs without packages.
func (s Started) block(out *providers.Body) {
	var b providers.Body
	if s.Image == "" {
		b.SetText("prefix", s.Prefix, "")
		out.Block(string(Installed), b)
		return
	}
	b.SetText("image", s.Image, "")
	if !s.Privileged {
		b.Set("privileged", cty.False, "")
	}
	b.SetList("options", s.Options, "")
	out.Block(string(Container), b)
}

// repositoryOf describes the repository of a package on a host.
func repositoryOf(f plan.Facts, from linux.Origin, host string, out *providers.Body) {
	var b providers.Body
	if from.KeyPath != "" {
		key, _ := keyFile(from).In(f)
		b.SetText("key", linux.Armoured(key.Content), host+":"+from.KeyPath+".asc")
	}
	if from.Yum {
		b.SetText("baseurl", from.URI, host+":/etc/yum.repos.d")
		b.SetText("gpgkey", from.KeyURL, "")
		if from.KeyPath == "" && from.KeyURL == "" {
			b.Set("gpgcheck", cty.False, "")
		}
		out.Block("yum", b)
		return
	}
	b.SetText("url", from.URI, host+":/etc/apt")
	b.SetText("suite", from.Suite, "")
	if len(from.Components) > 0 && !slices.Equal(from.Components, []string{"main"}) {
		b.SetList("components", from.Components, "")
	}
	if from.KeyPath == "" {
		b.Set("trusted", cty.True, "")
	}
	out.Block("apt", b)
}

// RecognisedOn returns the address of the source that a system on a host came from; "" where it isn't
// known.
func RecognisedOn(s *providers.Survey, name, host string) string {
	for _, f := range s.Found("package_source") {
		if h, _ := f.Handle.(from); h.name == name && slices.Contains(h.hosts, host) {
			return f.Address()
		}
	}
	return ""
}
