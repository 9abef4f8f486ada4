package registry

import (
	"net/http"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

// Forward sends another client's request to read a repository, with the credentials of this one.
func (r *Client) Forward(req *http.Request, repository string) (*http.Response, error) {
	n, err := r.Parse(repository)
	if err != nil {
		return nil, err
	}
	from := n.Context()
	r.mu.Lock()
	way, err := r.way(from.RegistryStr())
	r.mu.Unlock()
	if err != nil {
		return nil, err
	}
	login, err := r.keychain().Resolve(from)
	if err == nil {
		way, err = transport.NewWithContext(req.Context(), from.Registry, login, way,
			[]string{from.Scope(transport.PullScope)})
	}
	if err != nil {
		return nil, r.Explain(repository, err)
	}
	out := req.Clone(req.Context())
	out.URL.Scheme, out.URL.Host, out.Host, out.RequestURI = from.Scheme(), from.RegistryStr(), "", ""
	out.Header.Del("Authorization")
	return (&http.Client{Transport: way}).Do(out)
}
