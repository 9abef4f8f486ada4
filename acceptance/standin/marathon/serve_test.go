package marathon

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
)

// standby is a Marathon that knows a leader.
func standby(t *testing.T, leader string, args ...string) *Marathon {
	t.Helper()
	f, err := read(daemon.Build{Version: "1.10.26"}, append([]string{"--master", "127.0.0.1:5150", "--hostname", "127.0.0.1", "--http_port", "8281"}, args...), nil)
	if err != nil {
		t.Fatal(err)
	}
	m := newMarathon(daemon.Build{Version: "1.10.26"}, f, io.Discard)
	m.election.leader = leader
	return m
}

func ask(h http.Handler, method, path string, header ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
	for _, line := range header {
		k, v, _ := strings.Cut(line, ": ")
		r.Header.Set(k, v)
	}
	h.ServeHTTP(w, r)
	return w
}

// TestStandby has what a standby of Marathon 1.10.26 was seen to answer.
func TestStandby(t *testing.T) {
	m := lead(t, memory{})
	m.election.own, m.election.ready = true, make(chan struct{})
	close(m.election.ready)
	leader := httptest.NewServer(m)
	other := standby(t, leader.URL)
	w := ask(other, "GET", "/ping")
	if w.Code != 200 || w.Body.String() != "pong" {
		t.Error(w)
	}
	if w := ask(other, "GET", "/v2/apps//nosuch"); w.Code != 404 || w.Body.String() != `{"message":"App '/nosuch' does not exist","details":[]}` {
		t.Error(w)
	}
	if w := ask(other, "GET", "/v2/events"); w.Code != 302 || w.Header().Get("Location") != leader.URL+"/v2/events" {
		t.Error(w)
	}
	leader.Close()
	if w := ask(other, "GET", "/v2/apps"); w.Code != 502 || !strings.Contains(w.Body.String(), "Connection to leader refused.") {
		t.Error(w)
	}
	if w := ask(standby(t, ""), "GET", "/v2/apps"); w.Code != 500 || !strings.Contains(w.Body.String(), "Server Error") {
		t.Error(w)
	}
}

// TestCredentials has what was seen with --http_credentials.
func TestCredentials(t *testing.T) {
	for _, c := range []struct {
		flag, user, password string
		status               int
	}{
		{"user:pass", "", "", 401},
		{"user:pass", "user", "wrong", 401},
		{"user:pass", "user", "pass", 500}, // nobody leads
		{"a:b:c", "a", "b:c", 401},
		{"nocolon", "", "", 500},
	} {
		r, w := httptest.NewRequest("GET", "/v2/apps", nil), httptest.NewRecorder()
		if c.user != "" {
			r.SetBasicAuth(c.user, c.password)
		}
		standby(t, "", "--http_credentials", c.flag).ServeHTTP(w, r)
		if w.Code != c.status {
			t.Errorf("%+v: %d", c, w.Code)
		}
		if c.status == 401 && (w.Header().Get("WWW-Authenticate") != `basic realm="null"` || w.Body.Len() != 245) {
			t.Errorf("%v %d %s", w.Header(), w.Body.Len(), w.Body)
		}
	}
}

// TestKeystores reads both of Java's forms.
func TestKeystores(t *testing.T) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // it never fails
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	p12, err := pkcs12.Modern.Encode(key, cert, nil, "changeit")
	if err != nil {
		t.Fatal(err)
	}
	var jks bytes.Buffer
	own, pkcs8 := keystore.New(), []byte(nil)
	if pkcs8, err = x509.MarshalPKCS8PrivateKey(key); err != nil {
		t.Fatal(err)
	}
	if err := own.SetPrivateKeyEntry("a", keystore.PrivateKeyEntry{PrivateKey: pkcs8, CertificateChain: []keystore.Certificate{{Type: "X509", Content: der}}}, []byte("changeit")); err != nil {
		t.Fatal(err)
	}
	if err := own.Store(&jks, []byte("changeit")); err != nil {
		t.Fatal(err)
	}
	for form, data := range map[string][]byte{"p12": p12, "jks": jks.Bytes()} {
		path := filepath.Join(t.TempDir(), form)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := certificate(path, "changeit")
		if err != nil || !key.Equal(got.PrivateKey) || !bytes.Equal(got.Certificate[0], der) {
			t.Errorf("%s: %v", form, err)
		}
		if _, err := certificate(path, "wrong!"); err == nil {
			t.Errorf("%s: a wrong password opens it", form)
		}
	}
}
