package take

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
)

// pending is an object whose libraries are still to be taken.
type pending struct {
	node  *node
	cause cause
}

// libraries is what a selection remembers about loaders.
type libraries struct {
	cached map[string][]string // the files in the loader's cache by name; nil until it is read
	// provided are the names of all taken objects. A plugin may rely on its program to have loaded one,
	// as Java's libraries do with libjvm.so.
	provided map[string]bool
}

// enqueue notes a taken file, if it is an object that the image can run. Packages of npm and PyPI
// often contain objects for other machines, too.
func (s *selection) enqueue(n *node, c cause) {
	o := n.object()
	if o == nil || s.queued[n] || !minimal.RunsOn(o.machine, s.stage.Architecture) {
		return
	}
	s.queued[n] = true
	s.queue = append(s.queue, pending{n, c})
	if s.libraries.provided == nil {
		s.libraries.provided = map[string]bool{}
	}
	s.libraries.provided[cmp.Or(o.soname, n.Name)] = true
}

// gap is a library that the loader's search doesn't find.
type gap struct {
	name  string
	of    *node
	cause cause
	// plugin is set if a program that we don't know loads the object.
	plugin bool
}

// link takes what the queued objects need, until nothing is added.
func (s *selection) link() {
	var gaps []gap
	loaded := map[*node]bool{}
	for len(s.queue) > 0 {
		next := s.queue[0]
		s.queue = s.queue[1:]
		next.cause.origin = needsOrigin(next)
		// A library that was loaded for a program is complete: the program's search path counts.
		if !loaded[next.node] {
			gaps = append(gaps, s.load(next, loaded)...)
		}
		s.runtimes(next.node.path, next.cause)
		s.onDemand(next)
		s.listLibraries(next)
	}
	for _, g := range gaps {
		if g.cause.optional || g.plugin && s.libraries.provided[g.name] {
			continue
		}
		s.errorf(g.cause.at, "Missing library", "%s needs %s, which its loader doesn't find in %s. Install the library there, "+
			"or add its directory to LD_LIBRARY_PATH in env. If the app doesn't use %s, add that to exclude.",
			g.of.path, g.name, s.stage.Name, g.of.Name)
	}
}

// dependent is an object while its libraries are loaded.
type dependent struct {
	node      *node
	origin    string   // the directory through which it was opened
	inherited []string // the RPATH of the objects that loaded it
}

// load takes the loader and the libraries of an object in the order of the loader (ld.so(8)).
func (s *selection) load(p pending, loaded map[*node]bool) (gaps []gap) {
	root := p.node.object()
	musl, runs := s.usesMusl(root)
	if !runs && root.interp == "" {
		return nil // a plugin for the other C library, beside the one that is used
	}
	have := map[string]bool{}
	if root.interp != "" {
		have[path.Base(root.interp)] = true
		s.loader(p)
	}
	for queue := []dependent{{node: p.node, origin: p.node.parent.path}}; len(queue) > 0; queue = queue[1:] {
		d := queue[0]
		c := p.cause.because(linked, "library of %s", d.node.path)
		for _, name := range d.node.object().needed {
			if have[name] || musl && minimal.InMusl(name) {
				continue
			}
			have[name] = true
			c := c
			if name == "libc.so.6" {
				c.origin = cLibrary
			}
			file := s.search(name, d, musl, c)
			if file == "" {
				gaps = append(gaps, gap{name, d.node, p.cause, root.interp == ""})
			} else if lib := s.add(file, c); lib != nil {
				loaded[lib] = true
				queue = append(queue, dependent{lib, file[:strings.LastIndex(file, "/")], d.passedOn(musl)})
			}
		}
	}
	return gaps
}

func (s *selection) loader(p pending) {
	interp := p.node.object().interp
	if s.find(interp) != nil {
		s.add(interp, p.cause.because(linked, "loader of %s", p.node.path).of(cLibrary))
	} else if !p.cause.optional {
		s.errorf(p.cause.at, "Missing loader", "%s needs the loader %s, which isn't in %s: it was linked for another C library "+
			"or architecture. Install that C library there (such as musl or libc6:arm64), or link the program statically. "+
			"If the app doesn't use %s, add that to exclude.", p.node.path, interp, s.stage.Name, p.node.Name)
	}
}

// usesMusl reports whether musl loads an object, and whether the stage has its C library.
func (s *selection) usesMusl(o *object) (musl, runs bool) {
	hasMusl := len(s.glob("/lib/ld-musl-*")) > 0
	hasGlibc := len(s.glob("/{lib,lib64}/{ld-linux*,ld64.so.*}")) > 0
	needsMusl := slices.ContainsFunc(o.needed, func(name string) bool {
		return name == "libc.so" || strings.HasPrefix(name, "libc.musl-")
	})
	switch {
	case needsMusl || strings.Contains(o.interp, "ld-musl"):
		return true, hasMusl || !hasGlibc
	case slices.Contains(o.needed, "libc.so.6") || o.interp != "":
		return false, hasGlibc || !hasMusl
	}
	return hasMusl && !hasGlibc, true
}

// expand replaces $ORIGIN in the directories of an object.
func (d dependent) expand(dirs []string) (out []string) {
	origin := strings.NewReplacer("$ORIGIN", d.origin, "${ORIGIN}", d.origin)
	for _, dir := range dirs {
		out = append(out, origin.Replace(dir))
	}
	return out
}

// passedOn are the directories of an object that also count for the libraries of its libraries.
func (d dependent) passedOn(musl bool) []string {
	o := d.node.object()
	switch {
	case len(o.runpath) == 0:
		return append(d.expand(o.rpath), d.inherited...)
	case musl:
		return append(d.expand(o.runpath), d.inherited...)
	}
	return d.inherited
}

// These directories are searched without any setting, by Debian's build of glibc or by that of others.
// "ld.so --help" lists them.
var (
	debianDirs = []string{"/lib/*-linux-gnu*", "/usr/lib/*-linux-gnu*", "/lib", "/usr/lib"}
	otherDirs  = []string{"/lib64", "/usr/lib64", "/lib", "/usr/lib"}
)

// standardDirs returns the directories that the stage's glibc searches after its cache.
func (s *selection) standardDirs() (dirs []string) {
	patterns := otherDirs
	if len(s.glob("/{,usr/}lib/*-linux-gnu*/libc.so.6")) > 0 {
		patterns = debianDirs
	}
	for _, pattern := range patterns {
		dirs = append(dirs, s.glob(pattern)...)
	}
	return dirs
}

// expandLib replaces $LIB in a directory. glibc is built with its value: the directory of the C library,
// such as lib64 or lib/x86_64-linux-gnu.
func (s *selection) expandLib(dir string, o *object) string {
	for _, standard := range s.standardDirs() {
		libc := s.find(standard + "/libc.so.6")
		if libc != nil && libc.object() != nil && libc.object().machine == o.machine {
			lib := strings.TrimPrefix(withoutUsr(standard), "/")
			return strings.NewReplacer("$LIB", lib, "${LIB}", lib).Replace(dir)
		}
	}
	return dir
}

// search returns the path by which the loader opens a library, "" if it finds none. It also takes
// the settings that the loader needs for that.
func (s *selection) search(name string, d dependent, musl bool, c cause) string {
	o := d.node.object()
	fits := func(file string) bool {
		n := s.find(file)
		return n != nil && n.object() != nil && n.object().machine == o.machine && n.object().class == o.class
	}
	in := func(dirs []string) string {
		for _, dir := range dirs {
			if !musl && strings.Contains(dir, "$") {
				dir = s.expandLib(dir, o)
			}
			if fits(dir + "/" + name) {
				return dir + "/" + name
			}
		}
		return ""
	}
	if strings.Contains(name, "/") {
		name = d.expand([]string{name})[0]
		return in([]string{""})
	}
	var early, late []string // before and after LD_LIBRARY_PATH
	switch {
	case musl:
		late = d.passedOn(musl)
	case len(o.runpath) > 0:
		late = d.expand(o.runpath)
	default:
		early = d.passedOn(musl)
	}
	if file := in(early); file != "" {
		return file
	}
	if file := in(dirList(s.stage.LibraryPath)); file != "" {
		s.layer.LibraryPath = dirList(s.stage.LibraryPath)
		return file
	}
	if file := in(late); file != "" {
		return file
	}
	settings := c.because(linked, "tells the loader where %s is", name).of(dependencies)
	if musl {
		for _, list := range s.glob("/etc/ld-musl-*.path") {
			if file := in(dirList(s.text(list))); file != "" {
				s.add(list, settings)
				return file
			}
		}
		return in([]string{"/lib", "/usr/local/lib", "/usr/lib"})
	}
	standard := in(s.standardDirs())
	// The loader doesn't read ld.so.conf, but only the cache, which ldconfig may have made of other directories.
	for _, file := range s.cachedLibraries()[name] {
		if !fits(file) {
			continue
		}
		if s.find(file) == s.find(standard) {
			break
		}
		s.add(loaderCache, settings)
		return file
	}
	// Only a variable of the image leads Debian's loader to the directories of others.
	return cmp.Or(standard, in(otherDirs))
}

const loaderCache = "/etc/ld.so.cache"

func (s *selection) cachedLibraries() map[string][]string {
	if s.libraries.cached == nil {
		s.libraries.cached = map[string][]string{}
		if table, ok := readCacheTable(s.text(loaderCache)); ok {
			s.libraries.cached = table.files()
		}
	}
	return s.libraries.cached
}

// functions are those of the C library that open a library or a file of their own (see their pages
// in section 3 of the manual).
var functions = []struct {
	names   []string
	library string // only glibc needs it
	files   []string
}{
	{names: []string{"pthread_cancel", "pthread_exit", "backtrace"}, library: "libgcc_s.so.1"},
	{names: []string{"getservbyname", "getservbyname_r", "getservbyport"}, files: []string{"/etc/services"}},
	{names: []string{"getprotobyname", "getprotobyname_r", "getprotobynumber"}, files: []string{"/etc/protocols"}},
}

// onDemand takes what the C library opens for an object while it runs.
func (s *selection) onDemand(p pending) {
	o := p.node.object()
	library := func(name string, c cause) {
		c.optional = true
		if file := s.search(name, dependent{node: p.node}, false, c); file != "" {
			s.add(file, c)
		}
	}
	if o.soname == "libc.so.6" {
		const settings = "/etc/nsswitch.conf"
		p.cause.origin = cLibrary
		s.add(settings, p.cause.because(data, "tells glibc how to look up hosts and users"))
		for _, service := range nameServices(s.text(settings)) {
			library("libnss_"+service+".so.2", p.cause.because(linked, "name service %s of glibc", service))
		}
		return
	}
	if len(o.needed) > 0 && o.mentions("setuid") && slices.ContainsFunc([]string{"getpwnam", "getpwnam_r"}, o.mentions) {
		s.switchesUser = true
	}
	for _, f := range functions {
		i := slices.IndexFunc(f.names, o.mentions)
		if i < 0 || len(o.needed) == 0 { // a C library defines them all
			continue
		}
		c := p.cause.because(data, "opened by %s, which %s calls", f.names[i], p.node.path)
		s.addAll(f.files, c)
		if f.library != "" && slices.Contains(o.needed, "libc.so.6") {
			library(f.library, c)
		}
	}
}

// nameServices lists the services in nsswitch.conf, after those that glibc uses without the file.
func nameServices(settings string) []string {
	out := []string{"files", "dns"}
	for line := range strings.Lines(settings) {
		line, _, _ = strings.Cut(line, "#")
		_, services, _ := strings.Cut(line, ":")
		for word := range strings.FieldsSeq(services) {
			if !strings.ContainsAny(word, "[]=/") {
				out = appendOnce(out, word)
			}
		}
	}
	return out
}
