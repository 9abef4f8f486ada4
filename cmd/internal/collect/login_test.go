package collect

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/bundle"
)

// TestLogin gets a package from a repository that wants a login. It must not get into the bundle.
func TestLogin(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, password, _ := r.BasicAuth()
		switch {
		case name != "me" || password != "topsecret":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/repo/Packages":
			fmt.Fprint(w, "Package: web\nVersion: 1\nFilename: ./web.deb\n")
		case r.URL.Path == "/repo/web.deb":
			fmt.Fprint(w, "deb")
		default:
			http.NotFound(w, r)
		}
	}))
	defer web.Close()
	address := strings.TrimPrefix(web.URL, "http://")
	for name, c := range map[string]struct {
		uri, login, want string
	}{
		"in the URL":       {"http://me:topsecret@" + address + "/repo", "", ""},
		"in a file":        {web.URL + "/repo", "machine http://" + address + "/repo login me password topsecret", ""},
		"of another place": {web.URL + "/repo", "machine http://" + address + "/other login me password topsecret", "needs a login"},
		"wrong":            {"http://me:topsecret2@" + address + "/repo", "", "needs a login"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "a.bundle")
			m, err := bundle.Make(file)
			if err != nil {
				t.Fatal(err)
			}
			defer m.Close()
			host := Host{System: steps.SystemFact{ID: "debian", VersionID: "12", Arch: "amd64", Packages: "apt"}, Entries: []linux.AptEntry{{URI: c.uri, Suite: "./", Trusted: true}}}
			items, ds := Content(t.Context(), Options{Maker: m, Hosts: map[string]Host{"h1": host}, Fresh: answer,
				Say: func(string) {}, Apt: shell(t), Desired: &plan.Desired{Name: "test", Resources: []*plan.Resource{
					{Addr: "file.login", Lane: "h1", Spec: linux.File{Path: "/etc/apt/auth.conf.d/own.conf", Secret: secret.New(c.login)}},
					{Addr: "package.web", Lane: "h1", Spec: linux.Package{Name: "web"}}}}})
			told := fmt.Sprint(ds)
			if strings.Contains(told, "topsecret") || ds.HasErrors() != (c.want != "") || !strings.Contains(told, c.want) {
				t.Fatalf("%v, want %q", ds, c.want)
			}
			if c.want != "" {
				return
			}
			if _, err := m.Save(t.Context(), "test", bundle.Content{Items: items}); err != nil {
				t.Fatal(err)
			}
			if text, err := os.ReadFile(file); err != nil || bytes.Contains(text, []byte("topsecret")) || !bytes.Contains(text, []byte(web.URL+"/repo/web.deb")) {
				t.Errorf("the bundle has the login, or not the package: %v", err)
			}
		})
	}
}
