package steps

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// An operation with Backup keeps a copy of what it replaces, in a directory of its run below
// Paths.Backup. The ledger records the state that was replaced and names that directory. A copy
// is used only if it holds the recorded state.

// kept is the name that a path has in a directory of copies: readable, and short
// enough for any file system.
func kept(p string) string {
	name := strings.NewReplacer("%", "%25", "/", "%2F").Replace(strings.TrimPrefix(p, "/"))
	if len(name) <= 200 {
		return name
	}
	sum := sha256.Sum256([]byte(p))
	return name[:100] + "%" + hex.EncodeToString(sum[:16])
}

// keep renders a Backup of what is at a path.
func keep(p string, backup bool) string {
	if !backup {
		return ""
	}
	return fmt.Sprintf("cf_keep %s %s\n", word(p), word(kept(p)))
}

func (o Restore) script() (string, error) {
	script := "cf_restore " + word(o.Path) + " " + word(Kept{Path: o.Path, Dir: o.From}.Name())
	if o.Touch {
		script += " touch"
	}
	return script, checkPath(o.Path)
}

// dropCopies renders the removal of all copies outside these directories. It follows the write of
// the ledger, and its failure only costs space.
func dropCopies(dirs []string) string {
	switch {
	case len(dirs) == 0:
		return "\n" + `[ ! -e "$cf_backup" ] || rm -rf -- "$cf_backup" || :`
	case slices.Contains(dirs, ""):
		return ""
	}
	return "\n" + `[ ! -e "$cf_backup" ] || ( cf_sweep "$cf_backup"` + words(dirs) + " ) || :"
}

// Kept asks what a Backup keeps of a path in a directory of copies, and up to Content bytes of a
// file. With Tree, the path is a directory with an unpacked archive.
type Kept struct {
	Path, Dir string
	Content   int
	Tree      bool
}

func (q Kept) Key() string                      { return fmt.Sprintf("kept:%s:%d:%v", q.Name(), q.Content, q.Tree) }
func (q Kept) In(f plan.Facts) (KeptFact, bool) { return fact[KeptFact](q, f) }

// Name is the path of the copy below Paths.Backup.
func (q Kept) Name() string { return path.Join(q.Dir, kept(q.Path)) }

// KeptFact answers Kept. Nothing is kept where File is Absent and Absence is not
// noted.
type KeptFact struct {
	File    FileFact // the copy
	Absence bool     // nothing was at the path
	Tree    string   // the TreeState of the copy, if that was asked for
}

// files are the questions that answer Kept, for backups in a directory.
func (q Kept) files(dir string) []File {
	at := path.Join(dir, q.Name())
	out := []File{{Path: at, Digest: true, Content: q.Content}, {Path: at + ".absent"}}
	if q.Tree {
		out = append(out, File{Path: at + "/" + TreeMark, Digest: true})
	}
	return out
}

func (q Kept) answer(dir string, facts plan.Facts) KeptFact {
	files := q.files(dir)
	have, _ := files[0].In(facts)
	absent, _ := files[1].In(facts)
	out := KeptFact{File: have, Absence: absent.Kind != Absent}
	if q.Tree {
		out.Tree = TreeState(facts, files[0].Path)
	}
	return out
}

// PathAs is the record of a path in the state f.
func PathAs(p string, f FileFact) plan.ReplacedObject {
	t := plan.ReplacedObject{Kind: PathThing, ID: p, Was: FileState(f)}
	t.Digest = salted(t.Was, f)
	return t
}

// salted is the digest of a file for a ledger. The file may be a secret, so the time in its
// recorded state is hashed too: nobody can look up the digest, or find hosts with the same file.
func salted(state string, f FileFact) string {
	if f.Digest == "" {
		return ""
	}
	written, _, _ := strings.Cut(state, "/")
	sum := sha256.Sum256([]byte(written + "/" + f.Digest))
	return hex.EncodeToString(sum[:16])
}

// FileState tells two states of a path apart without reading its content. It is short, because
// ledgers have it for every file, and every plan reads them.
func FileState(f FileFact) string {
	meta := fmt.Sprintf("%o/%s:%s", f.Mode, f.Owner, f.Group)
	switch f.Kind {
	case Absent:
		return Gone
	case Regular:
		return fmt.Sprintf("%s/%d/%s", strconv.FormatInt(f.ModTime.UnixNano(), 36), f.Size, meta)
	case Dir:
		return "directory/0/" + meta
	case Symlink:
		return "link to " + f.Target
	}
	return string(f.Kind)
}

// ParseFileState reads what FileState told, except the time and the size. The Kind of a state that
// it doesn't understand is Other.
func ParseFileState(state string) FileFact {
	if target, link := strings.CutPrefix(state, "link to "); link {
		return FileFact{Kind: Symlink, Target: target}
	}
	parts := strings.SplitN(state, "/", 4)
	switch {
	case state == Gone:
		return FileFact{}
	case len(parts) < 4:
		return FileFact{Kind: Other}
	}
	mode, _ := strconv.ParseUint(parts[2], 8, 32) // FileState wrote it
	f := FileFact{Kind: Regular, Mode: uint32(mode)}
	if f.Owner, f.Group, _ = strings.Cut(parts[3], ":"); parts[0] == string(Dir) {
		f.Kind = Dir
	}
	return f
}

// Holds reports whether a file has the content that is recorded in t, whatever its mode and owner
// are. If the record has no digest, the file must have the recorded time and size.
func Holds(t plan.ReplacedObject, f FileFact) bool {
	was := ParseFileState(t.Was)
	switch {
	case f.Kind != was.Kind || f.Kind == Other:
		return false
	case f.Kind != Regular:
		return f.Target == was.Target
	case t.Digest != "":
		return salted(t.Was, f) == t.Digest
	}
	f.Mode, f.Owner, f.Group = was.Mode, was.Owner, was.Group
	return FileState(f) == t.Was
}
