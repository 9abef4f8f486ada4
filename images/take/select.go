package take

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/diag"
)

// Stage is where files are taken from.
type Stage struct {
	Name         string // for messages: "stage build"
	Files        Files
	Architecture string // of the image
	// Path and LibraryPath are its variables PATH and LD_LIBRARY_PATH.
	Path, LibraryPath string
	// Locale are its variables LANG, LANGUAGE and LC_*, as NAME=VALUE.
	Locale []string
	// Written are the paths at or below which its last steps write, the last step first.
	Written [][]string
	// RemovesTargets says that its builder, when told to remove a link, removes the target. Docker 20.10 does.
	RemovesTargets bool
}

// Target is the stage that gets the files.
type Target struct {
	Files     Files  // nil if it is empty
	User      string // of the image, "" if it has none
	HasLocale bool   // its variables choose one
	// FixedTimes says that its files get the time of an epoch.
	FixedTimes bool
}

// rank says what happens if the target has a file already. The highest rank of a file counts.
type rank int

const (
	data   rank = iota + 1 // the target's file stays
	linked                 // both must be the same: libraries of two releases don't mix
	named                  // it replaces the target's file
)

// cause is why files are taken.
type cause struct {
	why    string
	rank   rank
	origin origin
	at     diag.Range
	// omit are patterns of files that this cause doesn't take.
	omit []string
	// optional is set for the plugins of a runtime. If the stage lacks their libraries, they never
	// worked there either, and the check of the image warns about them.
	optional bool
}

// because derives the cause of something that c leads to.
func (c cause) because(r rank, format string, args ...any) cause {
	return cause{why: fmt.Sprintf(format, args...), rank: r, origin: c.origin, at: c.at, optional: c.optional}
}

type selection struct {
	*tree
	request *Request
	stage   Stage
	target  *tree
	user    string // of the image
	layer   Layer
	// keepsTimes is set for a shrink block, unless its files get the time of an epoch.
	keepsTimes bool
	// archivesClasses puts jars into the layer of their class archive. A builder ignores times in its cache keys, so
	// another layer could have other times than the archive has recorded.
	archivesClasses bool

	taken   map[*node]cause
	origins map[*node]origin // the lowest of a taken file's causes
	walked  map[*node]bool   // directories that were taken with their content
	queue   []pending        // objects whose libraries aren't taken yet
	queued  map[*node]bool
	written map[string]generated
	moved   map[*node]string // files that get another path in the target
	// credited are packages that get a record although none of their own files is taken.
	credited []string
	// accounts are the users that the taken runtimes switch to.
	accounts []string
	// switchesUser is set if a taken object can look up a user by name and become it.
	switchesUser bool
	// programs are those that were named, with their interpreters, unless they are known runtimes.
	programs []*node
	tmp      bool // the image gets /tmp
	problems diag.List
	removed  []byte // the content of minimal.RemovedFile, for a shrink block

	libraries libraries
	packages  *database
	listed    map[string]bool // the files of all packages, once they are needed
}

func newSelection(r *Request, from Stage, to Target) *selection {
	return &selection{tree: newTree(from.Files), request: r, stage: from, target: newTree(to.Files), user: to.User,
		taken: map[*node]cause{}, walked: map[*node]bool{}, queued: map[*node]bool{}, written: map[string]generated{},
		origins: map[*node]origin{}, keepsTimes: r.Shrink != nil && !to.FixedTimes}
}

// Select returns the layers that add the requested files of a stage to the target. If something
// can't be found, the error is a diag.List.
func Select(r *Request, from Stage, to Target) (*Layer, error) {
	s := newSelection(r, from, to)
	if r.Shrink != nil {
		newSubtraction(s).selectRest()
		s.finish()
		return &s.layer, s.err
	}
	s.readPackages()
	for _, name := range r.Programs.List {
		s.program(name, cause{why: "program " + name, rank: named, at: r.Programs.At}, 0)
	}
	for _, pattern := range r.Paths.List {
		s.paths(pattern)
	}
	for _, name := range r.Packages.List {
		s.wholePackage(name)
	}
	s.startedScripts()
	s.link()
	s.boundLibraries()
	s.link()
	s.librarySettings()
	s.mediaTypes()
	s.extras()
	s.localZones()
	s.link()
	s.locale(to)
	s.runtimeAccounts()
	s.trimCache()
	s.warnOfLeftovers()
	if r.KeepsConfig() {
		s.layer.Omitted = s.omitted()
	}
	s.reconcile()
	s.records()
	s.reconcile()
	s.finish()
	if err := cmp.Or(s.err, s.target.err); err != nil {
		return nil, err
	}
	if s.problems.HasErrors() {
		return nil, s.problems
	}
	return &s.layer, nil
}

// mostProblems limits the errors of a step: one missing package can cause hundreds.
const mostProblems = 10

func (s *selection) errorf(at diag.Range, summary, format string, args ...any) {
	d := diag.Errorf(at, summary, format, args...)[0]
	known := slices.ContainsFunc(s.problems, func(p diag.Diagnostic) bool { return p.Detail == d.Detail })
	if !known && len(s.problems) < mostProblems {
		s.problems = append(s.problems, d)
	}
}

func (s *selection) warnf(at diag.Range, summary, format string, args ...any) {
	s.layer.Warnings = append(s.layer.Warnings, diag.Warnf(at, summary, format, args...)...)
}

func (s *selection) excluded(file string) bool { return minimal.Covers(s.request.Exclude.List, file) }

// mark takes one file, link or directory, without its content.
func (s *selection) mark(n *node, c cause) {
	if old, ok := s.origins[n]; !ok || c.origin < old {
		s.origins[n] = c.origin
	}
	if old, ok := s.taken[n]; !ok || old.rank < c.rank {
		s.taken[n] = c
	}
}

// reach takes the links on the way to a path, and returns what it leads to. The result is nil if
// there is nothing, or if it is left out.
func (s *selection) reach(file string, c cause) *node {
	end, way := s.resolve(file)
	if end == nil {
		return nil
	}
	for _, p := range []string{path.Clean(file), end.path} {
		if s.excluded(p) || minimal.Covers(c.omit, p) {
			return nil
		}
	}
	for _, n := range way {
		step := c
		if target := s.find(n.path); target != nil && target != end {
			step.why = "on the way to " + end.path
		}
		s.mark(n, step)
	}
	return end
}

// add takes what a path leads to; of a directory, everything in it.
func (s *selection) add(file string, c cause) *node {
	n := s.reach(file, c)
	switch {
	case n == nil:
	case n.Mode.IsDir():
		s.directory(n, c)
	default:
		s.mark(n, c)
		s.enqueue(n, c)
	}
	return n
}

// addAll takes everything that matches one of the patterns, and reports whether anything does.
func (s *selection) addAll(patterns []string, c cause) (found bool) {
	for _, pattern := range patterns {
		for _, file := range s.glob(pattern) {
			s.add(file, c)
			found = true
		}
	}
	return found
}

// directory takes a directory with its content, level by level.
func (s *selection) directory(dir *node, c cause) {
	var links []*node
	for level := []*node{dir}; len(level) > 0; {
		inParallel(level, func(_ int, n *node) {
			if n.children(); mayBeObject(n) {
				n.object()
			}
		})
		var next []*node
		for _, n := range level {
			if n.Link != "" {
				links = append(links, n)
				continue
			}
			s.mark(n, c)
			if mayBeObject(n) {
				s.enqueue(n, c)
			}
			s.walked[n] = n.Mode.IsDir()
			for _, child := range n.children() {
				if !matches(s.request.Exclude.List, child.path) && !matches(c.omit, child.path) { // n is neither
					next = append(next, child)
				}
			}
		}
		level = next
	}
	for _, n := range links {
		s.follow(n, c)
	}
}

// mayBeObject tells which files of a directory are opened. Opening all would cost a request for
// each source file.
func mayBeObject(n *node) bool {
	library := strings.HasSuffix(n.Name, ".so") || strings.Contains(n.Name, ".so.") || path.Ext(n.Name) == ".node"
	return n.Mode.IsRegular() && (library || n.Mode&0o111 != 0)
}

// mounted are the directories whose content comes from the container's runtime.
var mounted = []string{"/dev", "/proc", "/sys", "/run"}

// follow takes a link that a directory or a package contains, with its target.
func (s *selection) follow(link *node, c cause) {
	end := s.find(link.path)
	switch {
	case minimal.Covers(mounted, link.Link), end == nil && !c.optional:
		s.mark(link, c)
	case end == nil:
	case end.Mode.IsDir() && (s.walked[end] || end == s.root || strings.HasPrefix(link.path, end.path+"/")):
		if s.reach(link.path, c) != nil {
			s.mark(end, c)
		}
	case s.reach(link.path, c) != nil:
		if _, known := s.taken[end]; !known || end.Mode.IsDir() {
			c.why = "target of the link " + link.path
			s.add(end.path, c)
		}
	}
}

func (s *selection) paths(pattern string) {
	c := cause{why: "path " + pattern, rank: named, origin: appFiles, at: s.request.Paths.At}
	if !s.addAll([]string{pattern}, c) {
		s.errorf(c.at, "No such file in the stage", "Nothing in %s matches %q.%s Correct the path, or create it there.",
			s.stage.Name, pattern, s.suggest(path.Base(pattern), path.Dir(pattern)))
	}
}

// suggest names the file in these directories that may have been meant.
func (s *selection) suggest(name string, dirs ...string) string {
	var names []string
	for _, dir := range dirs {
		if n := s.find(dir); n != nil {
			for _, child := range n.children() {
				names = append(names, child.Name)
			}
		}
	}
	return diag.DidYouMean(name, names)
}

// mostInterpreters is the limit of Linux for scripts that interpret scripts.
const mostInterpreters = 4

// program takes a program by its name or path. Of a script, it also takes the interpreter.
func (s *selection) program(name string, c cause, depth int) {
	file := s.which(name)
	if end := s.find(file); file == "" || end == nil || !end.Mode.IsRegular() {
		where, dirs := "", []string{path.Dir(name)}
		if !path.IsAbs(name) {
			where, dirs = " in PATH ("+s.stage.Path+")", dirList(s.stage.Path)
		}
		if depth > 0 {
			where += ", the " + c.why
		}
		s.errorf(c.at, "No such program in the stage", "There is no program %q%s in %s.%s Install it there, or correct the name.",
			name, where, s.stage.Name, s.suggest(path.Base(name), dirs...))
		return
	}
	c = c.of(s.programOrigin(s.find(file)))
	n := s.add(file, c)
	if n == nil {
		s.errorf(c.at, "Program is excluded", "exclude matches %s, the %s. Change the pattern.", file, c.why)
		return
	}
	s.shellLink(file, c)
	_, way := s.resolve(file)
	for _, link := range way {
		s.runtimes(link.path, c)
	}
	if minimal.RuntimesOf(n.path) == nil {
		s.programs = append(s.programs, n)
	}
	if o := n.object(); o != nil {
		if !minimal.RunsOn(o.machine, s.stage.Architecture) {
			s.errorf(c.at, "Program for another architecture", "%s in %s is for %s, but the image is for %s. "+
				"Build it for TARGETARCH, or take it from a stage that has the image's platform.",
				file, s.stage.Name, strings.TrimPrefix(o.machine.String(), "EM_"), s.stage.Architecture)
		}
		return
	}
	interpreters := s.interpreters(n)
	if interpreters == nil || depth > mostInterpreters {
		s.errorf(c.at, "Not a program", "%s in %s is neither an ELF program nor a script that begins with \"#!\". "+
			"Move it to paths, and name its interpreter in programs.", file, s.stage.Name)
		return
	}
	c = c.because(linked, "interpreter of %s", file)
	for _, name := range interpreters {
		s.program(name, c, depth+1)
	}
}

// interpreters returns the program in the first line of a script, and the one that env starts.
func (s *selection) interpreters(script *node) []string {
	line, _, _ := strings.Cut(string(s.part(script, 0, 256)), "\n")
	words := strings.Fields(strings.TrimPrefix(line, "#!"))
	if !strings.HasPrefix(line, "#!") || len(words) == 0 {
		return nil
	}
	isProgram := func(word string) bool { return !strings.HasPrefix(word, "-") && !strings.Contains(word, "=") }
	if i := slices.IndexFunc(words[1:], isProgram); i >= 0 && path.Base(words[0]) == "env" {
		return []string{words[0], words[1+i]}
	}
	return words[:1]
}

// shellLink takes the link /bin with a shell in /usr/bin: platforms, scripts and the C library call
// shells by that path.
func (s *selection) shellLink(file string, c cause) {
	usual := strings.TrimPrefix(file, "/usr")
	isShell := usual == "/bin/sh" || usual == "/bin/bash"
	if isShell && s.find(usual) == s.find(file) && s.target.entry("/bin") == nil {
		s.add(usual, c)
	}
}

// which finds a program as a shell of the stage does, and notes its directory for the target's PATH.
func (s *selection) which(name string) string {
	if path.IsAbs(name) {
		return name
	}
	for _, dir := range dirList(s.stage.Path) {
		if n := s.find(dir + "/" + name); n != nil && n.Mode.IsRegular() && n.Mode&0o111 != 0 {
			s.layer.Path = appendOnce(s.layer.Path, dir)
			return path.Join("/", dir, name)
		}
	}
	return ""
}

// runtimes takes the files of the runtimes that a program or library belongs to.
func (s *selection) runtimes(file string, c cause) {
	for _, r := range minimal.RuntimesOf(file) {
		part := c.because(data, "part of %s, for %s", r.Name, file)
		if part.omit, part.optional = r.Omit, true; slices.Contains(s.request.With.List, "bytecode") {
			part.omit = append(part.omit, "/**/__pycache__") // all modules are compiled again
		}
		s.addAll(r.Files, part)
		s.accounts = append(s.accounts, r.Users...)
	}
}

func appendOnce(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}
