package eval

import (
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// secretOfTests closes the throw-away hosts of a test that gets no secret.
const secretOfTests = "known to everybody, and only for tests"

// secret returns the secret of the configuration whose root module this is; it is unset if that names none. Without a
// usable value, it returns a stand-in, so that the blocks are still checked as closed ones. No plan is made then.
func (s *scope) secret() secret.Text {
	r, settings := s.run, s.prog.cfg.Settings
	if settings.Secret == "" || s.ownSecret.IsSet() {
		return s.ownSecret
	}
	s.ownSecret = secret.New(placeholder(settings.Secret))
	variable := s.prog.names["var."+settings.Secret]
	if variable == nil {
		r.errorf(settings.SecretRange, "Undeclared variable",
			"There is no variable %q. Declare it: variable %[1]q { sensitive = true }", settings.Secret)
		return s.ownSecret
	}
	_, given := s.prog.inputs[settings.Secret]
	if s == s.external && !given && s.call.input(settings.Secret) == nil && variable.variable.From == nil &&
		variable.variable.Default == nil {
		s.lacksSecret = !r.opts.Disposable // only a login that is derived from it needs it
		return s.ownSecret
	}
	variable.used, r.secretVariables = true, append(r.secretVariables, settings.Secret)
	if _, ok := s.demand(variable.name); !ok || r.unset[settings.Secret] {
		return s.ownSecret
	}
	v := s.ctx.Variables[variable.name]
	r.addSecrets(v)
	text := ""
	if v = unmark(v); v.Type() == cty.String && v.IsKnown() && !v.IsNull() {
		text = strings.TrimSpace(v.AsString()) // the same from a file with a line break
	}
	if len(text) < providers.ShortestSecret {
		r.errorf(settings.SecretRange, "Secret is too short", "All logins are derived from var.%s, so it must be a "+
			"text of at least %d random characters. Make one: openssl rand -hex 32", settings.Secret,
			providers.ShortestSecret)
		return s.ownSecret
	}
	s.ownSecret = secret.New(text)
	return s.ownSecret
}
