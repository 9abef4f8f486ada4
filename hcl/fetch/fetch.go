// Package fetch brings modules that are in git repositories and archives to this
// machine: once each, into a directory of the user's cache that is named by the
// commit or the digest, so that the same configuration means the same content
// everywhere and works without a network from then on.
//
// Only this package of hcl reaches a network; hcl/eval is given Store.Fetch. Start
// reading at Parse, then Store.Fetch.
package fetch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// longest is how long a module may take, whatever it waits for.
const longest = 10 * time.Minute

// Tree is what was fetched: a whole repository or archive.
type Tree struct {
	Dir  string // where it is on this machine
	Name string // what messages call it: its URL and the beginning of its digest
}

// Path is how messages name a path within it; no says that it is not within.
func (t Tree) Path(p string) (name string, ok bool) {
	rel, err := filepath.Rel(t.Dir, p)
	switch {
	case err != nil || !filepath.IsLocal(rel):
		return "", false
	case rel == ".":
		return t.Name, true
	}
	return t.Name + "/" + filepath.ToSlash(rel), true
}

// Store is a directory of the user's cache. Several runs may use it at a time, and
// it may be removed at any time.
type Store struct {
	dir    string
	say    func(string)
	http   *http.Client
	bounds bounds
	have   map[string]bool // by digest: found as it should be by this run
	used   []Used
	offer  func(pin string) (io.Reader, error)
}

// New makes a store in dir, a full path that need not exist. say gets a message for everything
// that takes time. A nil transport is the default one.
func New(dir string, say func(string), transport http.RoundTripper) *Store {
	if transport == nil {
		transport = usualTransport()
	}
	return &Store{dir: dir, say: say, http: &http.Client{Transport: transport}, bounds: usual, have: map[string]bool{}}
}

// Fetch returns the tree that contains the module of a source. It uses the network only if the
// tree isn't in the cache.
func (s *Store) Fetch(ctx context.Context, src Source) (Tree, diag.List) {
	var t Tree
	err := s.fetch(ctx, src, &t)
	if err == nil {
		return t, lookFor(src, t)
	}
	var d diag.Diagnostic
	switch {
	case ctx.Err() != nil:
		return t, diag.List{{Kind: diag.Interrupted, Summary: "Interrupted", Detail: "The command was stopped before its modules were fetched."}}
	case !errors.As(err, &d):
		d = diag.Diagnostic{Summary: "Module cannot be fetched", Detail: fmt.Sprintf("Fetching %s failed: %s.", src, strings.TrimRight(err.Error(), ".\n"))}
	}
	var secrets secret.Set
	for _, x := range Secrets(src.URL) {
		secrets.Add(x)
	}
	d.Detail = secrets.Redact(d.Detail)
	return t, diag.List{d}
}

// fetch finds the directory of a pinned source in the cache, or makes it: its subdirectory tree
// has the content, and its file sum the digest of that.
func (s *Store) fetch(ctx context.Context, src Source, t *Tree) error {
	ctx, cancel := context.WithTimeoutCause(ctx, longest, fmt.Errorf("it took longer than %s", longest))
	defer cancel()
	if src.Pin == "" {
		defer s.waiting(src)()
		return s.unpinned(ctx, src)
	}
	dir := filepath.Join(s.dir, src.Pin)
	t.Dir, t.Name = filepath.Join(dir, "tree"), src.name()
	s.use(src)
	if s.have[src.Pin] || intact(dir) {
		s.have[src.Pin] = true
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	defer s.waiting(src)()
	s.sweep()
	err := os.MkdirAll(s.dir, 0o700)
	tmp := ""
	if err == nil {
		tmp, err = os.MkdirTemp(s.dir, "new-")
	}
	if err != nil {
		return diag.Diagnostic{Summary: "Module cannot be kept", Detail: fmt.Sprintf("The module cache isn't writable: %s. Set CLUSTERFORM_CACHE_DIR to a writable directory.", err)}
	}
	defer os.RemoveAll(tmp)
	made := filepath.Join(tmp, "made")
	if err := os.Mkdir(made, 0o755); err != nil {
		return err
	}
	if src.Git {
		err = s.git(ctx, src, tmp, filepath.Join(made, "tree"))
	} else {
		err = s.archive(ctx, src, tmp, filepath.Join(made, "tree"))
	}
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	if err == nil {
		err = seal(made)
	}
	if err != nil {
		return err
	}
	// Another run may have been faster. A directory that was changed by hand is replaced.
	if err := os.Rename(made, dir); err != nil && !intact(dir) {
		_ = os.Rename(dir, filepath.Join(tmp, "old"))
		if err := os.Rename(made, dir); err != nil && !intact(dir) {
			return err
		}
	}
	s.have[src.Pin] = true
	return nil
}

// waiting says what is fetched, and every ten seconds that it still is.
func (s *Store) waiting(src Source) (end func()) {
	s.say(fmt.Sprintf("Fetching the module %s", src))
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		start, tick := time.Now(), time.NewTicker(10*time.Second)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				s.say(fmt.Sprintf("Still fetching the module %s after %s", src, time.Since(start).Round(time.Second)))
			}
		}
	})
	return func() { close(done); wg.Wait() }
}

// sweep removes the leftovers of killed runs.
func (s *Store) sweep() {
	left, _ := filepath.Glob(filepath.Join(s.dir, "new-*")) // fails only for a bad pattern
	for _, dir := range left {
		if st, err := os.Stat(dir); err == nil && time.Since(st.ModTime()) > 24*time.Hour {
			_ = os.RemoveAll(dir)
		}
	}
}

// lookFor reports that the source's directory contains no module, and names directories that do.
func lookFor(src Source, t Tree) diag.List {
	tree := os.DirFS(t.Dir)
	if sub, err := fs.Sub(tree, src.Sub); err == nil && config.Found(sub) {
		return nil
	}
	var dirs []string
	_ = fs.WalkDir(tree, ".", func(p string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && config.IsConfigFile(p) {
			dirs = append(dirs, path.Dir(p))
		}
		return nil
	})
	slices.Sort(dirs)
	dirs = slices.Compact(dirs)
	const most = 5
	hint := "No other directory has one either: a module is a directory with *.cf.hcl files."
	if near := diag.Suggest(src.Sub, dirs); near != "" {
		hint = fmt.Sprintf("Did you mean //%s?", near)
	} else if len(dirs) > most {
		hint = fmt.Sprintf("There are modules in %s and %d other directories.", strings.Join(dirs[:most], ", "), len(dirs)-most)
	} else if len(dirs) > 0 {
		hint = fmt.Sprintf("There are modules in: %s.", strings.Join(dirs, ", "))
	}
	where := "At its top"
	if src.Sub != "." {
		where = "In its directory " + src.Sub
	}
	return diag.Errorf(diag.Range{}, "No module there", "%s, %s has no module. %s The directory is written after the URL, separated by two slashes.", where, t.Name, hint)
}
