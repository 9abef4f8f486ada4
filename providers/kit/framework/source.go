package framework

import (
	"fmt"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

func (f *Framework) findSource(in *providers.Instance, b *Block) diag.List {
	s, ds := daemon.Source(in, b.Source)
	switch {
	case !b.Source.Set && f.Unpackaged:
		return diag.Errorf(in.Range, "Package source is missing", "%s", f.sources())
	case s == nil:
		return ds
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

// install adds the package, or else the programs with the user and the unit that a package has.
func (f *Framework) install(d *daemon.Daemon) {
	var first *plan.Resource // that all other parts come after
	if f.bare() {
		programs := d.Programs(f.src, source.Program{Path: "bin/" + f.Name})
		user := d.Add("user", linux.User{Name: f.Name, System: true, Shell: "/usr/sbin/nologin"})
		user.Preinstall = true
		unit := linux.File{Path: f.UnitPath(), Content: f.unit(), Mode: 0o644}
		first = d.RestartOn(d.Add("unit_file", unit, programs.Key(), user.Key()))
		d.RestartOn(programs)
		d.Needs = []string{first.Key()}
	} else {
		first = d.Install(f.src, f.src.Package(f.Name, f.Version.Original()))
	}
	first.Refuse(f.refuseVersion, f.asksVersion()...)
}

// Java finds the Java runtime. Packages depend on one.
var Java = steps.Output{Script: "command -v java"}

func (f *Framework) seeksJava() bool { return f.bare() && !f.contained() }

// lacks says what is missing on a host that an instance needs and the software's own source
// doesn't contain: Java or libmesos.
func (f *Framework) lacks(host string, facts plan.Facts) string {
	if have, asked := Java.In(facts); f.seeksJava() && asked && have.Status != 0 {
		return "There is no Java runtime on this host, and no block installs one. Declare its package, such as package \"default-jre-headless\" { on = … }."
	}
	return f.lacksLibrary(host, facts)
}

var needed = lazy.Compile(`java|jdk|jre|mesos`)

// Settle makes instances start after declared packages with Java or Mesos, and refuses to start
// an instance that lacks them.
func (s *Software) Settle(rs []*plan.Resource) diag.List {
	for _, r := range rs {
		own, ok := daemon.RoleOf[Role](r.Spec)
		if !ok || own.f.Software != s || own.f.contained() {
			continue
		}
		var others []*plan.Resource
		lib := own.f.library(r.Lane)
		for _, o := range rs {
			if o.Lane != r.Lane || o.Group == r.Group {
				continue
			}
			switch x := o.Spec.(type) {
			case linux.Package:
				if needed.MatchString(x.Name) {
					r.Follows = append(r.Follows, o.Key())
				}
				if o.Group == "" && lib.own && lib.bring != nil { // it may need the package's libraries
					lib.bring.Follows = append(lib.bring.Follows, o.Key())
				}
				others = append(others, o)
			case linux.Archive, linux.Command:
				others = append(others, o)
			}
		}
		r.Refuse(func(all map[string]plan.Facts) *plan.Refusal {
			facts := all[r.Lane]
			mayBring := slices.ContainsFunc(others, func(o *plan.Resource) bool { return changes(o, facts) })
			if why := own.f.lacks(r.Lane, facts); why != "" && !mayBring {
				return plan.Impossible(why)
			}
			if changes(lib.bring, facts) || lib.way == foreign && mayBring {
				return nil
			}
			return own.RefuseStart(facts)
		})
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
func (f *Framework) refuseVersion(facts map[string]plan.Facts) *plan.Refusal {
	for _, i := range f.Instances {
		if f.beginsAnew(facts[i.Host.Name]) {
			continue
		}
		if have := upstream(f.runs(facts[i.Host.Name])); have != nil && f.Older != nil {
			if why := f.Older(i.Host.Name, have); why != "" {
				return plan.Impossible(why)
			}
		}
	}
	return nil
}
