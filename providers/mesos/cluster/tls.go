package cluster

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

// Files of TLS on every host.
const (
	tlsDir         = "/etc/mesos/ssl"
	tlsCertificate = tlsDir + "/cert.pem"
	tlsKey         = tlsDir + "/key.pem"
	tlsCA          = tlsDir + "/ca.pem"
)

// TLS is how the daemons speak TLS.
type TLS struct {
	block     *sslBlock // nil for none; one may also switch TLS off
	On        bool
	downgrade bool // they take plain connections as well
	byAddress bool // the certificate has the addresses of all daemons
	guardsKey bool // tasks don't run as root, and must not read the key of the block
	client    steps.TLS
	signer    tls.Issuer // nil if the block has the certificate; see signed.go
}

// Alone reports whether the daemons accept only TLS.
func (e TLS) Alone() bool { return e.On && !e.downgrade }

// SwitchedOff: the block is there to switch TLS off.
func (e TLS) SwitchedOff() bool { return e.block != nil && !e.On }

func newTLS(in *providers.Instance, b *Block, v *version.Version) (TLS, diag.List) {
	s := b.SSL
	if s == nil {
		return TLS{}, nil
	}
	if s.SignedBy.Set || s.derived != nil {
		return signedTLS(in, s, v)
	}
	byAddress, ds := namesHosts(in, b, v)
	guardsKey := b.key != nil && !s.KeyGroup.Set && accepts(release.Env, "LIBPROCESS_SSL_ECDH_CURVES", v)
	return TLS{block: s, On: !s.off(), downgrade: s.SupportDowngrade.V, client: s.ownTLS(), byAddress: byAddress,
		guardsKey: guardsKey}, ds
}

// ownTLS is how clusterform itself connects to the daemons. It checks their certificates against
// the declared authorities; without any it accepts exactly the declared certificate. It presents
// that certificate to daemons that require one from clients.
func (b *sslBlock) ownTLS() steps.TLS {
	out := steps.TLS{CA: b.Certificate.V.Reveal(), Certificate: b.Certificate.V.Reveal(), Key: b.Key.V.Text}
	out.Lenient = true
	if b.CA.Set {
		out.CA = b.CA.V.Reveal()
	}
	return out
}

type setting struct{ name, value string }

// tlsPrefix is the prefix of libprocess' TLS variables.
func (c *Cluster) tlsPrefix() string {
	if !release.TLSPrefix.In(c.Version) {
		return "SSL_"
	}
	return "LIBPROCESS_SSL_"
}

// tlsSettings are the variables of libprocess that switch TLS on.
func (c *Cluster) tlsSettings() []setting {
	if !c.TLS.On {
		return nil
	}
	prefix := c.tlsPrefix()
	out := []setting{
		{prefix + "ENABLED", "true"},
		{prefix + "SUPPORT_DOWNGRADE", strconv.FormatBool(c.TLS.downgrade)},
		{prefix + "CERT_FILE", tlsCertificate},
		{prefix + "KEY_FILE", tlsKey},
		{prefix + ciphers, c.ciphers()},
	}
	if c.TLS.block.CA.Set || c.TLS.Signed() {
		out = append(out, setting{prefix + "CA_FILE", tlsCA})
	}
	verify, require := "VERIFY_CERT", "REQUIRE_CERT"
	if release.SidesOfTLS.In(c.Version) {
		verify, require = "VERIFY_SERVER_CERT", "REQUIRE_CLIENT_CERT"
	}
	if c.TLS.block.VerifyCertificate.Set {
		out = append(out, setting{prefix + verify, strconv.FormatBool(c.TLS.block.VerifyCertificate.V)})
	}
	if c.TLS.block.RequireClient.Set {
		out = append(out, setting{prefix + require, strconv.FormatBool(c.TLS.block.RequireClient.V)})
	}
	if c.TLS.byAddress {
		out = append(out, setting{prefix + verifyAddress, "true"})
	}
	return out
}

// leaf is the certificate that the daemons show; nil when it cannot be read, which
// checkPEM tells.
func (b *sslBlock) leaf() *x509.Certificate {
	block, _ := pem.Decode([]byte(b.Certificate.V.Reveal()))
	if block == nil {
		return nil
	}
	cert, _ := x509.ParseCertificate(block.Bytes)
	return cert
}

// namesHosts tells whether daemons that check certificates can do so by the address
// of their peer. Otherwise they look its name up in DNS, and turn away those that
// have none there, or one that the certificate does not name (libprocess
// src/openssl.cpp).
func namesHosts(in *providers.Instance, b *Block, v *version.Version) (bool, diag.List) {
	s := b.SSL
	if s == nil || s.off() || !s.VerifyCertificate.V && !s.RequireClient.V || !release.TLSPrefix.In(v) {
		return false, nil
	}
	cert := s.leaf()
	if cert == nil {
		return false, nil
	}
	var hosts []string
	if b.Masters != nil {
		hosts = append(hosts, b.Masters.Hosts.V...)
	}
	for i := range b.Agents {
		hosts = append(hosts, b.Agents[i].Hosts.V...)
	}
	var lacks []string
	for _, name := range providers.SortedSet(hosts) {
		h := in.World.Hosts[name]
		if h == nil {
			continue // reported where it is named
		}
		if ip, _, err := in.World.IPv4(cmp.Or(b.Addresses.V[name], h.Internal())); err == nil && cert.VerifyHostname(ip) != nil {
			lacks = append(lacks, fmt.Sprintf("%s (%s)", name, ip))
		}
	}
	if len(lacks) == 0 {
		return true, nil
	}
	at := s.RequireClient.Place(s.VerifyCertificate.At)
	return false, diag.Warnf(at, "Certificate does not name the hosts", "The daemons verify each other's certificate, but it doesn't contain the address of %s. They then look up the host name of an address in DNS, and reject it unless the certificate contains that name. Add the addresses to the certificate.", strings.Join(lacks, ", "))
}

// tlsVariables are their names.
func (c *Cluster) tlsVariables() []string {
	return providers.Map(c.tlsSettings(), func(s setting) string { return s.name })
}

const executorVariables = "executor_environment_variables"

// executors gives executors the variables that they need, and don't inherit from their
// agent from 1.0 on: those of TLS, without which their tasks would fail, and where the
// libraries of an archive are. They join those that are declared for them, unless these are
// in a file.
func (s *settling) executors() {
	if !release.ExecutorLibraries.In(s.c.Version) {
		return
	}
	vars := s.c.executorSettings()
	if from := s.d.From; fromArchive(from) {
		vars = append(vars, setting{"LD_LIBRARY_PATH", from.Prefix + "/lib"})
	}
	env := map[string]any{}
	flag, given := s.byHand[executorVariables]
	switch {
	case len(vars) == 0:
		return
	case given && json.Unmarshal([]byte(flag.Value), &env) != nil:
		if s.c.TLS.On {
			s.add(diag.Warnf(s.given.Item(executorVariables), "Executors need the TLS variables", "Executors don't inherit the agent's environment, and tasks end at once without the TLS variables. clusterform can't add them to a file: make sure that it has %s, or write the variables here.", strings.Join(s.c.tlsVariables(), ", ")))
		}
		return
	}
	for _, v := range vars {
		if _, own := env[v.name]; !own {
			env[v.name] = cmp.Or(s.d.environment[v.name], v.value)
		}
	}
	flag.Value = operator.Compact(env)
	s.joined[executorVariables] = flag
	if s.c.TLS.On && !s.c.TLS.block.KeyGroup.Set && !s.c.TLS.ExecutorsHaveOwnKey() {
		s.note("only root can read the TLS key, so tasks of other users fail; key_group lets a group read it")
	}
}

// HidesKeyFrom reports whether no executor that runs as a user could read the key that it is told to use.
func (c *Cluster) HidesKeyFrom(user string) bool {
	if !c.TLS.On || c.TLS.block.KeyGroup.Set || user == "root" || len(c.Groups) == 0 {
		return false
	}
	return !slices.ContainsFunc(c.Groups, func(g *Group) bool {
		asRoot := g.Flags.Has("switch_user") && !g.On("switch_user")
		return asRoot || !strings.Contains(g.Flags[executorVariables].Value, tlsKey)
	})
}

// tlsFiles are the files that the variables name. They stay as long as the block
// does, since TLS is switched off over a pass that needs them.
func (c *Cluster) tlsFiles() []process.NamedFile {
	if c.TLS.block == nil || c.TLS.Signed() {
		return nil
	}
	key := linux.File{Path: tlsKey, Secret: c.TLS.block.Key.V.Text, Mode: 0o600, Parents: true}
	if c.TLS.block.KeyGroup.Set {
		key.Group, key.Mode = c.TLS.block.KeyGroup.V, 0o640
	}
	out := []process.NamedFile{
		{Name: "ssl_certificate", File: linux.File{Path: tlsCertificate, Content: []byte(c.TLS.block.Certificate.V.Reveal()), Parents: true}},
		{Name: "ssl_key", File: key},
	}
	if c.TLS.block.CA.Set {
		out = append(out, process.NamedFile{Name: "ssl_ca", File: linux.File{Path: tlsCA, Content: []byte(c.TLS.block.CA.V.Reveal()), Parents: true}})
	}
	return out
}

// VerificationFiles returns the declared contents of the files that say what a daemon presents and accepts.
func (c *Cluster) VerificationFiles() map[string][]byte {
	if !c.TLS.On {
		return nil
	}
	if c.TLS.Signed() { // only the hosts know the certificates
		return map[string][]byte{process.DefaultsPath: c.DefaultsFile().File.Content, tlsCertificate: nil, tlsCA: nil}
	}
	return map[string][]byte{process.DefaultsPath: c.DefaultsFile().File.Content,
		tlsCertificate: []byte(c.TLS.block.Certificate.V.Reveal()), tlsCA: []byte(c.TLS.block.CA.V.Reveal())}
}

// Environment returns the variables that are set by hand.
func (d *Daemons) Environment() iter.Seq2[string, string] { return maps.All(d.environment) }

// Plain says that nothing declares TLS for the daemons; variables may, without a tls block.
func (c *Cluster) Plain(d *Daemons) bool {
	return c.TLS.block == nil && !process.SpeaksTLS(slices.Collect(maps.Keys(d.environment)))
}

// TLSFor gives the variables with which a program speaks TLS with the cluster, and the files
// that they name. These lie in a directory of its own and belong to its user.
func (c *Cluster) TLSFor(dir, user string) (variables map[string]string, files map[string]linux.File) {
	variables, files = map[string]string{}, map[string]linux.File{}
	for _, s := range c.tlsSettings() {
		variables[s.name] = strings.Replace(s.value, tlsDir, dir, 1)
	}
	for _, named := range c.tlsFiles() {
		f := named.File
		f.Path = strings.Replace(f.Path, tlsDir, dir, 1)
		if f.Secret.IsSet() {
			f.Mode, f.Owner, f.Group = 0o400, user, user
		}
		files[named.Name] = f
	}
	return variables, files
}

// withoutTLS finds programs on hosts that can't speak TLS; nil where nothing needs it, or
// where the programs are in an image. The caller says what brings them.
func (c *Cluster) withoutTLS(from process.Origin) *process.WithoutTLS {
	if !c.TLS.On || inImage(from) {
		return nil
	}
	prefix := "/usr"
	if from.OwnUnits() {
		prefix = from.Prefix
	}
	return &process.WithoutTLS{Ask: process.AskTLS(prefix)}
}

func inImage(from process.Origin) bool { return from.Source != nil && from.Kind == source.Container }

// checkBuilds refuses a build from source without working TLS.
func (c *Cluster) checkBuilds(b *Block) diag.List {
	lacks := func(option string) bool {
		without := func(o process.Origin) bool { return o.Source != nil && o.Lacks(option) }
		return slices.ContainsFunc(c.origins(), without)
	}
	switch {
	case !c.TLS.On:
	case lacks("--enable-ssl"):
		return diag.Errorf(b.SSL.Range, "Build without TLS", "The package_source builds Mesos without TLS, so the "+
			`daemons would ignore this block. Add "--enable-ssl" and "--enable-libevent" to its configure.`)
	case lacks("--enable-libevent") && !release.DevelopmentHead.In(c.Version): // nothing is known of later ones
		return diag.Errorf(b.SSL.Range, "Build without libevent", "The package_source builds Mesos without libevent. "+
			`With TLS, such daemons stop accepting connections after a few requests. Add "--enable-libevent" to its `+
			"configure.")
	}
	return nil
}
