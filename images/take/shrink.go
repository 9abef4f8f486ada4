package take

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/clusterform/clusterform/images/minimal"
)

// This file finds the take step that makes an image small. Probes use only a part of an app, so it
// errs on the side of keeping.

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

// Shrink returns the step for the small image. It also returns what the step leaves out although
// somebody has put it into the image on purpose, or a script names it.
func (o Original) Shrink() (keep, unused *Request, err error) {
	a := advisor{selection: newSelection(&Request{start: o.Start}, o.Stage, Target{User: o.User})}
	a.packages, a.tmp = a.readDatabase(), true
	for _, e := range extras {
		if e.name == Config || e.name == "certificates" || e.name == "timezones" {
			a.addExtra(e)
		}
	}
	accesses := slices.Concat(o.Accesses, a.implied(o))
	a.cover(accesses, true)
	chosen := a.chosenPackages()
	a.completePackages(accesses, chosen)
	others := a.toolsOfPackages()
	for _, n := range a.sorted() {
		if a.queued[n] {
			a.cover([]Access{{Use: Opens, Path: ownZones(n)}}, true)
		}
	}
	unused = a.unused(chosen)
	unused.Programs.List = others
	return a.advice(), unused, a.err
}

// implied returns the accesses that other inputs would cause.
func (a *advisor) implied(o Original) (out []Access) {
	out = append(out, Access{Use: Opens, Path: cmp.Or(o.Start.Workdir, "/")}, Access{Use: Opens, Path: localTime})
	scripts, seen := slices.Clone(o.Scripts), map[*node]bool{}
	for _, x := range o.Accesses {
		n := a.find(x.Path)
		switch {
		case n == nil && !a.isShared(a.nearest(x.Path)): // a directory in which a runtime looks for modules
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

// usesOf returns the programs that a script in a directory names, and the scripts that it includes with
// their programs. It skips the scripts in seen.
func (a *advisor) usesOf(script, dir string, seen map[*node]bool) (out []Access) {
	commands, includes := parseScript(script)
	for _, name := range commands {
		if file := a.which(name); file != "" {
			out = append(out, Access{Use: Executes, Path: file})
		}
	}
	for _, file := range includes {
		if !path.IsAbs(file) {
			file = path.Join(dir, file)
		}
		if n := a.find(file); n != nil && n.Mode.IsRegular() && !seen[n] {
			seen[n] = true
			out = append(out, Access{Use: Opens, Path: file})
			out = append(out, a.usesOf(a.content(n), n.parent.path, seen)...)
		}
	}
	return out
}

// toolPackages have the small programs that shell scripts are made of.
var toolPackages = []string{"busybox", "coreutils", "debianutils", "diffutils", "findutils", "gawk", "gettext-base",
	"grep", "gzip", "mawk", "sed", "tar"}

// toolsOfPackages takes the tools that the shell scripts of whole packages use. It returns their other
// programs, which may be large.
func (a *advisor) toolsOfPackages() (others []string) {
	var uses []Access
	isTool, seen := map[*node]bool{}, map[*node]bool{}
	for _, p := range a.packages.packages {
		isWhole, hasTools := slices.Contains(a.out.Packages.List, p.name), slices.Contains(toolPackages, p.name)
		if !isWhole && !hasTools {
			continue
		}
		for _, file := range p.files {
			if !a.isWorking(file) {
				continue
			}
			n := a.find(file)
			isTool[n] = isTool[n] || hasTools
			if isWhole && mayBeObject(n) && n.object() == nil && a.isShellScript(n) {
				uses = append(uses, a.usesOf(a.content(n), n.parent.path, seen)...)
			}
		}
	}
	a.cover(slices.DeleteFunc(slices.Clone(uses), func(x Access) bool { return !isTool[a.find(x.Path)] }), true)
	for _, x := range uses {
		if n := a.find(x.Path); x.Use == Executes && n != nil && n.Mode.IsRegular() && !a.present(n) {
			others = appendOnce(others, path.Base(x.Path))
		}
	}
	slices.Sort(others)
	return others
}

// nearest returns the last directory that exists on the way to a path.
func (t *tree) nearest(file string) *node {
	for file = path.Clean(file); ; file = path.Dir(file) {
		if n := t.find(file); n != nil && n.Mode.IsDir() {
			return n
		}
	}
}

func (s *selection) isShellScript(n *node) bool {
	return slices.ContainsFunc(s.interpreters(n), func(name string) bool {
		return slices.Contains([]string{"sh", "bash", "dash", "ash"}, path.Base(name))
	})
}

var (
	// builtins also exist as programs. Source: POSIX, "Command Search and Execution".
	builtins = []string{"[", "echo", "false", "kill", "printf", "pwd", "test", "true"}
	// wrappers start one of their arguments.
	wrappers = []string{"command", "env", "exec", "gosu", "nice", "nohup", "setpriv", "su-exec", "timeout", "xargs"}
)

// parseScript returns the commands and the included files that a script names, on all of its branches.
func parseScript(script string) (commands, includes []string) {
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return nil, nil // the trace has those that ran
	}
	for n := range syntax.Preorder(file) {
		call, _ := n.(*syntax.CallExpr)
		if call == nil || len(call.Args) == 0 {
			continue
		}
		words := call.Args[:1]
		switch first := words[0].Lit(); {
		case slices.Contains(wrappers, first):
			words = call.Args
		case (first == "." || first == "source") && len(call.Args) > 1:
			includes = append(includes, call.Args[1].Lit())
		}
		for _, word := range words {
			if name := word.Lit(); name != "" && !slices.Contains(builtins, name) {
				commands = appendOnce(commands, name)
			}
		}
	}
	return commands, includes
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
	automatic := map[string]bool{}
	for _, paragraph := range paragraphs(a.text("/var/lib/apt/extended_states")) {
		automatic[field(paragraph, "Package")] = field(paragraph, "Auto-Installed") == "1"
	}
	world := a.packages.named(a.text("/etc/apk/world"))
	for _, p := range a.packages.packages {
		isExtra := slices.ContainsFunc(extras, func(e extra) bool { return e.pkg == p.name })
		if automatic[p.name] || isExtra || a.packages.apk != "" && !slices.Contains(world, p) {
			continue
		}
		if chosen = append(chosen, p); !slices.ContainsFunc(p.files, a.isWorking) {
			chosen = append(chosen, a.packages.dependencies(p)...)
		}
	}
	return slices.DeleteFunc(chosen, func(p *pkg) bool { return slices.Contains(base, p) })
}

// isWorking reports whether a packaged file can serve an app.
func (a *advisor) isWorking(file string) bool {
	n := a.find(file)
	forPeople := minimal.ForReaders(file) || strings.HasPrefix(file, "/usr/share/doc/") || minimal.Covers(forHosts, file)
	return n != nil && n.Mode.IsRegular() && !forPeople
}

// completePackages takes whole packages: those of the programs that ran, and the chosen ones in use.
func (a *advisor) completePackages(accesses []Access, chosen []*pkg) {
	ran := map[string]bool{}
	for _, x := range accesses {
		if n := a.find(x.Path); n != nil && x.Use == Executes && x.Found {
			ran[withoutUsr(n.path)] = true
		}
	}
	lacking := func(file string) bool { return a.isWorking(file) && a.lacks(file) }
	used, _ := a.usedPackages()
	for _, p := range used {
		runs := slices.ContainsFunc(p.files, func(file string) bool { return ran[withoutUsr(file)] })
		if !slices.Contains(chosen, p) && (!runs || p.isBase()) {
			continue
		}
		for _, part := range a.packages.parts(p) {
			if !part.isBase() && slices.ContainsFunc(part.files, lacking) {
				a.out.Packages.List = appendOnce(a.out.Packages.List, part.name)
				a.withoutBroken(func() { a.wholePackage(part.name) })
			}
		}
	}
}

// ownPlaces are where people put the files of their apps.
var ownPlaces = []string{"/*", "/{opt,srv}/*", "/usr/local/{bin,etc,lib,sbin,share}/*", "/usr/src/*", "/var/www"}

// unused returns the chosen packages, and the places of apps, that nothing is taken of.
func (a *advisor) unused(chosen []*pkg) *Request {
	var out Request
	used, _ := a.usedPackages()
	for _, p := range chosen {
		if !slices.Contains(used, p) && slices.ContainsFunc(p.files, a.isWorking) {
			out.Packages.List = appendOnce(out.Packages.List, p.name)
		}
	}
	for _, pattern := range ownPlaces {
		for _, file := range a.glob(pattern) {
			n := a.find(file)
			if n == nil || n.path == "/root" || matches(sharedDirs, n.path) || minimal.Covers(incidental, file) {
				continue
			}
			if !matches(prefixDirs, withoutUsr(n.path)) && !a.present(n) && sizeOf(n) > 0 {
				out.Paths.List = append(out.Paths.List, literal.Replace(file))
			}
		}
	}
	return &out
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
			if next = append(next, n.children()...); n.Mode.IsRegular() {
				size += n.Size
			}
		}
		level = next
	}
	return size
}
