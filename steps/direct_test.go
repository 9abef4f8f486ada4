package steps

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
)

// TestDirectServersAreVerified lets the machine's own apt ask a server that Via.Proxy doesn't
// replace.
func TestDirectServersAreVerified(t *testing.T) {
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skip("apt-get is not installed")
	}
	asked := &atomic.Int32{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		if !strings.HasSuffix(r.URL.Path, "/Packages") {
			http.NotFound(w, r)
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	address := strings.TrimPrefix(server.URL, "https://")
	name, _, _ := strings.Cut(address, ":")

	for _, trusted := range []bool{false, true} {
		h := newFakeHost(t, nil)
		settings := "Dir \"" + h.root + "\";\nDir::Bin::Methods \"/usr/lib/apt/methods\";\nAPT::Sandbox::User \"root\";\nAcquire::Retries::Delay \"false\";\n"
		if trusted {
			settings += "Acquire::https::CaInfo \"" + h.root + "/ca.pem\";\n"
		}
		h.write(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})), 0o644)
		h.write(t, "apt.conf", settings, 0o644)
		h.write(t, "etc/apt/sources.list", "deb [trusted=yes] https://me:secret@"+address+"/repository ./\n", 0o644)
		for _, dir := range []string{"var/lib/apt/lists/partial", "var/cache/apt/archives/partial", "var/lib/dpkg", "etc/apt/preferences.d", "etc/apt/apt.conf.d"} {
			h.write(t, dir+"/x", "", 0o644)
		}
		h.write(t, "var/lib/dpkg/status", "", 0o644)
		h.env = append(h.env, "APT_CONFIG="+h.root+"/apt.conf")
		asked.Store(0)
		must(t, h.do(t, []string{"sh"},
			RefreshPackages{Via: DownloadProxy{Proxy: proxy.URL, Direct: "other.example " + name}}))
		if n := asked.Load(); (n > 0) != trusted {
			t.Errorf("the certificate is trusted: %v; the server was asked %d times", trusted, n)
		}
	}
}
