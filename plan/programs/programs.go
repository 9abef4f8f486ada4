// Package programs provides the executables that clusterform puts on hosts and into images. Git has only their
// source, and a lock file with their digests. Plans need no more than that; cmd/internal/generate writes it.
//
// The package imports only leaves. Start reading at Program.Bytes.
package programs

import (
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
	"path/filepath"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/clusterform/clusterform/plan/limits"
)

// Source is the embedded source of a program.
type Source struct {
	Name string // for messages
	Tree fs.FS
	Dir  string // of Tree in the project. The bytes depend on the import paths.
	Main string // the main package in Tree

	found sync.Map // bytes by digest, so that all hosts share them
}

// Package is the directory of the main package in the project, and its key in the lock file.
func (s *Source) Package() string { return path.Join(s.Dir, s.Main) }

// Lock returns the program's part of the lock file.
func (s *Source) Lock() Lock { return locks()[s.Package()] }

// For returns the program for Linux on an architecture, or nil if there is none.
func (s *Source) For(arch string) *Program { return s.Locked(s.Lock(), arch) }

// Locked is For with another lock.
func (s *Source) Locked(l Lock, arch string) *Program {
	if f, exists := l.Files[arch]; exists {
		return &Program{File: f, source: s, lock: l, arch: arch}
	}
	return nil
}

// Program is an executable that may not have been built yet.
type Program struct {
	File
	source *Source
	lock   Lock
	arch   string
}

func (p *Program) String() string { return fmt.Sprintf("%s (linux/%s)", p.source.Name, p.arch) }

// Packed is where go generate puts the compressed program, relative to this package.
func (p *Program) Packed() string { return "built/" + p.Digest + ".gz" }

// FileOf identifies an executable.
func FileOf(content []byte) File {
	return File{Digest: fmt.Sprintf("%x", sha256.Sum256(content)), Size: int64(len(content))}
}

// Bytes returns the program: the embedded one, the one in the user's cache, or a new build, which it announces
// with say. The result always has the locked digest. Callers must not change it.
func (p *Program) Bytes(ctx context.Context, say func(string)) (content []byte, err error) {
	if known, ok := p.source.found.Load(p.Digest); ok {
		return known.([]byte), nil
	}
	if content = p.unpack(built); FileOf(content) != p.File {
		if content, err = p.cachedOrBuilt(ctx, say); err != nil {
			return nil, p.missing(err)
		}
	}
	p.source.found.Store(p.Digest, content)
	return content, nil
}

// Check returns the error that Bytes would have for lack of Go. It builds nothing.
func (p *Program) Check(ctx context.Context) error {
	if _, err := fs.Stat(built, p.Packed()); err == nil {
		return nil
	}
	if _, err := os.Stat(p.cacheFile()); err == nil {
		return nil
	}
	if _, _, err := findGo(ctx, os.TempDir(), p.lock.Toolchain); err != nil {
		return p.missing(err)
	}
	return nil
}

func (p *Program) missing(cause error) error {
	return fmt.Errorf("clusterform was installed without its %s, and can't build it: %w.\n\n"+
		"That needs %s in PATH, and its modules or a network. Otherwise use a release, or run "+
		"\"GOTOOLCHAIN=auto go generate ./cmd/clusterform\" before \"go install\"", p, cause, p.lock.Toolchain)
}

func (p *Program) cacheFile() string { return filepath.Join(CacheDir(os.Getenv), "programs", p.Digest) }

// unpack returns what it can read of the packed program.
func (p *Program) unpack(from fs.FS) []byte {
	f, err := from.Open(p.Packed())
	if err != nil {
		return nil
	}
	defer f.Close()
	r, err := gzip.NewReader(f)
	if err != nil {
		return nil
	}
	content, _ := limits.ReadAll(r)
	return content
}

// cachedOrBuilt ignores the errors of the cache, which only saves time. A damaged or half-written file there has
// another digest.
func (p *Program) cachedOrBuilt(ctx context.Context, say func(string)) ([]byte, error) {
	file := p.cacheFile()
	dir := filepath.Dir(file)
	if content, _ := limits.ReadLarge(file); FileOf(content) == p.File {
		return content, nil
	}
	say(fmt.Sprintf("Building the %s with Go, once.", p))
	// All programs have one lock, because their builds share Go's own packages.
	turn := flock.New(filepath.Join(dir, "lock"))
	defer turn.Close()
	_ = os.MkdirAll(dir, 0o700)
	_, _ = turn.TryLockContext(ctx, 100*time.Millisecond)
	if content, _ := limits.ReadLarge(file); FileOf(content) == p.File {
		return content, nil
	}
	content, err := p.Build(ctx)
	if err == nil {
		_ = os.WriteFile(file, content, 0o600)
	}
	return content, err
}

// CacheDir is where things are kept that may be removed at any time.
func CacheDir(env func(string) string) string {
	if d := env("CLUSTERFORM_CACHE_DIR"); d != "" {
		return d
	}
	if d := env("XDG_CACHE_HOME"); filepath.IsAbs(d) {
		return filepath.Join(d, "clusterform")
	}
	if h := home(env); h != "" {
		return filepath.Join(h, ".cache", "clusterform")
	}
	return filepath.Join("/var/tmp", "clusterform")
}

// home returns the user's directory, "" for none. Services often have no HOME, and caches must not be where other
// users of the machine can write.
func home(env func(string) string) string {
	if h := env("HOME"); h != "" {
		return h
	}
	if u, err := user.Current(); err == nil && filepath.IsAbs(u.HomeDir) {
		return u.HomeDir
	}
	return ""
}
