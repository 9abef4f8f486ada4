package take

import (
	"cmp"
	"path"
	"slices"

	"github.com/clusterform/clusterform/images/minimal"
)

// This file finds the take step that init proposes for a Dockerfile. It has what the Dockerfile has added to its base,
// and of the base only the runtimes and files that the app uses.

// Built is the image of a Dockerfile.
type Built struct {
	Original
	Base Files // nil for scratch
	// Replaced are the scripts that no longer run.
	Replaced []string
}

// pipRecords are only read by apps that list all packages.
const pipRecords = "/**/pip-*.dist-info"

var (
	// leftBehind is what the tools of a build keep in the app's directories.
	leftBehind = []string{"/go/pkg", "/**/.git", "/**/node_modules/.cache",
		"/{root,home/*}/{.npm,.m2,.gradle,.cargo,.rustup,go/pkg,.config/go}",
		"/{root,home/*}/.cache/{pip,go-build,yarn,uv,pypoetry/{cache,artifacts}}"}
	// toolchains are those of the official images. A compiled program reads at most single files of them.
	toolchains = []string{"/usr/local/{go,rustup,cargo}"}
	// setupPackages usually serve the build or a start script. They are taken if the app is seen to start them.
	setupPackages = []string{"curl", "wget", "git", "gnupg*", "gpg", "dirmngr", "unzip", "zip", "xz-utils", "bzip2",
		"netcat*", "gettext*", "tini", "dumb-init", "bash", "sudo", "vim*", "nano", "less", "lsb-release", "locales",
		"npm", "yarn", "python3-{pip,venv,wheel}", "py3-pip", "software-properties-common", "maven",
		"gradle", "dos2unix"}
	// sourceEndings are those of the files in which the programs that an app starts are looked for.
	sourceEndings = []string{".py", ".js", ".mjs", ".cjs", ".rb", ".php", ".pl", ".lua", ".conf", ".ini"}
)

// Whole returns the step, and what it leaves out of the Dockerfile's additions.
func (b Built) Whole() (*Request, []Omission, error) {
	unused := slices.DeleteFunc(slices.Clone(leftBehind), func(pattern string) bool {
		return slices.ContainsFunc(b.Accesses, func(x Access) bool {
			return x.Found && x.Use != Examines && minimal.Covers([]string{pattern}, x.Path)
		})
	})
	a := advisor{selection: newSelection(&Request{start: b.Start, Exclude: Names{List: unused}}, b.Stage,
		Target{User: b.User})}
	base := newTree(b.Base)
	a.tmp = true
	a.readPackages()
	a.addExtras(Config, "certificates", "timezones")
	for _, name := range b.Start.Scripts {
		b.Accesses = append(b.Accesses, Access{Use: Executes, Path: a.which(b.Start.locate(name))})
	}
	b.Accesses = slices.DeleteFunc(b.Accesses, func(x Access) bool {
		return x.Path == "" || minimal.Covers(b.Replaced, x.Path) || minimal.Covers([]string{pipRecords}, x.Path)
	})
	// Most runtimes can start a shell. Whether the app does shows in its sources.
	accesses := slices.Concat(b.Accesses, slices.DeleteFunc(a.implied(b.Original), func(x Access) bool {
		return x.Path == "/bin/sh"
	}))
	accesses = a.takeOfToolchains(accesses)
	a.cover(accesses, true)
	for _, n := range a.addedPlaces() {
		a.takeNew(n, base, b.Replaced, 2)
	}
	a.startedBySources()
	inBase := namesOf(base.readDatabase().packages)
	added := slices.DeleteFunc(a.chosenPackages(), func(p *pkg) bool { return slices.Contains(inBase, p.name) })
	a.takeAddedPackages(added)
	if slices.ContainsFunc(accesses, func(x Access) bool {
		n := a.find(x.Path)
		return x.Use == Executes && n != nil && base.find(x.Path) != nil && a.isShellScript(n)
	}) { // the base is an app itself, with scripts that may do anything
		a.completePackages(accesses, a.chosenPackages())
		a.toolsOfScripts()
		a.takeToolbox()
	}
	// The tools of a script, and libraries that every program has, rarely convert anything.
	own := slices.DeleteFunc(slices.Clone(accesses), func(x Access) bool {
		n := a.find(x.Path)
		return n == nil || !within(n, isInstallDir) && minimal.RuntimesOf(n.path) == nil
	})
	if a.mayConvert(accesses, own) {
		a.addExtras("charsets")
	}
	a.settleLeftovers()
	a.takeLogins()
	if !slices.Contains(a.out.With.List, "charsets") && a.mayConvert(accesses, accesses) {
		a.out.Exclude.List = append(a.out.Exclude.List, path.Dir(charsetList)) // or each build would test that again
	}
	a.excludeCredentials(b.Original)
	for _, n := range a.sorted() {
		for i := 0; a.walked[n] && i < len(n.children()); i++ {
			if child := n.children()[i]; matches(unused, child.path) {
				a.out.Exclude.List = appendOnce(a.out.Exclude.List, literal.Replace(child.path))
			}
		}
	}
	return a.advice(), a.omittedOf(base, inBase, b.Replaced), cmp.Or(a.err, base.err)
}

// takeOfToolchains takes the files that the app reads there, and returns the other accesses. An app that starts a tool
// needs all of it.
func (a *advisor) takeOfToolchains(accesses []Access) []Access {
	within := func(x Access) bool { return minimal.Covers(toolchains, x.Path) }
	if slices.ContainsFunc(accesses, func(x Access) bool { return within(x) && x.Use == Executes && x.Found }) {
		return accesses
	}
	if a.find(zoneFiles) == nil { // Go then reads its own
		accesses = append(accesses, Access{Use: Opens, Path: "/usr/local/go/lib/time/zoneinfo.zip"})
	}
	for _, x := range accesses {
		if n := a.find(x.Path); within(x) && x.Use == Opens && n != nil && n.Mode.IsRegular() {
			a.addPath(n.path)
		}
	}
	return slices.DeleteFunc(accesses, within)
}

// takeNew takes a place that the base lacks. In one that it has, it looks so many levels down.
func (a *advisor) takeNew(n *node, base *tree, replaced []string, levels int) {
	x := Access{Use: Opens, Path: n.path}
	switch {
	case minimal.Covers(replaced, n.path) || a.find(n.path) == nil || a.excluded(n.path) || a.satisfies(x):
	case base.entry(n.path) == nil && !a.isListed(n) && !minimal.Covers(slices.Concat(incidental, byproducts), n.path):
		if a.byProgram(x, a.find(n.path)); !a.satisfies(x) && !a.isEmptied(n) {
			a.addPath(n.path)
		}
	case levels > 0:
		for _, child := range n.children() {
			a.takeNew(child, base, replaced, levels-1)
		}
	}
}

// isEmptied reports whether a directory has only files that are excluded.
func (a *advisor) isEmptied(n *node) bool {
	return len(n.children()) > 0 &&
		!slices.ContainsFunc(n.children(), func(child *node) bool { return !a.excluded(child.path) })
}

// startedBySources takes the programs that the app's own code names, with the shell that may start them.
func (a *advisor) startedBySources() {
	v := &inventory{selection: a.selection, foreign: map[*node]bool{}}
	for _, n := range a.entries(foreignDirs...) {
		v.foreign[n] = true
	}
	isTest := func(n *node) bool { return matches([]string{"test", "tests", "__tests__", "spec"}, n.Name) }
	sources := slices.DeleteFunc(a.sorted(), func(n *node) bool {
		return !slices.Contains(sourceEndings, path.Ext(n.Name)) || !v.isOwn(n) || a.isListed(n) || within(n, isTest) ||
			within(n, isSiteDir) && path.Ext(n.Name) != ".php"
	})
	names := make([][]string, len(sources))
	inParallel(sources, func(i int, n *node) {
		names[i] = v.namedIn(n, commentLine.ReplaceAllString(string(a.part(n, 0, largestSource)), ""))
	})
	var uses []Access
	for _, name := range slices.Concat(names...) {
		if n := a.find(a.which(name)); name != "" && n != nil && n.Mode.IsRegular() && !slices.Contains(builtins, name) {
			if uses = append(uses, Access{Use: Opens, Path: a.which(name)}); !path.IsAbs(name) {
				uses = append(uses, Access{Use: Executes, Path: "/bin/sh"})
			}
		}
	}
	a.cover(uses, true)
}

// takeAddedPackages takes whole those that the Dockerfile has installed for the app.
func (a *advisor) takeAddedPackages(added []*pkg) {
	used, _ := a.usedPackages()
	isRuntime := func(file string) bool { n := a.find(file); return minimal.RuntimesOf(file) != nil && a.queued[n] }
	for _, p := range added {
		if p.kind() != "" || matches(setupPackages, p.name) && !slices.Contains(used, p) {
			continue
		}
		parts := a.packages.parts(p)
		if slices.ContainsFunc(parts, func(part *pkg) bool { return slices.ContainsFunc(part.files, isRuntime) }) {
			continue // the table of runtimes knows better what it needs
		}
		for _, part := range parts {
			if !part.isBase() && slices.ContainsFunc(part.files, a.lacksWorking) {
				a.addPackage(part)
			}
		}
	}
	a.librariesOf(added)
}

// omittedOf returns what isn't taken although the Dockerfile has added it.
func (a *advisor) omittedOf(base *tree, inBase, replaced []string) []Omission {
	out := slices.DeleteFunc(a.omitted(), func(o Omission) bool {
		return slices.Contains(inBase, o.Name) || minimal.Covers(replaced, o.Name) ||
			path.IsAbs(o.Name) && (base.entry(o.Name) != nil || a.isEmptied(a.entry(o.Name)))
	})
	for _, n := range a.entries("/root/.cache/*") { // such as models that the build has downloaded
		if !a.present(n) && !a.excluded(n.path) && base.entry(n.path) == nil {
			out = append(out, Omission{Name: n.path, Size: sizeOf(n)})
		}
	}
	return out
}
