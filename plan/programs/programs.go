// Package programs provides the executables that clusterform puts on hosts and into images. Git has only their
// source. A program is known by the digest of that source, so plans are the same whichever Go compiles it.
//
// The package imports only leaves. Start reading at Program.Bytes.
package programs

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/clusterform/clusterform/plan/limits"
)

// built has the programs after go generate.
//
//go:embed built
var built embed.FS

// Source is the embedded source of a program.
type Source struct {
	Name string // for messages
	Tree fs.FS
	Dir  string // of Tree in the project
	Main string // the main package in Tree
	// Modules are the lines of the project's go.sum that it needs.
	Modules       string
	Architectures []string // as Go names them

	hashed sync.Once
	digest string
	found  sync.Map // bytes by ID, so that all hosts share them
}

// Package is the directory of the main package in the project.
func (s *Source) Package() string { return path.Join(s.Dir, s.Main) }

// For returns the program for Linux on an architecture, or nil if there is none.
func (s *Source) For(arch string) *Program {
	if !slices.Contains(s.Architectures, arch) {
		return nil
	}
	return &Program{ID: hash([]byte(s.Digest() + arch)), source: s, arch: arch}
}

// Digest hashes the modules and the files that are compiled.
func (s *Source) Digest() string {
	s.hashed.Do(func() {
		all := []byte(s.Modules)
		// Embedded files can always be read.
		_ = fs.WalkDir(s.Tree, ".", func(name string, _ fs.DirEntry, _ error) error {
			if ext := path.Ext(name); ext == ".s" || ext == ".go" && !strings.HasSuffix(name, "_test.go") {
				text, _ := fs.ReadFile(s.Tree, name)
				all = fmt.Appendf(all, "%s %d\n%s", name, len(text), text)
			}
			return nil
		})
		s.digest = hash(all)
	})
	return s.digest
}

func hash(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// Program is an executable that may not have been built yet.
type Program struct {
	// ID is the SHA-256 of its source and architecture, in hex. Its bytes also depend on the version of Go.
	ID     string
	source *Source
	arch   string
}

func (p *Program) String() string { return fmt.Sprintf("%s (linux/%s)", p.source.Name, p.arch) }

// Packed is where go generate puts the compressed program, relative to this package.
func (p *Program) Packed() string { return "built/" + p.ID + ".gz" }

// seal appends the ID to an executable, and then the SHA-256 of both. So each copy says which program it is, and
// whether it has changed since it was built. cf_program in steps/lib/read.sh reads that on hosts.
func (p *Program) seal(executable []byte) []byte {
	named := slices.Concat(executable, []byte(p.ID))
	return append(named, hash(named)...)
}

// is reports whether content is an unchanged build of the program.
func (p *Program) is(content []byte) bool {
	end := len(content) - len(p.ID) - 2*sha256.Size
	return end > 0 && bytes.Equal(content, p.seal(content[:end]))
}

// Bytes returns the program: the embedded one, the one in the user's cache, or a new build, which it announces
// with say. Callers must not change it.
func (p *Program) Bytes(ctx context.Context, say func(string)) (content []byte, err error) {
	if known, ok := p.source.found.Load(p.ID); ok {
		return known.([]byte), nil
	}
	if content = p.unpack(built); !p.is(content) {
		if content, err = p.cachedOrBuilt(ctx, say); err != nil {
			return nil, p.missing(err)
		}
	}
	p.source.found.Store(p.ID, content)
	return content, nil
}

// Check returns the error that Bytes would have for lack of Go or of a module. It compiles nothing.
func (p *Program) Check(ctx context.Context) error {
	if _, err := fs.Stat(built, p.Packed()); err == nil {
		return nil
	}
	if _, err := os.Stat(p.cacheFile()); err == nil {
		return nil
	}
	if err := p.runGo(ctx, "list", "-deps"); err != nil {
		return p.missing(err)
	}
	return nil
}

func (p *Program) missing(cause error) error {
	return fmt.Errorf("clusterform was installed without its %s, and can't build it: %w.\n\n"+
		"That needs Go %s or later; the program for hosts also needs its modules or a network. "+
		"Otherwise use a release, which includes all programs", p, cause, minimumGo)
}

func (p *Program) cacheFile() string { return filepath.Join(CacheDir(os.Getenv), "programs", p.ID) }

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

// cachedOrBuilt ignores the errors of the cache, which only saves time. A damaged or half-written file there doesn't
// match its seal.
func (p *Program) cachedOrBuilt(ctx context.Context, say func(string)) ([]byte, error) {
	file := p.cacheFile()
	dir := filepath.Dir(file)
	if content, _ := limits.ReadLarge(file); p.is(content) {
		return content, nil
	}
	say(fmt.Sprintf("Building the %s with Go, once.", p))
	// All programs have one lock, because their builds share Go's own packages.
	turn := flock.New(filepath.Join(dir, "lock"))
	defer turn.Close()
	_ = os.MkdirAll(dir, 0o700)
	_, _ = turn.TryLockContext(ctx, 100*time.Millisecond)
	if content, _ := limits.ReadLarge(file); p.is(content) {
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
