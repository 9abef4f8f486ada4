package take

import (
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/diag"
)

// This file takes a whole image, except for what is known to be needless. A gap in that knowledge makes the image
// larger, and doesn't break it.

// Removal is a shrink block. Remove and Keep have names of packages, and patterns of absolute paths.
type Removal struct {
	Without Names `json:",omitzero"`
	Remove  Names `json:",omitzero"`
	Keep    Names `json:",omitzero"`
}

// byRequest takes the place of a kind for what the argument remove names.
const byRequest = "remove"

func (r *Removal) check() (ds diag.List) {
	for _, kind := range r.Without.List {
		if !slices.Contains(Kinds(), kind) {
			ds = append(ds, diag.Errorf(r.Without.At, "Unknown kind of files", "without doesn't accept %q.%s The kinds "+
				"are: %s. Write packages and paths in remove.", kind, diag.DidYouMean(kind, Kinds()),
				strings.Join(Kinds(), ", "))...)
		}
	}
	for _, names := range []Names{r.Remove, r.Keep} {
		for _, name := range names.List {
			if name == "" || strings.ContainsAny(strings.TrimPrefix(name, condaPrefix), "/*") {
				ds = append(ds, checkPattern(name, names.At)...)
			}
		}
	}
	return ds
}

// subtraction is the decision about each package and file of an image.
type subtraction struct {
	*inventory
	Removal
	needed []need

	without []string        // the kinds that apply
	started map[string]bool // the names of the needed and kept programs
	pinned  map[*pkg]string // why a package stays in any case
	stays   map[*pkg]*pkg   // each with a package that needs it, or nil
	gone    map[*node]string
	// compiles says why the tools of a build stay, if they do.
	compiles string
}

func newSubtraction(s *selection) *subtraction {
	v := newInventory(s)
	out := &subtraction{inventory: v, Removal: *s.request.Shrink, needed: v.needs()}
	s.layer.Path = nil
	out.decide()
	return out
}

// lookup returns the packages with a name, or the files that a pattern matches.
func (s *subtraction) lookup(names ...string) (packages []*pkg, files []*node) {
	for _, p := range s.packages.packages {
		if slices.Contains(names, p.name) {
			packages = append(packages, p)
		}
	}
	for _, name := range names {
		if path.IsAbs(name) {
			for _, top := range s.entries(name) {
				files = slices.AppendSeq(files, top.below())
			}
		}
	}
	return packages, files
}

func (s *subtraction) decide() {
	s.without = s.Without.List
	s.subtract()
	if s.compiles = s.compiler(); s.compiles != "" {
		s.without = slices.DeleteFunc(slices.Clone(s.without), func(kind string) bool {
			return kind == buildTools || kind == headers || kind == staticLibraries
		})
		s.subtract()
	}
}

// compiler says why a compiler stays, or returns "".
func (s *subtraction) compiler() string {
	for _, n := range s.all {
		if s.gone[n] != "" || !s.isCompiler(n) {
			continue
		}
		if p := s.owner[n]; p != nil {
			return s.whyStays(p)
		}
		if i := slices.IndexFunc(s.needed, func(x need) bool { return x.file == n }); i >= 0 {
			return s.needed[i].String()
		}
		if s.started[n.Name] {
			return "keep has " + n.path
		}
	}
	return ""
}

func (s *subtraction) whyStays(p *pkg) string {
	if s.stays[p] == nil {
		return cmp.Or(s.pinned[p], p.name+" is installed")
	}
	root := p
	for s.stays[root] != nil {
		root = s.stays[root]
	}
	return cmp.Or(s.pinned[root], root.name+" depends on "+p.name)
}

// subtract applies the rules from the weakest to the strongest: kinds, needs, remove and keep.
func (s *subtraction) subtract() {
	unwanted, removed := s.lookup(s.Remove.List...)
	s.gone, s.started, s.pinned = map[*node]string{}, map[string]bool{}, map[*pkg]string{}
	s.drop(removed, byRequest)
	needed := s.pinNeeded()
	kept := s.pinKept()
	s.stays = s.staying(unwanted)
	s.dropPlaces()
	s.dropPackages(unwanted)
	s.drop(needed, "")
	s.drop(s.linkedManuals(), "")
	s.drop(removed, byRequest)
	s.drop(kept, "")
	s.dropRemains()
}

// drop says why files go. Without a kind, they stay.
func (s *subtraction) drop(files []*node, kind string) {
	for _, n := range files {
		s.gone[n] = kind
	}
}

// pin keeps the package of a file.
func (s *subtraction) pin(n *node, why string) {
	if n.Mode.IsDir() || isManual(n) {
		return
	}
	s.started[n.Name] = s.started[n.Name] || isCommand(n)
	if p := s.owner[n]; p != nil {
		s.pinned[p] = cmp.Or(s.pinned[p], why)
	}
}

func isManual(n *node) bool {
	return strings.HasPrefix(n.path, "/usr/share/doc/") || strings.HasPrefix(n.path, "/usr/share/man/")
}

// pinNeeded returns the files that the app is seen to use.
func (s *subtraction) pinNeeded() (files []*node) {
	for _, x := range s.needed {
		// A link isn't a use of itself, and the links inside of a runtime or a cache aren't the app's.
		if x.by != nil && (s.gone[x.by] != "" || x.by == x.file || x.by.Link != "" && s.sameForeignDir(x.by, x.file)) {
			continue
		}
		s.pin(x.file, x.String())
		if isManual(x.file) || x.file.path == "/usr/share/doc" {
			files = slices.AppendSeq(files, x.file.below())
		}
		files = append(files, x.file)
	}
	return files
}

func (v *inventory) sameForeignDir(a, b *node) bool {
	return within(a, func(dir *node) bool {
		return (v.foreign[dir] || dir.Name == "pkgs") && strings.HasPrefix(b.path, dir.path+"/")
	})
}

// pinKept returns the files that the argument keep names.
func (s *subtraction) pinKept() (files []*node) {
	packages, named := s.lookup(s.Keep.List...)
	for _, p := range packages {
		s.pinned[p] = "keep has " + p.name
		files = append(files, s.files[p]...)
	}
	for _, top := range named {
		for _, n := range append(s.chain(top.path), top) {
			s.pin(n, "keep has "+top.path)
			files = append(files, n)
		}
	}
	return files
}

// staying returns the packages that stay. A package stays if one of these depends on it, even an unwanted one.
func (s *subtraction) staying(unwanted []*pkg) map[*pkg]*pkg {
	isNeedless := func(p *pkg) bool { return slices.Contains(s.without, s.kinds[p]) || slices.Contains(unwanted, p) }
	needs := func(p *pkg) []*pkg {
		return append(slices.DeleteFunc(slices.Clone(s.recommends[p]), isNeedless), s.depends[p]...)
	}
	brought := reachable(unwanted, needs)
	// People install libpq-dev to get libpq5, which a module then loads by its name.
	asked := reachable(s.where(func(p *pkg) bool { return !p.automatic }), func(p *pkg) []*pkg {
		if s.kinds[p] != headers || slices.Contains(unwanted, p) {
			return nil
		}
		return s.depends[p]
	})
	roots := s.where(func(p *pkg) bool {
		_, isAsked := asked[p]
		_, isBrought := brought[p]
		switch {
		case s.pinned[p] != "":
			return true
		case isNeedless(p):
			return false
		case isAsked || p.isBase() || p.isVital() || !slices.Contains(s.without, unneededPackages):
			return true
		}
		return !s.helps[p] && !isBrought || s.started["perl"] && matches(perlPackages, p.name)
	})
	return reachable(roots, needs)
}

func (v *inventory) where(is func(*pkg) bool) []*pkg {
	return slices.DeleteFunc(slices.Clone(v.packages.packages), func(p *pkg) bool { return !is(p) })
}

func (s *subtraction) goes(p *pkg) bool {
	_, stays := s.stays[p]
	return p != nil && !stays
}

func (s *subtraction) dropPlaces() {
	for _, row := range needlessPlaces {
		isRead := slices.ContainsFunc(row.readers, func(name string) bool { return s.started[name] })
		if isRead || !slices.Contains(s.without, row.kind) {
			continue
		}
		for _, top := range s.entries(s.expand(row.places)...) {
			for n := range top.below() {
				if !n.Mode.IsDir() && (row.only == nil || row.only(s, n)) || row.only == nil && isCacheDir(n, top) {
					s.gone[n] = row.kind
				}
			}
		}
	}
	for _, n := range s.all {
		if !s.keepsTimes && slices.Contains(s.without, caches) && s.isStale(n) {
			s.gone[n] = caches
		}
		isSettings := slices.Contains(startSettings, n.Name) && s.isOwn(n) // each project may have its own
		if slices.Contains(s.without, credentials) && isSettings && s.hasLogin(n) {
			s.gone[n] = credentials
		}
	}
}

// isCacheDir reports whether a tool makes a directory in its place again. apt expects those in /var.
func isCacheDir(n, place *node) bool { return n != place && !strings.HasPrefix(place.path, "/var/") }

// expand replaces ~ and $ in patterns. The working directory counts as a home.
func (s *subtraction) expand(patterns []string) (out []string) {
	prefixes := map[byte][]string{'$': s.environments, '~': append(s.glob("/home/*"), "/root", s.request.start.Workdir)}
	for _, pattern := range patterns {
		if path.IsAbs(pattern) {
			out = append(out, pattern)
		}
		for _, dir := range prefixes[pattern[0]] {
			out = append(out, literal.Replace(dir)+pattern[1:])
		}
	}
	return out
}

// dropPackages leaves the settings in /etc, as package managers do, and the names by which modules load libraries.
func (s *subtraction) dropPackages(unwanted []*pkg) {
	for _, p := range s.where(s.goes) {
		kind := unneededPackages
		if slices.Contains(unwanted, p) {
			kind = byRequest
		} else if slices.Contains(s.without, s.kinds[p]) {
			kind = s.kinds[p]
		}
		for _, n := range s.files[p] {
			if !strings.HasPrefix(n.path, "/etc/") && !(kind == headers && isLibrary(n)) && s.goes(s.owner[n]) {
				s.gone[n] = kind
			}
		}
		s.drop(s.recordsOf(p), kind)
	}
}

func (v *inventory) recordsOf(p *pkg) (files []*node) {
	if p.isConda() {
		return []*node{p.record}
	}
	for _, dir := range v.entries(dpkgInfo, dpkgRecords) {
		for _, n := range dir.children() {
			stem := strings.TrimSuffix(n.Name, path.Ext(n.Name))
			if n.Name == p.name || stem == p.name || stem == p.name+":"+p.arch {
				files = append(files, n)
			}
		}
	}
	return files
}

// linkedManuals returns the documentation that is linked from other directories.
func (s *subtraction) linkedManuals() (files []*node) {
	for _, n := range s.all {
		if n.Link == "" || s.gone[n] != "" || isManual(n) || isAlternative(n) {
			continue
		}
		if end := s.find(n.path); end != nil && isManual(end) {
			files = slices.AppendSeq(files, end.below())
		}
	}
	return files
}

// dropRemains drops the links that lost their target, and the directories of packages that lost all their files.
func (s *subtraction) dropRemains() {
	for _, n := range s.all {
		if n.Link == "" {
			continue
		}
		for _, step := range s.chain(n.path) {
			if !step.Mode.IsDir() {
				s.gone[n] = cmp.Or(s.gone[n], s.gone[step])
			}
		}
	}
	for _, n := range slices.Backward(s.all) {
		switch content := n.children(); {
		case slices.ContainsFunc(content, func(c *node) bool { return s.gone[c] == "" }):
			s.gone[n] = ""
		case len(content) > 0 && s.gone[n] == "" && isPackageDir(n):
			s.gone[n] = s.gone[content[0]]
		}
	}
}

func isPackageDir(n *node) bool {
	return matches([]string{"/usr/{include,lib,libexec,share,local/include}/*/**"}, n.path) ||
		isBytecodeDir(n) || within(n.parent, isEnvironment)
}

// selectRest takes what stays.
func (s *subtraction) selectRest() {
	s.warnOfEntries()
	s.warnOfBrokenPackages()
	s.archivesClasses = s.keepsTimes &&
		slices.ContainsFunc(s.all, func(n *node) bool { return minimal.IsClassArchive(n.path) })
	for _, n := range slices.Backward(s.all) {
		if s.gone[n] != "" {
			continue
		}
		c := cause{why: "part of the original", rank: named}
		if _, marked := s.taken[n]; !marked {
			s.mark(n, c.of(s.originIn(n)))
		}
		if n.parent != s.root {
			s.mark(n.parent, c.of(s.originOf(n)))
		}
	}
	s.rewriteDatabase()
	s.keepSettings()
	s.removed, _ = json.Marshal(s.reasonsOfGone()) // strings always can be
}

func (s *subtraction) originIn(n *node) origin {
	switch p := s.owner[n]; {
	case strings.HasPrefix(n.path, "/etc/"):
		return appFiles
	case p != nil && (p.name == "libc6" || p.name == "musl"):
		return cLibrary
	case within(n, func(dir *node) bool { return s.foreign[dir] }) && !strings.HasPrefix(n.path, "/root/"):
		return runtimeFiles
	case p != nil && !p.isConda(), n.Link != "" && isCommand(n) && s.isOwn(n):
		return runtimeFiles
	case !s.isOwn(n) && !strings.Contains(n.path, "/.git/"):
		return dependencies
	case isCommand(n) && n.object() != nil:
		return ownPrograms
	}
	return appFiles
}

// rewriteDatabase tells scanners which packages are left.
func (s *subtraction) rewriteDatabase() {
	database := s.find(cmp.Or(s.packages.apk, dpkgStatus))
	gone := s.where(s.goes)
	if database == nil || s.gone[database] != "" || len(gone) == 0 {
		return
	}
	left := slices.DeleteFunc(paragraphs(s.content(database)), func(paragraph string) bool {
		return slices.ContainsFunc(gone, func(p *pkg) bool { return p.paragraph == paragraph })
	})
	s.written[database.path] = generated{strings.Join(left, "\n") + "\n", "records of the packages"}
}

func (s *subtraction) reasonsOfGone() minimal.Reasons {
	whys := map[*node]string{}
	for _, n := range slices.Backward(s.all) {
		switch p := cmp.Or(s.owner[n], s.owner[s.find(n.path)]); {
		case s.gone[n] == "":
		case s.goes(p):
			whys[n] = s.gone[n] + minimal.OfPackage + p.name
		case len(n.children()) > 0: // a directory stands for most of its files
			whys[n] = whys[n.children()[0]]
		default:
			whys[n] = s.gone[n]
		}
	}
	reasons := minimal.Reasons{}
	for n, why := range whys {
		if why != whys[n.parent] {
			reasons[n.path] = why
		}
	}
	return reasons
}

// warnOfEntries names the entries of remove and keep that have no effect. The original may change under a block, so
// they aren't errors.
func (s *subtraction) warnOfEntries() {
	var installed []string
	for _, p := range s.packages.packages {
		installed = append(installed, p.name)
	}
	for _, names := range []Names{s.Remove, s.Keep} {
		for _, name := range names.List {
			packages, files := s.lookup(name)
			switch {
			case packages != nil || files != nil:
			case path.IsAbs(name):
				s.warnf(names.At, "Entry has no effect", "Nothing in %s matches %q.%s Correct or delete the entry.",
					s.stage.Name, name, s.suggest(path.Base(name), path.Dir(name)))
			default:
				s.warnf(names.At, "Entry has no effect", "The package %q isn't installed in %s.%s Name a package or an "+
					"absolute path, or delete the entry.", name, s.stage.Name, diag.DidYouMean(name, installed))
			}
		}
	}
	unwanted, _ := s.lookup(s.Remove.List...)
	for _, p := range slices.DeleteFunc(unwanted, s.goes) {
		s.warnf(s.Remove.At, "Package stays", "%s isn't removed, because %s. Remove that too, or delete the entry.",
			p.name, s.whyStays(p))
	}
	for _, x := range s.needed {
		if s.gone[x.file] == byRequest && s.gone[x.by] == "" && x.file.Mode.IsRegular() {
			s.warnf(s.Remove.At, "App may need a removed file", "remove covers %s, but %s. Add the file to keep, or "+
				"remove the file that uses it too.", x.file.path, x)
			break
		}
	}
}
