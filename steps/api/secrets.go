package api

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// A daemon accepts only the secrets that it was started with. If it refuses a declared secret,
// that one isn't rolled out yet, and the host still has the one in force. The run reads it
// there when needed and remembers it, since the next daemon may accept either.

// secrets holds the Authorization values that hosts have: those of Mesos by principal, and logins by
// loginKey.
type secrets struct {
	mu    sync.Mutex
	known map[string][]secret.Text
}

// loginKey identifies the API that a request is for, so that no other API gets its login.
func loginKey(q steps.HTTP) string { return q.Credentials + ":" + q.Authorization.Reveal() }

// login is the variable in which an environment file of Marathon has the user and the password, and
// escape is an escaped character in it.
var (
	login  = regexp.MustCompile(`(?m)^\w+_HTTP_CREDENTIALS="([^:\n]*):(.*)"$`)
	escape = regexp.MustCompile(`\\(.)`)
)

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

// Learn remembers the secrets in the Credentials file of a request that was refused. It is a file as
// Mesos reads it (Credentials in include/mesos/mesos.proto), or Marathon's environment.
func (c *Client) Learn(refused steps.HTTP, file []byte) {
	if m := login.FindStringSubmatch(string(file)); m != nil {
		user, password := escape.ReplaceAllString(m[1], "$1"), escape.ReplaceAllString(m[2], "$1")
		c.secrets.add(loginKey(refused), steps.Basic(user, secret.New(password)))
	}
	var f struct {
		Credentials []struct{ Principal, Secret string }
	}
	if json.Unmarshal(file, &f) != nil {
		return
	}
	for _, x := range f.Credentials {
		c.secrets.add(x.Principal, steps.Basic(x.Principal, secret.New(x.Secret)))
	}
}

func (s *secrets) add(key string, value secret.Text) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[string][]secret.Text{}
	}
	if !slices.ContainsFunc(s.known[key], func(x secret.Text) bool { return x.Reveal() == value.Reveal() }) {
		s.known[key] = append(s.known[key], value)
	}
}

// retrying adds retry to a requester.
func (s *secrets) retrying(request requester) requester {
	return func(q steps.HTTP) (steps.HTTPFact, error) {
		f, err := request(q)
		return s.retry(q, f, request), err
	}
}

// retry repeats a request that was answered with 401, with each other secret that is known for it.
func (s *secrets) retry(q steps.HTTP, f steps.HTTPFact, request requester) steps.HTTPFact {
	if f.Status != http.StatusUnauthorized {
		return f
	}
	s.mu.Lock()
	others := slices.Concat(s.known[principal(q.Authorization)], s.known[loginKey(q)])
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
