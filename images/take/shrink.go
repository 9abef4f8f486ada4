package take

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
)

// This file finds the take step for image shrink -used-only.

// Original is an image to shrink.
type Original struct {
	Stage Stage
	Start Start
	User  string
	// Scripts are the command lines of its configuration that a shell runs.
	Scripts []string
	// Accesses are those of all probes.
	Accesses []Access
}

// UsedOnly returns a take step for what the probes have used, and what usually belongs to that.
func (o Original) UsedOnly() (*Request, []Omission, error) {
	a := advisor{selection: newSelection(&Request{start: o.Start}, o.Stage, Target{User: o.User})}
	a.tmp = true
	a.readPackages()
	a.addExtras(Config, "certificates", "timezones")
	accesses := slices.Concat(o.Accesses, a.implied(o))
	a.cover(accesses, true)
	a.takeAdded()
	chosen := a.chosenPackages()
	a.completePackages(accesses, chosen)
	a.librariesOf(chosen)
	for _, n := range a.sorted() {
		if a.queued[n] {
			a.cover([]Access{{Use: Opens, Path: ownZones(n)}}, true)
		}
	}
	if slices.ContainsFunc(a.sorted(), func(n *node) bool { return a.queued[n] && convertsText(n) }) {
		a.addExtras("charsets")
	}
	a.toolsOfScripts()
	a.takeToolbox()
	a.settleLeftovers()
	a.takeLogins()
	if len(a.otherNames()) > 0 {
		a.addExtras("links")
	}
	a.excludeCredentials(o)
	return a.advice(), a.omitted(), a.err
}

// excludeCredentials leaves out those that only the build has used.
func (a *advisor) excludeCredentials(o Original) {
	s := subtraction{inventory: &inventory{selection: a.selection}, without: []string{credentials},
		gone: map[*node]string{}}
	s.dropPlaces()
	s.drop(a.usedFiles(o.Accesses), "")
	for n, kind := range s.gone {
		if file := literal.Replace(n.path); kind != "" {
			a.out.Paths.List = slices.DeleteFunc(a.out.Paths.List, func(p string) bool { return p == file })
			a.out.Exclude.List = append(a.out.Exclude.List, file)
		}
	}
}

func (p *pkg) hasProgram(name string) bool {
	return slices.ContainsFunc(p.files, func(file string) bool { return withoutUsr(file) == "/bin/"+name })
}

// settleLeftovers decides what each build would otherwise warn of. It keeps data, plugins and shells. It excludes
// other interpreters, which are large.
func (a *advisor) settleLeftovers() {
	a.request.Programs, a.request.Packages = a.out.Programs, a.out.Packages
	left := slices.Concat(a.leftPlugins(), a.leftData())
	for _, files := range a.leftOfPrograms {
		left = append(left, files...)
	}
	for _, l := range left {
		if minimal.Covers(optionalPlugins, l.path) {
			a.addExtras("charsets")
		} else {
			a.addPath(l.path)
		}
	}
	for _, l := range a.leftHelpers() {
		a.cover([]Access{{Use: Executes, Path: l.path}}, true)
	}
	for _, l := range a.leftInterpreters() {
		if name := path.Base(l.path); slices.Contains(shells, name) || name == "env" {
			a.cover([]Access{{Use: Executes, Path: l.path}}, true)
		} else {
			a.out.Exclude.List = appendOnce(a.out.Exclude.List, literal.Replace(l.path))
		}
	}
}

// librariesOf takes the libraries that the chosen packages in use depend on. Modules of interpreters load them by name.
func (a *advisor) librariesOf(chosen []*pkg) {
	used, _ := a.usedPackages()
	for _, p := range chosen {
		for _, d := range a.packages.dependencies(p) {
			if !slices.Contains(used, p) || slices.Contains(used, d) || !strings.HasPrefix(d.name, "lib") {
				continue
			}
			for _, file := range d.files {
				if link := a.entry(file); link != nil && link.Link != "" && matches(libraryNames, file) {
					a.cover([]Access{{Use: Opens, Path: file}}, true)
				}
			}
		}
	}
}

var libraryNames = []string{"/{,usr/}lib/{,*-linux-*/}lib*.so{,.*}"}

// implied returns the accesses that other inputs would cause.
func (a *advisor) implied(o Original) (out []Access) {
	out = append(out, Access{Use: Opens, Path: cmp.Or(o.Start.Workdir, "/")}, Access{Use: Opens, Path: localTime})
	scripts, seen := slices.Clone(o.Scripts), map[*node]bool{}
	for _, x := range o.Accesses {
		n := a.find(x.Path)
		switch {
		case n == nil && !a.isShared(a.nearest(x.Path)) && a.nearest(x.Path).path != "/root":
			// A runtime looks for modules in this directory.
			out = append(out, Access{Use: Opens, Path: a.nearest(x.Path).path})
		case n == nil || seen[n] || !n.Mode.IsRegular():
		case x.Use == Executes && a.isShellScript(n), x.Use == Opens && path.Ext(n.Name) == ".sh":
			seen[n], scripts = true, append(scripts, a.content(n))
		case x.Use == Executes:
			if seen[n] = true; a.contains(n, "/bin/sh\x00") {
				out = append(out, Access{Use: Executes, Path: "/bin/sh"})
			}
		}
	}
	for _, script := range scripts {
		out = append(out, a.usesOf(script, "/", seen)...)
	}
	return out
}

// nearest returns the last directory that exists on the way to a path.
func (t *tree) nearest(file string) *node {
	for file = path.Clean(file); ; file = path.Dir(file) {
		if n := t.find(file); n != nil && n.Mode.IsDir() {
			return n
		}
	}
}

// isBase reports whether every image of the distribution has a package. Source: Debian Policy, 2.5.
func (p *pkg) isBase() bool {
	priority := field(p.paragraph, "Priority")
	return priority == "required" || field(p.paragraph, "Essential") == "yes" ||
		slices.Contains([]string{"apt", "adduser", "alpine-baselayout", "alpine-keys", "apk-tools", "busybox"}, p.name)
}

// chosenPackages returns the packages that were installed by name. One without files stands for its
// dependencies.
func (a *advisor) chosenPackages() (chosen []*pkg) {
	var base []*pkg
	for _, p := range a.packages.packages {
		if p.isBase() {
			base = append(base, p)
		}
	}
	for i := 0; i < len(base); i++ {
		early := a.packages.named(field(base[i].paragraph, "Pre-Depends"))
		for _, d := range append(early, a.packages.dependencies(base[i])...) {
			if !slices.Contains(base, d) {
				base = append(base, d)
			}
		}
	}
	a.markAutomatic()
	for _, p := range a.packages.packages {
		isExtra := slices.ContainsFunc(extras, func(e extra) bool { return e.pkg == p.name })
		if p.automatic || isExtra {
			continue
		}
		if chosen = append(chosen, p); !slices.ContainsFunc(p.files, a.isWorking) {
			chosen = append(chosen, a.packages.dependencies(p)...)
		}
	}
	return slices.DeleteFunc(chosen, func(p *pkg) bool { return slices.Contains(base, p) })
}

// markAutomatic reads which packages apt and apk installed only as dependencies. conda's records say that themselves.
func (s *selection) markAutomatic() {
	byApt := map[string]bool{}
	for _, paragraph := range paragraphs(s.text("/var/lib/apt/extended_states")) {
		byApt[field(paragraph, "Package")] = field(paragraph, "Auto-Installed") == "1"
	}
	world := s.packages.named(s.text("/etc/apk/world"))
	for _, p := range s.packages.packages {
		switch {
		case p.isConda():
		case s.packages.apk != "":
			p.automatic = world != nil && !slices.Contains(world, p)
		default:
			p.automatic = byApt[p.name]
		}
	}
}

// isWorking reports whether a packaged file can serve an app.
func (a *advisor) isWorking(file string) bool {
	n := a.find(file)
	forPeople := minimal.ForReaders(file) || strings.HasPrefix(file, "/usr/share/doc/") || minimal.Covers(forHosts, file)
	return n != nil && n.Mode.IsRegular() && !forPeople
}

func (a *advisor) lacksWorking(file string) bool { return a.isWorking(file) && a.lacks(file) }

// completePackages takes whole packages: those of the programs that ran, and the chosen ones in use.
func (a *advisor) completePackages(accesses []Access, chosen []*pkg) {
	ran := map[string]bool{}
	for _, x := range accesses {
		if n := a.find(x.Path); n != nil && x.Use == Executes && x.Found {
			ran[withoutUsr(n.path)] = true
		}
	}
	isRuntime := func(file string) bool { return minimal.RuntimesOf(file) != nil }
	used, _ := a.usedPackages()
	for _, p := range used {
		runs := slices.ContainsFunc(p.files, func(file string) bool { return ran[withoutUsr(file)] })
		if !slices.Contains(chosen, p) && (!runs || p.isBase()) {
			continue
		}
		// conda doesn't split a runtime into packages, so the table of runtimes knows better what it needs.
		if p.isConda() && slices.ContainsFunc(p.files, isRuntime) {
			continue
		}
		for _, part := range a.packages.parts(p) {
			if !part.isBase() && slices.ContainsFunc(part.files, a.lacksWorking) {
				a.addPackage(part)
			}
		}
	}
}

func (a *advisor) addPackage(p *pkg) {
	a.out.Packages.List = appendOnce(a.out.Packages.List, p.name)
	a.withoutBroken(func() { a.wholePackage(p.name) })
}

// Contents is what an image has, in short.
type Contents struct {
	Size     int64    // of its files
	Packages []string // of dpkg or apk, sorted
}

// ContentsOf reads the files of an image.
func ContentsOf(files Files) (Contents, error) {
	t := newTree(files)
	c := Contents{Size: sizeOf(t.root)}
	for _, p := range t.readDatabase().packages {
		c.Packages = appendOnce(c.Packages, p.name)
	}
	slices.Sort(c.Packages)
	return c, t.err
}

func sizeOf(top *node) (size int64) {
	for level := []*node{top}; len(level) > 0; {
		inParallel(level, func(_ int, n *node) { n.children() })
		var next []*node
		for _, n := range level {
			next = append(next, n.children()...)
			size += n.bytes()
		}
		level = next
	}
	return size
}
