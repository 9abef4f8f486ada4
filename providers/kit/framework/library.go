package framework

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// This file decides which libmesos an instance loads, and brings it. library_checks.go judges it.

const libraryVariable = "MESOS_NATIVE_JAVA_LIBRARY"

// library is the libmesos of one instance. It is zero for an instance in a container.
type library struct {
	path string
	way  way
	// from and version are the package_source, nil for the host's repositories, and the declared
	// version of Mesos.
	from    *source.Source
	version string
	own     bool // the argument libmesos names it
	named   bool // environment has its path
	// bring is the resource that installs it; nil if it is foreign, and before Expand.
	bring *plan.Resource
}

// way is how a library gets to its host.
type way int

const (
	foreign    way = iota // another block or tool installs it
	withDaemon            // of Mesos
	asPackage             // whose daemons stay off
	asPrograms            // an archive, a build or an installation
	unpacked              // a package, beside the one of the daemons
)

// installation returns Mesos on a host; nil if the cluster has no daemon there, or isn't declared.
func (f *Framework) installation(host string) *mesos.Installation {
	if f.Mesos == nil {
		return nil
	}
	return f.Mesos.On(host)
}

// clusterLibrary returns the library that the cluster has for a host.
func (f *Framework) clusterLibrary(host string) library {
	if f.Mesos == nil {
		return library{path: Library}
	}
	from, version := f.Mesos.Source()
	switch on := f.installation(host); {
	case on != nil && !on.InImage():
		l := library{path: on.LibraryPath(), way: withDaemon, from: on.Source, version: version, bring: on.Programs}
		if l.path != Library && l.coming(nil).Bindings == source.NoFile { // an archive of static programs
			l.path = Library
		}
		return l
	case on != nil, from != nil && from.Bare():
		return library{path: Library}
	}
	return library{path: from.LibraryPath(), way: asPackage, from: from, version: version, bring: f.brought[host]}
}

// ownLibrary returns the library that the argument libmesos names.
func (f *Framework) ownLibrary(host string) library {
	l := library{path: f.libmesos.LibraryPath(), from: f.libmesos, own: true, bring: f.brought[host]}
	switch cluster := f.clusterLibrary(host); {
	case cluster.from == l.from:
		cluster.own = true
		return cluster
	case l.from.Bare():
		l.way = asPrograms
	case f.Mesos != nil && f.installation(host) == nil:
		l.way = asPackage
	default:
		l.way, l.path = unpacked, l.from.Unpacked().Dir+l.path
	}
	return l
}

// library returns the library that the block declares for a host.
func (f *Framework) library(host string) library {
	switch {
	case f.contained():
		return library{} // the image knows where it has it
	case f.libmesos != nil:
		return f.ownLibrary(host)
	}
	l, named := f.clusterLibrary(host), f.variables[libraryVariable]
	if named != "" && named != l.path {
		l = library{path: named}
	}
	l.named = named != ""
	return l
}

// variables point an instance to the library, and to those beside it that the loader doesn't know.
func (l library) variables() map[string]string {
	out := map[string]string{}
	if l.path != "" {
		out[libraryVariable] = l.path
	}
	if !l.named && l.path != Library && (l.way == unpacked || l.from != nil && l.from.Bare()) {
		out["LD_LIBRARY_PATH"] = path.Dir(l.path)
	}
	return out
}

func (f *Framework) asksLibrary() []plan.Query {
	return []plan.Query{pastFile(f.EnvironmentPath()), steps.Service{Name: f.Name}, source.AskLibrary(Library)}
}

// loads returns the path of the library that the instance on a host has now, "" for none.
func (f *Framework) loads(facts plan.Facts) (file string) {
	env, _ := pastFile(f.EnvironmentPath()).In(facts)
	for line := range strings.Lines(string(env.Content)) {
		file = cmp.Or(linux.Assignments(line, func(string) string { return "" })[libraryVariable], file)
	}
	service, _ := steps.Service{Name: f.Name}.In(facts)
	if file == "" && service.Running() && !strings.HasPrefix(string(env.Content), made) {
		return Library // Java finds it by itself
	}
	return file
}

// changes reports whether a plan changes a resource, which may be nil.
func changes(r *plan.Resource, facts plan.Facts) bool {
	return r != nil && r.Spec.Diff(plan.Input{Facts: facts}).IsChange()
}

// findLibrary reads the argument libmesos, and checks what is known of the libraries without hosts.
func (f *Framework) findLibrary(in *providers.Instance, b *Block) diag.List {
	own, isSource := in.World.Handles[b.Libmesos.V.ID].(*source.Source)
	unsuitable := func(format string, args ...any) diag.List {
		return diag.Errorf(b.Libmesos.At, "Unsuitable source of libmesos", format, args...)
	}
	switch id := b.Libmesos.V.ID; {
	case !b.Libmesos.Set:
	case !isSource:
		return unsuitable("libmesos must refer to a package_source block; %s isn't one.", id)
	case f.contained():
		return unsuitable("%s runs in a container, with the libmesos of its image. Remove libmesos.", f.Title)
	case own.Kind == source.Container:
		return unsuitable("%s is an image. To run %s with an image's libmesos, set source to an image with both.",
			id, f.Title)
	case f.variables[libraryVariable] != "":
		return unsuitable("env also names a library. Remove %s there.", libraryVariable)
	case own.Library("", steps.SystemFact{}).Bindings == source.NoFile:
		return unsuitable("%s brings no %s. Use a package or an archive of Mesos; an archive may need strip.",
			id, own.LibraryPath())
	}
	f.libmesos, f.brought = own, map[string]*plan.Resource{}
	for _, host := range f.Hosts() {
		l := f.library(host)
		if l.way == unpacked && l.from.Kind != source.Deb && l.from.Kind != source.RPM {
			return unsuitable("%s is a repository, whose package would replace the Mesos of %s. "+
				"Use a package_source with deb, rpm or archive.", b.Libmesos.V.ID, host)
		}
		if ds := l.validate(b.Libmesos.Place(b.Mesos.At)); ds != nil {
			return ds
		}
	}
	if own != nil && slices.ContainsFunc(f.Hosts(), func(h string) bool { return f.library(h).way == withDaemon }) {
		return diag.Warnf(b.Libmesos.At, "libmesos has no effect", "%s is also the source of Mesos, so %s still loads "+
			"the library of the daemons. To give it its own, declare a second package_source for libmesos. "+
			"It may name the same package file.", b.Libmesos.V.ID, f.Title)
	}
	return nil
}

// bringLibrary adds the library of an instance to its daemon d, and returns the keys that must come before
// the service. The resources come from beside, which doesn't wait for the framework's own programs.
func (f *Framework) bringLibrary(d, beside *daemon.Daemon) (keys []string) {
	l := f.library(d.Host)
	brought := l
	if l.named {
		brought = f.clusterLibrary(d.Host) // the named one may be among its files
	}
	switch brought.way {
	case asPackage:
		parts := f.mesosPackage(beside, brought)
		f.brought[d.Host], keys = parts[0], providers.Map(parts, (*plan.Resource).Key)
	case asPrograms, unpacked:
		f.brought[d.Host] = l.from.LibraryOnce(d.Host, func() *plan.Resource { return l.files(beside) })
	}
	if l = f.library(d.Host); l.own && l.way != withDaemon {
		d.RestartOn(l.bring)
	}
	f.guardLibrary(d.Host, l)
	if f.secret && l.path != "" {
		f.cramMD5(d, l)
	}
	return keys
}

// releaseLibrary takes the address of an instance's own library if it has none. The removal of an earlier
// one then waits for the service: until that changes, the instance loads it whenever the masters restart.
func releaseLibrary(d *daemon.Daemon, service *plan.Resource) {
	if !slices.ContainsFunc(d.Resources(), func(r *plan.Resource) bool {
		return strings.HasSuffix(string(r.Addr), "."+ownLibraryPart)
	}) {
		d.Add(ownLibraryPart, noLibrary{}, service.Key())
	}
}

const ownLibraryPart = "libmesos"

// noLibrary is a spec that reads, owns and changes nothing.
type noLibrary struct{}

func (noLibrary) Queries() []plan.Query       { return nil }
func (noLibrary) Claim() plan.Claim           { return plan.Claim{} }
func (noLibrary) Diff(plan.Input) plan.Change { return plan.NoChange() }

// files adds a library that no package manager installs.
func (l library) files(d *daemon.Daemon) *plan.Resource {
	r := d.Add(ownLibraryPart, nil)
	if r.Preinstall = true; l.way == unpacked {
		r.Spec = l.from.Unpacked()
	} else {
		l.from.Programs(d.Host, source.Program{Path: "lib/libmesos.so"}, r)
	}
	return r
}

// mesosPackage installs the package of Mesos on a host that is neither master nor agent. It is the first
// of the resources; the others disable the daemons that it enables.
func (f *Framework) mesosPackage(d *daemon.Daemon, l library) []*plan.Resource {
	return f.Mesos.Library(d.Host, l.from, func() []*plan.Resource {
		parts := []*plan.Resource{d.Package("mesos", l.from, l.from.Mesos(l.version))}
		for _, name := range []string{"mesos-master", l.from.FamilyFor(l.version).Layout().AgentService} {
			r := d.Disable(name, name, parts[0].Key())
			r.Preinstall, parts = true, append(parts, r)
		}
		return parts
	})
}

// cramMD5 gives an instance with a credential the mechanism with which it authenticates.
func (f *Framework) cramMD5(d *daemon.Daemon, l library) {
	if on := f.installation(d.Host); on != nil && on.CRAMMD5 != nil {
		d.RestartOn(on.CRAMMD5)
		return
	}
	spec := l.from.CRAMMD5(l.path, l.version)
	spec.Omitted = spec.Omitted || l.way == unpacked
	r := d.RestartOn(d.Add("cram_md5", spec))
	if l.bring != nil {
		r.Triggers = []string{l.bring.Key()}
	}
}
