package output

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/tarball"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/plan/limits"
)

// lookFile returns what an output that is a file or a directory holds.
func (x *Outputs) lookFile(o images.Output) (images.OutputFact, error) {
	info, err := os.Stat(o.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return images.OutputFact{}, nil
	}
	if err != nil {
		return images.OutputFact{}, err
	}
	switch o.Kind {
	case images.OCILayout:
		read := func(name string) ([]byte, error) {
			return limits.ReadLarge(filepath.Join(o.Path, filepath.FromSlash(name)))
		}
		return lookLayout(o, read)
	case images.OCIArchive:
		return lookLayout(o, func(name string) ([]byte, error) { return fromTar(o.Path, name) })
	case images.DockerArchive:
		// Docker archives have no annotations. What this one was made from is noted in the store,
		// and counts as long as the archive still holds that image.
		f, ok := x.noted(o)
		if !ok {
			return images.OutputFact{Exists: true}, nil
		}
		img, err := tarball.ImageFromPath(o.Path, nil)
		if err != nil {
			return images.OutputFact{Exists: true}, nil
		}
		c, err := img.ConfigName()
		if err != nil || c.String() != f.Config {
			return images.OutputFact{Exists: true}, nil
		}
		return f.fact(), nil
	case images.Directory:
		f, ok := x.noted(o)
		if !ok || !maps.Equal(f.Dirs, dirTimes(o.Path)) {
			return images.OutputFact{Exists: true, Taken: x.taken(o, info)}, nil
		}
		return f.fact(), nil
	}
	return images.OutputFact{}, fmt.Errorf("an output of kind %q is not known", o.Kind)
}

func lookLayout(o images.Output, read func(string) ([]byte, error)) (images.OutputFact, error) {
	b, err := read(ocispecs.ImageIndexFile)
	if err != nil {
		return images.OutputFact{Exists: true}, nil // something else
	}
	var idx ocispecs.Index
	if json.Unmarshal(b, &idx) != nil {
		return images.OutputFact{Exists: true}, nil
	}
	for _, d := range idx.Manifests {
		if d.Annotations[ocispecs.AnnotationRefName] != o.Ref {
			continue
		}
		m, err := read("blobs/sha256/" + d.Digest.Encoded())
		if err != nil {
			return images.OutputFact{Exists: true}, nil
		}
		return images.OutputFactOf(d.Digest.String(), m), nil
	}
	return images.OutputFact{}, nil
}

func fromTar(file, name string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	t := tar.NewReader(f)
	for {
		h, err := t.Next()
		if err != nil {
			return nil, err
		}
		if h.Name == name {
			return io.ReadAll(io.LimitReader(t, 64<<20))
		}
	}
}

// noteFile is what the store notes about an output whose format has no annotations.
type noteFile struct {
	Digest string
	Input  string
	Parts  images.Input
	Config string // digest of the image's configuration
	// Dirs are the times of a directory, Before those of the directory that it replaced.
	Dirs, Before map[string]int64
}

func (n noteFile) fact() images.OutputFact {
	return images.OutputFact{Exists: true, Digest: n.Digest, Input: n.Input, Parts: n.Parts}
}

func (x *Outputs) noteName(o images.Output) string {
	p, err := filepath.Abs(o.Path)
	if err != nil {
		p = o.Path
	}
	if o.Kind == images.Directory {
		o.Ref = "" // it has no name in it
	}
	h := sha256.Sum256([]byte(string(o.Kind) + " " + p + " " + o.Ref))
	return filepath.Join(x.Store.Dir, "outputs", hex.EncodeToString(h[:12]))
}

// dirTimes are the times when something was last added to or removed from a directory, and each
// one below it. Directories that can't be read count without their content.
func dirTimes(dir string) map[string]int64 {
	out := map[string]int64{}
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	_ = filepath.WalkDir(dir, func(p string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return nil
		}
		rel, err := filepath.Rel(dir, p)
		if err != nil {
			return err
		}
		if info, err := e.Info(); err == nil {
			out[rel] = info.ModTime().UnixNano()
		}
		return nil
	})
	return out
}

// taken says what a directory contains that isn't from an earlier build, and would be lost.
func (x *Outputs) taken(o images.Output, info fs.FileInfo) string {
	if !info.IsDir() {
		return o.Path + " isn't a directory, and would be lost. Choose another path, or remove it"
	}
	f, _ := x.noted(o)
	now := dirTimes(o.Path)
	if maps.Equal(now, f.Dirs) || maps.Equal(now, f.Before) {
		return ""
	}
	for _, rel := range slices.Sorted(maps.Keys(now)) {
		if f.Dirs[rel] == now[rel] {
			continue
		}
		dir := filepath.Join(o.Path, rel)
		name, err := newest(dir)
		if err != nil {
			return dir + " is unreadable, and may contain files that would be lost: " + err.Error()
		}
		if name != "" {
			return fmt.Sprintf("the directory %s has changed since the last build: it contains %s, which would be lost. Choose another directory, or remove this one", o.Path, filepath.Join(rel, name))
		}
	}
	return ""
}

// newest is what was changed last in a directory, "" when it is empty: most likely what
// somebody added.
func newest(dir string) (string, error) {
	list, err := os.ReadDir(dir)
	name, last := "", time.Time{}
	for _, e := range list {
		if info, err := e.Info(); err == nil && (name == "" || info.ModTime().After(last)) {
			name, last = e.Name(), info.ModTime()
		}
	}
	return name, err
}

// note remembers what an output was made of; dir is where a directory is made before it
// is moved to its place.
func (x *Outputs) note(o images.Output, item store.Item, dir string) error {
	f, err := store.FactOf(item)
	if err != nil {
		return err
	}
	img, err := Single(item)
	if err != nil {
		return err
	}
	config, err := img.ConfigName()
	if err != nil {
		return err
	}
	n := noteFile{Digest: f.Digest, Input: f.Input, Parts: f.Parts, Config: config.String()}
	if dir != "" {
		n.Dirs, n.Before = dirTimes(dir), dirTimes(o.Path)
	}
	b, err := json.Marshal(n)
	if err != nil {
		return err
	}
	name := x.noteName(o)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	return os.WriteFile(name, b, 0o600)
}

func (x *Outputs) noted(o images.Output) (noteFile, bool) {
	var n noteFile
	b, err := limits.ReadLarge(x.noteName(o))
	return n, err == nil && json.Unmarshal(b, &n) == nil
}
