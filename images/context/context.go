// Package context reads the build context of an image: it selects the files, and computes their
// digest.
//
// It owns the ignore list, the walk, the cache that makes the digest of an
// unchanged directory cheap, and the form in which files are handed to a builder:
// owners, times and the writing habits of a checkout (umask) do not count. It reads
// files and its own cache, and must not import BuildKit's client, providers or
// plan. Start reading at Read.
package context

import (
	stdcontext "context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moby/patternmatcher"
)

// Options say what is read.
type Options struct {
	Dir string
	// Ignore are patterns as in .dockerignore.
	Ignore []string
	// Paths are the paths and patterns of what is needed, relative to Dir; nil
	// means all of it.
	Paths []string
	// Modes keeps the modes of files, as Dockerfiles do; see Mode.
	Modes bool
	// Cache is the file that digests are kept in, "" for none.
	Cache string
	// Progress is told every second how far the reading is; may be nil.
	Progress func(Progress)
}

// Progress is how far a reading is.
type Progress struct {
	Files, Total int
	Bytes        int64 // read, without those that the cache knew
}

// Entry is a file, directory or symbolic link.
type Entry struct {
	Path   string // with slashes, relative to the directory
	Mode   fs.FileMode
	Size   int64
	Link   string // where a symbolic link leads
	Digest string // of a file's content, hexadecimal SHA-256
}

// Tree is what is in a context.
type Tree struct {
	Entries []Entry // sorted by path
	// Hashed counts the files that had to be read.
	Hashed int
}

// Read walks a directory and finds the digest of every file in it that is needed.
func Read(ctx stdcontext.Context, o Options) (*Tree, error) {
	w := walker{o: o, ctx: ctx}
	if len(o.Ignore) > 0 {
		m, err := patternmatcher.New(o.Ignore)
		if err != nil {
			return nil, fmt.Errorf("the ignore list is invalid: %w", err)
		}
		w.match = m
	}
	info, err := os.Stat(o.Dir)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return nil, &fs.PathError{Op: "read", Path: o.Dir, Err: errors.New("it is not a directory")}
	}
	if err := w.walk("", patternmatcher.MatchInfo{}, false); err != nil {
		return nil, err
	}
	cache := loadCache(o.Cache, o.Dir)
	if err := w.hash(cache); err != nil {
		return nil, err
	}
	t := &Tree{Hashed: int(w.hashed.Load())}
	for _, f := range w.found {
		t.Entries = append(t.Entries, f.Entry)
	}
	slices.SortFunc(t.Entries, func(a, b Entry) int { return strings.Compare(a.Path, b.Path) })
	return t, nil
}

type found struct {
	Entry
	stamp stamp
}

type walker struct {
	o      Options
	ctx    stdcontext.Context
	match  *patternmatcher.PatternMatcher
	found  []found
	hashed atomic.Int64
}

// walk lists a directory. Directories that are ignored are not entered unless an
// exception may be about something in them, and even then need not be readable: a
// builder passes over them, too.
func (w *walker) walk(dir string, parent patternmatcher.MatchInfo, passed bool) error {
	if w.ctx.Err() != nil {
		return stdcontext.Cause(w.ctx)
	}
	list, err := os.ReadDir(filepath.Join(w.o.Dir, filepath.FromSlash(dir)))
	if passed && errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range list {
		p := path.Join(dir, e.Name())
		ignored, info := false, patternmatcher.MatchInfo{}
		if w.match != nil {
			if ignored, info, err = w.match.MatchesUsingParentResults(p, parent); err != nil {
				return err
			}
		}
		isDir := e.IsDir()
		if ignored && !(isDir && w.excepted(p)) {
			continue
		}
		if w.o.Paths != nil && !needed(p, w.o.Paths, isDir) {
			continue
		}
		if !ignored {
			fi, err := e.Info()
			if errors.Is(err, fs.ErrNotExist) {
				continue // it was removed while we looked
			}
			if err != nil {
				return err
			}
			f := found{Path: p, Mode: Mode(fi.Mode(), w.o.Modes)}
			switch {
			case fi.Mode().IsRegular():
				f.Size, f.stamp = fi.Size(), stampOf(fi)
			case fi.Mode()&fs.ModeSymlink != 0:
				if f.Link, err = os.Readlink(filepath.Join(w.o.Dir, filepath.FromSlash(p))); err != nil {
					return err
				}
			case !isDir:
				continue // sockets and devices are not handed to a builder
			}
			w.found = append(w.found, f)
		}
		if isDir {
			if err := w.walk(p, info, ignored); err != nil {
				return err
			}
		}
	}
	return nil
}

// excepted reports whether an exception of the ignore list may be about something in a
// directory that is ignored.
func (w *walker) excepted(dir string) bool {
	parts := strings.Split(dir, "/")
	return slices.ContainsFunc(w.match.Patterns(), func(p *patternmatcher.Pattern) bool {
		want := strings.Split(filepath.ToSlash(p.String()), "/")
		if !p.Exclusion() {
			return false
		}
		for i, part := range parts {
			if i < len(want) && strings.Contains(want[i], "**") {
				return true
			}
			if i >= len(want)-1 {
				return false // it is about the directory itself, or one around it
			}
			if ok, _ := path.Match(want[i], part); !ok {
				return false
			}
		}
		return true
	})
}

// Reads reports whether Read may take a path, or files below one that ends with a slash.
func (o Options) Reads(p string) bool {
	ignored, _ := patternmatcher.MatchesOrParentMatches(path.Clean(p), o.Ignore) // Read reports an invalid list
	return !ignored && (o.Paths == nil || p == "./" || needed(path.Clean(p), o.Paths, strings.HasSuffix(p, "/")))
}

// needed reports whether a path is one of the patterns, below one, or, for a
// directory, on the way to one.
func needed(p string, patterns []string, dir bool) bool {
	for _, pat := range patterns {
		pat = path.Clean(strings.TrimLeft(pat, "/"))
		if Matches(pat, p) {
			return true
		}
		if dir {
			parts, want := strings.Split(p, "/"), strings.Split(pat, "/")
			if len(parts) < len(want) {
				if ok, _ := path.Match(strings.Join(want[:len(parts)], "/"), p); ok {
					return true
				}
			}
		}
	}
	return false
}

// Matches reports whether a path is what a pattern names, or below it.
func Matches(pattern, p string) bool {
	if pattern == "." {
		return true
	}
	n := strings.Count(pattern, "/") + 1
	parts := strings.SplitN(p, "/", n+1)
	if len(parts) < n {
		return false
	}
	ok, err := path.Match(pattern, strings.Join(parts[:n], "/"))
	return ok && err == nil
}

// Mode is the mode that builders are told. Only whether a file is executable counts, as in git.
// With keep, it is the file's full mode, because COPY in a Dockerfile copies it to the image.
func Mode(m fs.FileMode, keep bool) fs.FileMode {
	switch {
	case keep && m&fs.ModeSymlink == 0:
		return m
	case m.IsDir():
		return fs.ModeDir | 0o755
	case m&fs.ModeSymlink != 0:
		return fs.ModeSymlink | 0o777
	case m&0o111 != 0:
		return 0o755
	}
	return 0o644
}

// hash finds the digests, from the cache where a file is as it was.
func (w *walker) hash(cache *cache) error {
	var files []*found
	for i := range w.found {
		if f := &w.found[i]; f.Mode.IsRegular() {
			if d, ok := cache.get(f.Path, f.stamp); ok {
				f.Digest = d
				continue
			}
			files = append(files, f)
		}
	}
	if len(files) == 0 && !cache.stale(w.found) {
		return nil
	}
	began := time.Now()
	var bytes atomic.Int64
	ctx, cancel := stdcontext.WithCancelCause(w.ctx)
	defer cancel(nil)
	next := make(chan *found)
	var wg sync.WaitGroup
	for range max(2, runtime.GOMAXPROCS(0)) {
		wg.Go(func() {
			buf := make([]byte, 256<<10)
			for f := range next {
				n, err := hashFile(filepath.Join(w.o.Dir, filepath.FromSlash(f.Path)), f, buf)
				if err != nil {
					cancel(err)
					continue
				}
				w.hashed.Add(1)
				bytes.Add(n)
			}
		})
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
loop:
	for i := 0; i < len(files); {
		select {
		case next <- files[i]:
			i++
		case <-tick.C:
			if w.o.Progress != nil {
				w.o.Progress(Progress{Files: int(w.hashed.Load()), Total: len(files), Bytes: bytes.Load()})
			}
		case <-ctx.Done():
			break loop
		}
	}
	close(next)
	wg.Wait()
	if err := stdcontext.Cause(ctx); err != nil {
		return err
	}
	cache.put(w.found, began)
	return nil
}

func hashFile(name string, f *found, buf []byte) (int64, error) {
	file, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	h := sha256.New()
	n, err := io.CopyBuffer(h, onlyReader{file}, buf)
	if err != nil {
		return n, err
	}
	f.Digest = hex.EncodeToString(h.Sum(nil))
	return n, nil
}

// onlyReader keeps io.CopyBuffer from going round the buffer.
type onlyReader struct{ io.Reader }

// Digest is of everything the patterns name: paths, whether a file can be run,
// links and contents. nil means all of it.
func (t *Tree) Digest(patterns []string) string {
	h := sha256.New()
	for e := range t.named(patterns) {
		fmt.Fprintf(h, "%q %o %s %q\n", e.Path, e.Mode, e.Digest, e.Link)
	}
	return "sha256:" + hex.EncodeToString(h.Sum(nil))
}

// Size is how many files the patterns name, and the bytes in them.
func (t *Tree) Size(patterns []string) (files int, bytes int64) {
	for e := range t.named(patterns) {
		if !e.Mode.IsDir() {
			files++
			bytes += e.Size
		}
	}
	return files, bytes
}

func (t *Tree) named(patterns []string) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for _, e := range t.Entries {
			if (patterns == nil || needed(e.Path, patterns, false)) && !yield(e) {
				return
			}
		}
	}
}
