package api

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

func serve(t *testing.T, h http.HandlerFunc) *httptest.Server {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s
}

func apiOf(servers ...*httptest.Server) (a steps.API) {
	for _, s := range servers {
		a.Servers = append(a.Servers, steps.Server{URL: s.URL})
	}
	return a
}

func direct(t *testing.T) Direct {
	d := new(Client).Direct()
	t.Cleanup(func() { d.Close() })
	return d
}

func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func ask(t *testing.T, c Caller, q steps.Ask) steps.HTTPFact {
	t.Helper()
	r, err := c.Read(limited(t), []plan.Query{q})
	if err != nil {
		t.Fatal(err)
	}
	f, _ := q.In(r.Facts)
	return f
}

func TestSocketWithHeadersAndToken(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{}}
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		fmt.Fprintln(w, r.Header.Get("Authorization"), r.Header["Accept"], r.Header["Idempotency-Key"])
	})
	s.Start()
	defer s.Close()
	q := steps.Ask{Path: "/", ContentType: "application/json", Headers: map[string]string{"Accept": "text/plain"}}
	q.API.Authorization = steps.Bearer(secret.New("sesame"))
	q.API.Servers = []steps.Server{
		{URL: "http://gone", Socket: steps.Socket{Path: path + "x"}},
		{URL: "http://m1", Socket: steps.Socket{Host: "m1", Path: path}},
		{URL: "http://local", Socket: steps.Socket{Path: path}},
	}
	f := ask(t, direct(t), q)
	if string(f.Body) != "Bearer sesame [text/plain] []\n" || f.Header.Get("Api-Version") != "1.41" {
		t.Errorf("%+v %q", f, f.Body)
	}
	other := q
	other.Headers = nil
	if q.Key() == other.Key() || strings.Contains(q.Key(), "sesame") {
		t.Errorf("key %q", q.Key())
	}
}

// certificate returns a self-signed certificate for the name api.example.
func certificate(t *testing.T, expires time.Time) (pair tls.Certificate, cert string, key secret.Text) {
	public, private, _ := ed25519.GenerateKey(nil)
	c := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"api.example"},
		NotBefore: expires.AddDate(-1, 0, 0), NotAfter: expires}
	der, err := x509.CreateCertificate(nil, c, c, public, private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, _ := x509.MarshalPKCS8PrivateKey(private)
	text := func(kind string, b []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}))
	}
	pair = tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
	return pair, text("CERTIFICATE", der), secret.New(text("PRIVATE KEY", keyDER))
}

func TestStrictTLS(t *testing.T) {
	tomorrow := time.Now().AddDate(0, 0, 1)
	_, client, key := certificate(t, tomorrow)
	start := func(expires time.Time) (url, ca string) {
		pair, ca, _ := certificate(t, expires)
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		s.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: x509.NewCertPool()}
		s.TLS.ClientAuth = tls.RequireAndVerifyClientCert
		s.TLS.ClientCAs.AppendCertsFromPEM([]byte(client))
		s.StartTLS()
		t.Cleanup(s.Close)
		return s.URL, ca
	}
	valid, ca := start(tomorrow)
	expired, expiredCA := start(time.Now().Add(-time.Hour))
	plain := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a request arrived in plaintext") })
	mutual := func(ca, name string, lenient bool) steps.TLS {
		return steps.TLS{CA: ca, Certificate: client, Key: key, ServerName: name, Lenient: lenient}
	}
	for name, c := range map[string]struct {
		url  string
		tls  steps.TLS
		want string // in the error
	}{
		"mutual":                {valid, mutual(ca, "api.example", false), ""},
		"another name":          {valid, mutual(ca, "", false), "127.0.0.1 because"},
		"another authority":     {valid, mutual(expiredCA, "api.example", false), "failed to verify"},
		"expired":               {expired, mutual(expiredCA, "api.example", false), "has expired"},
		"lenient":               {expired, mutual(expiredCA, "", true), ""},
		"no client certificate": {valid, steps.TLS{CA: ca, ServerName: "api.example"}, " "},
		"plaintext":             {plain.URL, mutual(ca, "", false), "must start with https://"},
	} {
		f := ask(t, direct(t), steps.Ask{API: steps.API{Servers: []steps.Server{{URL: c.url}}, TLS: c.tls}, Path: "/"})
		if f.Succeeded() != (c.want == "") || !strings.Contains(f.Error, c.want) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

// Queries share a connection, and survive its end. Changes and health checks get new ones.
func TestKeptConnections(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RemoteAddr) })
	d, q := direct(t), steps.Ask{API: apiOf(s), Method: http.MethodPost, Path: "/", Body: "{}"}
	first := string(ask(t, d, q).Body)
	if second := string(ask(t, d, q).Body); second != first || first == "" {
		t.Errorf("queries came from %s and %s", first, second)
	}
	if f, err := d.Send(limited(t), q); err != nil || !f.Succeeded() || string(f.Body) == first {
		t.Errorf("a change: %+v %v", f, err)
	}
	check := steps.HTTP{URL: s.URL}
	r, _ := d.Read(limited(t), []plan.Query{check})
	if f, _ := check.In(r.Facts); !f.Succeeded() || string(f.Body) == first {
		t.Errorf("a health check: %+v", f)
	}
	s.CloseClientConnections()
	if f := ask(t, d, q); !f.Succeeded() {
		t.Errorf("after the server closed the connection: %+v", f)
	}
}

// A query goes to the next server after any failure, and a change only if it can't have arrived.
func TestNextServer(t *testing.T) {
	var busyHits, goodHits atomic.Int32
	busy := serve(t, func(w http.ResponseWriter, _ *http.Request) { busyHits.Add(1); w.WriteHeader(503) })
	broken := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	good := serve(t, func(http.ResponseWriter, *http.Request) { goodHits.Add(1) })
	d, q := direct(t), steps.Ask{API: apiOf(busy, broken, good), Path: "/"}
	if f, err := d.Send(limited(t), q); err != nil || f.Error == "" || goodHits.Load() > 0 {
		t.Errorf("a change whose answer is lost: %+v %v, repeated %d times", f, err, goodHits.Load())
	}
	for range 2 {
		if f := ask(t, d, q); !f.Succeeded() || busyHits.Load() != 2 {
			t.Errorf("%+v after %d requests to the busy server", f, busyHits.Load())
		}
	}
	if f := ask(t, direct(t), steps.Ask{API: apiOf(busy, broken), Path: "/"}); !strings.Contains(f.Error, "503") {
		t.Errorf("no server is ready: %+v", f)
	}
}

func TestServerOutsideTheCluster(t *testing.T) {
	outside := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/members" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	member := serve(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "all") })
	q := steps.Ask{API: apiOf(outside, member), Path: "/list"}
	q.API.Serves = "/members"
	if f := ask(t, direct(t), q); string(f.Body) != "all" {
		t.Errorf("%+v", f)
	}
}

func TestStreams(t *testing.T) {
	events := make(chan string, 1)
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/events":
			for {
				w.(http.Flusher).Flush()
				select {
				case e := <-events:
					fmt.Fprintln(w, e)
				case <-r.Context().Done():
					return
				}
			}
		case "/exec":
			c, rw, _ := w.(http.Hijacker).Hijack()
			defer c.Close()
			io.WriteString(c, "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
			input, _ := io.ReadAll(rw)
			io.WriteString(c, strings.ToUpper(string(input)))
		default:
			http.Error(w, "no such container", http.StatusNotFound)
		}
	})
	d := direct(t)
	ctx, cancel := context.WithCancel(limited(t))
	defer cancel()
	const timeout = 500 * time.Millisecond
	stream, err := d.Stream(ctx, steps.Ask{API: apiOf(s), Path: "/events", Timeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(2*timeout, func() { events <- "started" }) // the timeout applies only to the headers
	lines := bufio.NewScanner(stream)
	if !lines.Scan() || lines.Text() != "started" {
		t.Errorf("%q %v", lines.Text(), lines.Err())
	}
	if _, err := stream.Write(nil); !errors.Is(err, errReadOnly) {
		t.Errorf("writing to events: %v", err)
	}

	exec := steps.Ask{API: apiOf(s), Method: http.MethodPost, Path: "/exec",
		Headers: map[string]string{"Connection": "Upgrade", "Upgrade": "tcp"}}
	if stream, err = d.Stream(ctx, exec); err != nil {
		t.Fatal(err)
	}
	io.WriteString(stream, "hello")
	if err := stream.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if out, err := io.ReadAll(stream); string(out) != "HELLO" {
		t.Errorf("%q %v", out, err)
	}

	if stream, err = d.Stream(ctx, exec); err != nil {
		t.Fatal(err)
	}
	cancel()
	if _, err := io.ReadAll(stream); err == nil || lines.Scan() {
		t.Error("a stream outlives its context")
	}
	_, err = d.Stream(limited(t), steps.Ask{API: apiOf(s), Path: "/logs"})
	if fmt.Sprint(err) != "the API answered 404: no such container" {
		t.Errorf("a refusal: %v", err)
	}
}
