package registry

import (
	"context"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/signature"
)

// Unattested returns the kinds of documents about an image that a signer hasn't signed.
func (r *Client) Unattested(ctx context.Context, ref, digest string, by images.Signer, kinds []string) ([]string, error) {
	_, have, err := r.beside(ctx, ref, digest, ".att")
	if err != nil || have == nil {
		return kinds, err
	}
	return unattested(have, digest, by, kinds)
}

func unattested(have v1.Image, digest string, by images.Signer, kinds []string) ([]string, error) {
	m, err := have.Manifest()
	if err != nil {
		return nil, err
	}
	kinds = slices.Clone(kinds)
	for _, d := range slices.Backward(m.Layers) {
		at := slices.Index(kinds, d.Annotations[signature.PredicateAnnotation])
		if at < 0 || d.MediaType != signature.EnvelopeType || d.Size > 128<<20 {
			continue
		}
		sealed, err := layerOf(have, d)
		if err != nil {
			return nil, err
		}
		if signature.States(sealed, digest, kinds[at]) && by.Attested(sealed, d.Annotations) {
			kinds = slices.Delete(kinds, at, at+1)
		}
	}
	return kinds, nil
}

// Attest signs the documents of each kind that an image in a registry lacks. It adds all of them with one
// manifest, so one document of a kind proves the others.
func (r *Client) Attest(ctx context.Context, ref string, item store.Item, env func(string) string, by images.Signer,
	kinds []string, documents func(kind string) ([][]byte, error)) error {
	digest, err := item.Digest()
	if err != nil {
		return err
	}
	tag, made, err := r.beside(ctx, ref, digest.String(), ".att")
	if err != nil {
		return err
	}
	if made == nil {
		made = artifact(signature.AttestationsType)
	} else if kinds, err = unattested(made, digest.String(), by, kinds); err != nil || len(kinds) == 0 {
		return err
	}
	for _, kind := range kinds {
		list, err := documents(kind)
		if err != nil {
			return err
		}
		for _, document := range list {
			statement, err := signature.Statement(tag.Context().Name(), digest.String(), kind, document)
			if err != nil {
				return err
			}
			sealed, annotations, err := by.Attest(ctx, env, statement)
			if err != nil {
				return err
			}
			annotations[signature.PredicateAnnotation] = kind
			layer := mutate.Addendum{Layer: static.NewLayer(sealed, signature.EnvelopeType), Annotations: annotations}
			if made, err = mutate.Append(made, layer); err != nil {
				return err
			}
		}
	}
	if made, err = refer(made, item); err != nil {
		return err
	}
	return r.Push(ctx, tag.String(), made)
}
