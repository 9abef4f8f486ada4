package source

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
)

type buildBlock struct {
	fileBlock
	Builders      providers.Attr[providers.Hosts]      `cf:"builders,required" doc:"hosts that build, one for each kind of target host"`
	Configure     providers.Attr[providers.StringList] `cf:"configure" doc:"arguments of configure, such as --enable-ssl --enable-libevent"`
	Script        providers.Attr[string]               `cf:"script" doc:"commands that build software without configure and make, such as Metronome: they run in the source directory, and install the contents of prefix into $OUT"`
	Prefix        providers.Attr[string]               `cf:"prefix" doc:"installation prefix; default: /opt/mesos"`
	Jobs          providers.Attr[int]                  `cf:"jobs" doc:"parallel make jobs; default: the builder's processors"`
	Check         providers.Attr[bool]                 `cf:"check" doc:"run make check before the installation"`
	BuildPackages providers.Attr[providers.StringList] `cf:"build_packages" doc:"packages for the build; default: those known for the builder's distribution"`
	RunPackages   providers.Attr[providers.StringList] `cf:"run_packages" doc:"packages at run time; default: those known for the host's distribution"`
	Timeout       providers.Attr[providers.Duration]   `cf:"timeout" doc:"how long each step of the build may take; default: 4h"`
}

// versionInName finds the version in the name of a release's archive.
var versionInName = lazy.Compile(`-(\d+(?:\.\d+)+)(?:-rc\d+)?\.t`)

// build makes the resources of the builders.
func (s *Source) build(in *providers.Instance, b *buildBlock) ([]*plan.Resource, diag.List) {
	ds := s.file(in, &b.fileBlock, "")
	name := b.File.V
	if b.URL.Set {
		name = linux.FileName(nil, b.URL.V)
	}
	if name != "" && tarSuffix(name) == "" {
		ds = append(ds, diag.Errorf(b.File.Place(b.URL.At), "Not an archive", "The name of a source archive must end with its format, %s; this is %s.", strings.Join(tarSuffixes, ", "), name)...)
	}
	if m := versionInName.FindStringSubmatch(path.Base(name)); m != nil {
		s.FileVersion = m[1]
	}
	s.Prefix = b.Prefix.Or("/opt/mesos")
	ds = append(ds, checkPrefix(b.Prefix)...)
	for _, a := range b.Configure.V {
		if strings.HasPrefix(a, "--prefix") {
			ds = append(ds, diag.Errorf(b.Configure.At, "Prefix is set in configure", "Set prefix = \"…\" instead of %s.", a)...)
		}
	}
	if b.Jobs.Set && b.Jobs.V < 1 {
		ds = append(ds, diag.Errorf(b.Jobs.At, "Not a number of jobs", "jobs must be at least 1; this is %d.", b.Jobs.V)...)
	}
	packages, run := b.BuildPackages.V, b.RunPackages.V
	if b.Script.Set {
		for _, x := range []struct {
			name string
			at   diag.Range
			set  bool
		}{{"configure", b.Configure.At, b.Configure.Set}, {"check", b.Check.At, b.Check.Set}, {"jobs", b.Jobs.At, b.Jobs.Set}} {
			if x.set {
				ds = append(ds, diag.Errorf(x.at, "Setting without effect", "%s is for builds with configure and make, and script replaces both. Remove %[1]s.", x.name)...)
			}
		}
		// The packages that are known for distributions are those that Mesos needs, so a build
		// by script doesn't use them.
		packages, run = append([]string{}, packages...), append([]string{}, run...)
	}
	if len(b.Builders.V) == 0 {
		ds = append(ds, diag.Errorf(b.Builders.Place(b.Range), "No builders", "builders is empty. List one host of each kind of target host.")...)
	}
	s.built = Built{Builders: b.Builders.V, Packages: run, Build: Build{
		Name: in.Label, Upload: s.Upload, URL: s.URL, Digest: s.Digest, Prefix: s.Prefix, Configure: b.Configure.V, Check: b.Check.V, Jobs: b.Jobs.V, Script: b.Script.V,
		Packages: packages, Timeout: b.Timeout.Or(providers.Duration{Duration: 4 * time.Hour}).Duration,
	}}
	var out []*plan.Resource
	seen := map[string]bool{}
	for _, h := range b.Builders.V {
		if seen[h] {
			ds = append(ds, diag.Errorf(b.Builders.At, "Host named twice", "%s is listed twice among the builders.", h)...)
			continue
		}
		seen[h] = true
		r := in.Resource("build", h, s.built.Build)
		r.Source = b.Range
		out = append(out, r)
	}
	return out, ds
}

// systemDirs are no place for an installation that owns its directory wholly.
var systemDirs = map[string]bool{"/": true, "/usr": true, "/usr/local": true, "/opt": true, "/etc": true, "/var": true, "/home": true, "/root": true, "/srv": true, "/bin": true, "/sbin": true, "/lib": true}

func checkPath(p providers.Attr[string]) diag.List {
	if !path.IsAbs(p.V) || path.Clean(p.V) != p.V || strings.ContainsAny(p.V, " \n") {
		return diag.Errorf(p.At, "Path is not absolute", "prefix must be an absolute path without \"..\" or spaces; this is %q.", p.V)
	}
	return nil
}

// checkPrefix checks a prefix that clusterform owns.
func checkPrefix(p providers.Attr[string]) diag.List {
	switch {
	case !p.Set:
		return nil
	case systemDirs[p.V]:
		return diag.Errorf(p.At, "Prefix is a directory of the system", "clusterform removes prefix as a whole, but %s also contains other files. Use a separate directory, such as %s.", p.V, path.Join(p.V, "mesos"))
	}
	return checkPath(p)
}

// Bare reports whether the source brings programs without the packages' start
// wrapper and units.
func (s *Source) Bare() bool {
	return slices.Contains([]Kind{Archive, FromSource, Container, Installed}, s.Kind)
}

// Lacks reports whether this is a build that is configured without an option.
func (s *Source) Lacks(option string) bool {
	return s.Kind == FromSource && !slices.ContainsFunc(s.built.Build.Configure, func(a string) bool { return a == option || strings.HasPrefix(a, option+"=") })
}

// Brings is the last word in the address of the resource that Programs completes.
func (s *Source) Brings() string {
	if s.Kind == Container {
		return "image"
	}
	return "archive"
}

// Programs completes the resource that installs the programs of a bare source on a lane: its
// spec, and what it needs. first is one of the programs.
func (s *Source) Programs(lane string, first Program, r *plan.Resource) {
	switch s.Kind {
	case Installed:
		r.Spec = installation{s.Prefix, first}
		return
	case Container:
		r.Spec = pull(s.Image)
		return
	case Archive:
		r.Spec = s.archive()
		return
	}
	b := s.built
	for _, h := range b.Builders {
		b.Here = b.Here || h == lane
		r.Needs = append(r.Needs, plan.Key(s.Addr+".build", h))
	}
	r.Spec = b
	r.Refuse(b.refuse(lane))
	if b.Here {
		r.Needs, r.Guards = []string{plan.Key(s.Addr+".build", lane)}, nil
	}
}
