package lsp

import (
	"io/fs"
	"maps"
	"net/url"
	"path/filepath"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/limits"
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
func (d documents) files(dir string) fs.FS {
	texts := config.Unsaved{}
	for path, doc := range d {
		texts[path] = doc.text
	}
	return texts.Files(dir)
}
