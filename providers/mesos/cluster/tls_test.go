package cluster

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"math/big"
	"net"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Only root can read the key, unless the block names a group.
func TestWhoReadsTheKey(t *testing.T) {
	for _, c := range []struct {
		group string
		mode  fs.FileMode
	}{{"", 0o600}, {"tasks", 0o640}} {
		cl := &Cluster{TLS: TLS{block: &sslBlock{KeyGroup: providers.Attr[string]{V: c.group, Set: c.group != ""}}}}
		for _, f := range cl.tlsFiles() {
			if f.Name == "ssl_key" && (f.File.Mode != c.mode || f.File.Group != c.group) {
				t.Errorf("with the group %q the key has mode 0%o and the group %q", c.group, f.File.Mode, f.File.Group)
			}
		}
	}
}

// Daemons that check certificates do so by address where the certificate has them.
func TestCertificateNamesHosts(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{SerialNumber: big.NewInt(1), IPAddresses: []net.IP{{10, 0, 0, 11}}}, &x509.Certificate{}, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	text := providers.PlainText(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw})))
	in := &providers.Instance{World: &providers.World{Hosts: map[string]*providers.Host{"m1": {Name: "m1", Address: "10.0.0.11"}, "m2": {Name: "m2", Address: "10.0.0.12"}}}}
	for _, c := range []struct {
		hosts   providers.Hosts
		require bool
		named   bool
		want    []string
	}{
		{providers.Hosts{"m1"}, true, true, nil},
		{providers.Hosts{"m1", "m2"}, true, false, []string{"8 warning Certificate does not name the hosts: m2 (10.0.0.12)"}},
		{providers.Hosts{"m1", "m2"}, false, false, nil},
	} {
		cl := &Cluster{Version: version.Must(version.NewVersion("1.11.0"))}
		var ds diag.List
		cl.TLS, ds = newTLS(in, &Block{SSL: &sslBlock{Certificate: attrtest.Of(7, text), RequireClient: attrtest.Of(8, c.require)}, Masters: &mastersBlock{Hosts: attrtest.Of(3, c.hosts)}}, cl.Version)
		attrtest.Expect(t, ds, c.want...)
		if last := cl.tlsSettings()[len(cl.tlsSettings())-1]; cl.TLS.byAddress != c.named || (last == setting{"LIBPROCESS_SSL_VERIFY_IPADD", "true"}) != c.named {
			t.Errorf("%v: %v, and the last variable is %v", c.hosts, cl.TLS.byAddress, last)
		}
	}
}

// A certificate with an elliptic curve key needs daemons that support key exchange over curves.
func TestCiphersSuitTheCertificate(t *testing.T) {
	onCurve, _ := attrtest.SignsItself("")
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{SerialNumber: big.NewInt(1)}, &x509.Certificate{}, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	ofRSA := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}))
	own := func(name string) map[string]string { return map[string]string{name: "ECDH+AES"} }
	const refused = "8 error Key isn't an RSA key: "
	for _, c := range []struct {
		version, cert   string
		masters, agents map[string]string
		want            []string
	}{
		{"1.11.0", onCurve, nil, nil, nil},
		{"1.4.0", onCurve, nil, nil, nil},
		{"1.3.2", onCurve, nil, nil, []string{refused + "LIBPROCESS_SSL_CIPHERS"}},
		{"0.28.2", onCurve, nil, nil, []string{refused + "as SSL_CIPHERS"}},
		{"1.3.2", ofRSA, nil, nil, nil},
		{"1.3.2", onCurve, own("LIBPROCESS_SSL_CIPHERS"), nil, []string{refused + "ECDSA"}},
		{"1.3.2", onCurve, own("LIBPROCESS_SSL_CIPHERS"), own("SSL_CIPHERS"), nil},
	} {
		b := &Block{SSL: &sslBlock{Certificate: attrtest.Of(7, providers.PlainText(c.cert)), Key: attrtest.Of(8, providers.PlainText(""))}}
		cl := &Cluster{Version: version.Must(version.NewVersion(c.version)), TLS: TLS{On: true, block: b.SSL}}
		cl.Masters.environment, cl.Groups = cl.variables(c.masters), []*Group{{environment: cl.variables(c.agents)}}
		attrtest.Expect(t, cl.checkCurves(b), c.want...)
	}
}

func TestAuthoritiesSignedTheCertificate(t *testing.T) {
	own, _ := attrtest.SignsItself("")
	other, _ := attrtest.SignsItself("other")
	for _, c := range []struct {
		ca   string
		want []string
	}{
		{own, nil},
		{other + own, nil},
		{other, []string{"8 error Certificate of another CA"}},
	} {
		attrtest.Expect(t, checkAuthorities(&sslBlock{Certificate: attrtest.Of(7, providers.PlainText(own)), CA: attrtest.Of(8, providers.PlainText(c.ca)), VerifyCertificate: attrtest.Of(9, true)}), c.want...)
	}
}

// TestTrusted: masters are asked over https, and every daemon about itself over whatever it
// accepts. clusterform trusts them if they present the declared certificate, or one of the declared
// authority. It presents the declared certificate to those that require one.
func TestTrusted(t *testing.T) {
	for _, c := range []struct{ ca, want string }{{"", "certificate\n"}, {"authority\n", "authority\n"}} {
		b := &sslBlock{Certificate: attrtest.Of(1, providers.PlainText("certificate\n")), Key: attrtest.Of(1, providers.PlainText("key\n"))}
		if c.ca != "" {
			b.CA = attrtest.Of(2, providers.PlainText(c.ca))
		}
		n := Node{IP: "10.0.0.11", Port: 5050}
		cl := &Cluster{TLS: TLS{On: true, client: b.ownTLS()}, access: access{operator: secret.New("Basic x")}, Masters: Masters{Daemons: Daemons{Nodes: []Node{n}}}}
		own, api := cl.Metrics(n), cl.API()
		for url, q := range map[string]steps.HTTP{"http://10.0.0.11:5050/metrics/snapshot": own, "https://10.0.0.11:5050/version": cl.Leader().Ask("/version").Request(api.Servers[0].URL)} {
			if q.TLS.CA != c.want || q.TLS.Certificate != "certificate\n" || q.TLS.Key.Reveal() != "key\n" || q.URL != url || q.Authorization.Reveal() != "Basic x" {
				t.Errorf("%q: asked with %+v", c.ca, q)
			}
		}
	}
}

// A build from source has TLS only when it is configured so.
func TestBuildHasTLS(t *testing.T) {
	b := &Block{SSL: &sslBlock{Range: attrtest.At(9)}}
	built := func(kind source.Kind) *Cluster {
		return &Cluster{TLS: TLS{On: true}, Masters: Masters{Daemons: Daemons{From: process.Origin{Source: &source.Source{Kind: kind}}}}}
	}
	attrtest.Expect(t, built(source.FromSource).checkBuilds(b), "9 error Build without TLS: --enable-ssl")
	attrtest.Expect(t, built(source.Archive).checkBuilds(b))
}
