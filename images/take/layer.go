package take

import (
	"cmp"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// Layer is the result of a step.
type Layer struct {
	// Parts are its files by origin, from the bottom. Each becomes a layer of the image.
	Parts []Part
	// Path and LibraryPath are directories that the target needs in PATH and LD_LIBRARY_PATH.
	Path, LibraryPath []string
	// User is for an image that has none; "" leaves it.
	User     string
	Warnings diag.List
	// Env are variables for the target, as NAME=VALUE.
	Env []string
	// Defaults are those that it gets unless it has them.
	Defaults []string
	// Omitted is set for a step that keeps the configuration.
	Omitted []Omission
}

// Part is the files of one origin.
type Part struct {
	Origin string // such as "runtime"
	// Actions make its files, beginning with an empty file system.
	Actions []Action
	// KeepsTimes is set for files of the app, from whose times web servers derive ETags, and for those of a
	// shrunk image, whose bytecode records them. Other parts get one fixed time, so that equal files give equal
	// digests.
	KeepsTimes bool
	// HasBytecode says that Python's compiled modules must learn that fixed time.
	HasBytecode bool
}

// Kind says what an action does.
type Kind string

const (
	Copy     Kind = "copy"   // a file, link or directory of the stage, to the same path
	Remove   Kind = "remove" // a part of a copied directory
	MakeDir  Kind = "mkdir"
	MakeTemp Kind = "mktemp" // a directory that all users can write to
	Write    Kind = "write"  // a file, with its missing parents
)

// Action is one change of a file system.
type Action struct {
	Kind     Kind
	Path     string
	To       string      // of a Copy to another path
	Age      int         // of a Copy: how many steps of Stage.Written leave its files alone
	Mode     fs.FileMode // as chmod takes it; of MakeDir, as are UID and GID
	UID, GID int
	Content  []byte // of Write
}

// generated is a file that the stage doesn't have.
type generated struct{ content, why string }

// write adds a generated file, unless the target has it.
func (s *selection) write(file, content, why string) {
	if dir := s.reach(path.Dir(file), cause{why: why, rank: data}); dir != nil {
		file = path.Join(dir.path, path.Base(file))
	}
	if s.target.text(file) != content && !s.excluded(file) {
		s.written[file] = generated{content, why}
	}
}

// sorted returns the taken files in the order of their paths.
func (s *selection) sorted() []*node {
	return slices.SortedFunc(maps.Keys(s.taken), func(a, b *node) int { return strings.Compare(a.path, b.path) })
}

// reconcile drops the files that the target has already, and reports those that conflict with it.
func (s *selection) reconcile() {
	if s.target.files == nil {
		return
	}
	s.unmerge()
	for _, n := range s.sorted() {
		c := s.taken[n]
		for dir := n.parent; dir != s.root; dir = dir.parent {
			if there := s.target.entry(dir.path); there != nil && !there.Mode.IsDir() {
				s.conflict(dir, there)
			}
		}
		there := s.target.entry(cmp.Or(s.moved[n], n.path))
		switch {
		case there == nil:
		case n.parent == s.root && s.isSplit(n.Name) && len(s.moved) > 0:
			delete(s.taken, n)
		case there.Mode.IsDir() != n.Mode.IsDir():
			s.conflict(n, there)
		case n.Mode.IsDir():
		case n.Link != "" && n.Link == there.Link:
			delete(s.taken, n)
		case c.rank == named:
		case c.rank == data && !s.queued[n], s.same(n, there):
			delete(s.taken, n)
		default:
			s.errorf(s.request.At, "Conflicting file", "This stage has another %s than %s (%s). Mixing two releases "+
				"can break both programs. Begin both stages with the same image, or add the file to exclude to keep this stage's.",
				n.path, s.stage.Name, c.why)
		}
	}
}

// isSplit reports whether the stage has a link such as /lib into /usr, where the target has a directory.
func (s *selection) isSplit(name string) bool {
	there := s.target.root.child(name)
	return s.mergedUsr(name) && there != nil && there.Mode.IsDir()
}

// unmerge moves files to where their packages list them, for a target that consists of unpacked packages, as
// distroless does.
func (s *selection) unmerge() {
	s.moved = map[*node]string{}
	for _, p := range s.packages.packages {
		for _, file := range p.files {
			top, _, isBelow := strings.Cut(file[1:], "/")
			if !isBelow || !s.isSplit(top) {
				continue
			}
			if n := s.entry(file); n != nil && !n.Mode.IsDir() {
				s.moved[n] = file
			}
		}
	}
}

// same compares a file of the stage with one of the target.
func (s *selection) same(n, there *node) bool {
	return n.Link == there.Link && n.Size == there.Size && s.digest(n) == s.target.digest(there)
}

func (s *selection) conflict(n, there *node) {
	kind := func(n *node) string {
		switch {
		case n.Link != "":
			return "a link to " + n.Link
		case n.Mode.IsDir():
			return "a directory"
		}
		return "a file"
	}
	s.errorf(s.request.At, "Conflicting file", "%s is %s in %s, but %s in this stage. Move the take step before the "+
		"step that creates it, or begin both stages with the same image.", n.path, kind(n), s.stage.Name, kind(there))
}

// chmodBits returns the mode of a directory as a number for chmod.
func chmodBits(mode fs.FileMode) fs.FileMode {
	bits := mode.Perm()
	if mode&fs.ModeSetgid != 0 {
		bits |= 0o2000
	}
	if mode&fs.ModeSticky != 0 {
		bits |= 0o1000
	}
	return bits
}
