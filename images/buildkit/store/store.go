// Package store is the local cache of built images, as an OCI layout. Images are checked there
// before they are delivered, and all outputs are made from it. It may be deleted at any time.
//
// It must not import a builder's client beyond the content store that BuildKit
// writes to, and it decides nothing about outputs. Start reading at Store.
package store

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/containerd/containerd/v2/core/content"
	contentlocal "github.com/containerd/containerd/v2/plugins/content/local"
	"github.com/containerd/continuity"
	"github.com/gofrs/flock"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/limits"
)

// Store is the directory of kept images. Several runs may use it at a time.
type Store struct {
	// Dir is an OCI layout.
	Dir string
	// For is the directory of a configuration: others may have blocks of the same
	// addresses.
	For string
	mu  sync.Mutex
	cs  content.Store
	// use is held by every run that may write, shared with others, until it ends.
	use *flock.Flock
}

// addrAnnotation says in the index which block a kept image is of.
const (
	addrAnnotation = "io.clusterform.image.address"
	forAnnotation  = "io.clusterform.image.configuration"
	timeAnnotation = "io.clusterform.image.built"
)

// block is what an image is kept for.
type block struct{ configuration, addr string }

func blockOf(d ocispecs.Descriptor) block {
	return block{d.Annotations[forAnnotation], d.Annotations[addrAnnotation]}
}

// gone reports whether the directory of an image's configuration no longer exists, so that nobody
// needs the image.
func (s *Store) gone(d ocispecs.Descriptor) bool {
	dir := blockOf(d).configuration
	if dir == s.For {
		return false
	}
	_, err := os.Stat(dir)
	return errors.Is(err, fs.ErrNotExist)
}

// keptOfEach is how many images of one block are kept.
const keptOfEach = 3

// New is a store in a directory, which is made when something is written to it.
func New(dir string) *Store { return &Store{Dir: dir} }

// Item is an image for one platform (v1.Image) or for several (v1.ImageIndex).
type Item interface {
	MediaType() (types.MediaType, error)
	Digest() (v1.Hash, error)
	Size() (int64, error)
	RawManifest() ([]byte, error)
}

var (
	_ Item = v1.Image(nil)
	_ Item = v1.ImageIndex(nil)
)

// Content is the store as a builder writes to it.
func (s *Store) Content() (content.Store, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cs != nil {
		return s.cs, nil
	}
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(s.Dir, ocispecs.ImageLayoutFile), []byte(`{"imageLayoutVersion":"1.0.0"}`), 0o600); err != nil {
		return nil, err
	}
	s.use = flock.New(filepath.Join(s.Dir, "use.lock"))
	if err := s.use.RLock(); err != nil {
		return nil, err
	}
	cs, err := contentlocal.NewStore(s.Dir)
	if err != nil {
		return nil, err
	}
	s.cs = ownIngests{Store: cs, run: rand.Text() + "-", mu: &sync.Mutex{}, open: map[string]chan struct{}{}}
	return s.cs, nil
}

func (s *Store) index() (ocispecs.Index, error) {
	idx := ocispecs.Index{MediaType: ocispecs.MediaTypeImageIndex,
		SchemaVersion: 2}
	b, err := limits.ReadLarge(filepath.Join(s.Dir, ocispecs.ImageIndexFile))
	if errors.Is(err, fs.ErrNotExist) {
		return idx, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &idx)
	}
	return idx, err
}

// Find returns the last image that was made from this input, even if it was built for another
// checkout of the same configuration.
func (s *Store) Find(addr string, in images.Input) (ocispecs.Descriptor, bool) {
	return s.last(func(d ocispecs.Descriptor) bool {
		var was images.Input
		err := json.Unmarshal([]byte(d.Annotations[images.PartsAnnotation]), &was)
		if err != nil || d.Annotations[addrAnnotation] != addr || !in.Fits(was) {
			return false
		}
		_, err = os.Stat(s.blob(d.Digest.Encoded()))
		return err == nil
	})
}

// Last returns the image of a block that was built last.
func (s *Store) Last(addr string) (ocispecs.Descriptor, bool) {
	return s.last(func(d ocispecs.Descriptor) bool { return blockOf(d) == block{s.For, addr} })
}

func (s *Store) last(fits func(ocispecs.Descriptor) bool) (ocispecs.Descriptor, bool) {
	idx, err := s.index()
	if err != nil {
		return ocispecs.Descriptor{}, false
	}
	for _, d := range slices.Backward(idx.Manifests) {
		if fits(d) {
			return d, true
		}
	}
	return ocispecs.Descriptor{}, false
}

func (s *Store) blob(hex string) string { return filepath.Join(s.Dir, "blobs", "sha256", hex) }

// Add enters an image in the index.
func (s *Store) Add(addr string, in images.Input, d ocispecs.Descriptor) error {
	return s.change(func(idx *ocispecs.Index) {
		input, own := in.Digest(), block{s.For, addr}
		parts, err := json.Marshal(in)
		if err != nil {
			panic("store: an input cannot be marshalled: " + err.Error())
		}
		idx.Manifests = slices.DeleteFunc(idx.Manifests, func(x ocispecs.Descriptor) bool {
			return s.gone(x) || blockOf(x) == own && (x.Digest == d.Digest || x.Annotations[images.InputAnnotation] == input)
		})
		d.Annotations = map[string]string{images.InputAnnotation: input, images.PartsAnnotation: string(parts), addrAnnotation: addr, forAnnotation: s.For,
			timeAnnotation: time.Now().UTC().Format(time.RFC3339)}
		d.Data = nil
		idx.Manifests = append(idx.Manifests, d)
		// The last few images of each block stay, so that going back needs no build.
		kept := 0
		for i, v := range slices.Backward(idx.Manifests) {
			if blockOf(v) != own {
				continue
			}
			if kept++; kept > keptOfEach {
				idx.Manifests = slices.Delete(idx.Manifests, i, i+1)
			}
		}
	})
}

// Put writes the blobs of an image that was not received from a builder. It counts
// as kept once Add has entered it.
func (s *Store) Put(item Item) (ocispecs.Descriptor, error) {
	var none ocispecs.Descriptor
	if err := s.change(func(*ocispecs.Index) {}); err != nil {
		return none, err
	}
	var err error
	switch p := layout.Path(s.Dir); x := item.(type) {
	case v1.Image:
		err = p.WriteImage(x)
	case v1.ImageIndex:
		err = p.WriteIndex(x)
	}
	if err != nil {
		return none, err
	}
	d, err := Describe(item)
	sum := digest.Digest(d.Digest.String())
	return ocispecs.Descriptor{MediaType: string(d.MediaType), Digest: sum, Size: d.Size}, err
}

// Describe returns the media type, digest and size of an item.
func Describe(item Item) (v1.Descriptor, error) {
	kind, errKind := item.MediaType()
	sum, errSum := item.Digest()
	size, errSize := item.Size()
	return v1.Descriptor{MediaType: kind, Digest: sum, Size: size}, cmp.Or(errKind, errSum, errSize)
}

// FactOf says what an item is and what it was made from.
func FactOf(item Item) (images.OutputFact, error) {
	sum, errSum := item.Digest()
	manifest, err := item.RawManifest()
	return images.OutputFactOf(sum.String(), manifest), cmp.Or(errSum, err)
}

// change rewrites the index under a lock that other runs respect.
func (s *Store) change(f func(*ocispecs.Index)) error {
	if _, err := s.Content(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	lock := flock.New(filepath.Join(s.Dir, "index.lock"))
	if err := lock.Lock(); err != nil {
		return err
	}
	defer func() { _ = lock.Unlock() }()
	idx, err := s.index()
	if err != nil {
		return err
	}
	f(&idx)
	b, err := json.Marshal(idx)
	if err != nil {
		return err
	}
	tmp := filepath.Join(s.Dir, fmt.Sprintf(".index-%d", os.Getpid()))
	if err := os.WriteFile(tmp, b, 0o600); err != nil {
		return err
	}
	return os.Rename(tmp, filepath.Join(s.Dir, ocispecs.ImageIndexFile))
}

// Of returns the image, or the index of images, that an index refers to.
func Of(idx v1.ImageIndex, d v1.Descriptor) (Item, error) {
	if d.MediaType.IsIndex() {
		return idx.ImageIndex(d.Digest)
	}
	return idx.Image(d.Digest)
}

// Item is a kept image: a v1.Image or a v1.ImageIndex.
func (s *Store) Item(digest string) (Item, error) {
	h, err := v1.NewHash(digest)
	if err != nil {
		return nil, err
	}
	idx, err := layout.ImageIndexFromPath(s.Dir)
	if err != nil {
		return nil, err
	}
	m, err := idx.IndexManifest()
	if err != nil {
		return nil, err
	}
	for _, d := range m.Manifests {
		if d.Digest == h {
			return Of(idx, d)
		}
	}
	return nil, fmt.Errorf("%s is not kept any more", digest)
}

// Recall returns what Remember kept for a layer, as long as an image with the layer is here.
func (s *Store) Recall(layer string) []byte {
	data, _ := limits.ReadLarge(filepath.Join(s.Dir, layersDir, encoded(layer))) // or it is found again
	return data
}

// Remembers reports whether Recall has something for a layer.
func (s *Store) Remembers(layer string) bool {
	_, err := os.Stat(filepath.Join(s.Dir, layersDir, encoded(layer)))
	return err == nil
}

// Remember keeps what was found in a layer. If that fails, it will be found again.
func (s *Store) Remember(layer string, data []byte) {
	dir := filepath.Join(s.Dir, layersDir)
	if os.MkdirAll(dir, 0o700) == nil {
		_ = continuity.AtomicWriteFile(filepath.Join(dir, encoded(layer)), data, 0o600)
	}
}

// layersDir holds what Remember keeps, by the digests of layers.
const layersDir = "layers"

func encoded(layer string) string { return digest.Digest(layer).Encoded() }
