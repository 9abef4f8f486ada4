package take

import (
	"crypto/sha256"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bmatcuk/doublestar/v4"
	"golang.org/x/sync/errgroup"
)

// Files reads the file system of a stage. Paths are absolute and contain no links. Calls may run at
// the same time.
type Files interface {
	List(dir string) ([]Entry, error)
	// Read returns a part of a regular file, which doesn't reach beyond its end.
	Read(file string, offset, length int64) ([]byte, error)
}

// Entry is a name in a directory.
type Entry struct {
	Name     string
	Mode     fs.FileMode
	Size     int64
	UID, GID int
	Link     string // the target of a symbolic link
	Alias    bool   // a hard link to another entry of the directory
}

// node is an entry at its place. Directories and ELF headers are read once, on demand.
type node struct {
	Entry
	path     string
	parent   *node
	children func() []*node // sorted by name
	object   func() *object // nil if it isn't an ELF program or library
}

// tree is the file system of a stage. After a request fails, files look empty: check err before
// you trust a result.
type tree struct {
	files Files // nil is an empty file system
	root  *node

	mu  sync.Mutex
	err error
}

func newTree(files Files) *tree {
	t := &tree{files: files}
	t.root = t.newNode(nil, "/", Entry{Mode: fs.ModeDir | 0o755})
	return t
}

func (t *tree) newNode(parent *node, at string, e Entry) *node {
	n := &node{Entry: e, path: at, parent: parent}
	n.children = sync.OnceValue(func() []*node { return t.list(n) })
	n.object = sync.OnceValue(func() *object { return t.readObject(n) })
	return n
}

// failed keeps the first error, and reports whether there is one.
func (t *tree) failed(err error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.err = err
	}
	return t.err != nil
}

func (t *tree) list(dir *node) []*node {
	if t.files == nil || !dir.Mode.IsDir() || t.failed(nil) {
		return nil
	}
	entries, err := t.files.List(dir.path)
	if t.failed(err) {
		return nil
	}
	out := make([]*node, len(entries))
	for i, e := range entries {
		out[i] = t.newNode(dir, path.Join(dir.path, e.Name), e)
	}
	slices.SortFunc(out, func(a, b *node) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// part returns up to length bytes of a regular file; n may be nil.
func (t *tree) part(n *node, offset, length int64) []byte {
	if n == nil || !n.Mode.IsRegular() || offset < 0 || length <= 0 || offset >= n.Size || t.failed(nil) {
		return nil
	}
	data, err := t.files.Read(n.path, offset, min(length, n.Size-offset))
	t.failed(err)
	return data
}

// content returns a whole file, "" if n is nil.
func (t *tree) content(n *node) string {
	if n == nil {
		return ""
	}
	return string(t.part(n, 0, n.Size))
}

// partSize limits one reading of a library, which can be large.
const partSize = 4 << 20

// contains reports whether a file has a text in it.
func (t *tree) contains(n *node, text string) bool {
	for offset := int64(0); n != nil && offset < n.Size; offset += partSize - int64(len(text)) {
		if strings.Contains(string(t.part(n, offset, partSize)), text) {
			return true
		}
	}
	return false
}

func (t *tree) digest(n *node) string {
	sum := sha256.New()
	for offset := int64(0); offset < n.Size; offset += partSize {
		sum.Write(t.part(n, offset, partSize))
	}
	return string(sum.Sum(nil))
}

// text returns the file at a path, "" if there is none.
func (t *tree) text(file string) string { return t.content(t.find(file)) }

func (n *node) child(name string) *node {
	list := n.children()
	i, found := slices.BinarySearchFunc(list, name, func(c *node, name string) int { return strings.Compare(c.Name, name) })
	if !found {
		return nil
	}
	return list[i]
}

// mostLinks is the limit of Linux for the links in one path.
const mostLinks = 40

// resolve follows a path as the kernel does. It returns what the path leads to, nil if nothing,
// and what else must exist for that: links, and directories that ".." leaves.
func (t *tree) resolve(file string) (end *node, way []*node) {
	at, rest := t.root, strings.Split(file, "/")
	for links := 0; len(rest) > 0; {
		name := rest[0]
		rest = rest[1:]
		if name == "" || name == "." || name == ".." && at == t.root {
			continue
		}
		if name == ".." {
			at, way = at.parent, append(way, at)
			continue
		}
		next := at.child(name)
		if next == nil || links > mostLinks {
			return nil, way
		}
		if next.Link == "" {
			at = next
			continue
		}
		links++
		way = append(way, next)
		rest = append(strings.Split(next.Link, "/"), rest...)
		if path.IsAbs(next.Link) {
			at = t.root
		}
	}
	return at, way
}

// find returns what a path leads to, nil if nothing.
func (t *tree) find(file string) *node {
	n, _ := t.resolve(file)
	return n
}

// entry is find without following a link at the end.
func (t *tree) entry(file string) *node {
	dir := t.find(path.Dir(file))
	if dir == nil {
		return nil
	}
	return dir.child(path.Base(file))
}

// glob returns the existing paths that match a pattern, sorted. They may lead through links.
func (t *tree) glob(pattern string) []string {
	// A valid pattern and globFS cause no errors.
	found, _ := doublestar.Glob(globFS{t}, strings.TrimPrefix(path.Clean(pattern), "/"), globOptions(pattern)...)
	for i := range found {
		found[i] = "/" + found[i]
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// globOptions keeps ** from following links, which can form cycles.
func globOptions(pattern string) []doublestar.GlobOption {
	if strings.Contains(pattern, "**") {
		return []doublestar.GlobOption{doublestar.WithNoFollow()}
	}
	return nil
}

// inParallel calls read for each node. It hides the round trips to a distant builder.
func inParallel(nodes []*node, read func(i int, n *node)) {
	var g errgroup.Group
	g.SetLimit(16)
	for i, n := range nodes {
		g.Go(func() error {
			read(i, n)
			return nil
		})
	}
	_ = g.Wait() // the tree keeps errors
}

// globFS is as much of a tree as doublestar asks for.
type globFS struct{ t *tree }

func (globFS) Open(string) (fs.File, error) { return nil, fs.ErrInvalid }

func (g globFS) Stat(name string) (fs.FileInfo, error) {
	n := g.t.find(name)
	if n == nil {
		return nil, fs.ErrNotExist
	}
	return info{n: n}, nil
}

func (g globFS) ReadDir(name string) ([]fs.DirEntry, error) {
	dir := g.t.find(name)
	if dir == nil {
		return nil, fs.ErrNotExist
	}
	var out []fs.DirEntry
	for _, n := range dir.children() {
		out = append(out, fs.FileInfoToDirEntry(info{n: n}))
	}
	return out, nil
}

type info struct{ n *node }

func (i info) Name() string       { return i.n.Name }
func (i info) Size() int64        { return i.n.Size }
func (i info) Mode() fs.FileMode  { return i.n.Mode }
func (i info) IsDir() bool        { return i.n.Mode.IsDir() }
func (i info) ModTime() time.Time { return time.Time{} }
func (i info) Sys() any           { return nil }

// Literal returns the pattern that matches only a path.
func Literal(file string) string { return literal.Replace(file) }
