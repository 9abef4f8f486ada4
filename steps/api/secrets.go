package api

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// A daemon accepts only the secrets that it was started with. If it refuses a declared secret,
// that one isn't rolled out yet, and the host still has the one in force. The run reads it
// there when needed and remembers it, since the next daemon may accept either.

// secrets holds the Authorization values that hosts have, by principal.
type secrets struct {
	mu    sync.Mutex
	known map[string][]secret.Text
}

// principal is the name in an Authorization value of the Basic scheme; "" for others.
func principal(authorization secret.Text) string {
	text, basic := strings.CutPrefix(authorization.Reveal(), "Basic ")
	b, err := base64.StdEncoding.DecodeString(text)
	if !basic || err != nil {
		return ""
	}
	name, _, _ := strings.Cut(string(b), ":")
	return name
}

// Learn remembers the secrets in a file of credentials, as Mesos reads it (Credentials in
// include/mesos/mesos.proto). They are tried when a server refuses the declared one.
func (c *Client) Learn(file []byte) {
	s := &c.secrets
	var f struct {
		Credentials []struct{ Principal, Secret string }
	}
	if json.Unmarshal(file, &f) != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[string][]secret.Text{}
	}
	for _, c := range f.Credentials {
		value := steps.Basic(c.Principal, secret.New(c.Secret))
		if !slices.ContainsFunc(s.known[c.Principal], func(x secret.Text) bool {
			return x.Reveal() == value.Reveal()
		}) {
			s.known[c.Principal] = append(s.known[c.Principal], value)
		}
	}
}

// retrying adds retry to a requester.
func (s *secrets) retrying(request requester) requester {
	return func(q steps.HTTP) (steps.HTTPFact, error) {
		f, err := request(q)
		return s.retry(q, f, request), err
	}
}

// retry repeats a request that was answered with 401, with each other known secret of its principal.
func (s *secrets) retry(q steps.HTTP, f steps.HTTPFact, request requester) steps.HTTPFact {
	if f.Status != http.StatusUnauthorized || !q.Authorization.IsSet() {
		return f
	}
	s.mu.Lock()
	others := slices.Clone(s.known[principal(q.Authorization)])
	s.mu.Unlock()
	declared := q.Authorization.Reveal()
	for _, q.Authorization = range others {
		if q.Authorization.Reveal() == declared {
			continue
		}
		if again, err := request(q); err == nil && again.Status != http.StatusUnauthorized {
			return again
		}
	}
	return f
}
