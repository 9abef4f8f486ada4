package cluster

import (
	"encoding/base64"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// authenticationBlock says who must authenticate. The code below decides which flags a version has
// for this, and what they are called.
type authenticationBlock struct {
	Range              diag.Range                           `cf:",range"`
	Agents             providers.Attr[bool]                 `cf:"agents" feeds:"authenticate_agents authenticate_slaves" doc:"masters accept only authenticated agents"`
	Frameworks         providers.Attr[bool]                 `cf:"frameworks" feeds:"authenticate_frameworks authenticate" doc:"masters accept only authenticated frameworks"`
	HTTPReadonly       providers.Attr[bool]                 `cf:"http_readonly" feeds:"authenticate_http_readonly" doc:"reading over HTTP requires authentication, on masters and agents"`
	HTTPReadwrite      providers.Attr[bool]                 `cf:"http_readwrite" feeds:"authenticate_http_readwrite authenticate_http" doc:"writing over HTTP, and the whole operator API, requires authentication"`
	HTTPFrameworks     providers.Attr[bool]                 `cf:"http_frameworks" feeds:"authenticate_http_frameworks" implies:"http_framework_authenticators" doc:"frameworks that use HTTP must authenticate"`
	HTTPExecutors      providers.Attr[bool]                 `cf:"http_executors" feeds:"authenticate_http_executors" doc:"executors must present a token from their agent; requires jwt_key and a build with SSL"`
	JWTKey             providers.Attr[secret.Text]          `cf:"jwt_key" feeds:"jwt_key jwt_secret_key executor_secret_key" doc:"key for the tokens that agents issue to executors"`
	HTTPCredentials    providers.Attr[providers.StringList] `cf:"http_credentials" feeds:"http_credentials" doc:"principals that agents accept over HTTP; default: the operator"`
	Operator           providers.Attr[string]               `cf:"operator" doc:"principal of the credential block that clusterform uses to query the daemons"`
	Authenticators     providers.Attr[string]               `cf:"authenticators" feeds:"authenticators" doc:"authenticators of masters; default: crammd5"`
	Authenticatee      providers.Attr[string]               `cf:"authenticatee" feeds:"authenticatee" doc:"authenticatee module of agents; default: crammd5"`
	HTTPAuthenticators providers.Attr[string]               `cf:"http_authenticators" feeds:"http_authenticators" doc:"HTTP authenticators of masters and agents; default: basic"`

	ownKeys bool // each agent makes its own key instead of JWTKey
}

const (
	httpCredentialsPath = "/etc/mesos/http-credentials.json"
	jwtKeyPath          = "/etc/mesos/jwt.key"
)

// basicText is user and password as HTTP and registries take them.
func basicText(user, password string) secret.Text {
	return secret.New(base64.StdEncoding.EncodeToString([]byte(user + ":" + password)))
}

func secretFile(path, content string) linux.File {
	return linux.File{Path: path, Secret: secret.New(content), Mode: 0o600}
}

// access holds who may query the daemons, and as which principal clusterform does.
type access struct {
	auth        *authenticationBlock // nil for none
	credentials []credentialBlock    // that masters know
	overHTTP    []credentialBlock    // that agents accept over HTTP
	operator    secret.Text          // value of the header Authorization in clusterform's requests
	rules       acl.Rules
	acls        []byte // JSON, nil for none
	agentACLs   []byte // the rules that agents apply themselves
}

// Operator is the credential with which clusterform queries the daemons; "" for none.
func (c *Cluster) Operator() (principal string, own secret.Text) {
	if a := c.access.auth; a != nil && a.Operator.Set {
		if b := c.access.credential(a.Operator.V); b != nil {
			return b.Principal, b.Secret.V
		}
	}
	return "", own
}

func newAccess(in *providers.Instance, b *Block, v *version.Version) (access, diag.List) {
	w := access{credentials: b.Credentials, agentACLs: acl.ForAgents(b.ACLs, v)}
	w.rules = acl.Rules{Blocks: b.ACLs, Permissive: b.Permissive, Version: v}
	if w.agentACLs == nil && b.key != nil && release.AgentRules.In(v) {
		// Without any rules, an agent has no authorizer, and an executor's token allows everything (src/slave/main.cpp).
		w.agentACLs = []byte("{\"permissive\": true}\n")
	}
	var ds diag.List
	w.acls, ds = acl.Render(b.ACLs, b.Permissive, v)
	return w, append(append(ds, checkCredentials(b)...), w.authenticate(in, b)...)
}

func (w *access) credential(principal string) *credentialBlock {
	i := slices.IndexFunc(w.credentials, func(c credentialBlock) bool { return c.Principal == principal })
	if i < 0 {
		return nil
	}
	return &w.credentials[i]
}

// authenticate checks the block and finds the operator.
func (w *access) authenticate(in *providers.Instance, b *Block) diag.List {
	a := b.Authentication
	if a == nil {
		return nil
	}
	w.auth = a
	var ds diag.List
	find := func(principal string, at diag.Range) *credentialBlock {
		cred := w.credential(principal)
		if cred == nil {
			ds = append(ds, diag.Errorf(at, "Unknown principal", "There is no credential %q in this block.%s", principal, nearPrincipal(principal, b.Credentials))...)
		}
		return cred
	}
	if a.Operator.Set {
		if cred := find(a.Operator.V, a.Operator.At); cred != nil {
			basic := basicText(cred.Principal, cred.Secret.V.Reveal())
			w.operator = secret.New("Basic " + basic.Reveal())
			in.World.Secrets.Add(basic)
		}
	}
	principals := a.HTTPCredentials.V
	if !a.HTTPCredentials.Set && a.Operator.Set {
		principals = []string{a.Operator.V}
	}
	for _, p := range providers.SortedSet(principals) {
		if cred := w.credential(p); cred != nil {
			w.overHTTP = append(w.overHTTP, *cred)
		} else if a.HTTPCredentials.Set {
			find(p, a.HTTPCredentials.At)
		}
	}
	if a.Operator.Set && a.HTTPCredentials.Set && !slices.Contains(principals, a.Operator.V) {
		ds = append(ds, diag.Errorf(a.HTTPCredentials.At, "Operator is missing in http_credentials", "clusterform queries agents as %q, which they would reject: add it to http_credentials.", a.Operator.V)...)
	}
	for _, f := range []providers.Attr[bool]{a.Agents, a.Frameworks, a.HTTPReadonly, a.HTTPReadwrite, a.HTTPFrameworks} {
		if f.V && len(b.Credentials) == 0 {
			ds = append(ds, diag.Errorf(f.At, "Authentication without credentials", "This mesos block has no credential block, and a master fails to start when authentication is required but there are no credentials.")...)
			break
		}
	}
	if a.HTTPReadonly.V && !a.Operator.Set {
		ds = append(ds, diag.Errorf(a.HTTPReadonly.At, "Operator credential is missing", "With http_readonly, the daemons show their metrics only to authenticated clients, and a rollout must see who leads and which agents are registered. Set the credential that clusterform uses: operator = \"…\".")...)
	}
	if a.HTTPReadwrite.V && len(w.overHTTP) == 0 && len(w.credentials) > 0 && !ds.HasErrors() {
		ds = append(ds, diag.Errorf(a.HTTPReadwrite.At, "Agents without credentials", "An agent fails to start when HTTP authentication is required but it has no credentials. Set http_credentials or operator.")...)
	}
	if a.HTTPExecutors.V && !a.JWTKey.Set && !a.ownKeys {
		ds = append(ds, diag.Errorf(a.HTTPExecutors.At, "Tokens without a key", "Agents sign executor tokens with a key: set jwt_key.")...)
	}
	if a.HTTPExecutors.V && a.HTTPAuthenticators.V == "basic" {
		ds = append(ds, diag.Errorf(a.HTTPAuthenticators.At, "Executor tokens are not accepted", "With http_authenticators = \"basic\", agents accept only passwords and would reject their executors, which use tokens (http_executors). Remove http_authenticators: agents then accept both.")...)
	}
	return ds
}

// frameworkLogins are the ways on which frameworks register, each with its switch (docs/authentication.md).
var frameworkLogins = []struct {
	argument, flag string
	since          release.Feature
}{
	{"frameworks", "authenticate_frameworks", ""},
	{"http_frameworks", "authenticate_http_frameworks", release.HTTPSchedulers},
}

// checkClaimedPrincipals warns of a rule for some frameworks, if any framework can say that it is one of them.
func (c *Cluster) checkClaimedPrincipals(b *Block, master settings.Daemon) diag.List {
	rule, namesFrameworks := providers.First(b.ACLs, func(r acl.Block) bool {
		return (r.Action == "register_frameworks" || r.Action == "run_tasks") && len(r.Principals.V.Values) > 0
	})
	var missing []string
	for _, login := range frameworkLogins {
		_, f, _ := master.Lookup(login.flag, c.Version)
		if login.since.In(c.Version) && settings.Truth(f.Value) != "true" {
			missing = append(missing, login.argument+" = true")
		}
	}
	if !namesFrameworks || missing == nil {
		return nil
	}
	return diag.Advisef(rule.Principals.At, "Principal isn't checked", "Without a login, any framework can claim to "+
		"be %q. Give each framework a credential, and then set %s in the authentication block.",
		rule.Principals.V.Values[0], strings.Join(missing, " and "))
}

// masterAccess makes the flags and files with which masters authenticate and authorize clients.
func (s *settling) masterAccess() {
	w := s.c.access
	if len(w.credentials) > 0 {
		s.usual("credentials", CredentialsPath)
		s.file("credentials", secretFile(CredentialsPath, s.c.credentialsText(w.credentials)))
	}
	if w.acls != nil {
		s.usual("acls", "file://"+RulesPath)
		s.file("acls", linux.File{Path: RulesPath, Content: w.acls})
	}
	a := w.auth
	if a == nil {
		return
	}
	names := map[bool][2]string{true: {"authenticate_agents", "authenticate_frameworks"}, false: {"authenticate_slaves", "authenticate"}}[release.HTTPRealms.In(s.c.Version)]
	s.bool(names[0], a.Agents)
	s.bool(names[1], a.Frameworks)
	if !release.HTTPRealms.In(s.c.Version) {
		// One flag for reading and writing (0.27 and 0.28).
		both := a.HTTPReadwrite
		if !both.Set {
			both = a.HTTPReadonly
		}
		if a.HTTPReadonly.Set && a.HTTPReadwrite.Set && a.HTTPReadonly.V != a.HTTPReadwrite.V {
			s.errorf(a.HTTPReadonly.At, "One flag for both", "Mesos %s has one flag, authenticate_http, for reading and writing. Give http_readonly and http_readwrite the same value.", s.c.Version)
		}
		s.bool("authenticate_http", both)
	} else {
		s.bool("authenticate_http_readonly", a.HTTPReadonly)
		s.bool("authenticate_http_readwrite", a.HTTPReadwrite)
	}
	s.bool("authenticate_http_frameworks", a.HTTPFrameworks)
	if a.HTTPFrameworks.V {
		s.set("http_framework_authenticators", a.HTTPAuthenticators.Or("basic"), a.HTTPFrameworks.At)
	}
	s.text("authenticators", a.Authenticators)
	s.text("http_authenticators", a.HTTPAuthenticators)
}

// agentAccess makes those with which agents authenticate to the masters, and check their own
// clients.
func (s *settling) agentAccess(given *agentsBlock) {
	w := s.c.access
	if given.Credential.Set {
		s.usual("credential", CredentialPath)
		if cred := w.credential(given.Credential.V); cred != nil {
			s.file("credential", secretFile(CredentialPath, operator.Indented(s.c.credentialText(*cred))))
		} else {
			s.errorf(given.Credential.At, "Unknown principal", "There is no credential %q in this block.%s", given.Credential.V, nearPrincipal(given.Credential.V, w.credentials))
		}
	}
	if w.auth != nil {
		s.agentAuthentication(w, len(given.CNI) > 0 || s.byHand.On("http_command_executor"))
	}
	if w.agentACLs != nil && !s.byHand.Has("acls") {
		s.usual("acls", "file://"+AgentRulesPath)
		s.file("acls", linux.File{Path: AgentRulesPath, Content: w.agentACLs})
	}
}

// OwnTokenKey returns the path of the key for executors' tokens if each agent makes its own, and otherwise "".
func (c *Cluster) OwnTokenKey() string {
	if c.access.auth == nil || !c.access.auth.ownKeys {
		return ""
	}
	return jwtKeyPath
}

// asksReaders reports whether the authentication block makes daemons require credentials for
// reading.
func (c *Cluster) asksReaders() bool { return c.access.auth != nil && c.access.auth.HTTPReadonly.V }

// agentAuthentication declares the flags of agents. overHTTP says that the executors of plain commands use HTTP.
func (s *settling) agentAuthentication(w access, overHTTP bool) {
	a := *w.auth
	if overHTTP && a.ownKeys && a.HTTPExecutors.V && a.HTTPExecutors.At.IsZero() {
		// These executors must do without a token; see Cluster.WithholdsTokens. Those of pods still need theirs.
		a.HTTPExecutors.V, a.HTTPAuthenticators = false, providers.Defaulted(a.HTTPAuthenticators, "basic,jwt")
	}
	s.text("authenticatee", a.Authenticatee)
	if release.HTTPRealms.In(s.c.Version) {
		s.bool("authenticate_http_readonly", a.HTTPReadonly)
		s.bool("authenticate_http_readwrite", a.HTTPReadwrite)
		s.text("http_authenticators", a.HTTPAuthenticators)
		if len(w.overHTTP) > 0 {
			s.set("http_credentials", httpCredentialsPath, a.Range)
			s.file("http_credentials", secretFile(httpCredentialsPath, s.c.credentialsText(w.overHTTP)))
		}
	}
	if a.JWTKey.Set || a.ownKeys {
		name := "executor_secret_key"
		if release.JWTKeys.In(s.c.Version) {
			name = "jwt_secret_key"
		}
		s.set(name, jwtKeyPath, a.JWTKey.At)
	}
	if a.JWTKey.Set {
		s.file("jwt_key", secretFile(jwtKeyPath, a.JWTKey.V.Reveal()))
	}
	s.bool("authenticate_http_executors", a.HTTPExecutors)
}

// closedMetrics warns when gates can't read the metrics that they wait for.
func (c *Cluster) closedMetrics(given providers.Attr[map[string]string]) diag.List {
	const name = "authenticate_http_readonly"
	if v, ok := given.V[name]; ok && settings.Truth(v) == "true" && !c.access.operator.IsSet() {
		return diag.Warnf(given.Item(name), "Metrics are closed", "With this flag, the daemons show their metrics only to authenticated clients, so a rollout can't see who leads and which agents are registered: it only waits until the daemons answer. Set the credential that clusterform uses: authentication { operator = \"…\" }.")
	}
	return nil
}
