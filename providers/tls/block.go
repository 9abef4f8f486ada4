package tls

import (
	"cmp"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
)

// Provider returns the provider of certificates.
func Provider() providers.Provider {
	return providers.Provider{
		Name: "tls", Sequences: rotations,
		Blocks: []providers.Block{
			providers.Define("certificate", "A certificate with its private key, generated on the host", true, expand),
			providers.Define("derived_login", "A password and a certificate for one server, derived from the "+
				"configuration's secret", false, expandLogin).Exporting(loginExports),
		},
		Orphans: map[string]func(plan.Orphan) plan.Spec{
			"certificate": removeCertificate,
		},
	}
}

type certificateBlock struct {
	Path         providers.Attr[string]               `cf:"path,required" doc:"path of the certificate on the host (PEM)"`
	KeyPath      providers.Attr[string]               `cf:"key_path,required" doc:"path of the private key on the host (PEM)"`
	ChainPath    providers.Attr[string]               `cf:"chain_path" doc:"path of the certificate followed by the CA certificate"`
	CAPath       providers.Attr[string]               `cf:"ca_path" doc:"path of the CA chain (the issuing CA and its parent CAs), for clients"`
	CommonName   providers.Attr[string]               `cf:"common_name" doc:"default: the host's name"`
	Organization providers.Attr[string]               `cf:"organization" doc:"organization in the subject"`
	DNSNames     providers.Attr[providers.StringList] `cf:"dns_names" doc:"DNS names; default, if ip_addresses is also missing: the host's own names and addresses"`
	IPAddresses  providers.Attr[providers.StringList] `cf:"ip_addresses" doc:"IP addresses"`
	KeyType      providers.Attr[string]               `cf:"key_type" doc:"ecdsa-p256 (default), ecdsa-p384, rsa-2048, rsa-3072, rsa-4096, ed25519"`
	Validity     providers.Attr[providers.Duration]   `cf:"validity" doc:"validity period; default: 365 days"`
	RenewBefore  providers.Attr[providers.Duration]   `cf:"renew_before" doc:"how long before expiry the certificate is renewed; default: 30 days"`
	IsCA         providers.Attr[bool]                 `cf:"is_ca" doc:"make the certificate a CA, which can sign certificates"`
	Mode         providers.Attr[providers.Mode]       `cf:"mode" doc:"permission bits of the certificate; default: \"0644\""`
	KeyMode      providers.Attr[providers.Mode]       `cf:"key_mode" doc:"permission bits of key and keystore; default: \"0600\""`
	Owner        providers.Attr[string]               `cf:"owner" doc:"owner of the files; default: root"`
	Group        providers.Attr[string]               `cf:"group" doc:"group the files belong to"`
	Parents      providers.Attr[bool]                 `cf:"parents" doc:"create missing parent directories"`
	SignedBy     providers.Attr[providers.Ref]        `cf:"signed_by" doc:"a certificate block with is_ca on one host, which signs this certificate; or a mesos block, for the CA that comes from the secret"`
	CA           *caBlock                             `cf:"ca,block" doc:"an external CA that signs the certificate; without ca and signed_by, the certificate is self-signed"`
	Keystore     *keystoreBlock                       `cf:"keystore,block" doc:"a Java keystore with key and certificate"`

	onHost bool // only a Signer will do
}

type caBlock struct {
	Range       diag.Range                  `cf:",range"`
	Certificate providers.Attr[string]      `cf:"certificate,required" doc:"the CA certificate (PEM)"`
	Key         providers.Attr[secret.Text] `cf:"key,required" doc:"the CA's private key (PEM)"`
}

type keystoreBlock struct {
	Range    diag.Range                  `cf:",range"`
	Path     providers.Attr[string]      `cf:"path,required" doc:"path on the host"`
	Password providers.Attr[secret.Text] `cf:"password,required" doc:"at least six characters; changing the password creates a new keystore and key"`
	Format   providers.Attr[string]      `cf:"format" doc:"pkcs12 (default), pkcs12-legacy, jks"`
	Alias    providers.Attr[string]      `cf:"alias" doc:"name of the entry in a jks; default: the block's label"`
}

const day = 24 * time.Hour

func expand(in *providers.Instance, b *certificateBlock) (providers.Expansion, diag.List) {
	s := Certificate{
		Path: b.Path.V, KeyPath: b.KeyPath.V, Chain: b.ChainPath.V, Authorities: b.CAPath.V, CommonName: b.CommonName.V, Organization: b.Organization.V,
		DNS: providers.SortedSet(b.DNSNames.V), KeyType: b.KeyType.Or(KeyTypes[0]), IsCA: b.IsCA.V,
		Validity: b.Validity.Or(providers.Duration{Duration: 365 * day}).Duration, RenewBefore: b.RenewBefore.Or(providers.Duration{Duration: 30 * day}).Duration,
		Mode: linux.Mode(b.Mode), KeyMode: linux.Mode(b.KeyMode), Owner: b.Owner.V, Group: b.Group.V, Parents: b.Parents.V,
		Originals: linux.OriginalPath(in.World.Name, b.Path.V),
	}
	ds := b.checkPaths()
	if !slices.Contains(KeyTypes, s.KeyType) {
		ds = append(ds, diag.Errorf(b.KeyType.At, "Unknown type of key", "key_type must be one of %s, not %q.%s", strings.Join(KeyTypes, ", "), s.KeyType, diag.DidYouMean(s.KeyType, KeyTypes))...)
	}
	if s.RenewBefore >= s.Validity {
		ds = append(ds, diag.Errorf(b.RenewBefore.Place(b.Validity.Place(in.Range)), "Renewal before issue",
			"renew_before must be less than validity: a certificate valid for %s and renewed %s before it expires would be renewed by every apply.", providers.Days(s.Validity), providers.Days(s.RenewBefore))...)
	}
	for _, text := range b.IPAddresses.V {
		ip := net.ParseIP(text)
		if ip == nil {
			ds = append(ds, diag.Errorf(b.IPAddresses.At, "Not an IP address", "%q isn't an IP address. Put names into dns_names.", text)...)
			continue
		}
		s.IPs = append(s.IPs, ip.String())
	}
	s.IPs = providers.SortedSet(s.IPs)
	for _, name := range s.DNS {
		if net.ParseIP(name) != nil || name == "" || strings.ContainsAny(name, " /:@") {
			ds = append(ds, diag.Errorf(b.DNSNames.At, "Not a DNS name", "%q isn't a DNS name. Put addresses into ip_addresses: clients only look for them there.", name)...)
		}
	}
	ds = append(ds, b.authority(in, &s)...)
	ds = append(ds, b.signer(in, &s)...)
	ds = append(ds, b.keystore(in, &s)...)
	if in.On == nil {
		ds = append(ds, diag.Errorf(in.Range, "Missing required argument", "The argument \"on\" is required: it selects the hosts on which the certificate is made.")...)
	}
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	return b.onHosts(in, s), ds
}

// handle is what other blocks may know of a certificate.
type handle struct {
	*linux.Handle
	certificates map[string]Certificate // by lane
}

func (b *certificateBlock) onHosts(in *providers.Instance, s Certificate) providers.Expansion {
	h := &handle{Handle: &linux.Handle{Lanes: map[string]*linux.Traces{}}, certificates: map[string]Certificate{}}
	var out providers.Expansion
	for _, host := range in.On {
		s := s
		s.CommonName = cmp.Or(s.CommonName, host.Name)
		if !b.DNSNames.Set && !b.IPAddresses.Set && !s.IsCA {
			s = s.For(host.Name, host.Address, host.Private)
		}
		r := in.Resource("", host.Name, s)
		r.Words.Explain = s.explain
		t := &linux.Traces{Keys: []string{r.Key()}, Paths: s.paths()}
		h.Lanes[host.Name], h.certificates[host.Name] = t, s
		out.Resources = append(out.Resources, r)
	}
	out.Handle = h
	return out
}

func (b *certificateBlock) checkPaths() diag.List {
	var ds diag.List
	attrs := []providers.Attr[string]{b.Path, b.KeyPath, b.ChainPath, b.CAPath}
	if b.Keystore != nil {
		attrs = append(attrs, b.Keystore.Path)
	}
	seen := map[string]bool{}
	for _, a := range attrs {
		switch {
		case !a.Set:
		case !strings.HasPrefix(a.V, "/") || path.Clean(a.V) != a.V:
			ds = append(ds, diag.Errorf(a.At, "Invalid path", "The path must be absolute, without \"..\"; this is %q.", a.V)...)
		case seen[a.V]:
			ds = append(ds, diag.Errorf(a.At, "Two files at one path", "Two files of this certificate have the path %s: one would overwrite the other.", a.V)...)
		}
		seen[a.V] = true
	}
	return ds
}

func (b *certificateBlock) authority(in *providers.Instance, s *Certificate) diag.List {
	if b.CA == nil {
		return nil
	}
	s.CA = &Authority{Certificate: strings.TrimSpace(b.CA.Certificate.V) + "\n", Key: b.CA.Key.V}
	cert, err := parseCertificate([]byte(s.CA.Certificate))
	if err != nil {
		return diag.Errorf(b.CA.Certificate.At, "Not a certificate", "The CA's certificate is unreadable: %s. It must be PEM text, which starts with -----BEGIN CERTIFICATE-----.", err)
	}
	if !cert.IsCA {
		return diag.Errorf(b.CA.Certificate.At, "Not a CA", "The certificate of %s can't sign others, because it lacks the basic constraint CA: clients would reject its signatures.", nameOf(cert))
	}
	if _, _, err := s.CA.load(); err != nil {
		return diag.Errorf(b.CA.Key.At, "Unsuitable key of the CA", "It can't sign: %s.", err)
	}
	return nil
}

// SignerOf returns the authority that an attribute of another block refers to; nil if it isn't set.
func SignerOf(in *providers.Instance, ref providers.Attr[providers.Ref]) (*Signer, diag.List) {
	var c Certificate
	ds := (&certificateBlock{SignedBy: ref, onHost: true}).signer(in, &c)
	return c.Signer, ds
}

// signer finds the authority that another block makes.
func (b *certificateBlock) signer(in *providers.Instance, s *Certificate) diag.List {
	if !b.SignedBy.Set {
		if b.CAPath.Set && b.CA == nil {
			return diag.Errorf(b.CAPath.At, "No CA", "The certificate is self-signed, so there is no CA to write to %s. Set signed_by or ca.", b.CAPath.V)
		}
		return nil
	}
	at, id := b.SignedBy.At, b.SignedBy.V.ID
	if b.CA != nil {
		return diag.Errorf(at, "Two CAs", "signed_by and ca are mutually exclusive. Remove one of them.")
	}
	if cluster, is := in.World.Handles[id].(interface{ Authority() *Authority }); is && !b.onHost {
		if s.CA = cluster.Authority(); s.CA != nil {
			return nil
		}
	}
	h, ok := in.World.Handles[id].(*handle)
	switch {
	case !ok:
		return diag.Errorf(at, "Not a certificate", "This must refer to a certificate block; %s isn't one.", id)
	case len(h.certificates) == 0 && len(in.On) == 0:
		return nil // there is nothing to sign
	case len(h.certificates) == 0:
		return diag.Errorf(at, "No CA", "%s is on no host. Put the CA on one host.", id)
	case len(h.certificates) != 1:
		return diag.Errorf(at, "Several CAs", "%s is on %d hosts, with a different key on each. Put the CA on one host.", id, len(h.certificates))
	}
	for lane, ca := range h.certificates {
		if !ca.IsCA {
			return diag.Errorf(at, "Not a CA", "%s can't sign others. Set is_ca = true there.", id)
		}
		s.Signer = &Signer{Addr: id, Lane: lane, Certificate: ca}
	}
	return nil
}

func (b *certificateBlock) keystore(in *providers.Instance, s *Certificate) diag.List {
	k := b.Keystore
	if k == nil {
		return nil
	}
	s.Keystore = &Keystore{Path: k.Path.V, Format: k.Format.Or(Formats[0]), Alias: k.Alias.Or(strings.ToLower(in.Label)), Password: k.Password.V}
	s.Keystore.Verifier = verifier(k.Password.V, in.World.Name+" "+k.Path.V)
	var ds diag.List
	if !slices.Contains(Formats, s.Keystore.Format) {
		ds = append(ds, diag.Errorf(k.Format.At, "Unknown form of keystore", "format must be one of %s, not %q.", strings.Join(Formats, ", "), s.Keystore.Format)...)
	}
	if len(s.Keystore.Password.Reveal()) < 6 {
		ds = append(ds, diag.Errorf(k.Password.At, "Password is too short", "Java requires keystore passwords of at least six characters.")...)
	}
	if s.KeyType == "ed25519" && s.Keystore.Format == "pkcs12-legacy" {
		ds = append(ds, diag.Errorf(k.Format.At, "Keystore cannot hold the key", "Java versions that need this older format don't support Ed25519. Choose another key_type.")...)
	}
	return ds
}
