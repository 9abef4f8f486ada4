package bundle

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/steps"
)

// File is a bundle that is open for reading. It may be used by several goroutines.
type File struct {
	Name  string
	f     *os.File
	blobs map[string]blob
	index ocispec.Index

	ok sync.Map // blobs whose digests were verified
}

// blob is where the content with a digest is in the file.
type blob struct{ at, size int64 }

const blobs = "blobs/sha256/"

// Open reads the index of a bundle, and checks that the file is complete. Content is verified
// when it is read.
func Open(name string) (*File, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err // names the file
	}
	b := &File{Name: name, f: f, blobs: map[string]blob{}}
	if err := b.scan(); err != nil {
		f.Close()
		return nil, fmt.Errorf("the file %s %w", name, err)
	}
	return b, nil
}

var errForeign = errors.New("isn't a bundle. Make one with clusterform bundle")

func (b *File) scan() error {
	info, err := b.f.Stat()
	if err != nil {
		return err
	}
	truncated := fmt.Errorf("is incomplete: it ends after %d bytes, in the middle of its content. Copy it again", info.Size())
	var index []byte
	names := map[string]blob{}
	r := tar.NewReader(b.f)
	for first := true; ; first = false {
		h, err := r.Next()
		switch {
		case errors.Is(err, io.EOF) && !first:
			return b.read(index)
		case first && err != nil:
			return errForeign
		case errors.Is(err, io.ErrUnexpectedEOF):
			return truncated
		case err != nil:
			return fmt.Errorf("is damaged: %w. Copy it again", err)
		}
		at, err := b.f.Seek(0, io.SeekCurrent) // a tar.Reader reads headers only, without a buffer
		if err != nil {
			return err
		}
		if at+h.Size > info.Size() {
			return truncated
		}
		sum, isBlob := strings.CutPrefix(h.Name, blobs)
		here := blob{at, h.Size}
		if h.Typeflag == tar.TypeLink {
			here = names[h.Linkname]
		}
		names[h.Name] = here
		switch {
		case first && h.Name != ocispec.ImageLayoutFile:
			return errForeign
		case h.Name == ocispec.ImageIndexFile:
			if index, err = io.ReadAll(io.LimitReader(r, 16<<20)); err != nil {
				return truncated
			}
		case isBlob:
			b.blobs[sum] = here
		}
	}
}

// read decodes the index, and checks that all content is there.
func (b *File) read(index []byte) error {
	if json.Unmarshal(index, &b.index) != nil || len(b.index.Manifests) == 0 {
		return errForeign
	}
	for _, d := range b.index.Manifests {
		if d.ArtifactType != artifact {
			if all, err := parts(d, b.Reader); err != nil || slices.ContainsFunc(all, func(p ocispec.Descriptor) bool { return b.blobs[p.Digest.Encoded()].size != p.Size }) {
				return fmt.Errorf("is incomplete: the content of the image %s is missing. Copy it again, or make it again", d.Annotations[ocispec.AnnotationRefName])
			}
			continue
		}
		items, err := b.itemsOf(d)
		if err != nil {
			return err
		}
		for _, it := range items {
			if have, ok := b.blobs[it.Digest]; !ok || have.size != it.Size {
				return fmt.Errorf("is incomplete: the content of %s is missing. Copy it again, or make it again", it.Name)
			}
		}
	}
	return nil
}

func (b *File) itemsOf(d ocispec.Descriptor) ([]Item, error) {
	r, err := b.Open(d.Digest.Encoded())
	if err != nil {
		return nil, err
	}
	var m ocispec.Manifest
	if err := json.NewDecoder(r).Decode(&m); err != nil {
		return nil, fmt.Errorf("is damaged: %w. Make it again", err)
	}
	var out []Item
	for _, l := range m.Layers {
		out = append(out, itemOf(l))
	}
	return out, nil
}

// Configurations are the names of those that the bundle was made for.
func (b *File) Configurations() []string {
	var out []string
	for _, d := range b.index.Manifests {
		if d.ArtifactType == artifact {
			out = append(out, configurationOf(d))
		}
	}
	return out
}

// configurationOf is the configuration that an entry of the index is for.
func configurationOf(d ocispec.Descriptor) string { return d.Annotations[mark+"configuration"] }

// Has reports whether the bundle has content with a digest (SHA-256, hex).
func (b *File) Has(sum string) bool {
	_, ok := b.blobs[sum]
	return ok
}

// DamagedError says that content of a bundle isn't what its name says.
type DamagedError struct{ File, Digest string }

func (e *DamagedError) Error() string {
	return fmt.Sprintf("the file %s is damaged: the content with the SHA-256 digest %s has changed. Copy the file again, or make it again", e.File, e.Digest)
}

// Open returns content by its digest. The first time, it verifies the digest.
func (b *File) Open(sum string) (*io.SectionReader, error) {
	at, ok := b.blobs[sum]
	if !ok {
		return nil, fmt.Errorf("%s has no content with the SHA-256 digest %s", b.Name, sum)
	}
	if _, known := b.ok.Load(sum); !known {
		got, _, err := copyDigest(io.Discard, io.NewSectionReader(b.f, at.at, at.size))
		if err != nil {
			return nil, err
		}
		if got != sum {
			return nil, &DamagedError{b.Name, sum}
		}
		b.ok.Store(sum, true)
	}
	return io.NewSectionReader(b.f, at.at, at.size), nil
}

// Check verifies all content.
func (b *File) Check() error {
	for _, sum := range slices.Sorted(maps.Keys(b.blobs)) {
		if _, err := b.Open(sum); err != nil {
			return err
		}
	}
	return nil
}

// Upload returns content as something that a lane can bring to a host.
func (b *File) Upload(sum string) (*steps.Upload, error) {
	if _, err := b.Open(sum); err != nil {
		return nil, err
	}
	at := b.blobs[sum]
	return &steps.Upload{Local: b.Name, At: at.at, Size: at.size, Digest: sum}, nil
}

// Close ends the use of the file.
func (b *File) Close() error { return b.f.Close() }
