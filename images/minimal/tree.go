package minimal

import (
	"archive/tar"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// The OCI image specification, "Representing Changes", marks what a layer
// deletes by files of these names.
const (
	whiteout = ".wh."
	opaque   = ".wh..wh..opq"
)

// content is the bytes of a regular file, shared by its hard links.
type content struct {
	size   int64
	sum    uint64  // tells contents of one size apart
	names  int     // names in the finished file system
	script string  // what follows "#!" on the first line; ends in CR when the line does
	elf    *object // when it is an ELF file
	text   []byte  // of the few files that kept names
	secret bool    // it has a private key or a password
	// software is what the file describes.
	software []Package
}

// node is a name in the file system as far as it was put together.
type node struct {
	name     string
	parent   *node
	children map[string]*node
	typ      byte  // a tar type
	mode     int64 // permissions with setuid, setgid and sticky
	uid, gid int
	link     string // of a symbolic link
	caps     string // the attribute with its file capabilities
	layer    int
	content  *content // of a regular file
}

func (n *node) path() string {
	if n.parent == nil {
		return "/"
	}
	return path.Join(n.parent.path(), n.name)
}

// hidden is a file of a lower layer that is not seen any more.
type hidden struct {
	path      string
	layer, by int
	size      int64
	how       how
	secret    bool
}

type how int

const (
	deleted how = iota
	replaced
	repeated // replaced by the same bytes, with another owner, mode or time
)

func (h how) rule() string { return []string{"deleted-later", "replaced-later", "repeated"}[h] }

// tree is the file system of an image and how it came to be.
type tree struct {
	root   *node
	config v1.ConfigFile
	layers []Layer
	hidden []hidden
	ignore []string // as in Options
}

func read(ctx context.Context, img v1.Image, base int, memory Memory) (*tree, error) {
	config, err := img.ConfigFile()
	if err != nil {
		return nil, fmt.Errorf("reading the configuration of the image: %w", err)
	}
	layers, err := img.Layers()
	if err != nil {
		return nil, fmt.Errorf("reading the layers of the image: %w", err)
	}
	t := &tree{root: &node{typ: tar.TypeDir, mode: 0o755, children: map[string]*node{}}, config: *config}
	made := createdBy(config.History)
	if base == 0 {
		base = below(config.History)
	}
	members, err := membersOfAll(ctx, layers, memory)
	if err != nil {
		return nil, err
	}
	for i, l := range layers {
		about := Layer{Number: i + 1, Base: i < base}
		if i < len(made) {
			about.CreatedBy = made[i]
		}
		// The digest comes from the configuration, because the layer would have to be unpacked to
		// get it.
		if i < len(config.RootFS.DiffIDs) {
			about.DiffID = config.RootFS.DiffIDs[i].String()
		}
		id, err := l.Digest()
		if err == nil {
			about.Digest = id.String()
			about.Compressed, err = l.Size()
		}
		if err == nil {
			err = t.add(members[i], &about)
		}
		if err != nil {
			return nil, fmt.Errorf("layer %d of the image: %w", i+1, err)
		}
		t.layers = append(t.layers, about)
	}
	for _, h := range t.hidden {
		t.layers[h.layer-1].Hidden += h.size
	}
	return t, nil
}

// createdBy lists the steps that made layers, lowest first.
func createdBy(history []v1.History) []string {
	var out []string
	for _, h := range history {
		if !h.EmptyLayer {
			out = append(out, h.CreatedBy)
		}
	}
	return out
}

// ours is the comment in the history of images that package images makes.
const ours = "clusterform"

// below counts the layers under the first one that is ours; none where no layer is.
func below(history []v1.History) int {
	n := 0
	for _, h := range history {
		switch {
		case h.Comment == ours:
			return n
		case !h.EmptyLayer:
			n++
		}
	}
	return 0
}

// add puts a layer on top.
func (t *tree) add(members []member, about *Layer) error {
	for _, e := range members {
		about.Files++
		if err := t.entry(e, about); err != nil {
			return fmt.Errorf("%s: %w", e.Name, err)
		}
	}
	return nil
}

func (t *tree) entry(e member, about *Layer) error {
	if e.Name == "/" {
		t.root.mode, t.root.uid, t.root.gid, t.root.layer = e.Mode, e.UID, e.GID, about.Number
		return nil
	}
	dir, name := path.Split(e.Name)
	parent := t.makeDir(dir, about.Number)
	if name == opaque {
		for _, k := range sortedNames(parent) {
			t.remove(parent.children[k], about.Number, deleted)
		}
		return nil
	}
	if gone, ok := strings.CutPrefix(name, whiteout); ok {
		if n := parent.children[gone]; n != nil {
			t.remove(n, about.Number, deleted)
		}
		return nil
	}
	n := &node{name: name, parent: parent, typ: e.Type, mode: e.Mode, uid: e.UID, gid: e.GID, caps: e.Caps, layer: about.Number}
	switch e.Type {
	case tar.TypeSymlink:
		n.link = e.Link
	case tar.TypeLink:
		target, _ := t.lookup(path.Clean("/"+e.Link), false)
		if target == nil || target.content == nil {
			return fmt.Errorf("is a hard link to %s, which is not a file of this image", e.Link)
		}
		n.typ, n.content = tar.TypeReg, target.content
		n.mode, n.uid, n.gid, n.caps = target.mode, target.uid, target.gid, target.caps
	case tar.TypeReg:
		n.content = e.content()
		about.Size += n.content.size
	}
	t.put(n)
	return nil
}

// put adds a node at its place, and hides what was there before.
func (t *tree) put(n *node) {
	old := n.parent.children[n.name]
	if n.content != nil {
		n.content.names++
	}
	switch {
	case old == nil:
	case old.typ == tar.TypeDir && n.typ == tar.TypeDir:
		old.mode, old.uid, old.gid, old.layer = n.mode, n.uid, n.gid, n.layer
		return
	case old.content != nil && n.content != nil && old.content != n.content && old.content.size == n.content.size && old.content.sum == n.content.sum:
		t.remove(old, n.layer, repeated)
	default:
		t.remove(old, n.layer, replaced)
	}
	if n.typ == tar.TypeDir {
		n.children = map[string]*node{}
	}
	n.parent.children[n.name] = n
}

// remove removes a node and everything below it, for a layer. It keeps what the same layer added,
// because whiteouts apply only to lower layers.
func (t *tree) remove(n *node, by int, how how) {
	if n.layer == by && how == deleted && n.typ != tar.TypeDir {
		return
	}
	for _, k := range sortedNames(n) {
		t.remove(n.children[k], by, how)
	}
	if len(n.children) > 0 || n.layer == by && how == deleted {
		return
	}
	delete(n.parent.children, n.name)
	if n.content == nil {
		return
	}
	if n.content.names--; n.content.names == 0 && n.layer != by {
		t.hidden = append(t.hidden, hidden{path: n.path(), layer: n.layer, by: by, size: n.content.size, how: how,
			secret: n.content.secret})
	}
}

// makeDir returns the directory at a path, following links as a runtime does when it unpacks a
// layer. It creates directories that no layer contains.
func (t *tree) makeDir(p string, layer int) *node {
	at := t.root
	for _, part := range split(p) {
		next := at.children[part]
		if next != nil && next.typ == tar.TypeSymlink {
			next, _ = t.lookup(next.path(), true)
		}
		if next == nil || next.children == nil {
			next = &node{name: part, parent: at, typ: tar.TypeDir, mode: 0o755, layer: layer}
			t.put(next)
		}
		at = next
	}
	return at
}

// lookup finds what a path leads to, links followed inside of the image only;
// the last link too when it is asked for. It returns nil, with the path that was
// looked for last, when there is nothing.
func (t *tree) lookup(p string, last bool) (*node, string) {
	at, rest := t.root, split(p)
	for hops := 0; len(rest) > 0; {
		part := rest[0]
		rest = rest[1:]
		if part == ".." {
			if at.parent != nil {
				at = at.parent
			}
			continue
		}
		next := at.children[part]
		if next == nil {
			return nil, path.Join(at.path(), part, path.Join(rest...))
		}
		if next.typ != tar.TypeSymlink || len(rest) == 0 && !last {
			at = next
			continue
		}
		if hops++; hops > 40 {
			return nil, next.path()
		}
		if strings.HasPrefix(next.link, "/") {
			at = t.root
		}
		rest = slices.Concat(split(next.link), rest)
	}
	return at, at.path()
}

// split takes a path apart; ".." stays, since what it means depends on links.
func split(p string) []string {
	return slices.DeleteFunc(strings.Split(p, "/"), func(s string) bool { return s == "" || s == "." })
}

// walk visits every name below a node in order.
func (n *node) walk(visit func(p string, n *node)) { n.walkFrom(n.path(), visit) }

func (n *node) walkFrom(at string, visit func(p string, n *node)) {
	for _, k := range sortedNames(n) {
		child := n.children[k]
		p := path.Join(at, k)
		visit(p, child)
		child.walkFrom(p, visit)
	}
}

func sortedNames(n *node) []string { return slices.Sorted(maps.Keys(n.children)) }

// text returns the content of a file that is in keeps, nil if the image lacks it.
func (t *tree) text(file string) []byte {
	n, _ := t.lookup(file, true)
	if n == nil || n.content == nil {
		return nil
	}
	return n.content.text
}
