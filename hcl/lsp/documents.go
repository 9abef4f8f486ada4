package lsp

import (
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/limits"
)

// document is a file that is open in the editor.
type document struct {
	uri     string
	version int
	text    []byte
}

// documents are the open files, by path. The map never changes: with and without return a new one,
// so that running checks and requests keep what they began with.
type documents map[string]document

func (d documents) with(path string, doc document) documents {
	out := maps.Clone(d)
	out[path] = doc
	return out
}

func (d documents) without(path string) documents {
	out := maps.Clone(d)
	delete(out, path)
	return out
}

// uri is the address of a file: for an open one as the editor wrote it, since editors
// compare these texts.
func (d documents) uri(path string) string {
	if doc, ok := d[path]; ok {
		return doc.uri
	}
	return (&url.URL{Scheme: "file", Path: path}).String()
}

// pathOf is the file that an address names; ok is false for what is on no disk.
func pathOf(uri string) (path string, ok bool) {
	u, err := url.Parse(uri)
	if err != nil || u.Scheme != "file" || u.Path == "" {
		return "", false
	}
	return filepath.Clean(u.Path), true
}

// read returns the text of a file as the parser sees it; nil when it can't be read.
func (d documents) read(path string) text {
	src, err := limits.ReadFile(d.files(filepath.Dir(path)), filepath.Base(path))
	if err != nil {
		return nil
	}
	return config.Parse(src, path).Bytes
}

// files are those of a directory, with the texts of open ones.
func (d documents) files(dir string) fs.FS { return overlay{os.DirFS(dir), filepath.Clean(dir), d} }

type overlay struct {
	fs.FS
	dir  string
	open documents
}

func (o overlay) ReadFile(name string) ([]byte, error) {
	if doc, ok := o.open[filepath.Join(o.dir, filepath.FromSlash(name))]; ok {
		return slices.Clone(doc.text), nil
	}
	return fs.ReadFile(o.FS, name)
}

// ReadDir implements fs.ReadDirFS. It lists files that were never saved, too.
func (o overlay) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(o.FS, name)
	dir, unsaved := filepath.Join(o.dir, filepath.FromSlash(name)), false
	for path := range o.open {
		base := filepath.Base(path)
		if filepath.Dir(path) == dir && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == base }) {
			entries, unsaved = append(entries, unsavedFile(base)), true
		}
	}
	if unsaved {
		slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
		return entries, nil
	}
	return entries, err
}

// unsavedFile is a directory entry for a file that exists in the editor only.
type unsavedFile string

func (f unsavedFile) Name() string             { return string(f) }
func (unsavedFile) IsDir() bool                { return false }
func (unsavedFile) Type() fs.FileMode          { return 0 }
func (unsavedFile) Info() (fs.FileInfo, error) { return nil, fs.ErrNotExist }
