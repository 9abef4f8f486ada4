package take

import (
	"cmp"
	"crypto/md5"
	"fmt"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/lazy"
)

// inventory is a whole image, as its own records explain it.
type inventory struct {
	*selection
	all   []*node // directories come before their content
	owner map[*node]*pkg
	files map[*pkg][]*node // without directories
	kinds map[*pkg]string
	// depends and recommends have every installed alternative.
	depends, recommends map[*pkg][]*pkg
	environments        []string       // of conda
	foreign             map[*node]bool // the places of foreignDirs
	// helps is set for packages that no app starts by itself: libraries, and Perl's modules.
	helps map[*pkg]bool
	heads sync.Map // by node
}

// below yields a node and everything in it. Directories come before their content.
func (n *node) below() iter.Seq[*node] {
	return func(yield func(*node) bool) {
		for queue := []*node{n}; len(queue) > 0 && yield(queue[0]); {
			queue = append(queue[1:], queue[0].children()...)
		}
	}
}

// bytes counts a file with several names once.
func (n *node) bytes() int64 {
	if !n.Mode.IsRegular() || n.Alias {
		return 0
	}
	return n.Size
}

// head returns the first bytes of a file.
func (v *inventory) head(n *node) string {
	text, known := v.heads.Load(n)
	if !known {
		text = string(v.part(n, 0, 8))
		v.heads.Store(n, text)
	}
	return text.(string)
}

// foreignDirs have runtimes that were installed without a package, and what installations generate. Source: the
// layouts of Docker's official images.
var foreignDirs = []string{"/usr/{,local/}lib/{python*,pypy*,ruby,php,perl*,erlang,elixir,R,jvm,locale,*-linux-*,lib*}",
	"/usr/{,local/}include", "/usr/local/{go,rustup,cargo}", "/usr/share/{mime,dotnet}", "/opt/{java,yarn-*}",
	"/usr/local/bin/{node,python*,ruby,php,phpize,pecl,*-config,docker-php-ext-{install,configure},docker-php-source}",
	"/var/{lib,cache}/{dpkg,apt,debconf,ucf}", "/{,usr/}lib/apk", "/go/pkg",
	"/{root,home/*}/{.cache,.npm,.nvm,.pyenv,.rbenv,.rustup,.cargo,.m2,.gradle,go/pkg}"}

func newInventory(s *selection) *inventory {
	v := &inventory{selection: s, owner: map[*node]*pkg{}, files: map[*pkg][]*node{}, kinds: map[*pkg]string{},
		foreign: map[*node]bool{}, helps: map[*pkg]bool{}}
	sizeOf(s.root) // lists the directories in parallel
	v.all = slices.Collect(s.root.below())[1:]
	s.packages = s.readDatabase()
	for _, n := range v.all {
		if n.Name == "conda-meta" {
			v.environments = append(v.environments, n.parent.path)
			s.packages.packages = append(s.packages.packages, s.condaPackages(n.parent.path)...)
		}
	}
	for _, p := range s.packages.packages {
		v.add(p)
	}
	for _, n := range s.entries(foreignDirs...) {
		v.foreign[n] = true
	}
	s.markAutomatic()
	v.relate()
	if !slices.ContainsFunc(v.all, v.isCompiler) { // then make or binutils weren't installed for a build
		maps.DeleteFunc(v.kinds, func(p *pkg, kind string) bool { return kind == buildTools && !p.automatic })
	}
	return v
}

// entries returns what matches one of the patterns, without following a link at the end.
func (t *tree) entries(patterns ...string) (out []*node) {
	for _, pattern := range patterns {
		for _, file := range t.glob(pattern) {
			if n := t.entry(file); n != nil {
				out = append(out, n)
			}
		}
	}
	return out
}

func (v *inventory) add(p *pkg) {
	for _, file := range slices.Concat(p.files, p.buildFiles) {
		// A package may list a directory that is a link in the image, as /lib is.
		if n := v.entry(file); n != nil && !cmp.Or(v.find(file), n).Mode.IsDir() {
			v.owner[n] = p
			v.files[p] = append(v.files[p], n)
		}
	}
	v.kinds[p] = p.kind()
	isLinkable := func(n *node) bool { return isLibrary(n) && matches(libraryNames, n.path) }
	onlyLibraries := slices.ContainsFunc(v.files[p], isLinkable) && !slices.ContainsFunc(v.files[p], isCommand)
	v.helps[p] = onlyLibraries && !matches(expectedLibraries, p.name) || matches(perlPackages, p.name)
}

func (v *inventory) isCompiler(n *node) bool {
	return isCommand(n) && matches(compilers, n.Name) && v.find(n.path) != nil
}

func isCommand(n *node) bool { return n.parent.Name == "bin" || n.parent.Name == "sbin" }

func isAlternative(link *node) bool { return strings.Contains(link.path+link.Link, "/alternatives/") }

func isLibrary(n *node) bool { return strings.Contains(n.Name+".", ".so.") }

// qualifier is a version, an architecture or a repository after a name.
var qualifier = lazy.Compile(`\([^)]*\)|[<>=~@]\S*|:(any|native)\b`)

// relations returns the names in some fields of a package's record.
func (p *pkg) relations(keys ...string) (names []string) {
	for _, key := range keys {
		text := qualifier.ReplaceAllString(field(p.paragraph, key), "")
		names = append(names, strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,|", r) })...)
	}
	return names
}

var aptCommand = lazy.Compile(`(?m)^Commandline: .*`)

// relate reads the relations of packages. Sources: Debian Policy 7, and apk-package(5).
func (v *inventory) relate() {
	providers := map[string][]*pkg{}
	for _, p := range v.packages.packages {
		for _, name := range append(p.relations("Provides", "p"), p.name) {
			providers[name] = append(providers[name], p)
		}
	}
	installed := func(names []string) (out []*pkg) {
		for _, name := range names {
			out = append(out, providers[name]...)
		}
		return slices.DeleteFunc(out, func(p *pkg) bool { return p.name == bootstrapper })
	}
	v.depends, v.recommends = map[*pkg][]*pkg{}, map[*pkg][]*pkg{}
	for _, p := range v.packages.packages {
		v.depends[p] = installed(append(p.relations("Depends", "Pre-Depends", "D"), p.requires...))
		v.recommends[p] = installed(p.relations("Recommends"))
	}
	for _, p := range v.packages.packages {
		if strings.HasPrefix(p.name, ".") { // apk add --virtual gives a name to the user's own list
			for _, d := range v.depends[p] {
				d.automatic = false
			}
			v.depends[p] = nil
		}
	}
	typed := Words(strings.Join(aptCommand.FindAllString(v.text("/var/log/apt/history.log"), -1), " "))
	for p := range reachable(providers[bootstrapper], func(p *pkg) []*pkg { return v.depends[p] }) {
		p.automatic = p.automatic || matches(perlPackages, p.name) && !slices.Contains(typed, p.name)
	}
}

// reachable returns the roots and all that they lead to, each with the package that leads to it first.
func reachable(roots []*pkg, next func(*pkg) []*pkg) map[*pkg]*pkg {
	through := map[*pkg]*pkg{}
	for _, p := range roots {
		through[p] = nil
	}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		for _, p := range next(queue[0]) {
			if _, seen := through[p]; !seen {
				through[p] = queue[0]
				queue = append(queue, p)
			}
		}
	}
	return through
}

// chain returns what a path leads to, after the links on its way.
func (t *tree) chain(file string) []*node {
	end, way := t.resolve(file)
	if end == nil || file == "" {
		return nil
	}
	return append(way, end)
}

// need is a file that the app is seen to use, without running it.
type need struct {
	file *node
	by   *node // nil for the configuration of the image
}

func (n need) String() string {
	if n.by == nil {
		return "the image starts " + n.file.Name
	}
	return n.by.path + " uses " + n.file.Name
}

// needs reads the configuration, and the files that no package explains.
func (v *inventory) needs() (out []need) {
	add := func(by *node, names ...string) {
		for _, name := range names {
			for _, n := range v.chain(v.which(name)) {
				out = append(out, need{n, by})
			}
		}
	}
	add(nil, v.request.start.Words...)
	libraries := map[string][]string{}
	for _, n := range v.all {
		if v.owner[n] != nil && isLibrary(n) {
			libraries[n.Name] = append(libraries[n.Name], n.path)
		}
	}
	names := make([][]string, len(v.all))
	inParallel(v.all, func(i int, n *node) { names[i] = v.namedBy(n, libraries) })
	for i, n := range v.all {
		add(n, names[i]...)
	}
	if !slices.ContainsFunc(out, func(n need) bool { return n.file.Name == "make" }) {
		return out
	}
	for _, n := range v.all {
		if n.Name == "Makefile" && v.owner[n] == nil && v.isOwn(n) {
			add(n, Words(strings.ReplaceAll(v.content(n), "$(CC)", "cc"))...)
		}
	}
	return out
}

// isOwn reports whether a file is outside of installed runtimes and libraries.
func (v *inventory) isOwn(n *node) bool {
	return !within(n, func(dir *node) bool {
		return v.foreign[dir] || isInstallDir(dir) || isEnvironment(dir) || dir.Name == ".git" || dir.Name == "vendor"
	})
}

// largestSource limits the files in which names are looked for.
const largestSource = 256 << 10

// namedBy returns the programs and paths that a file refers to, unless a package answers for it.
func (v *inventory) namedBy(n *node, libraries map[string][]string) (names []string) {
	p := v.owner[n]
	switch {
	case slices.Contains(compilingModules, n.Name) && isInstallDir(n.parent):
		return []string{"cc"}
	case n.parent.Name == "_npx": // a program that npx has fetched, and only finds with its cache
		return []string{"npx"}
	case n.Mode.IsDir(), p != nil && !strings.Contains(p.paragraph, "\n "+n.path+" "): // not among its Conffiles
		return nil
	case n.Link != "":
		if isAlternative(n) || isManual(n) || strings.HasPrefix(n.path, "/etc/systemd/") {
			return nil // installations make these
		}
		return []string{n.path}
	case mayBeObject(n) && n.object() != nil:
		for _, name := range n.object().needed {
			names = append(names, libraries[name]...)
		}
		// Modules also come for other machines, and for musl, whose libc.so is the name of a linker script in glibc.
		return slices.DeleteFunc(names, func(file string) bool {
			library := v.find(file)
			return library == nil || library.object() == nil || library.object().machine != n.object().machine
		})
	case !v.isOwn(n) || inertPath.MatchString(n.path):
		return nil
	}
	text := string(v.part(n, 0, largestSource))
	unchanged := p != nil && strings.Contains(p.paragraph, fmt.Sprintf("%x", md5.Sum([]byte(text))))
	if unchanged || strings.Contains(text, "\x00") {
		return nil
	}
	return v.namedIn(n, text)
}

var (
	// inertPath matches files that no running app takes commands from.
	inertPath = lazy.Compile(`(?i)/(dockerfile|containerfile|makefile|readme|shells)[^/]*$|` +
		`/(\.github|\.devcontainer|CMakeFiles)/|/(configure|config\.(status|guess)|libtool)$|` +
		`\.(cmake|ninja|mk|m4|out)$|` +
		`\.(md|rst|txt|log|hcl|html|css|map|svg|png|jpe?g|gif|woff2?|pyc|class|jar|gz|[mp]o|pem|crt|d)$`)
	commentLine  = lazy.Compile(`(?m)^\s*(#|//|;).*`)
	absolutePath = lazy.Compile(`/(usr|bin|sbin|lib|opt|root|home)/[\w./+-]+`)
	// startCall matches how most languages, and supervisord, start a program.
	startCall = lazy.Compile(`(?im)(?:(?:run|call|exec|spawn|system|popen|output|command|cmd|` +
		`process|capture|which|\bsh)` +
		"\\w*\\s*[(=\\s][\\s(\\[]*f?[\"'`]|^command\\s*=\\s*)" + "([^\"'`\n]+)")
	// toolName matches the tools whose names mean nothing else, at the start of any string or value.
	toolName = lazy.Compile("[\"'`=-]" + `(gcc|g\+\+|gfortran|objdump|readelf)[\s"'}]`)
	word     = lazy.Compile(`[\w./+-]+`)
)

// Words returns what may be programs or paths in a command line.
func Words(line string) []string { return word.FindAllString(line, -1) }

func (v *inventory) namedIn(n *node, text string) (names []string) {
	if strings.HasPrefix(text, "#!") {
		names = v.interpreters(n)
	}
	code := commentLine.ReplaceAllString(text, "")
	switch ending := path.Ext(n.Name); {
	case ending == ".sh" || names != nil && v.isShellScript(n):
		commands, _ := parseScript(text)
		names = append(names, commands...)
	case ending == ".pl" || ending == ".pm":
		names = append(names, "perl")
	case strings.Contains(n.path, "crontab") || n.parent.Name == "cron.d":
		names = append(names, Words(code)...)
	}
	separates := func(r rune) bool { return strings.ContainsRune("&|;", r) }
	for _, match := range startCall.FindAllStringSubmatch(code, -1) {
		for command := range strings.FieldsFuncSeq(match[1], separates) {
			names = append(names, word.FindString(command))
		}
	}
	for _, match := range toolName.FindAllStringSubmatch(code, -1) {
		names = append(names, match[1])
	}
	return append(names, absolutePath.FindAllString(code, -1)...)
}
