// Package daemon installs, configures, restarts and restores long-running programs. ZooKeeper,
// Mesos, Marathon, Docker and the service block describe their daemons with it.
//
// A Daemon lists the parts on one host and orders them. Its Service restarts the process when a
// part changes, and waits for its Check. A Role adds what a restart costs the cluster. Roll makes
// the hosts a group, so that they change in batches and a failed host is restored.
//
// It must not import the provider of any particular daemon. Start reading at Daemon.
package daemon

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
)

// Daemon describes one daemon on one host. Its methods add the parts, in this order: Install,
// Directory, Settings, Run, Gate. Each returns the resource that it adds.
type Daemon struct {
	Host   string
	Group  string     // that bounds its restarts
	Source diag.Range // of the block that declares it
	// Part is that of plan.Words. Version is the one that the block declares, "" for none.
	Part, Version string
	// Service is what Run adds. Install and Settings complete it.
	Service Service
	// Needs are the keys that come before all further settings and before the service.
	Needs []string

	in        *providers.Instance
	prefix    string
	triggers  []string
	service   *plan.Resource
	resources *[]*plan.Resource
}

// New starts the description of a service that runs and starts at boot. The addresses of its parts
// start with the block's address and prefix, such as `server["m1"].`.
func New(in *providers.Instance, host, prefix, group, service string) *Daemon {
	d := &Daemon{Host: host, Group: group, Source: in.Range, in: in, prefix: prefix, resources: new([]*plan.Resource)}
	d.Service.Name, d.Service.Enabled, d.Service.Running = service, linux.On(), linux.On()
	d.Service.host = host
	return d
}

// Fork starts another daemon that shares the parts added so far, such as a package with two
// programs. Both have the same Resources.
func (d *Daemon) Fork(prefix, group, service string) *Daemon {
	x := *d
	x.prefix, x.Group, x.Service.Name = prefix, group, service
	x.Needs, x.triggers = slices.Clone(d.Needs), slices.Clone(d.triggers)
	x.Service.Watch, x.Service.WatchPackages = slices.Clone(d.Service.Watch), slices.Clone(d.Service.WatchPackages)
	return &x
}

// Resources returns all parts, in the order in which they were added.
func (d *Daemon) Resources() []*plan.Resource { return *d.resources }

// Add adds a part whose change doesn't restart the daemon. The part named "" has the prefix as its
// address. A file that existed before clusterform is restored when the part is removed.
func (d *Daemon) Add(name string, spec plan.Spec, needs ...string) *plan.Resource {
	if f, ok := spec.(linux.File); ok {
		spec = f.OfDaemon(d.in.World.Name)
	}
	r := d.in.Resource(strings.TrimRight(d.prefix+name, "._"), d.Host, spec)
	r.Group, r.Needs, r.Source = d.Group, slices.Clone(needs), d.Source
	r.Words.Part = d.Part
	*d.resources = append(*d.resources, r)
	return r
}

// Package adds a package whose change doesn't restart the daemon, and the repository of its source.
// With a nil source, it comes from the host's own repositories. A first installation disturbs
// nobody, so it doesn't wait for the host's turn.
func (d *Daemon) Package(name string, from *source.Source, pkg linux.Package) *plan.Resource {
	repository, key := from.Repository(d.Host, pkg.Name)
	if repository != nil {
		*d.resources = append(*d.resources, repository)
	}
	r := d.Add(name, pkg, d.Needs...)
	if r.Preinstall = true; key != "" {
		r.Triggers = []string{key}
	}
	return r
}

// Install adds the package of the daemon, as from.Package makes it. All further parts come after it.
func (d *Daemon) Install(from *source.Source, pkg linux.Package) *plan.Resource {
	r := d.Package("package", from, pkg)
	r.Words.Verb, r.Words.Explain = "install the package", explainVersion(pkg, d.Version)
	if d.Version != "" {
		r.Words.Undo = plan.Explainer(undoVersion).Undo
	}
	d.Needs = []string{r.Key()}
	d.Service.WatchPackages = append(d.Service.WatchPackages, pkg.Name)
	return d.RestartOn(r)
}

// Programs adds programs that come without a package: from an archive, a build or an image.
func (d *Daemon) Programs(from *source.Source, first source.Program) *plan.Resource {
	r := d.Add(from.Brings(), nil)
	from.Programs(d.Host, first, r)
	if r.Preinstall = true; from.Kind == source.Container {
		r.Follows = append(r.Follows, Engine(d.Host))
	}
	return r
}

// Engine names the barrier of the container engine on a host. Images are pulled after it.
func Engine(host string) string { return "container engine@" + host }

// Directory adds a directory that all further parts come after.
func (d *Daemon) Directory(name string, dir linux.Directory) *plan.Resource {
	r := d.Add(name, dir, d.Needs...)
	d.Needs = append(d.Needs, r.Key())
	return r
}

// Settings adds a file that the process reads when it starts, or a directory of such files.
func (d *Daemon) Settings(name string, spec plan.Spec, needs ...string) *plan.Resource {
	r := d.Add(name, spec, slices.Concat(d.Needs, needs)...)
	if f, ok := spec.(linux.File); ok {
		d.Reads(r.Key(), f.Path)
		return r
	}
	return d.RestartOn(r)
}

// Unit adds the file that tells the service manager how to start the process.
func (d *Daemon) Unit(spec plan.Spec) *plan.Resource {
	d.Service.UnitFiles = true
	return d.RestartOn(d.Add("unit", spec, d.Needs...))
}

// QuietDropIn adds a drop-in that systemd reads again without a restart of the process.
func (d *Daemon) QuietDropIn(name string, file linux.File) *plan.Resource {
	r := d.RestartOn(d.Add(name, file, d.Needs...))
	d.Service.Unit, d.Service.Quiet = append(d.Service.Unit, r.Key()), append(d.Service.Quiet, r.Key())
	return r
}

// RestartOn restarts the daemon when a part changes.
func (d *Daemon) RestartOn(r *plan.Resource) *plan.Resource {
	d.Reads(r.Key())
	return r
}

// Reads restarts the daemon when the resource with this key changes, and when the process is older
// than one of the paths.
func (d *Daemon) Reads(key string, paths ...string) {
	d.triggers, d.Service.Watch = append(d.triggers, key), append(d.Service.Watch, paths...)
}

// Disable stops and disables a service that a package brings along.
func (d *Daemon) Disable(name, service, pkg string) *plan.Resource {
	r := d.Add(name, linux.Service{Name: service, Enabled: linux.Off(), Running: linux.Off()}, pkg)
	r.Triggers = []string{pkg}
	return r
}

// Run adds the service.
func (d *Daemon) Run(name string, needs ...string) *plan.Resource {
	d.Service.member = d.Group != ""
	d.service = d.Add(name, d.Service, slices.Concat(d.Needs, needs)...)
	d.service.Triggers = slices.Clone(d.triggers)
	return d.service
}

// Gate adds a wait that follows every change of the service, for conditions that involve other
// hosts, such as an election. ready is the barrier that clients of the daemon wait for.
func (d *Daemon) Gate(name string, spec plan.Spec, ready string, needs ...string) *plan.Resource {
	r := d.Add(name, spec, needs...)
	r.Gate, r.Triggers, r.In = true, []string{d.service.Key()}, []string{ready}
	return r
}
