package solve

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/moby/buildkit/session/sshforward/sshprovider"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// secretValues reads the secrets of recipes.
func (l *Solver) secretValues(recipes []*images.Recipe) (map[string][]byte, error) {
	out := map[string][]byte{}
	for _, r := range recipes {
		for _, s := range r.Secrets {
			v, err := l.secretValue(s)
			if err != nil {
				return nil, err
			}
			id := images.SecretID(r, s.Name)
			if r.Dockerfile != nil {
				id = s.Name
				if other, taken := out[id]; taken && !bytes.Equal(other, v) {
					return nil, diag.Errorf(s.At, "Two secrets of one name", "The image consists of several Dockerfiles, and another one uses the name %q for a different secret. Rename one of them, in the Dockerfile and here.", id)
				}
			}
			out[id], out[images.TokenID(r, s.Name)] = v, bytes.TrimSpace(v)
			hide(l.Secrets, string(v))
		}
	}
	return out, nil
}

// settingValue matches the value in a line of a file such as .env, .npmrc, .netrc or a document in YAML or JSON.
var settingValue = lazy.Compile(`(?m)(?:=|:\s|\bpassword\s)[ \t]*["']?([^\r\n]*?)["']?,?[ \t\r]*$`)

// fiveDigits matches a number that is too short for a derived secret, and longer than most ports and sizes.
var fiveDigits = lazy.Compile(`^[0-9]{5}$`)

// hide keeps a secret out of the log. If it is a file of settings, a step may also print one of its values.
func hide(known *secret.Set, text string) {
	known.Add(secret.New(strings.TrimSpace(text)))
	for _, found := range settingValue.FindAllStringSubmatch(text, -1) {
		if known.AddDerived(secret.New(found[1])); fiveDigits.MatchString(found[1]) {
			known.Add(secret.New(found[1]))
		}
	}
	for _, found := range guess.Secrets(text) {
		if !strings.HasPrefix(found, "-----BEGIN") { // programs that read keys have that line too
			known.Add(secret.New(found))
		}
	}
}

// DeclaredSecrets returns the texts that an image must not have: the secrets of the run, and those of its steps.
func (l *Solver) DeclaredSecrets(r *images.Recipe) (texts []string) {
	_, _ = l.secretValues(r.All()) // an image that is only delivered needs none of them
	for _, t := range l.Secrets.Distinctive() {
		texts = append(texts, t.Reveal())
	}
	return texts
}

func (l *Solver) secretValue(s images.Secret) ([]byte, error) {
	switch {
	case s.Value.File != "":
		b, err := limits.ReadSmall(s.Value.File)
		if err != nil {
			if pe, ok := errors.AsType[*os.PathError](err); ok {
				err = pe.Err
			}
			return nil, fmt.Errorf("the secret %q can't be read from %s: %w", s.Name, s.Value.File, err)
		}
		return b, nil
	case s.Value.Env != "":
		v := l.Env(s.Value.Env)
		if v == "" {
			return nil, fmt.Errorf("the secret %q is read from the variable %s, which isn't set", s.Name, s.Value.Env)
		}
		return []byte(v), nil
	}
	return []byte(s.Value.Text.Reveal()), nil
}

// MissingSecret says which secret of a recipe cannot be had.
func (l *Solver) MissingSecret(r *images.Recipe) string {
	for _, x := range r.All() {
		for _, s := range x.Secrets {
			if _, err := l.secretValue(s); err != nil {
				return "Missing secret: " + err.Error() + ". Steps would find an empty file instead."
			}
		}
	}
	return ""
}

// agentsOf are the SSH agents that steps may use: the user's own.
func agentsOf(recipes []*images.Recipe, env func(string) string) []sshprovider.AgentConfig {
	var out []sshprovider.AgentConfig
	seen := map[string]bool{}
	add := func(id string) {
		if !seen[id] {
			seen[id] = true
			out = append(out, sshprovider.AgentConfig{ID: id, Paths: []string{env("SSH_AUTH_SOCK")}})
		}
	}
	for _, r := range recipes {
		if r.Dockerfile != nil && env("SSH_AUTH_SOCK") != "" {
			// Without an agent, the frontend reports the steps that can't do without one.
			for _, id := range r.Dockerfile.Needs.Agents {
				add(id)
			}
		}
		for _, st := range r.Steps() {
			if st.Run == nil {
				if st.Copy.From.OverSSH() {
					add(images.AgentID(""))
				}
				continue
			}
			for _, m := range st.Run.Mounts {
				if m.Kind == images.SSHMount {
					add(images.AgentID(m.ID))
				}
			}
		}
	}
	return out
}
