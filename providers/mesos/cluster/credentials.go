package cluster

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// These files hold what doesn't fit into the value of a flag. The start wrapper ignores them: it
// reads no subdirectory, and nothing else below /etc/mesos.
const (
	CredentialsPath = "/etc/mesos/credentials.json"
	CredentialPath  = "/etc/mesos/credential.json"
	RulesPath       = "/etc/mesos/acls.json"
	AgentRulesPath  = "/etc/mesos/agent-acls.json"
)

func checkCredentials(b *Block) diag.List {
	var ds diag.List
	seen := map[string]bool{}
	for _, c := range b.Credentials {
		if seen[c.Principal] {
			ds = append(ds, diag.Errorf(c.Range, "Principal declared twice", "There is another credential %q in this block; a principal has one secret.", c.Principal)...)
		}
		if !c.Secret.Set {
			ds = append(ds, diag.Errorf(c.Range, "Missing required argument", "The argument \"secret\" is required, "+
				"unless the configuration's secret closes this block.")...)
		}
		seen[c.Principal] = true
	}
	return ds
}

// Secret returns the secret of a principal that another block refers to; in is the name of the
// mesos block.
func (c *Cluster) Secret(principal providers.Attr[string], in string) (secret.Text, diag.List) {
	if b := c.access.credential(principal.V); b != nil {
		return b.Secret.V, nil
	}
	return secret.Text{}, diag.Errorf(principal.At, "Unknown principal", "There is no credential %q in %s.%s", principal.V, in, nearPrincipal(principal.V, c.access.credentials))
}

func nearPrincipal(given string, cs []credentialBlock) string {
	return diag.DidYouMean(given, providers.Map(cs, func(c credentialBlock) string { return c.Principal }))
}

type credentialJSON struct {
	Principal string `json:"principal"`
	Secret    string `json:"secret"`
}

// credentialText is a secret in the form that the version reads: plain from
// 0.26.0 on, base64 before (Mesos docs/upgrades.md, 0.26).
func (c *Cluster) credentialText(b credentialBlock) credentialJSON {
	s := b.Secret.V.Reveal()
	if !release.PlainSecrets.In(c.Version) {
		s = base64.StdEncoding.EncodeToString([]byte(s))
	}
	return credentialJSON{b.Principal, s}
}

// credentialsText is the text of a file with several credentials.
func (c *Cluster) credentialsText(of []credentialBlock) string {
	return operator.Indented(map[string]any{"credentials": providers.Map(of, c.credentialText)})
}

// SecretsIn returns the secrets of a credentials file by their principals. A file without a text has none.
func SecretsIn(file []byte) (secrets map[string]string, valid bool) {
	var all struct{ Credentials []credentialJSON }
	if len(file) > 0 && json.Unmarshal(file, &all) != nil {
		return nil, false
	}
	secrets = map[string]string{}
	for _, one := range all.Credentials {
		secrets[one.Principal] = one.Secret
	}
	return secrets, true
}

// ChangedPrincipals returns the principals in a credentials file whose secret differs from the
// declared one.
func (c *Cluster) ChangedPrincipals(file []byte) (changed []string) {
	had, _ := SecretsIn(file)
	for _, principal := range slices.Sorted(maps.Keys(had)) {
		if b := c.access.credential(principal); b == nil || c.credentialText(*b).Secret != had[principal] {
			changed = append(changed, principal)
		}
	}
	return changed
}
