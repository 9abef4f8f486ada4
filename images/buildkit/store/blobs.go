package store

import (
	"encoding/json"
	"fmt"
	"os"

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
	b, err := limits.ReadSmall(s.blob(d.Digest.Encoded()))
	if err == nil {
		err = json.Unmarshal(b, &m)
	}
	if err != nil {
		return d, err
	}
	m.MediaType, m.Config.MediaType = string(types.DockerManifestSchema2), string(types.DockerConfigJSON)
	for i, layer := range m.Layers {
		if layer.MediaType != ocispecs.MediaTypeImageLayerGzip && layer.MediaType != string(types.DockerLayer) {
			return d, fmt.Errorf("the format \"docker\" needs layers in gzip, but the base image has %s", layer.MediaType)
		}
		m.Layers[i].MediaType = string(types.DockerLayer)
	}
	if b, err = json.Marshal(m); err != nil {
		return d, err
	}
	d.MediaType, d.Digest, d.Size = m.MediaType, digest.FromBytes(b), int64(len(b))
	return d, continuity.AtomicWriteFile(s.blob(d.Digest.Encoded()), b, 0o600)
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
