package store

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/containerd/continuity"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/plan/limits"
)

// Blobs are everything that a kept image is made of, the image itself last: what
// refers to something comes after it.
func (s *Store) Blobs(digest string) ([]ocispecs.Descriptor, error) {
	idx, err := s.index()
	if err != nil {
		return nil, err
	}
	for _, d := range idx.Manifests {
		if d.Digest.String() != digest {
			continue
		}
		d.Annotations = nil // what is noted here is not the image's
		var out []ocispecs.Descriptor
		seen := map[string]bool{}
		err := s.Walk(d, func(d ocispecs.Descriptor) {
			if !seen[d.Digest.Encoded()] {
				seen[d.Digest.Encoded()] = true
				out = append(out, d)
			}
		})
		return out, err
	}
	return nil, fmt.Errorf("%s is not kept any more", digest)
}

// Open opens a blob.
func (s *Store) Open(d ocispecs.Descriptor) (*os.File, error) {
	return os.Open(s.blob(d.Digest.Encoded()))
}

// AsDocker stores the manifest of an image again, with Docker's media types.
func (s *Store) AsDocker(d ocispecs.Descriptor) (ocispecs.Descriptor, error) {
	var m ocispecs.Manifest
	if err := s.readJSON(d, &m); err != nil {
		return d, err
	}
	m.MediaType, m.Config.MediaType = string(types.DockerManifestSchema2), string(types.DockerConfigJSON)
	for i, layer := range m.Layers {
		if layer.MediaType != ocispecs.MediaTypeImageLayerGzip && layer.MediaType != string(types.DockerLayer) {
			return d, fmt.Errorf("the format \"docker\" needs layers in gzip, but the base image has %s", layer.MediaType)
		}
		m.Layers[i].MediaType = string(types.DockerLayer)
	}
	d.MediaType = m.MediaType
	return s.PutJSON(d, m)
}

func (s *Store) readJSON(d ocispecs.Descriptor, into any) error {
	data, err := limits.ReadSmall(s.blob(d.Digest.Encoded()))
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// PutBlob stores a small blob, and returns d with its digest and size.
func (s *Store) PutBlob(d ocispecs.Descriptor, data []byte) (ocispecs.Descriptor, error) {
	d.Digest, d.Size, d.Data = digest.FromBytes(data), int64(len(data)), nil
	file := s.blob(d.Digest.Encoded())
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return d, err
	}
	return d, continuity.AtomicWriteFile(file, data, 0o600)
}

// PutJSON is PutBlob for a manifest or a configuration.
func (s *Store) PutJSON(d ocispecs.Descriptor, v any) (ocispecs.Descriptor, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return d, err
	}
	return s.PutBlob(d, data)
}

// PutIndex stores an index with the bytes that BuildKit would write for it.
func (s *Store) PutIndex(index ocispecs.Index) (ocispecs.Descriptor, error) {
	d := ocispecs.Descriptor{MediaType: index.MediaType}
	data, err := json.MarshalIndent(index, "", "  ")
	if err != nil {
		return d, err
	}
	return s.PutBlob(d, data)
}

func isIndex(d ocispecs.Descriptor) bool { return types.MediaType(d.MediaType).IsIndex() }

// manifest reads that of an image, with the diff ids of its layers.
func (s *Store) manifest(d ocispecs.Descriptor) (m ocispecs.Manifest, ids []digest.Digest, err error) {
	var config ocispecs.Image
	if err = s.readJSON(d, &m); err == nil {
		err = s.readJSON(m.Config, &config)
	}
	if ids = config.RootFS.DiffIDs; err == nil && len(ids) != len(m.Layers) {
		err = fmt.Errorf("%s has %d layers, but its configuration lists %d", d.Digest, len(m.Layers), len(ids))
	}
	return m, ids, err
}

// DiffIDs returns those of an image, or of all images of an index.
func (s *Store) DiffIDs(d ocispecs.Descriptor) (all []digest.Digest, err error) {
	index := ocispecs.Index{Manifests: []ocispecs.Descriptor{d}}
	if isIndex(d) {
		if err := s.readJSON(d, &index); err != nil {
			return nil, err
		}
	}
	for _, image := range index.Manifests {
		_, ids, err := s.manifest(image)
		if err != nil {
			return nil, err
		}
		all = append(all, ids...)
	}
	return all, nil
}

// Walk visits what a descriptor leads to, and last the descriptor itself.
func (s *Store) Walk(d ocispecs.Descriptor, visit func(ocispecs.Descriptor)) error {
	switch d.MediaType {
	case ocispecs.MediaTypeImageIndex, "application/vnd.docker.distribution.manifest.list.v2+json",
		ocispecs.MediaTypeImageManifest, "application/vnd.docker.distribution.manifest.v2+json":
		b, err := limits.ReadSmall(s.blob(d.Digest.Encoded()))
		if err != nil {
			return err
		}
		// An index has manifests, a manifest a configuration and layers.
		var m struct {
			Manifests []ocispecs.Descriptor `json:"manifests"`
			Config    *ocispecs.Descriptor  `json:"config"`
			Layers    []ocispecs.Descriptor `json:"layers"`
		}
		if err := json.Unmarshal(b, &m); err != nil {
			return fmt.Errorf("%s is damaged: %w", d.Digest, err)
		}
		if m.Config != nil {
			m.Layers = append(m.Layers, *m.Config)
		}
		for _, below := range append(m.Layers, m.Manifests...) {
			if err := s.Walk(below, visit); err != nil {
				return err
			}
		}
	}
	visit(d)
	return nil
}
