package registry

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/fstest"
)

func TestDockersAuthorities(t *testing.T) {
	s := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(s.Close)
	host := s.Listener.Addr().String()
	for dir, trusted := range map[string]bool{host: true, "other": false} {
		home := t.TempDir()
		t.Setenv("HOME", home)
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
		if err := os.CopyFS(home, fstest.MapFS{".docker/certs.d/" + dir + "/ca.crt": {Data: text}}); err != nil {
			t.Fatal(err)
		}
		way, err := New(nil, "test").way(host)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := (&http.Client{Transport: way}).Head(s.URL); (err == nil) != trusted {
			t.Errorf("with the authority for %s: %v", dir, err)
		}
	}
}
