package signature

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/clusterform/clusterform/plan/limits"
)

// Variables that give identity tokens.
const (
	tokenVariable = "SIGSTORE_ID_TOKEN" // as in GitLab's documentation
	// GitHub Actions answers requests to this address, with this token.
	githubURL   = "ACTIONS_ID_TOKEN_REQUEST_URL"
	githubToken = "ACTIONS_ID_TOKEN_REQUEST_TOKEN"
)

// audience is whom identity tokens are for.
const audience = "sigstore"

// Ready implements images.Signer: it reports that there is no identity token.
func (k *Keyless) Ready(env func(string) string) error {
	if token, err := k.given(env); token != "" || err != nil {
		return err
	}
	if env(githubURL) != "" && env(githubToken) != "" {
		return nil
	}
	return fmt.Errorf("keyless signing needs an identity token, but neither %s nor %s is set.\n"+
		"In GitHub Actions, give the job this permission:\n    permissions: { id-token: write }\n"+
		"In GitLab CI, add this to the job:\n    id_tokens: { %s: { aud: %s } }\n"+
		"Elsewhere, set token or token_file in the sign block", tokenVariable, githubURL, tokenVariable, audience)
}

// given is the token that needn't be asked for, "" for none.
func (k *Keyless) given(env func(string) string) (string, error) {
	if t := strings.TrimSpace(k.Token.Reveal()); t != "" {
		return t, nil
	}
	if k.TokenFile == "" {
		return strings.TrimSpace(env(tokenVariable)), nil
	}
	b, err := limits.ReadSmall(k.TokenFile)
	if err != nil {
		return "", fmt.Errorf("the identity token is unreadable: %w", err)
	}
	return strings.TrimSpace(string(b)), nil
}

// identityToken is the token to sign with.
func (k *Keyless) identityToken(ctx context.Context, env func(string) string) (string, error) {
	if token, err := k.given(env); token != "" || err != nil {
		return token, err
	}
	if err := k.Ready(env); err != nil {
		return "", err
	}
	at, err := url.Parse(env(githubURL))
	if err != nil {
		return "", fmt.Errorf("%s isn't a URL", githubURL)
	}
	q := at.Query()
	q.Set("audience", audience)
	at.RawQuery = q.Encode()
	answer, err := ask(ctx, http.MethodGet, at.String(), env(githubToken), nil)
	if err != nil {
		return "", fmt.Errorf("GitHub Actions gave no identity token: %w", err)
	}
	var got struct {
		Value string `json:"value"`
	}
	if json.Unmarshal(answer, &got) != nil || got.Value == "" {
		return "", errors.New("GitHub Actions gave no identity token: its answer contains none")
	}
	return got.Value, nil
}
