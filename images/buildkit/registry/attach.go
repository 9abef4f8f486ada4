package registry

import (
	"context"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/clusterform/clusterform/images/buildkit/store"
)

// Attached reports whether a document of a type is attached to an image in a registry.
func (r *Client) Attached(ctx context.Context, ref, digest, kind string) (bool, error) {
	n, t, err := r.talk(ref)
	if err != nil {
		return false, err
	}
	list, err := remote.Referrers(n.Context().Digest(digest), remote.Reuse(t.pull), remote.WithContext(ctx), remote.WithFilter("artifactType", kind))
	if err != nil {
		return false, r.failed(n, ref, err)
	}
	m, err := list.IndexManifest()
	return err == nil && len(m.Manifests) > 0, err
}

// Attach adds a document to an image that is in a registry, as an artifact that refers to it.
func (r *Client) Attach(ctx context.Context, ref string, to store.Item, kind string, document []byte) error {
	made, err := mutate.AppendLayers(artifact(types.MediaType(kind)), static.NewLayer(document, types.MediaType(kind)))
	if err != nil {
		return err
	}
	if made, err = refer(made, to); err != nil {
		return err
	}
	digest, err := made.Digest()
	if err != nil {
		return err
	}
	return r.PushDigest(ctx, ref, digest.String(), made)
}

// PushDigest pushes to the repository of a reference, and moves no tag.
func (r *Client) PushDigest(ctx context.Context, ref, digest string, item store.Item) error {
	n, err := r.Parse(ref)
	if err != nil {
		return err
	}
	return r.Push(ctx, n.Context().Digest(digest).String(), item)
}
