package solve

import (
	"context"
	"slices"
	"strings"

	"github.com/moby/buildkit/session/auth"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/clusterform/clusterform/images"
)

// ownTokens makes the builder itself get the tokens of registries with a ca or insecure setting,
// because the builder knows these settings. Otherwise BuildKit's provider would get the tokens
// here. But it doesn't support a ca as text, and with insecure it stops checking the certificates
// of all registries.
type ownTokens struct {
	auth.AuthServer
	registries []images.Registry
}

func (t ownTokens) has(host string) bool {
	return slices.ContainsFunc(t.registries, func(r images.Registry) bool { return (r.CA != "" || r.Insecure) && isAt(r, host) })
}

// isAt reports whether a registry is meant by the host that a builder speaks to.
func isAt(r images.Registry, host string) bool {
	return r.Host == host || r.Host == "docker.io" && strings.HasSuffix(host, ".docker.io")
}

func (t ownTokens) Register(s *grpc.Server) { auth.RegisterAuthServer(s, t) }

var errOwnTokens = status.Error(codes.Unavailable, "the builder gets the tokens of this registry itself")

func (t ownTokens) GetTokenAuthority(ctx context.Context, req *auth.GetTokenAuthorityRequest) (*auth.GetTokenAuthorityResponse, error) {
	if t.has(req.Host) {
		return nil, errOwnTokens
	}
	return t.AuthServer.GetTokenAuthority(ctx, req)
}

func (t ownTokens) VerifyTokenAuthority(ctx context.Context, req *auth.VerifyTokenAuthorityRequest) (*auth.VerifyTokenAuthorityResponse, error) {
	if t.has(req.Host) {
		return nil, errOwnTokens
	}
	return t.AuthServer.VerifyTokenAuthority(ctx, req)
}
