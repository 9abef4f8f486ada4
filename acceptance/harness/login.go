package harness

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// Login is a line of clusterform logins -json.
type Login struct{ Server, User, Password, CA string }

// ParseLogin reads the first of such lines.
func ParseLogin(lines []byte) (l Login, err error) {
	err = json.NewDecoder(bytes.NewReader(lines)).Decode(&l)
	return l, err
}

// Transport trusts only its CA.
func (l Login) Transport() *http.Transport {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(l.CA))
	return &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
}

// Push writes an image to its registry.
func (l Login) Push(ctx context.Context, reference string, image v1.Image) error {
	ref, err := name.ParseReference(reference)
	if err != nil {
		return err
	}
	return remote.Write(ref, image, remote.WithContext(ctx), remote.WithTransport(l.Transport()),
		remote.WithAuth(&authn.Basic{Username: l.User, Password: l.Password}))
}
