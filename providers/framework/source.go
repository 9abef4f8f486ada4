package framework

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

func (f *Framework) findSource(in *providers.Instance, b *Block) diag.List {
	if !b.Source.Set {
		if f.Unpackaged {
			return diag.Errorf(in.Range, "Package source is missing", "%s", f.sources())
		}
		return nil
	}
	s, ok := in.World.Handles[b.Source.V.ID].(*source.Source)
	switch {
	case !ok:
		return diag.Errorf(b.Source.At, "Not a package source", "source must refer to a package_source block; %s isn't one.", b.Source.V.ID)
	case f.Unpackaged && !s.Bare():
		return diag.Errorf(b.Source.At, "Unsuitable package source", "%s", f.sources())
	case s.FilePackage != "" && s.FilePackage != f.Name:
		return diag.Errorf(b.Source.At, "Not a package of "+f.Title, "The package of %s is %s.", b.Source.V.ID, s.FilePackage)
	}
	if got := upstream(s.FileVersion); got != nil && !got.Equal(f.Version.Core()) {
		return diag.Errorf(b.Version.At, "Version and package don't match", "The package of %s contains %s %s, but version is %s, which determines its flags. Make them equal.", b.Source.V.ID, f.Title, s.FileVersion, f.Version)
	}
	if f.src = s; f.bare() {
		return f.checkArchive(b)
	}
	return nil
}

// sources says what software without packages can be installed from.
func (s *Software) sources() string {
	return fmt.Sprintf("There are no packages of %s. Set source to a package_source with an archive, source or container block.", s.Title)
}

// upstream returns the upstream version in the version of a package; nil if there is none.
func upstream(packaged string) *version.Version {
	v, err := version.NewVersion(linux.UpstreamVersion(packaged))
	if err != nil {
		return nil
	}
	return v.Core()
}

// Archives, builds from source and images contain the start script of the packages, but neither a
// user nor a unit.

// unitText is the unit for such a program. Later plans read the version from its description.
const unitText = made + `[Unit]
Description=%[1]s %[2]s
After=%[3]s
Wants=%[3]s

[Service]
EnvironmentFile=%[4]s
%[5]sSuccessExitStatus=143
Restart=always
RestartSec=60
LimitNOFILE=16384

[Install]
WantedBy=multi-user.target
`

// unit returns the unit, which starts the program as that of the packages does.
func (f *Framework) unit() []byte {
	needs, start := "network-online.target", fmt.Sprintf("User=%[1]s\nWorkingDirectory=%[2]s\nExecStart=%[2]s/bin/%[1]s\n", f.Name, f.src.Prefix)
	if f.contained() {
		needs, start = needs+" docker.service", f.runsContainer()
	}
	return fmt.Appendf(nil, unitText, f.Title, f.Version, needs, f.EnvironmentPath(), start)
}

// bare reports whether the program comes without a package.
func (f *Framework) bare() bool { return f.src != nil && f.src.Bare() }

func (f *Framework) checkArchive(b *Block) diag.List {
	switch {
	case f.directory():
		return diag.Errorf(b.Source.At, "Unsuitable package source", "Archives and images are supported for %s %d.%d and later. Use a package for %s.", f.Title, f.DirectoryUntil.Segments()[0], f.DirectoryUntil.Segments()[1], f.Version)
	case f.src.Prefix == "/opt/mesos" && !f.contained():
		return diag.Errorf(b.Source.At, "Directory of Mesos", "The prefix of %s is %s, which is where Mesos belongs. Set prefix = \"/opt/%s\" in its %s block.", b.Source.V.ID, f.src.Prefix, f.Name, f.src.Kind)
	}
	return nil
}

// bring installs the software and returns the keys of the resources that do it. All other
// resources come after the first of them.
func (f *Framework) bring(host string, add func(string, plan.Spec, ...string) *plan.Resource, out *[]*plan.Resource) []string {
	if f.bare() {
		return f.unpack(host, add)
	}
	pkg, repository := linux.Package{Name: f.Name, Version: f.Version.Original(), NoStart: true, Purge: true}, []string(nil)
	if f.src != nil {
		pkg, repository = f.src.Package(f.Name, f.Version.Original()), repositoryOf(f.src, host, out)
	}
	p := add("package", pkg)
	p.Triggers, p.Preinstall = repository, true
	p.Asks, p.Refuse = f.asksVersion(), f.refuseVersion
	return []string{p.Key()}
}

// repositoryOf adds the repository of a source to a host, and returns its key.
func repositoryOf(src *source.Source, host string, out *[]*plan.Resource) []string {
	r, key := src.Repository(host)
	if r != nil {
		*out = append(*out, r)
	}
	if key == "" {
		return nil
	}
	return []string{key}
}

// unpack makes what a package would bring, and returns the keys of its resources.
func (f *Framework) unpack(host string, add func(string, plan.Spec, ...string) *plan.Resource) []string {
	a := add(f.src.Brings(), nil)
	f.src.Programs(host, source.Program{Path: "bin/" + f.Name}, a)
	u := add("user", linux.User{Name: f.Name, System: true, Shell: "/usr/sbin/nologin"})
	unit := add("unit_file", linux.File{Path: f.UnitPath(), Content: f.unit(), Mode: 0o644}, a.Key(), u.Key())
	a.Preinstall, u.Preinstall = true, true
	unit.Asks, unit.Refuse = f.asksVersion(), f.refuseVersion
	return []string{unit.Key(), a.Key()}
}

// mesosFor installs libmesos on a host that is neither master nor agent.
func (f *Framework) mesosFor(host string, add func(string, plan.Spec, ...string) *plan.Resource, out *[]*plan.Resource) []string {
	if f.Mesos == nil || f.Mesos.Runs(host) || f.seeksLibrary(host) || f.contained() {
		return nil
	}
	return f.Mesos.Library(host, func() []string { return f.library(host, add, out) })
}

// library installs the package of Mesos. That also contains both daemons and enables them, so they
// are disabled again.
func (f *Framework) library(host string, add func(string, plan.Spec, ...string) *plan.Resource, out *[]*plan.Resource) []string {
	src, v := f.Mesos.Source()
	pkg := linux.Package{Name: "mesos", Version: v, NoStart: true, Purge: true}
	var repository []string
	if src != nil {
		pkg = src.Package("mesos", v)
		repository = repositoryOf(src, host, out)
	}
	p := add("mesos", pkg)
	p.Triggers, p.Preinstall = repository, true
	needs := []string{p.Key()}
	for _, name := range []string{"mesos-master", "mesos-slave"} {
		r := add(name, linux.Service{Name: name, Enabled: linux.Off(), Running: linux.Off()}, p.Key())
		r.Triggers, r.Preinstall = []string{p.Key()}, true
		needs = append(needs, r.Key())
	}
	return needs
}

// seeksLibrary reports whether no resource of this block brings libmesos to a host, so that it
// must come from elsewhere.
func (f *Framework) seeksLibrary(host string) bool {
	switch {
	case f.contained():
		return false
	case f.Mesos == nil:
		return true
	}
	src, _ := f.Mesos.Source()
	return src != nil && src.Bare() && !f.Mesos.Runs(host)
}

// Java finds the Java runtime. Packages depend on one.
var Java = steps.Output{Script: "command -v java"}

func (f *Framework) seeksJava() bool { return f.bare() && !f.contained() }

// lacks says what is missing on a host that an instance needs and the software's own source
// doesn't contain: Java or libmesos.
func (f *Framework) lacks(host string, facts plan.Facts) string {
	if have, asked := Java.In(facts); f.seeksJava() && asked && have.Status != 0 {
		return "There is no Java runtime on this host, and nothing that is declared brings one. Declare its package, such as package \"default-jre-headless\" { on = … }."
	}
	if lib, asked := (steps.File{Path: Library}).In(facts); f.seeksLibrary(host) && asked && lib.Kind == steps.Absent {
		return fmt.Sprintf("There is no %s on this host, which %s needs to talk to Mesos, and nothing that is declared brings it. Declare the package mesos with the version of the masters.", Library, f.Title)
	}
	return ""
}

var needed = regexp.MustCompile(`java|jdk|jre|mesos`)

// Settle makes instances start after declared packages with Java or Mesos, and refuses to start
// an instance that lacks them. Images are pulled after Docker is there.
func (s *Software) Settle(rs []*plan.Resource) diag.List {
	for _, r := range rs {
		own, ok := r.Spec.(Service)
		if !ok || own.f.Software != s {
			continue
		}
		if own.f.contained() {
			afterDocker(r, rs)
			continue
		}
		var others []*plan.Resource
		for _, o := range rs {
			if o.Lane != r.Lane || o.Group == r.Group {
				continue
			}
			switch x := o.Spec.(type) {
			case linux.Package:
				if needed.MatchString(x.Name) {
					r.Follows = append(r.Follows, o.Key())
				}
				others = append(others, o)
			case linux.Archive, linux.Command:
				others = append(others, o)
			}
		}
		r.Refuse = func(facts map[string]plan.Facts) string {
			why := own.f.lacks(r.Lane, facts[r.Lane])
			if why == "" || slices.ContainsFunc(others, func(o *plan.Resource) bool { return o.Spec.Diff(plan.Input{Facts: facts[o.Lane]}).IsChange() }) {
				return ""
			}
			return why
		}
	}
	return nil
}

// asksVersion asks for the version on a host.
func (s *Software) asksVersion() []plan.Query {
	return []plan.Query{steps.Package{Name: s.Name}, pastFile(s.UnitPath())}
}

// runs returns the version on a host, "" for none.
func (s *Software) runs(facts plan.Facts) string {
	if p, _ := (steps.Package{Name: s.Name}).In(facts); p.Version != "" {
		return p.Version
	}
	unit, _ := pastFile(s.UnitPath()).In(facts)
	_, rest, _ := strings.Cut(string(unit.Content), "Description="+s.Title+" ")
	v, _, _ := strings.Cut(rest, "\n")
	return v
}

// refuseVersion refuses versions that can't read what is stored.
func (f *Framework) refuseVersion(facts map[string]plan.Facts) string {
	for _, i := range f.Instances {
		if f.beginsAnew(facts[i.Host.Name]) {
			continue
		}
		if have := upstream(f.runs(facts[i.Host.Name])); have != nil && f.Older != nil {
			if why := f.Older(i.Host.Name, have); why != "" {
				return why
			}
		}
	}
	return ""
}
