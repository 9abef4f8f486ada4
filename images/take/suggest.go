package take

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/clusterform/clusterform/images/minimal"
)

// This file turns a trace into arguments of take. It only gives advice: no trace changes an image.

// Lacks is the question which of a stage's files an app has missed.
type Lacks struct {
	Stage    Stage
	Image    Files
	Accesses []Access
	// Exclude are files that were left out on purpose.
	Exclude []string
	// Failed says that the app fails without them, so that files count which most apps only try.
	Failed bool
	// Loaded are the files that the app has found. With them, the result may name more than it needs.
	Loaded []Access
}

// Suggest returns what a take step must add for the accessed files. It names whole directories, since
// a test uses only a part of them.
func (l Lacks) Suggest() (*Request, error) {
	a := advisor{selection: newSelection(&Request{Exclude: Names{List: l.Exclude}}, l.Stage, Target{Files: l.Image})}
	a.packages = &database{} // reading it is slow, and this advice names no packages
	a.cover(l.Accesses, l.Failed)
	if a.mayConvert(l.Accesses, l.Loaded) {
		a.addExtras("charsets")
	}
	return a.advice(), cmp.Or(a.err, a.target.err)
}

// mayConvert reports whether an app may need glibc's modules for the files that it has loaded.
func (a *advisor) mayConvert(accesses, loaded []Access) bool {
	// glibc reads its list of character sets for every app with a locale. Without the list it opens no module, so
	// only a run with all files shows whether an app needs one.
	listsCharsets := func(x Access) bool {
		return matches([]string{charsetList}, x.Path) && !a.excluded(path.Dir(x.Path))
	}
	converts := func(x Access) bool { n := a.find(x.Path); return n != nil && mayBeObject(n) && convertsText(n) }
	return slices.ContainsFunc(accesses, listsCharsets) && slices.ContainsFunc(loaded, converts)
}

const charsetList = "/**/gconv/gconv-modules*"

// convertsText reports whether a file is an object that asks glibc for character sets.
func convertsText(n *node) bool {
	o := n.object()
	return o != nil && slices.Contains(o.needed, "libc.so.6") && o.mentions("iconv_open")
}

// advisor takes files as a step would, to know which others come with them.
type advisor struct {
	*selection
	out Request
}

var advised = cause{why: "advice", rank: named}

// advice returns the request without paths that others include.
func (a *advisor) advice() *Request {
	paths := slices.Clone(a.out.Paths.List)
	a.out.Paths.List = slices.DeleteFunc(a.out.Paths.List, func(p string) bool {
		return slices.ContainsFunc(paths, func(dir string) bool { return strings.HasPrefix(p, dir+"/") })
	})
	for _, names := range a.out.arguments() {
		slices.Sort(names.list)
	}
	return &a.out
}

// incidental are files that libraries try for every program, and that change nothing in a container.
// Sources: ld.so(8), locale(7), iconv(3), nsswitch.conf(5), host.conf(5), gai.conf(5) and PEP 3147.
var incidental = []string{
	"/{dev,proc,sys}", "/etc/{hosts,hostname,resolv.conf,mtab,machine-id}", // from the container's runtime
	"/etc/{ld.so.cache,nsswitch.conf,host.conf,gai.conf,locale.alias,inputrc,selinux,timezone}",
	charsetList, "/usr/share/locale", "/**/__pycache__",
	"/etc/{shadow,gshadow}", // only an image with PAM gets passwords; see takeLogins
}

// tried are files that matter only to an app that fails without them.
var tried = []string{"/etc/{passwd,group}", "/{etc,lib,usr/lib,usr/share}/terminfo", "/etc/{os-release,debian_version}"}

// cover adds to the advice until the image would have each accessed file that the stage has.
func (a *advisor) cover(accesses []Access, failed bool) {
	// Python examines each entry of its script's directory that has the name of a module. It wants a directory.
	isSearched := map[string]bool{}
	for _, x := range accesses {
		isSearched[path.Dir(x.Path)] = isSearched[path.Dir(x.Path)] || !x.Found
	}
	accesses = slices.DeleteFunc(slices.Clone(accesses), func(x Access) bool {
		return !a.matters(x, failed) || x.Use == Examines && isSearched[x.Path] && !a.find(x.Path).Mode.IsDir()
	})
	// Each way brings files that the later ones needn't name.
	for _, way := range []func(Access, *node){a.byProgram, a.byExtra, a.byPlace, a.byLibrary, a.byLink, a.byName} {
		for _, x := range accesses {
			if !a.satisfies(x) {
				way(x, a.find(x.Path))
			}
		}
	}
}

func (a *advisor) matters(x Access, failed bool) bool {
	n := a.find(x.Path)
	if n == nil || !n.Mode.IsRegular() && !n.Mode.IsDir() {
		return false
	}
	for _, file := range []string{path.Clean(x.Path), n.path} {
		if minimal.Covers(incidental, file) || a.excluded(file) || !failed && minimal.Covers(tried, file) {
			return false
		}
	}
	switch {
	case x.Searched && a.present(n): // the search finds it in another directory
		return false
	case path.Clean(x.Path) == localTime:
		return !isUTC(a.content(n))
	case !n.Mode.IsDir():
		return true
	case a.isShared(n):
		return x.Use == Enters && slices.Contains(writable, n.path)
	}
	return failed || x.Use == Enters || x.Use == Opens && len(n.children()) > 0
}

// satisfies reports whether the image would have a path, with the links on its way.
func (a *advisor) satisfies(x Access) bool {
	if a.target.find(x.Path) != nil {
		return true
	}
	end, way := a.resolve(x.Path)
	omits := func(e extra) bool { return a.hasExtra(e) && minimal.Covers(e.omit, a.nameOf(x.Path)) }
	if slices.ContainsFunc(extras, omits) { // an app that lists the directory also finds these
		return true
	}
	if x.Use == Opens && end.Mode.IsDir() && !a.walked[end] || !a.present(end) {
		return false
	}
	return x.Searched || !slices.ContainsFunc(way, func(n *node) bool { return !a.present(n) })
}

func (a *advisor) present(n *node) bool {
	if _, taken := a.taken[n]; taken || n == a.root || a.target.entry(n.path) != nil || a.tmp && n.path == "/tmp" {
		return true
	}
	if n.Mode.IsDir() {
		for other := range a.taken {
			if strings.HasPrefix(other.path, n.path+"/") {
				return true
			}
		}
	}
	return false
}

func (a *advisor) byProgram(x Access, n *node) {
	if !n.Mode.IsRegular() || n.Mode&0o111 == 0 {
		return
	}
	name := path.Base(x.Path)
	if a.find(a.which(name)) != n {
		if name = a.nameOf(x.Path); x.Use != Executes || a.place(n) != n {
			return
		}
	}
	if n.object() != nil || a.interpreters(n) != nil {
		a.out.Programs.List = appendOnce(a.out.Programs.List, name)
		a.program(name, advised, 0)
		a.link()
	}
}

func (a *advisor) byExtra(x Access, n *node) {
	for _, e := range extras {
		patterns := slices.Concat(e.files, e.opened)
		isZone := path.Clean(x.Path) == localTime // no extra has this link
		if !isZone && (minimal.Covers(patterns, n.path) || minimal.Covers(patterns, path.Clean(x.Path))) {
			a.addExtra(e)
		}
	}
}

func (a *advisor) hasExtra(e extra) bool { return slices.Contains(a.out.With.List, e.name) }

func (a *advisor) addExtras(names ...string) {
	for _, e := range extras {
		if slices.Contains(names, e.name) {
			a.addExtra(e)
		}
	}
}

func (a *advisor) addExtra(e extra) {
	available := e.files == nil || slices.ContainsFunc(e.files, func(p string) bool { return len(a.glob(p)) > 0 })
	if available && !a.hasExtra(e) {
		a.out.With.List = append(a.out.With.List, e.name)
		a.extra(e)
	}
}

func (a *advisor) byPlace(x Access, n *node) {
	place := a.place(n)
	if a.walked[place] { // a runtime has brought it without some parts
		for place = n; !a.present(place.parent); {
			place = place.parent
		}
	}
	isLibrary := a.place(n) == n && mayBeObject(n) && n.object() != nil
	if !isLibrary && path.Clean(x.Path) != localTime && (n.Mode.IsDir() || !a.present(n)) {
		a.addPath(place.path)
	}
}

// byLibrary names a library by the link that the app opens, which outlasts the library's next version.
// The link may also be one of many in a directory of plugins.
func (a *advisor) byLibrary(x Access, n *node) {
	if link := a.entry(a.nameOf(x.Path)); link != nil && !a.present(n) {
		a.addPath(a.place(link).path)
	}
}

// byLink takes links to files, such as those that enable modules.
func (a *advisor) byLink(x Access, _ *node) {
	_, way := a.resolve(x.Path)
	for _, link := range way {
		if end := a.find(link.path); end != nil && !end.Mode.IsDir() && !a.present(link) {
			a.addPath(a.place(link).path)
		}
	}
}

// byName is the last resort. It brings the links to directories on the way.
func (a *advisor) byName(x Access, n *node) {
	if file := path.Clean(x.Path); a.find(file) == n {
		a.addPath(file)
	}
}

// nameOf resolves a path except for its last name.
func (a *advisor) nameOf(file string) string {
	dir, name := path.Split(file)
	return path.Join(a.find(dir).path, name) // the file exists, and so does its directory
}

func (a *advisor) addPath(file string) {
	a.out.Paths.List = appendOnce(a.out.Paths.List, literal.Replace(file))
	a.withoutBroken(func() { a.add(file, advised) })
}

// withoutBroken takes files, and advises to exclude the objects among them whose libraries the stage
// lacks. They never worked, and would fail the step.
func (a *advisor) withoutBroken(take func()) {
	take()
	objects := slices.Clone(a.queue)
	a.problems = nil
	if a.link(); a.problems == nil {
		return
	}
	fatal := func(g gap) bool { return !g.plugin || !a.libraries.provided[g.name] }
	for _, p := range objects {
		if slices.ContainsFunc(a.load(p, map[*node]bool{}), fatal) {
			a.out.Exclude.List = appendOnce(a.out.Exclude.List, literal.Replace(p.node.path))
		}
	}
}

// literal turns a path into a pattern that matches only that path.
var literal = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`, `{`, `\{`, `}`, `\}`)

// Directories that many programs share. Source: the Filesystem Hierarchy Standard 3.0.
var (
	sharedDirs = []string{"/{boot,home,media,mnt,opt,run,srv,tmp,var}", "/var/{cache,lib,local,lock,log,opt,run,spool,tmp}",
		"/run/lock", "/etc/{alternatives,default,ssl,ssl/*}", "/usr/lib/{jvm,locale}"}
	// prefixDirs are those below /, /usr, /usr/local and an environment of conda.
	prefixDirs = []string{"", "/{bin,etc,games,include,lib,lib32,lib64,libexec,sbin,share,src}", "/lib/*-linux-*",
		"/share/{doc,man}"}
	// writable are those that are small, so that an app which writes there can get them whole.
	writable = []string{"/tmp", "/run", "/run/lock", "/var/lock", "/var/log", "/var/run", "/var/tmp"}
)

func (t *tree) isShared(dir *node) bool {
	for prefix := dir; prefix != nil; prefix = prefix.parent {
		isPrefix := slices.Contains([]string{"/", "/usr", "/usr/local"}, prefix.path) || prefix.child("conda-meta") != nil
		if isPrefix && matches(prefixDirs, strings.TrimPrefix(dir.path, strings.TrimSuffix(prefix.path, "/"))) {
			return true
		}
	}
	return dir == t.root || matches(sharedDirs, dir.path)
}

// place returns the directory that belongs to the software of a file, or else the file.
func (t *tree) place(n *node) *node {
	for n.parent != nil && !(n.Mode.IsDir() && t.isShared(n)) && !t.isShared(n.parent) {
		n = n.parent
	}
	return n
}

type argument struct {
	name string
	list []string
}

func (r *Request) arguments() []argument {
	return []argument{{"programs", r.Programs.List}, {"packages", r.Packages.List}, {"paths", r.Paths.List},
		{"with", r.With.List}, {"exclude", r.Exclude.List}}
}

// Lines returns the arguments as a take block has them.
func (r *Request) Lines() (lines []string) {
	for _, arg := range r.arguments() {
		lines = append(lines, Argument(fmt.Sprintf("%-8s", arg.name), arg.list)...)
	}
	return lines
}

// Argument returns the lines of an argument with a list; none if that is empty.
func Argument(name string, list []string) []string {
	const width = 88
	escape := strings.NewReplacer("${", "$${", "%{", "%%{")
	var rows []string
	for _, text := range list {
		word := escape.Replace(strconv.Quote(text)) + ","
		if last := len(rows) - 1; last >= 0 && len(rows[last])+len(word) < width+2 {
			rows[last] += " " + word
		} else {
			rows = append(rows, "  "+word)
		}
	}
	switch len(rows) {
	case 0:
		return nil
	case 1:
		return []string{name + " = [" + strings.Trim(rows[0], " ,") + "]"}
	}
	return slices.Concat([]string{name + " = ["}, rows, []string{"]"})
}

// matches is minimal.Covers without the directories above a file.
func matches(patterns []string, file string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		return minimal.MayMatch(p, file) && doublestar.MatchUnvalidated(p, file)
	})
}
