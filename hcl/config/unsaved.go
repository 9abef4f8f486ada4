package config

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Unsaved has texts that take the place of files, by path: those of an editor, or edits that are yet to be checked.
type Unsaved map[string][]byte

// Files returns the files of a directory as they would be after saving. Only fs.ReadFile and fs.ReadDir see the texts.
func (u Unsaved) Files(dir string) fs.FS { return overlay{os.DirFS(dir), filepath.Clean(dir), u} }

type overlay struct {
	fs.FS
	dir   string
	texts Unsaved
}

func (o overlay) ReadFile(name string) ([]byte, error) {
	if text, ok := o.texts[filepath.Join(o.dir, filepath.FromSlash(name))]; ok {
		return slices.Clone(text), nil
	}
	return fs.ReadFile(o.FS, name)
}

// ReadDir implements fs.ReadDirFS. It lists files that were never saved, too.
func (o overlay) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(o.FS, name)
	dir := filepath.Join(o.dir, filepath.FromSlash(name))
	saved := len(entries)
	for path := range o.texts {
		base := filepath.Base(path)
		listed := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == base })
		if filepath.Dir(path) == dir && !listed {
			entries = append(entries, unsavedFile(base))
		}
	}
	if len(entries) == saved {
		return entries, err
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, nil
}

// unsavedFile is a directory entry for a file that isn't on the disk.
type unsavedFile string

func (f unsavedFile) Name() string             { return string(f) }
func (unsavedFile) IsDir() bool                { return false }
func (unsavedFile) Type() fs.FileMode          { return 0 }
func (unsavedFile) Info() (fs.FileInfo, error) { return nil, fs.ErrNotExist }
