package bundle

import (
	"encoding/json"
	"fmt"
	"io"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// parts are the descriptors of an image that name its content: the image itself, and everything
// below it.
func parts[R io.ReadCloser](d ocispec.Descriptor, open func(sum string) (R, error)) ([]ocispec.Descriptor, error) {
	out := []ocispec.Descriptor{d}
	if d.MediaType != ocispec.MediaTypeImageIndex && d.MediaType != ocispec.MediaTypeImageManifest &&
		d.MediaType != "application/vnd.docker.distribution.manifest.v2+json" && d.MediaType != "application/vnd.docker.distribution.manifest.list.v2+json" {
		return out, nil
	}
	r, err := open(d.Digest.Encoded())
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var m struct {
		Config            *ocispec.Descriptor
		Manifests, Layers []ocispec.Descriptor
	}
	if err := json.NewDecoder(r).Decode(&m); err != nil {
		return nil, fmt.Errorf("the manifest %s can't be read: %w", d.Digest, err)
	}
	below := append(m.Manifests, m.Layers...)
	if m.Config != nil {
		below = append(below, *m.Config)
	}
	for _, b := range below {
		more, err := parts(b, open)
		if err != nil {
			return nil, err
		}
		out = append(out, more...)
	}
	return out, nil
}

// PutImage adds an image, whose content open reads by SHA-256 digests (hex).
func (m *Maker) PutImage(d ocispec.Descriptor, open func(sum string) (io.ReadCloser, error)) error {
	all, err := parts(d, open)
	if err != nil {
		return err
	}
	for _, p := range all {
		want := p.Digest.Encoded()
		if _, ok := m.Size(want); ok {
			continue
		}
		r, err := open(want)
		if err != nil {
			return err
		}
		sum, _, err := m.Put(r)
		r.Close()
		if err == nil && sum != want {
			err = fmt.Errorf("the content %s of an image has changed", p.Digest)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Parts are the descriptors of all content of an image.
func (b *File) Parts(i Image) ([]ocispec.Descriptor, error) { return parts(i.Descriptor, b.Reader) }

// Reader is Open for those who close what they read.
func (b *File) Reader(sum string) (io.ReadCloser, error) {
	r, err := b.Open(sum)
	return io.NopCloser(r), err
}
