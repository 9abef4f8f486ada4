package registry

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/store"
	"github.com/clusterform/clusterform/images/signature"
	"github.com/clusterform/clusterform/plan/limits"
)

// beside returns the signatures (.sig) or attestations (.att) of an image: they are under a tag made of
// its digest, where cosign looks for them. They are nil where there are none.
func (r *Client) beside(ctx context.Context, ref, digest, suffix string) (name.Tag, v1.Image, error) {
	n, t, err := r.talk(ref)
	if err != nil {
		return name.Tag{}, nil, err
	}
	tag := n.Context().Tag(strings.Replace(digest, ":", "-", 1) + suffix)
	d, err := t.pull.Get(ctx, tag)
	if answer, ok := errors.AsType[*transport.Error](err); ok && answer.StatusCode == http.StatusNotFound {
		return tag, nil, nil
	}
	if err != nil {
		return tag, nil, r.failed(n, tag.String(), err)
	}
	img, err := d.Image()
	return tag, img, err
}

// Signed reports whether an image in a registry is signed by a signer.
func (r *Client) Signed(ctx context.Context, ref, digest string, by images.Signer) (bool, error) {
	_, have, err := r.beside(ctx, ref, digest, ".sig")
	if err != nil || have == nil {
		return false, err
	}
	return signedIn(have, digest, by)
}

func signedIn(have v1.Image, digest string, by images.Signer) (bool, error) {
	m, err := have.Manifest()
	if err != nil {
		return false, err
	}
	for _, d := range m.Layers {
		if d.MediaType != signature.PayloadType || d.Size > 1<<20 {
			continue
		}
		payload, err := layerOf(have, d)
		if err != nil {
			return false, err
		}
		if signature.Names(payload, digest) && by.Signed(payload, d.Annotations) {
			return true, nil
		}
	}
	return false, nil
}

func layerOf(artifact v1.Image, d v1.Descriptor) ([]byte, error) {
	l, err := artifact.LayerByDigest(d.Digest)
	if err != nil {
		return nil, err
	}
	in, err := l.Compressed()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return limits.ReadAll(in)
}

// Sign adds a signature to those of an image that is in a registry. They refer to the
// image, so that the registry lists them with it.
func (r *Client) Sign(ctx context.Context, ref string, item store.Item, env func(string) string, by images.Signer) error {
	digest, err := item.Digest()
	if err != nil {
		return err
	}
	tag, have, err := r.beside(ctx, ref, digest.String(), ".sig")
	if err != nil {
		return err
	}
	if have != nil {
		if signed, err := signedIn(have, digest.String(), by); err != nil || signed {
			return err
		}
	} else {
		have = artifact(signature.ArtifactType)
	}
	payload := signature.Payload(tag.Context().Name(), digest.String())
	annotations, err := by.Sign(ctx, env, payload)
	if err != nil {
		return err
	}
	made, err := mutate.Append(have, mutate.Addendum{Layer: static.NewLayer(payload, signature.PayloadType), MediaType: signature.PayloadType, Annotations: annotations})
	if err != nil {
		return err
	}
	if made, err = refer(made, item); err != nil {
		return err
	}
	return r.Push(ctx, tag.String(), made)
}

// artifact is an empty one: something other than an image that a registry keeps.
func artifact(kind types.MediaType) v1.Image {
	return mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), kind)
}

// refer has an artifact refer to an image, so that the registry lists it with that.
func refer(made v1.Image, to store.Item) (v1.Image, error) {
	subject, err := store.Describe(to)
	return mutate.Subject(made, subject).(v1.Image), err // an image stays one
}
