package registry

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/signature"
	"github.com/clusterform/clusterform/images/signature/sigstoretest"
	"github.com/clusterform/clusterform/plan/secret"
)

func newKey(t *testing.T) *signature.Key {
	t.Helper()
	ec, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(ec)
	if err != nil {
		t.Fatal(err)
	}
	key, err := signature.Parse(string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})), "")
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// TestSign: an image has one signature of each signer, which the registry lists with it.
func TestSign(t *testing.T) {
	for _, lists := range []bool{true, false} {
		s := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0)), registry.WithReferrersSupport(lists)))
		t.Cleanup(s.Close)
		ref := strings.TrimPrefix(s.URL, "http://") + "/team/web:1"
		img, err := random.Image(100, 1)
		if err != nil {
			t.Fatal(err)
		}
		digest, err := img.Digest()
		if err != nil {
			t.Fatal(err)
		}
		c, ctx := New(nil, ""), t.Context()
		if err := c.Push(ctx, ref, img); err != nil {
			t.Fatal(err)
		}
		services := sigstoretest.New(t)
		root, err := signature.ParseRoot(services.Root)
		if err != nil {
			t.Fatal(err)
		}
		one, two := newKey(t), &signature.Keyless{Identity: services.Subject, Issuer: services.URL, Fulcio: services.URL, Rekor: services.URL, Root: root,
			Token: secret.New(services.Token(services.Subject, "sigstore"))}
		signed := func(key images.Signer) bool {
			t.Helper()
			ok, err := c.Signed(ctx, ref, digest.String(), key)
			if err != nil {
				t.Fatal(err)
			}
			return ok
		}
		if signed(one) {
			t.Error("an image without signatures is signed")
		}
		for _, key := range []images.Signer{one, one, two, two} {
			if err := c.Sign(ctx, ref, img, os.Getenv, key); err != nil {
				t.Fatal(err)
			}
			if !signed(key) {
				t.Error("the signature isn't found")
			}
		}
		if !signed(one) || signed(newKey(t)) {
			t.Error("keys are mixed up")
		}
		_, have, err := c.beside(ctx, ref, digest.String(), ".sig")
		if err != nil {
			t.Fatal(err)
		}
		if m, err := have.Manifest(); err != nil || len(m.Layers) != 2 || m.Subject == nil || m.Subject.Digest != digest {
			t.Errorf("the signatures are %+v, %v", m, err)
		}
		at, err := name.NewDigest(strings.TrimSuffix(ref, ":1")+"@"+digest.String(), name.Insecure)
		if err != nil {
			t.Fatal(err)
		}
		index, err := remote.Referrers(at)
		if err != nil {
			t.Fatal(err)
		}
		if m, err := index.IndexManifest(); err != nil || len(m.Manifests) == 0 || m.Manifests[0].ArtifactType != signature.ArtifactType {
			t.Errorf("with the API %v: the registry lists %+v, %v", lists, m, err)
		}
	}
}

// TestAttach: a document is listed with the image, by its type.
func TestAttach(t *testing.T) {
	for _, lists := range []bool{true, false} {
		s := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0)), registry.WithReferrersSupport(lists)))
		t.Cleanup(s.Close)
		ref := strings.TrimPrefix(s.URL, "http://") + "/team/web:1"
		img, err := random.Image(100, 1)
		if err != nil {
			t.Fatal(err)
		}
		digest, err := img.Digest()
		if err != nil {
			t.Fatal(err)
		}
		c, ctx := New(nil, ""), t.Context()
		if err := c.PushDigest(ctx, ref, digest.String(), img); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Digest(ctx, ref); err == nil {
			t.Error("the tag has moved")
		}
		const kind, other = "application/spdx+json", "application/vnd.cyclonedx+json"
		for _, want := range []bool{false, true} {
			got, err := c.Attached(ctx, ref, digest.String(), kind)
			if err != nil || got != want {
				t.Errorf("with the API %v: attached %v, %v", lists, got, err)
			}
			if err := c.Attach(ctx, ref, img, kind, []byte("{}")); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := c.Attached(ctx, ref, digest.String(), other); err != nil || got {
			t.Errorf("another type is attached, too: %v, %v", got, err)
		}
	}
}
