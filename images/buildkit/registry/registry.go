// Package registry resolves image references and pushes images to registries.
//
// It owns how a registry is reached: names, credentials of the configuration and of
// Docker, certificates, and the words for what a registry answers. It must not
// import a builder. Start reading at Client.
package registry

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/distribution/reference"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/store"
)

// Client speaks to registries, for one run.
type Client struct {
	// Manifests is a directory for manifests that were seen, whose content may be removed at any time;
	// "" keeps none.
	Manifests string
	// Detour gets all requests instead of the registries; may be nil.
	Detour http.RoundTripper

	decl    map[string]images.Registry
	version string
	mu      sync.Mutex
	ways    map[string]http.RoundTripper
	talks   map[string]*talk
}

// talk is a client's state for one registry. It remembers how the registry wants to be asked, and
// which blobs it has, so that they aren't sent again.
type talk struct {
	pull *remote.Puller
	push *remote.Pusher
}

// New returns a client with the declared settings of registries. version is that of the program,
// which the client sends to them.
func New(list []images.Registry, version string) *Client {
	r := &Client{decl: map[string]images.Registry{}, version: version, ways: map[string]http.RoundTripper{}, talks: map[string]*talk{}}
	for _, d := range list {
		r.decl[d.Host] = d
	}
	return r
}

// about returns the declared settings of a registry. Those for docker.io also count for its other
// host names.
func (r *Client) about(host string) (images.Registry, bool) {
	d, ok := r.decl[host]
	if !ok && strings.HasSuffix(host, ".docker.io") {
		d, ok = r.decl["docker.io"]
	}
	return d, ok
}

// IsLoopback reports whether a registry runs on this machine. Such registries are reached by plain
// HTTP, as in Docker.
func IsLoopback(host string) bool {
	h, _, err := net.SplitHostPort(host)
	if err != nil {
		h = host
	}
	if h == "localhost" || strings.HasSuffix(h, ".localhost") {
		return true
	}
	ip := net.ParseIP(strings.Trim(h, "[]"))
	return ip != nil && ip.IsLoopback()
}

// host is the name of the registry that a reference means.
func host(ref string) string {
	n, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return ""
	}
	return reference.Domain(n)
}

// Parse makes of a reference what the registry's client takes.
func (r *Client) Parse(ref string) (name.Reference, error) {
	n, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return nil, err
	}
	var opts []name.Option
	if d, _ := r.about(reference.Domain(n)); d.Plain || IsLoopback(reference.Domain(n)) {
		opts = append(opts, name.Insecure)
	}
	return name.ParseReference(reference.TagNameOnly(n).String(), opts...)
}

// talk parses a reference and returns the talk with its registry, which it begins if there is none.
func (r *Client) talk(ref string) (name.Reference, *talk, error) {
	n, err := r.Parse(ref)
	if err != nil {
		return nil, nil, err
	}
	registry := n.Context().RegistryStr()
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := r.talks[registry]; t != nil {
		return n, t, nil
	}
	way, err := r.way(registry)
	if err != nil {
		return nil, nil, err
	}
	opts := []remote.Option{remote.WithTransport(way), remote.WithAuthFromKeychain(r.keychain()),
		remote.WithUserAgent("clusterform/" + r.version), remote.WithJobs(4)}
	pull, errPull := remote.NewPuller(opts...)
	push, errPush := remote.NewPusher(opts...)
	if err := cmp.Or(errPull, errPush); err != nil {
		return nil, nil, err
	}
	r.talks[registry] = &talk{pull, push}
	return n, r.talks[registry], nil
}

// failed explains an error, and discards the talk with the registry, which would remember it.
func (r *Client) failed(n name.Reference, ref string, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.talks, n.Context().RegistryStr())
	return r.Explain(ref, err)
}

func (r *Client) way(registry string) (http.RoundTripper, error) {
	if r.Detour != nil {
		return r.Detour, nil
	}
	if w := r.ways[registry]; w != nil {
		return w, nil
	}
	d, _ := r.about(registry)
	t := remote.DefaultTransport.(*http.Transport).Clone()
	if !d.Plain && !IsLoopback(registry) {
		t.RegisterProtocol("http", encryptedOnly(registry))
	}
	if dockers := dockersAuthorities(registry); d.Insecure || d.CA != "" || dockers != nil {
		pool, err := x509.SystemCertPool()
		if err != nil {
			pool = x509.NewCertPool()
		}
		if d.CA != "" && !pool.AppendCertsFromPEM([]byte(d.CA)) {
			return nil, fmt.Errorf("the ca of registry %s contains no PEM certificate", registry)
		}
		pool.AppendCertsFromPEM(dockers)
		t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: d.Insecure, RootCAs: pool}
	}
	r.ways[registry] = patient{t}
	return r.ways[registry], nil
}

// encryptedOnly rejects plain HTTP requests to a registry. Otherwise, if HTTPS fails for a private
// address, the client library would try HTTP and send credentials.
type encryptedOnly string

func (registry encryptedOnly) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host != string(registry) {
		return nil, http.ErrSkipAltProtocol // where layers are kept: they are checked by digest
	}
	return nil, fmt.Errorf("clusterform connects to the registry %s with TLS only. If it doesn't support TLS, set plain_http = true in a registry block", registry)
}

// keychain gives the credentials of the configuration, then Docker's: DOCKER_CONFIG
// and the helpers named there.
func (r *Client) keychain() authn.Keychain {
	return authn.NewMultiKeychain(declared{r}, dockers{})
}

// dockers are the credentials that "docker login" keeps, or a program that Docker's
// file names.
type dockers struct{}

func (dockers) Resolve(res authn.Resource) (authn.Authenticator, error) {
	a, err := authn.DefaultKeychain.Resolve(res)
	if err != nil {
		err = &credentialsError{err}
	}
	return a, err
}

// credentialsError says that the registry wasn't asked, because the credentials for it can't be
// had.
type credentialsError struct{ error }

func (e *credentialsError) Unwrap() error { return e.error }

type declared struct{ r *Client }

func (d declared) Resolve(res authn.Resource) (authn.Authenticator, error) {
	reg, ok := d.r.about(res.RegistryStr())
	if !ok || reg.Username == "" {
		return authn.Anonymous, nil
	}
	return authn.FromConfig(authn.AuthConfig{Username: reg.Username, Password: reg.Password.Reveal()}), nil
}

// Digest returns the current digest of a reference.
func (r *Client) Digest(ctx context.Context, ref string) (string, error) {
	resolved, err := r.Resolve(ctx, ref)
	return resolved.Digest, err
}

// Resolve returns what a reference means now. It fetches an index only once on this machine.
func (r *Client) Resolve(ctx context.Context, ref string) (images.Resolved, error) {
	n, t, err := r.talk(ref)
	if d, pinned := n.(name.Digest); pinned {
		return images.Resolved{Digest: d.DigestStr()}, nil
	} else if err != nil {
		return images.Resolved{}, err
	}
	head, err := t.pull.Head(ctx, n)
	var manifest []byte
	known := err == nil
	if known && head.MediaType.IsIndex() {
		manifest, known = r.recall(head.Digest)
	}
	if !known { // or the registry answers HEAD requests incompletely
		g, err := t.pull.Get(ctx, n)
		if err != nil {
			return images.Resolved{}, r.failed(n, ref, err)
		}
		head, manifest = &g.Descriptor, g.Manifest
		r.remember(manifest)
	}
	var index ocispecs.Index
	_ = json.Unmarshal(manifest, &index) // without its manifests, the digest counts for all platforms
	return images.Resolved{Digest: head.Digest.String(), Manifests: index.Manifests}, nil
}

// Image is the image or index with a digest, in the repository of a reference; without a digest, that of
// the reference. Its layers are fetched when they are read.
func (r *Client) Image(ctx context.Context, ref, digest string) (store.Item, error) {
	n, t, err := r.talk(ref)
	if err != nil {
		return nil, err
	}
	if digest != "" {
		n = n.Context().Digest(digest)
	}
	g, err := t.pull.Get(ctx, n)
	if err != nil {
		return nil, r.failed(n, ref, err)
	}
	if g.MediaType.IsIndex() {
		return g.ImageIndex()
	}
	return g.Image()
}

// Look returns what a tag holds. It's no error if the tag doesn't exist, or if the registry denies
// access: some registries do that for every repository that doesn't exist yet.
func (r *Client) Look(ctx context.Context, ref string) (images.OutputFact, error) {
	n, t, err := r.talk(ref)
	if err != nil {
		return images.OutputFact{}, err
	}
	// Docker Hub counts each GET of a manifest as a pull, but not a HEAD.
	head, err := t.pull.Head(ctx, n)
	if isAbsent(err) {
		return images.OutputFact{}, nil
	} else if err == nil {
		if manifest, ok := r.recall(head.Digest); ok {
			return images.OutputFactOf(head.Digest.String(), manifest), nil
		}
	}
	switch g, err := t.pull.Get(ctx, n); {
	case err == nil:
		r.remember(g.Manifest)
		return images.OutputFactOf(g.Digest.String(), g.Manifest), nil
	case isAbsent(err):
		return images.OutputFact{}, nil
	case isRefused(err):
		return images.OutputFact{Refused: r.failed(n, ref, err).Error()}, nil
	default:
		return images.OutputFact{}, r.failed(n, ref, err)
	}
}

func isAbsent(err error) bool {
	var te *transport.Error
	if !errors.As(err, &te) {
		return false
	}
	for _, d := range te.Errors {
		if d.Code == transport.ManifestUnknownErrorCode || d.Code == transport.NameUnknownErrorCode {
			return true
		}
	}
	return te.StatusCode == http.StatusNotFound
}

func isRefused(err error) bool {
	var te *transport.Error
	return errors.As(err, &te) && (te.StatusCode == http.StatusUnauthorized || te.StatusCode == http.StatusForbidden)
}

// AbsentError: the registry was asked and does not have it.
type AbsentError struct{ text string }

func (e *AbsentError) Error() string { return e.text }

// Explain says which registry answered what.
func (r *Client) Explain(ref string, err error) error {
	h := host(ref)
	if te, ok := errors.AsType[*transport.Error](err); ok {
		said := te.Error()
		if len(te.Errors) > 0 {
			var parts []string
			for _, d := range te.Errors {
				parts = append(parts, cmp.Or(d.Message, string(d.Code)))
			}
			said = strings.Join(parts, "; ")
		}
		switch {
		case isAbsent(err):
			return &AbsentError{fmt.Sprintf("the registry %s has no %s (it answered %d: %s)", h, ref, te.StatusCode, said)}
		case isRefused(err):
			return fmt.Errorf("the registry %s denies access to %s (it answered %d: %s). Log in with \"docker login %s\", or set username and password in a registry block of the builder", h, ref, te.StatusCode, said, h)
		}
		return fmt.Errorf("the registry %s answered %d for %s: %s", h, te.StatusCode, ref, said)
	}
	if ce, ok := errors.AsType[*credentialsError](err); ok {
		return fmt.Errorf("the credentials for the registry %s are unavailable: %w. Correct Docker's config.json (in DOCKER_CONFIG or ~/.docker), or set username and password in a registry block of the builder", h, ce.error)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("the certificate of the registry %s is signed by an unknown CA: set ca in a registry block of the builder", h)
	}
	return fmt.Errorf("the registry %s is unreachable: %w", h, err)
}

// Push sends an image or index under a reference. It sends only what the registry lacks, so that a
// push that was interrupted continues where it stopped.
func (r *Client) Push(ctx context.Context, ref string, item store.Item) error {
	n, t, err := r.talk(ref)
	if err != nil {
		return err
	}
	if err := t.push.Push(ctx, n, item); err != nil {
		explained := r.failed(n, ref, err)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return fmt.Errorf("%w. The tag is unchanged. %s", explained, afterPush(err))
	}
	if manifest, err := item.RawManifest(); err == nil {
		r.remember(manifest)
	}
	return nil
}

// afterPush returns the remedy for a failed push. Registries answer 400, 409 or 412 for an immutable tag.
func afterPush(err error) string {
	if answer, ok := errors.AsType[*transport.Error](err); ok {
		has := func(code transport.ErrorCode) bool {
			return slices.ContainsFunc(answer.Errors, func(d transport.Diagnostic) bool { return d.Code == code })
		}
		conflicts := answer.StatusCode == http.StatusConflict || answer.StatusCode == http.StatusPreconditionFailed
		switch {
		case has(transport.NameUnknownErrorCode):
			return "Create the repository: this registry doesn't create it with the first push"
		case has(transport.TagInvalidErrorCode) || conflicts:
			return "If the repository's tags are immutable, give the image a new tag"
		}
	}
	return "Run the same command again: it continues where the upload stopped"
}

// Loopbacks are the registries on this machine that references name.
func Loopbacks(refs []string) []string {
	var out []string
	for _, ref := range refs {
		if h, _, ok := strings.Cut(ref, "/"); ok && IsLoopback(h) {
			out = append(out, h)
		}
	}
	return out
}
