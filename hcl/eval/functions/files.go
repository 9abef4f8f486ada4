package functions

import (
	"cmp"
	stdcontext "context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/gocty"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/images/commit"
	"github.com/clusterform/clusterform/plan/limits"
)

// Files remembers the files that functions read: each is read once, so that a
// file that changes meanwhile has one content in all places, and its digest is
// part of the digest of the configuration.
type Files struct {
	content   map[string]content
	templates map[string]hcl.Expression
	commits   map[string]gitCommit
	seen      map[string]string // by what was asked
}

type content struct {
	bytes []byte
	err   error
}

// FileRead is one file, or question about files, and the digest of the answer.
type FileRead struct{ Path, Digest string }

// NewFiles returns an empty memory.
func NewFiles() *Files {
	return &Files{content: map[string]content{}, templates: map[string]hcl.Expression{}, commits: map[string]gitCommit{}, seen: map[string]string{}}
}

// Read lists what was read so far, in order of path.
func (f *Files) Read() []FileRead {
	out := make([]FileRead, 0, len(f.seen))
	for _, p := range slices.Sorted(maps.Keys(f.seen)) {
		out = append(out, FileRead{p, f.seen[p]})
	}
	return out
}

// Content returns that of a file in Read, nil if only its digest or its existence was asked for.
func (f *Files) Content(path string) []byte { return f.content[location{path: path}.key()].bytes }

func (f *Files) remember(path string, b []byte) {
	sum := sha256.Sum256(b)
	f.seen[path] = hex.EncodeToString(sum[:])
}

// path is where a path as written points to, and whether it is within FS.
func (e Env) path(p string) (string, bool, error) {
	p, err := e.expand(p)
	if err != nil {
		return "", false, err
	}
	if filepath.IsAbs(p) {
		return filepath.Clean(p), false, nil
	}
	if e.FS != nil {
		return filepath.ToSlash(filepath.Clean(p)), true, nil
	}
	return filepath.Join(e.Dir, p), false, nil
}

// expand replaces a leading ~.
func (e Env) expand(p string) (string, error) {
	if p != "~" && !strings.HasPrefix(p, "~/") {
		return p, nil
	}
	if e.Home == "" {
		return "", fmt.Errorf("~ can't be expanded: there is no home directory")
	}
	return filepath.Join(e.Home, p[1:]), nil
}

// largestFile is above guard.MostText, because an argument may take the content of a file as it is.
const largestFile = 256 << 20

// location is a file that a function names.
type location struct {
	fsys fs.FS // nil for a path of this machine
	path string
}

func (e Env) locate(p string) (location, error) {
	full, inFS, err := e.path(p)
	if inFS {
		return location{e.FS, full}, err
	}
	return location{nil, full}, err
}

func (l location) key() string { return fmt.Sprintf("%p:%s", l.fsys, l.path) }

func (l location) open() (fs.File, error) {
	if l.fsys != nil {
		return l.fsys.Open(l.path)
	}
	return os.Open(l.path)
}

func (l location) read() ([]byte, error) {
	f, err := l.open()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return limits.ReadOpen(f, largestFile)
}

func (e Env) read(p string) ([]byte, error) {
	l, err := e.locate(p)
	if err != nil {
		return nil, err
	}
	c, ok := e.Files.content[l.key()]
	if !ok {
		c.bytes, c.err = l.read()
		e.Files.content[l.key()] = c
		if c.err == nil && l.fsys == nil {
			e.Files.remember(l.path, c.bytes)
		}
	}
	return c.bytes, e.explain(p, c.err)
}

// digest returns a hash of a file of any size; algorithm names it. A large file is streamed, once for each
// algorithm.
func (e Env) digest(p, algorithm string, h hash.Hash) ([]byte, error) {
	l, err := e.locate(p)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(l.path); l.fsys != nil || err != nil || info.Size() <= guard.MostText {
		b, err := e.read(p)
		h.Write(b)
		return h.Sum(nil), err
	}
	key := algorithm + " of " + l.key()
	c, ok := e.Files.content[key]
	if !ok {
		whole := sha256.New()
		c.err = l.copyTo(io.MultiWriter(h, whole))
		c.bytes = h.Sum(nil)
		e.Files.content[key] = c
		e.Files.seen[l.path] = hex.EncodeToString(whole.Sum(nil))
	}
	return c.bytes, e.explain(p, c.err)
}

func (l location) copyTo(w io.Writer) error {
	f, err := l.open()
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}

// explain says what is wrong with a file, and where it was looked for.
func (e Env) explain(p string, err error) error {
	where := ""
	if !filepath.IsAbs(p) && e.FS == nil {
		where = " (relative paths start at " + e.Dir + ")"
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("there is no file %q%s", p, where)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("the file %q isn't readable by this user%s", p, where)
	}
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		err = pe.Err
	}
	return fmt.Errorf("the file %q cannot be read%s: %w", p, where, err)
}

func (e Env) readText(p string) (string, error) {
	b, err := e.read(p)
	if err != nil {
		return "", err
	}
	if !utf8.Valid(b) {
		return "", fmt.Errorf("the file %q isn't UTF-8 text, and strings are always text; use filebase64, or an argument that takes the path", p)
	}
	return string(b), nil
}

func addFiles(t map[string]function.Function, e Env) {
	t["file"] = text("path", func(a []string) (string, error) { return e.readText(a[0]) })
	t["filebase64"] = text("path", func(a []string) (string, error) {
		b, err := e.read(a[0])
		return base64.StdEncoding.EncodeToString(b), err
	})
	t["fileexists"] = returning(cty.Bool, of(cty.String, "path"), func(args []cty.Value) (cty.Value, error) {
		ok, err := e.exists(args[0].AsString())
		return cty.BoolVal(ok), err
	})
	t["fileset"] = function.New(&function.Spec{
		Params: of(cty.String, "path pattern"),
		Type:   function.StaticReturnType(cty.Set(cty.String)),
		Impl: func(args []cty.Value, typ cty.Type) (cty.Value, error) {
			names, err := e.glob(args[0].AsString(), args[1].AsString())
			if err != nil {
				return cty.UnknownVal(typ), err
			}
			return gocty.ToCtyValue(append([]string{}, names...), typ)
		},
	})
	t["abspath"] = text("path", func(a []string) (string, error) {
		if filepath.IsAbs(a[0]) {
			return filepath.Clean(a[0]), nil
		}
		return filepath.Join(e.Dir, a[0]), nil
	})
	t["gitcommit"] = function.New(&function.Spec{
		Params: of(cty.String, "path"),
		Type:   function.StaticReturnType(cty.Object(map[string]cty.Type{"revision": cty.String, "created": cty.String, "source": cty.String})),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			c, err := e.commit(args[0].AsString())
			return cty.ObjectVal(map[string]cty.Value{"revision": cty.StringVal(c.revision), "created": cty.StringVal(c.created), "source": cty.StringVal(c.source)}), err
		},
	})
	t["basename"] = text("path", func(a []string) (string, error) { return filepath.Base(a[0]), nil })
	t["dirname"] = text("path", func(a []string) (string, error) { return filepath.Dir(a[0]), nil })
	t["pathexpand"] = text("path", func(a []string) (string, error) { return e.expand(a[0]) })
	t["templatefile"] = templateFunc(t, "path", func(p string) (string, hcl.Expression, error) {
		x, err := e.template(p)
		return "the template " + p, x, err
	})
	t["templatestring"] = templateFunc(t, "template", func(text string) (string, hcl.Expression, error) {
		const name = "the template"
		x, ds := e.parseTemplate(text, "")
		if ds.HasErrors() {
			return name, nil, templateError(name, ds)
		}
		return name, x, nil
	})
}

func (e Env) exists(p string) (bool, error) {
	full, inFS, err := e.path(p)
	if err != nil {
		return false, err
	}
	var info fs.FileInfo
	if inFS {
		info, err = fs.Stat(e.FS, full)
	} else {
		info, err = os.Stat(full)
		e.Files.remember(full+"?", []byte(fmt.Sprint(err == nil)))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil && info.IsDir() {
		return false, fmt.Errorf("%q is a directory, not a file", p)
	}
	return err == nil, e.explain(p, err)
}

// gitCommit is what gitcommit returns.
type gitCommit struct{ revision, created, source string }

// commit is the last commit that changed a path. Git is asked once for each path.
func (e Env) commit(p string) (gitCommit, error) {
	full, inFS, err := e.path(p)
	if err != nil {
		return gitCommit{}, err
	}
	if inFS {
		return gitCommit{}, fmt.Errorf("this module isn't in a repository")
	}
	if c, known := e.Files.commits[full]; known {
		return c, nil
	}
	git, err := exec.LookPath("git")
	if err != nil {
		return gitCommit{}, fmt.Errorf("git isn't installed here")
	}
	last, doubt := commit.Last(stdcontext.Background(), git, full)
	if last.ID == "" {
		doubt = cmp.Or(doubt, "no commit touched it")
		return gitCommit{}, fmt.Errorf("the last commit of %q isn't known: %s", p, doubt)
	}
	c := gitCommit{last.ID, time.Unix(last.Time, 0).UTC().Format(time.RFC3339), commit.Source(stdcontext.Background(), git, full)}
	e.Files.commits[full] = c
	e.Files.remember(full+"@", []byte(c.revision+" "+c.created+" "+c.source))
	return c, nil
}

func (e Env) glob(dir, pattern string) ([]string, error) {
	full, inFS, err := e.path(dir)
	if err != nil {
		return nil, err
	}
	if !doublestar.ValidatePattern(pattern) {
		return nil, function.NewArgErrorf(1, "%q isn't a valid pattern", pattern)
	}
	var fsys fs.FS
	if inFS {
		if fsys, err = fs.Sub(e.FS, full); err != nil {
			return nil, e.explain(dir, err)
		}
	} else {
		fsys = os.DirFS(full)
	}
	names, err := doublestar.Glob(fsys, filepath.ToSlash(pattern), doublestar.WithFilesOnly(), doublestar.WithFailOnIOErrors())
	if err != nil {
		return nil, e.explain(dir, err)
	}
	// A link whose target is gone isn't a file.
	names = slices.DeleteFunc(names, func(name string) bool {
		_, err := fs.Stat(fsys, name)
		return errors.Is(err, fs.ErrNotExist)
	})
	sort.Strings(names)
	if !inFS {
		e.Files.remember(full+"/"+pattern, []byte(strings.Join(names, "\n")))
	}
	return names, nil
}

// template parses a template once.
func (e Env) template(p string) (hcl.Expression, error) {
	src, err := e.readText(p)
	if err != nil {
		return nil, err
	}
	key := fmt.Sprintf("%p:%s:%s", e.FS, e.Dir, p)
	if x := e.Files.templates[key]; x != nil {
		return x, nil
	}
	x, ds := e.parseTemplate(src, p)
	if ds.HasErrors() {
		return nil, templateError("the template "+p, ds)
	}
	e.Files.templates[key] = x
	return x, nil
}

func (e Env) parseTemplate(text, name string) (hcl.Expression, hcl.Diagnostics) {
	x, ds := guard.Template([]byte(text), name)
	if !ds.HasErrors() && e.Watch != nil {
		x = e.Watch(x)
	}
	return x, ds
}
