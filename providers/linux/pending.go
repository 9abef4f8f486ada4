package linux

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A run may be interrupted after it wrote a file and before it restarted the service that reads
// it. The next run notices that the process is older than the file. Systemd's own note of
// changed unit files isn't enough: every installation of a package clears it. Changes that
// leave no file are recorded in the ledger (plan.Resource.RecordedTriggers).

// Starter is a Service, or a spec that embeds one.
type Starter interface {
	// Edit returns the spec with its service changed by edit.
	Edit(edit func(*Service)) plan.Spec
}

func (s Service) Edit(edit func(*Service)) plan.Spec {
	edit(&s)
	return s
}

// files are those that the process reads at its start.
func (s Service) files() []string { return union(s.Watch, s.started.Paths) }

// Unwatch keeps the service from restarting because a file is newer than its process.
func (s *Service) Unwatch(path string) {
	is := func(p string) bool { return p == path }
	s.Watch = slices.DeleteFunc(slices.Clone(s.Watch), is)
	s.started.Paths = slices.DeleteFunc(slices.Clone(s.started.Paths), is)
}

func (s Service) packages() []string { return union(s.WatchPackages, s.started.Packages) }

func union(a, b []string) []string {
	out, has := slices.Clip(a), make(map[string]bool, len(a))
	for _, x := range a {
		has[x] = true
	}
	for _, x := range b {
		if !has[x] {
			out, has[x] = append(out, x), true
		}
	}
	return out
}

// unitFiles reports whether the service shall restart with its unit or drop-ins.
func (s Service) unitFiles() bool {
	return s.UnitFiles || slices.ContainsFunc(s.files(), func(p string) bool { return strings.Contains(p, "/systemd/system/") })
}

// rewritten reports whether this plan changes any of these resources.
func rewritten(keys []string, in plan.Input) bool {
	return slices.ContainsFunc(keys, func(k string) bool { return slices.Contains(in.Changed, k) })
}

// pending returns the reasons why the running process is outdated. A service without any
// trigger is never restarted.
func (s Service) pending(have steps.ServiceFact, f plan.Facts) []string {
	var why []string
	files, packages := s.files(), s.packages()
	if have.NeedsReload && s.unitFiles() {
		// The process may be younger than its unit files and still run with the old ones.
		why = append(why, "it was started before the service manager read its unit files")
	}
	changed := func(p string, at time.Time) {
		if Later(at, have.StartedAt) {
			why = append(why, fmt.Sprintf("%s changed after the service was started", p))
		}
	}
	if s.UnitFiles || len(files)+len(packages) > 0 {
		for _, u := range have.Files {
			if !slices.Contains(files, u.Path) && !slices.Contains(s.quietPaths, u.Path) {
				changed(u.Path, u.ModTime)
			}
		}
	}
	for _, p := range files {
		if file, _ := (steps.File{Path: p}).In(f); file.Kind != steps.Absent {
			changed(p, file.ModTime)
		}
	}
	for _, p := range packages {
		pkg, _ := steps.Package{Name: p}.In(f)
		if pkg.Version != "" && Later(pkg.InstalledAt, have.StartedAt) {
			why = append(why, fmt.Sprintf("the package %s was installed after the service was started", p))
		}
	}
	if proc, _ := (steps.Process{Service: s.Name}).In(f); len(proc.Args) > 0 {
		line := strings.Join(proc.Args, " ")
		for _, a := range s.Args {
			if !strings.Contains(line, a) {
				why = append(why, fmt.Sprintf("the running process was started without %s", a))
			}
		}
	}
	return why
}

// Behind reports whether the service runs with an older version of one of these files. It may, if
// it reads one of them and the facts don't have the service.
func (s Service) Behind(f plan.Facts, paths ...string) bool {
	among := func(list []string) []string {
		return slices.DeleteFunc(slices.Clone(list), func(p string) bool { return !slices.Contains(paths, p) })
	}
	only := Service{Name: s.Name, Watch: among(s.files()), ReloadWatch: among(s.ReloadWatch)}
	have, read := steps.Service{Name: s.Name}.In(f)
	if !read || !have.Running() {
		return !read && len(only.Watch)+len(only.ReloadWatch) > 0
	}
	have.Files, have.NeedsReload = nil, false
	return len(only.pending(have, f))+len(only.reloadPending(have, f)) > 0
}

// Later compares times of which either may be known to the second only.
func Later(changed, started time.Time) bool {
	if changed.IsZero() || started.IsZero() {
		return false
	}
	if started.Nanosecond() == 0 {
		changed = changed.Truncate(time.Second)
	}
	return changed.After(started)
}

// Leaving is a spec of another package that names the files with which a running service is
// compared; nil if the service compares itself.
type Leaving interface{ Leaves() []string }

// traces are what a resource leaves on its host, for services that it triggers.
func traces(r *plan.Resource) (t Traces) {
	switch s := r.Spec.(type) {
	case Leaving:
		t.Paths = s.Leaves()
	case Package:
		t.Packages = []string{s.Name}
	case Archive:
		t.Paths = []string{s.mark()}
	case File, Download:
		t.Paths = placeOf(s).Paths()
	default:
		t.Unseen = []string{r.Key()}
	}
	return t
}

// started tells every service what its triggers leave on its host, and the ledger about
// those that leave nothing. A service also comes after its declared unit files.
func started(rs []*plan.Resource) {
	by := map[string]*plan.Resource{}
	units := map[object][]*plan.Resource{}
	for _, r := range rs {
		by[r.Key()] = r
		if f, ok := r.Spec.(File); ok {
			if unit, ok := unitOf(f.Path); ok {
				units[object{r.Lane, unit}] = append(units[object{r.Lane, unit}], r)
			}
		}
	}
	foreign := joinMembers(rs, units)
	for _, r := range rs {
		spec, ok := r.Spec.(Starter)
		if !ok {
			continue
		}
		r.Spec = spec.Edit(func(s *Service) {
			if _, plain := spec.(Service); plain || r.Group == "" {
				*s = s.of(r, units[object{r.Lane, s.Name}])
			} else if is(s.Running) { // members of groups list their own units
				*s = s.ofMember(r, foreign[r])
			}
			var all Traces
			var quiet []string
			for _, k := range r.Triggers {
				from := by[k]
				if from == nil || from.Lane != r.Lane || slices.Contains(s.ReloadOn, k) {
					continue
				}
				t := traces(from)
				if slices.Contains(s.Quiet, k) {
					quiet = append(quiet, t.Paths...)
					continue
				}
				all.Paths, all.Packages = append(all.Paths, t.Paths...), append(all.Packages, t.Packages...)
				all.Unseen = append(all.Unseen, t.Unseen...)
			}
			s.quietPaths, r.RecordedTriggers = union(s.quietPaths, quiet), union(r.RecordedTriggers, all.Unseen)
			s.started.Paths = union(s.started.Paths, all.Paths)
			s.started.Packages = union(s.started.Packages, all.Packages)
		})
	}
}

// of is the service with its declared unit files, which trigger its resource.
func (s Service) of(r *plan.Resource, files []*plan.Resource) Service {
	restarts := s.restarts(r.Triggers) || len(s.files())+len(s.packages()) > 0
	// The process still runs with drop-ins that are no longer declared.
	s.Dropped = []string{plan.Removed(string(r.Addr)+".drop_in", r.Lane)}
	if restarts {
		s.Dropped = append(s.Dropped, plan.Removed(path.Dir(dropInPath(s.Name, "x")), r.Lane))
	}
	r.Triggers, r.RecordedTriggers = union(r.Triggers, s.Dropped), union(r.RecordedTriggers, s.Dropped)
	for _, f := range files {
		if awaits(f, r) {
			continue
		}
		s.Unit, r.Triggers = append(s.Unit, f.Key()), union(r.Triggers, []string{f.Key()})
		if !restarts {
			s.Quiet = append(s.Quiet, f.Key())
		}
		if text := f.Spec.(File); text.Source != nil || bytes.Contains(text.Content, []byte("[Install]")) {
			s.Install = append(s.Install, f.Key())
		}
	}
	return s
}

// awaits reports whether a resource is declared to come after another one.
func awaits(r, other *plan.Resource) bool {
	return slices.ContainsFunc(slices.Concat(r.Needs, r.Triggers), func(k string) bool { return k == other.Key() || slices.Contains(other.In, k) })
}

// unitOf is the plain name of the service whose unit file or drop-in is at a path.
func unitOf(p string) (string, bool) {
	dir, name := path.Split(p)
	if rest, ok := strings.CutPrefix(dir, "/etc/systemd/system/"); ok && rest != "" {
		name, ok = strings.CutSuffix(rest, ".d/")
		return strings.TrimSuffix(name, ".service"), ok
	}
	return strings.TrimSuffix(name, ".service"), dir == "/etc/systemd/system/"
}
