package take

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/minimal"
)

// This file turns a trace into lines of a shrink block.

// Outcome is what the default shrink block makes of an image.
type Outcome struct {
	Original, Small Contents `json:"-"`
	// Keep is what the probes have used, and would otherwise go.
	Keep    []string `json:"keep,omitempty"`
	Removed []Saving `json:"removed,omitempty"` // by kind
	// Credentials are the removed files of that kind.
	Credentials []string `json:"removed_credentials,omitempty"`
	// Notes say why something needless stays.
	Notes []string `json:"notes,omitempty"`
	// Proposals are entries for remove that no probe has used, largest first.
	Proposals []Saving `json:"proposals,omitempty"`
	// Advice says what the result risks, and what would save more.
	Advice []string `json:"advice,omitempty"`
}

// Saving is a kind, a package or a path, with the bytes that go with it.
type Saving struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
	// After are the proposed packages that depend on this one.
	After []string `json:"after,omitempty"`
}

func largestFirst(a, b Saving) int {
	return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.Name, b.Name))
}

// Subtract applies the default shrink block. It only makes proposals if there are accesses.
func (o Original) Subtract() (*Outcome, error) {
	request := &Request{Shrink: &Removal{Without: Names{List: Kinds()}}, start: o.Start}
	s := newSubtraction(newSelection(request, o.Stage, Target{User: o.User}))
	out := &Outcome{}
	used := s.usedFiles(o.Accesses)
	if used != nil {
		s.keepAll(used)
		out.Proposals = s.proposePackages(used)
		for _, p := range out.Proposals {
			s.Remove.List = append(s.Remove.List, p.Name)
		}
		s.decide()
		s.keepAll(used)
		out.Proposals = append(out.Proposals, s.proposePaths(used)...)
		slices.SortFunc(out.Proposals, largestFirst)
		s.Remove.List = nil
		s.decide()
	}
	s.describe(out)
	out.Advice = s.advice(out, used)
	return out, s.err
}

func (s *subtraction) describe(out *Outcome) {
	out.Keep = slices.Sorted(slices.Values(s.Keep.List))
	sizes := map[string]int64{}
	for _, n := range s.all {
		out.Original.Size += n.bytes()
		sizes[s.gone[n]] += n.bytes()
		if s.gone[n] == credentials {
			out.Credentials = append(out.Credentials, n.path)
		}
	}
	out.Small.Size = sizes[""]
	for _, kind := range Kinds() {
		if sizes[kind] > 0 {
			out.Removed = append(out.Removed, Saving{Name: kind, Size: sizes[kind]})
		}
	}
	slices.SortFunc(out.Removed, largestFirst)
	out.Original.Packages = namesOf(s.packages.packages)
	out.Small.Packages = namesOf(slices.Collect(maps.Keys(s.stays)))
	if s.compiles != "" {
		out.Notes = append(out.Notes, "build tools, headers and static libraries, because "+s.compiles)
	}
	for _, p := range s.packages.packages {
		if slices.Contains(s.without, s.kinds[p]) && s.pinned[p] != "" {
			out.Notes = append(out.Notes, p.name+", because "+s.pinned[p])
		}
	}
	if len(s.packages.packages) == 0 {
		out.Notes = append(out.Notes, "all packages, because the image has no records of dpkg, apk or conda")
	}
}

func namesOf(packages []*pkg) (names []string) {
	for _, p := range packages {
		names = append(names, p.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// usedFiles returns the accessed files in the order of their use, with the links on their way. It adds the loaders
// and interpreters, which the kernel opens.
func (s *selection) usedFiles(accesses []Access) (used []*node) {
	for _, x := range accesses {
		n := s.find(x.Path)
		if n == nil || within(n, isBytecodeDir) {
			continue
		}
		used = append(used, s.chain(x.Path)...)
		if x.Use != Executes {
			continue
		}
		for _, name := range s.interpreters(n) {
			used = append(used, s.chain(s.which(name))...)
		}
		if o := used[len(used)-1].object(); o != nil {
			used = append(used, s.chain(o.interp)...)
		}
	}
	return used
}

// keepAll adds to Keep until none of the files goes. Programs come first, because they bring other files.
func (s *subtraction) keepAll(files []*node) {
	for _, n := range files {
		switch p := s.owner[n]; {
		case s.gone[n] == "" || isManual(n):
		case s.goes(p):
			s.Keep.List = append(s.Keep.List, p.name)
			s.decide()
		case isCommand(n) && n.Link == "":
			s.Keep.List = append(s.Keep.List, literal.Replace(n.path))
			s.decide()
		}
	}
	byDir := map[string][]string{}
	for _, n := range files {
		if s.gone[n] != "" && !n.Mode.IsDir() {
			dir := literal.Replace(s.place(n).path)
			byDir[dir] = appendOnce(byDir[dir], literal.Replace(n.path))
		}
	}
	const few = 5
	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		if len(byDir[dir]) > few {
			byDir[dir] = []string{commonDir(byDir[dir])}
		}
		s.Keep.List = append(s.Keep.List, byDir[dir]...)
	}
	s.decide()
}

func commonDir(files []string) string {
	dir := path.Dir(files[0])
	for _, file := range files {
		for dir != "/" && !strings.HasPrefix(file, dir+"/") {
			dir = path.Dir(dir)
		}
	}
	return dir
}

// Keep returns what a shrink block must add to keep, for the accessed files that its image lacks.
func (l Lacks) Keep(r *Request, user string) ([]string, error) {
	original, image := newSelection(r, l.Stage, Target{User: user}), newTree(l.Image)
	lacking := slices.DeleteFunc(original.usedFiles(l.Accesses), func(n *node) bool {
		return n.Mode.IsDir() || image.entry(n.path) != nil
	})
	if len(lacking) == 0 {
		return nil, cmp.Or(original.err, image.err)
	}
	s := newSubtraction(original)
	s.Keep.List = slices.Clone(s.Keep.List)
	s.keepAll(lacking)
	return s.Keep.List[len(r.Shrink.Keep.List):], cmp.Or(s.err, image.err)
}

// smallestProposal is the size from which a line is worth reading.
const smallestProposal = 1_000_000

// Probes have no network and one time zone, and don't scan the image. So they say nothing about these.
var (
	vitalPackages = []string{"{,conda/}{ca-certificates*,tzdata}", "netbase", "base-{files,passwd}", "libc-bin",
		"libnss-*", "alpine-{baselayout*,release}", "busybox*", "dash"}
	vitalPlaces = []string{"/etc", "/var/lib/dpkg", "/{,usr/}lib/apk", "/.clusterform",
		"/usr/share/{doc,licenses,common-licenses,ca-certificates,zoneinfo}"}
)

func (p *pkg) isVital() bool { return matches(vitalPackages, p.name) }

// proposePackages returns unused packages. The size of each includes the packages that then become unneeded.
func (s *subtraction) proposePackages(used []*node) (out []Saving) {
	for _, n := range used {
		if !strings.HasPrefix(n.path, "/etc/") { // these files stay without their package
			s.pin(n, "a probe uses it")
		}
	}
	sizes := map[*pkg]int64{}
	for n, p := range s.owner {
		if s.gone[n] == "" {
			sizes[p] += n.bytes()
		}
	}
	left := func(unwanted []*pkg) (size int64) {
		for p := range s.staying(unwanted) {
			size += sizes[p]
		}
		return size
	}
	// Small packages only get a line if they hold large ones.
	lines := s.unusedPackages()
	for i := range slices.Backward(lines) {
		if others := slices.Delete(slices.Clone(lines), i, i+1); left(others)-left(lines) < smallestProposal {
			lines = others
		}
	}
	for i, p := range lines {
		holders := slices.DeleteFunc(slices.Clone(lines[:i]), func(other *pkg) bool {
			return reachable([]*pkg{other}, s.dependenciesOf)[p] == nil
		})
		out = append(out, Saving{Name: p.name, Size: left(lines[:i]) - left(lines[:i+1]), After: namesOf(holders)})
	}
	return out
}

// unusedPackages returns those that can go, each before its dependencies.
func (s *subtraction) unusedPackages() []*pkg {
	held := reachable(s.where(func(p *pkg) bool { return s.pinned[p] != "" || p.isVital() }), s.dependenciesOf)
	depth := map[*pkg]int{}
	unused := s.where(func(p *pkg) bool {
		_, isHeld := held[p]
		depth[p] = len(reachable([]*pkg{p}, s.dependenciesOf))
		return !isHeld && !s.goes(p)
	})
	slices.SortStableFunc(unused, func(a, b *pkg) int { return cmp.Compare(depth[b], depth[a]) })
	return unused
}

// proposePaths returns the largest directories and files of which nothing is used. A package that stays, stays whole:
// another one may come to depend on it.
func (s *subtraction) proposePaths(used []*node) (out []Saving) {
	busy, sizes := map[*node]bool{s.root: true}, map[*node]int64{}
	packaged := slices.DeleteFunc(slices.Collect(maps.Keys(s.owner)), func(n *node) bool { return s.gone[n] != "" })
	for _, n := range slices.Concat(used, packaged, s.pinNeeded(), s.pinKept(), s.entries(vitalPlaces...)) {
		for ; !busy[n]; n = n.parent {
			busy[n] = true
		}
	}
	for _, n := range slices.Backward(s.all) {
		if s.gone[n] == "" {
			sizes[n] += n.bytes()
			sizes[n.parent] += sizes[n]
		}
	}
	vital := slices.Concat(vitalPlaces, s.request.start.Paths, []string{"/**/{conda-meta,*.dist-info,legal}"})
	for _, n := range s.all {
		switch {
		case busy[n] || !busy[n.parent] || sizes[n] < smallestProposal || minimal.Covers(vital, n.path):
		case n.Mode.IsDir() && (s.isShared(n) || isInstallDir(n)): // the original may gain files there
			busy[n] = true
		case matches(libraryNames, n.path): // or a program that links this
		case isBytecodeDir(n): // Python reads it in place of the sources that stay
		default:
			out = append(out, Saving{Name: literal.Replace(n.path), Size: sizes[n]})
		}
	}
	return out
}
