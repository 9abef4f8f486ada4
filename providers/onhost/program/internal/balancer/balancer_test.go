package balancer

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

// A client that keeps its connection leaves a server that is no longer ready, and finds one that was added later.
func TestFailover(t *testing.T) {
	var sick atomic.Bool
	start := func(name string) string {
		s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/readyz" && name == "first" && sick.Load() {
				w.WriteHeader(http.StatusInternalServerError)
			}
			fmt.Fprint(w, name)
		}))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String() + "\n"
	}
	file := filepath.Join(t.TempDir(), "servers")
	list := func(text string) {
		if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil || os.Rename(file+".new", file) != nil {
			t.Fatal(err)
		}
	}
	first := start("first")
	list(first)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go serve(t.Context(), l, file, 5*time.Millisecond)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	await := func(want string) {
		t.Helper()
		for limit := time.Now().Add(time.Minute); time.Now().Before(limit); time.Sleep(time.Millisecond) {
			if answer, err := client.Get("https://" + l.Addr().String()); err == nil {
				got, _ := io.ReadAll(answer.Body)
				if answer.Body.Close(); string(got) == want {
					return
				}
			}
		}
		t.Fatalf("%s never answers", want)
	}
	await("first")
	sick.Store(true)
	client.CloseIdleConnections()
	await("first") // there is no other
	list(first + start("second"))
	await("second")
}
