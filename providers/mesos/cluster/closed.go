package cluster

import (
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/isolators"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/tls"
)

// TaskUser runs the tasks that have no image and name no user, in a cluster that the secret closes.
const TaskUser = "mesos-task"

// These principals have a credential unless the block names others. Frameworks have theirs in advance, because their
// blocks are evaluated after this one.
const agentPrincipal, operatorPrincipal = "agent", "operator"

var frameworkPrincipals = []string{"marathon", "metronome"}

// Closed returns the block with the defaults of a key, as if the user had written them. With nil, it stays as it is.
func (b *Block) Closed(key *providers.Key) *Block {
	v, err := version.NewVersion(b.Version.V)
	if key == nil || err != nil {
		return b
	}
	out := *b
	out.key, out.Agents, out.Credentials = key, slices.Clone(b.Agents), slices.Clone(b.Credentials)
	out.Authentication, out.SSL = closedAuthentication(b.Authentication, v), closedTLS(b.SSL, key)
	principals := []string{out.Authentication.Operator.V}
	for i := range out.Agents {
		a := &out.Agents[i]
		if _, byHand := a.Flags.V["credential"]; !byHand {
			a.Credential = providers.Defaulted(a.Credential, agentPrincipal)
		}
		principals = append(principals, a.Credential.V)
	}
	principals = providers.Filter(principals, func(p string) bool {
		return p == agentPrincipal || p == operatorPrincipal
	})
	for _, p := range providers.SortedSet(append(principals, frameworkPrincipals...)) {
		if !slices.ContainsFunc(b.Credentials, func(c credentialBlock) bool { return c.Principal == p }) {
			out.Credentials = append(out.Credentials, credentialBlock{Principal: p})
		}
	}
	for i := range out.Credentials {
		c := &out.Credentials[i]
		c.Secret = providers.Defaulted(c.Secret, key.Password("principal "+c.Principal))
	}
	return &out
}

func closedAuthentication(given *authenticationBlock, v *version.Version) *authenticationBlock {
	var a authenticationBlock
	if given != nil {
		a = *given
	}
	on := func(attr *providers.Attr[bool], flag string) {
		if accepts(release.Master, flag, v) || accepts(release.Agent, flag, v) {
			*attr = providers.Defaulted(*attr, true)
		}
	}
	a.Agents, a.Frameworks = providers.Defaulted(a.Agents, true), providers.Defaulted(a.Frameworks, true)
	on(&a.HTTPReadonly, "authenticate_http_readonly")
	on(&a.HTTPReadwrite, "authenticate_http_readwrite")
	on(&a.HTTPFrameworks, "authenticate_http_frameworks")
	if a.HTTPReadwrite.V && !a.HTTPAuthenticators.Set { // pods call their agent
		on(&a.HTTPExecutors, "authenticate_http_executors")
	}
	a.ownKeys = a.HTTPExecutors.V && !a.JWTKey.Set
	a.Operator = providers.Defaulted(a.Operator, operatorPrincipal)
	return &a
}

func closedTLS(given *sslBlock, key *providers.Key) *sslBlock {
	var s sslBlock
	if given != nil {
		s = *given
	}
	if !s.SignedBy.Set && !s.Certificate.Set && !s.Key.Set {
		s.derived, s.VerifyCertificate = tls.Derived(key, "Mesos CA"), providers.Defaulted(s.VerifyCertificate, true)
	}
	return &s
}

func accepts(of release.Component, flag string, v *version.Version) bool {
	_, found := release.Flags().Lookup(of, flag, v)
	return found.Accepted()
}

// hidingProcesses returns the isolators that agents need to give each task its own list of processes. It returns none
// where the block asks for something that excludes them.
func hidingProcesses(a *agentsBlock) (added []string) {
	otherFiles := func(name string) bool { return strings.HasPrefix(name, "filesystem/") && name != "filesystem/linux" }
	if a.Launcher.Or("linux") != "linux" || a.Containerizers.Set && !slices.Contains(a.Containerizers.V, "mesos") ||
		slices.ContainsFunc(a.Isolators.V, otherFiles) {
		return nil
	}
	return providers.Filter(isolators.OwnProcesses, func(name string) bool {
		return !slices.Contains(a.Isolators.V, name)
	})
}

// sameAddress makes a daemon refuse a message that names another sender than the host it comes from. Otherwise anybody
// could order an agent to run a task, in the name of the leader (libprocess src/process.cpp).
const sameAddress = "LIBPROCESS_REQUIRE_PEER_ADDRESS_IP_MATCH"

// checksSenders reports whether the daemons get sameAddress. Behind NAT, their own messages would be refused.
func (b *Block) checksSenders(v *version.Version) bool {
	advertises := func(flags, env providers.Attr[map[string]string]) bool {
		return has(flags.V, "advertise_ip") || has(env.V, "LIBPROCESS_ADVERTISE_IP")
	}
	return b.key != nil && b.Masters != nil && accepts(release.Env, sameAddress, v) &&
		!advertises(b.Masters.Flags, b.Masters.Environment) &&
		!slices.ContainsFunc(b.Agents, func(a agentsBlock) bool { return advertises(a.Flags, a.Environment) })
}

// TaskUser returns the user of tasks without an image, "" for that of their framework. An agent in a container
// wouldn't know the user.
func (c *Cluster) TaskUser() string {
	if c.Key == nil || slices.ContainsFunc(c.Groups, func(g *Group) bool { return inImage(g.From) }) {
		return ""
	}
	return TaskUser
}

// WithholdsTokens reports whether plain commands must be kept from the token of their executor, and can do without it.
// With that token, a task could start a nested container as root (LocalImplicitExecutorObjectApprover).
func (c *Cluster) WithholdsTokens() bool {
	issues := c.Key != nil && (c.access.auth.ownKeys || c.access.auth.JWTKey.Set)
	return issues && !slices.ContainsFunc(c.Groups, func(g *Group) bool {
		return g.On("http_command_executor") && g.On("authenticate_http_executors")
	})
}

// Authority returns the CA that comes from the secret, nil for none.
func (c *Cluster) Authority() *tls.Authority {
	if !c.TLS.On {
		return nil
	}
	return c.TLS.block.derived
}

// AccessExports returns the attributes ca and secrets.
func (c *Cluster) AccessExports() map[string]cty.Value {
	ca, secrets := cty.NullVal(cty.String), map[string]cty.Value{}
	if a := c.Authority(); a != nil {
		ca = cty.StringVal(a.Certificate)
	}
	for _, credential := range c.access.credentials {
		secrets[credential.Principal] = cty.StringVal(credential.Secret.V.Reveal()).Mark(providers.SensitiveMark)
	}
	return map[string]cty.Value{"ca": ca, "secrets": cty.ObjectVal(secrets)}
}

// Logins returns those of the masters, except for the ones that only declared daemons use. The operator's is first.
func (c *Cluster) Logins() (logins []providers.Login) {
	for _, credential := range c.access.credentials {
		ofAgents := slices.ContainsFunc(c.Groups, func(g *Group) bool { return g.Principal == credential.Principal })
		if ofAgents || credential.Range.IsZero() && slices.Contains(frameworkPrincipals, credential.Principal) {
			continue
		}
		login := providers.Login{Server: c.URL(c.Masters.Nodes[0]), User: credential.Principal,
			Password: credential.Secret.V}
		if ca := c.Authority(); ca != nil {
			login.CA = ca.Certificate
		}
		if logins = append(logins, login); c.access.auth != nil && login.User == c.access.auth.Operator.V {
			logins = append([]providers.Login{login}, logins[:len(logins)-1]...)
		}
	}
	return logins
}
