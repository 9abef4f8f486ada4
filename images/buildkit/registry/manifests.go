package registry

import (
	"os"
	"path/filepath"

	"github.com/containerd/continuity"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/opencontainers/go-digest"

	"github.com/clusterform/clusterform/plan/limits"
)

// remember keeps a manifest for later runs. If that fails, they fetch it.
func (r *Client) remember(manifest []byte) {
	if r.Manifests != "" && os.MkdirAll(r.Manifests, 0o700) == nil {
		file := filepath.Join(r.Manifests, digest.FromBytes(manifest).Encoded())
		_ = continuity.AtomicWriteFile(file, manifest, 0o600)
	}
}

// recall returns the kept manifest with a digest.
func (r *Client) recall(sum v1.Hash) (manifest []byte, ok bool) {
	if r.Manifests == "" {
		return nil, false
	}
	manifest, err := limits.ReadSmall(filepath.Join(r.Manifests, sum.Hex))
	return manifest, err == nil && digest.FromBytes(manifest).String() == sum.String()
}
