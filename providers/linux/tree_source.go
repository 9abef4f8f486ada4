package linux

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// mostEntries is the limit of a tree. Every plan asks each host about all of them.
const mostEntries = 20_000

// excludes are the paths in a tree that are neither copied nor removed.
type excludes struct {
	top      string // on the host
	patterns []string
}

const gitDir = ".git"

// neverCopied are in every tree's excludes: a repository's history, and the temporary files of a run.
var neverCopied = []string{gitDir, "*.clusterform-tmp-*"}

// has reports whether a pattern matches a path on the host, as in .gitignore. A nil list matches nothing.
func (x *excludes) has(p string, isDir bool) bool {
	return x != nil && slices.ContainsFunc(x.patterns, func(pattern string) bool {
		pattern, onlyDir := strings.CutSuffix(pattern, "/")
		name := path.Base(p)
		if strings.Contains(pattern, "/") {
			pattern, name = strings.TrimPrefix(pattern, "/"), strings.TrimPrefix(p, x.top+"/")
		}
		return (isDir || !onlyDir) && doublestar.MatchUnvalidated(pattern, name)
	})
}

// readTree reads the source of a block; nil if it has none.
func (b *directoryBlock) readTree(dir string) (t *Tree, ds diag.List) {
	switch {
	case !b.Source.Set && (b.Exclude.Set || b.FileMode.Set):
		return nil, diag.Errorf(cmp.Or(b.Exclude.At, b.FileMode.At), "Missing source",
			"exclude and file_mode are about the files of a source. Add source, or remove them.")
	case !b.Source.Set:
		return nil, nil
	case b.Source.V == "" || b.Path.V == "/":
		return nil, diag.Errorf(b.Source.At, "Invalid source",
			"A source must not be empty, and its path on the host must not be /. Name a directory for both.")
	}
	for _, p := range b.Exclude.V {
		if !doublestar.ValidatePattern(p) || strings.HasPrefix(p, "!") || slices.Contains(strings.Split(p, "/"), ".") {
			return nil, diag.Errorf(b.Exclude.At, "Invalid pattern", "%q isn't a pattern of paths, such as \"*.log\", "+
				"\"/uploads\" or \"docs/**/*.md\". A pattern can't begin with ! or ./.", p)
		}
	}
	t = &Tree{excludes: excludes{b.Path.V, slices.Concat(neverCopied, b.Exclude.V)}}
	if err := t.read(b, localPath(dir, b.Source.V)); err != nil {
		return nil, diag.Errorf(b.Source.At, "Source cannot be copied", "%s.", err)
	}
	if len(t.paths) == 0 && b.RemoveUnknown.V {
		return nil, diag.Errorf(b.Source.At, "Empty source", "%s has nothing to copy, so remove_unknown would empty "+
			"%s. Fill it first, or remove source if you mean that.", b.Source.V, b.Path.V)
	}
	for _, f := range t.files {
		ds = append(ds, providers.WarnOfPublishedKey(b.Source.At, string(f.Shown))...)
	}
	return t, ds
}

// read walks a directory of the workstation.
func (t *Tree) read(b *directoryBlock, top string) error {
	if st, err := os.Stat(top); err != nil {
		return fmt.Errorf("%w. It must be on this workstation; a relative path starts at the module's directory",
			unreadable(b.Source.V, err))
	} else if !st.IsDir() {
		return fmt.Errorf("%s isn't a directory. For one file, use a file block", b.Source.V)
	}
	var entries []fs.FileInfo
	// With the slash, the walk follows a source that is a link.
	err := filepath.WalkDir(top+"/", func(local string, e fs.DirEntry, err error) error {
		name, _ := filepath.Rel(top, local) // it is below top
		at := path.Join(b.Path.V, name)
		switch {
		case err != nil:
			return unreadable(path.Join(b.Source.V, name), err)
		case name == ".":
			return nil
		case t.excludes.has(at, e.IsDir()) && e.IsDir():
			return fs.SkipDir
		case t.excludes.has(at, false):
			return nil
		case !cleanPath(at) || !utf8.ValidString(at):
			return fmt.Errorf("%q has a line break in its name, or isn't UTF-8. Rename or exclude it", name)
		case len(t.paths) == mostEntries:
			return fmt.Errorf("%s has more than %d entries. Exclude some, or use an archive block", b.Source.V,
				mostEntries)
		}
		info, err := e.Info()
		t.paths, entries = append(t.paths, at), append(entries, info)
		return err
	})
	sum := sha256.New()
	for i := 0; i < len(entries) && err == nil; i++ {
		var what string
		name := strings.TrimPrefix(t.paths[i], b.Path.V+"/")
		what, err = t.add(b, t.paths[i], filepath.Join(top, name), entries[i].Mode())
		if err != nil {
			err = fmt.Errorf("%w. Exclude it if the hosts don't need it", unreadable(path.Join(b.Source.V, name), err))
		}
		fmt.Fprintf(sum, "%q %s\n", name, what)
	}
	t.Digest = fmt.Sprintf("%x", sum.Sum(nil))
	return err
}

// add adds an entry, and returns all that is declared of it as a text.
func (t *Tree) add(b *directoryBlock, at, local string, mode fs.FileMode) (string, error) {
	// A checkout is writable for others or not, depending on the umask of its workstation.
	bits := mode.Perm() &^ 0o022
	switch mode.Type() {
	case fs.ModeDir:
		d := Directory{Path: at, Mode: cmp.Or(Mode(b.Mode), bits), Owner: b.Owner.V, Group: b.Group.V, block: true}
		t.dirs = append(t.dirs, d)
		return octal(d.Mode), nil
	case fs.ModeSymlink:
		target, err := os.Readlink(local)
		t.links = append(t.links, Symlink{Path: at, Target: target})
		return fmt.Sprintf("%q", target), err
	case 0:
		f := File{Path: at, Mode: Mode(b.FileMode), Owner: b.Owner.V, Group: b.Group.V, executable: bits&0o100 != 0,
			block: true}
		if f.Mode == 0 && private(uint32(bits)) {
			f.Mode = bits
		}
		if err := f.readSource("", local, guess.FileInTree); err != nil {
			return "", errors.Unwrap(err)
		}
		if f.Unmarked == "" {
			f.Mode = cmp.Or(f.Mode, bits)
		}
		t.files = append(t.files, f)
		return fmt.Sprint(octal(f.Mode), f.executable, f.Source.Digest), nil
	}
	return "", errors.New("it is a device, socket or pipe")
}

var excludedPathGoes = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "`remove_unknown` or `remove_all` deletes a directory that has paths which `exclude` matches."}

// excludedBelow finds the excluded paths that go with a directory.
type excludedBelow struct {
	dir      string
	excludes *excludes
}

func (x excludedBelow) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	ask := steps.Output{Script: "find " + steps.Quote(x.dir) + ` -type d -exec printf '%s/\n' {} + -o -print`}
	f, _ := q.Ask(lane, ask)
	found, read := ask.In(f)
	found.Late = found.Late || !read
	return x.lost(found)
}

// lost judges the list of all paths in the directory. Those of directories end with a slash.
func (x excludedBelow) lost(found steps.OutputFact) []plan.Effect {
	const remedy = "Move these away first, or keep the directory."
	if found.Late || found.Status != 0 {
		return []plan.Effect{excludedPathGoes.On(x.dir, "its contents are unknown", remedy)}
	}
	lost := providers.Filter(strings.Split(found.String(), "\n"), func(line string) bool {
		return !strings.Contains(line, ".clusterform-tmp-") && x.excludes.has(strings.CutSuffix(line, "/"))
	})
	if len(lost) == 0 {
		return nil
	}
	slices.Sort(lost)
	return []plan.Effect{excludedPathGoes.On(x.dir, "with the excluded "+relative(x.dir, lost), remedy)}
}
