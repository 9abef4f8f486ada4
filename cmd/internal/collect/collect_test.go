package collect

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/bundle"
)

// answer is that of a host that has nothing.
func answer(q plan.Query) any {
	switch q.(type) {
	case steps.Package:
		return steps.PackageFact{}
	case steps.Clock:
		return steps.ClockFact{}
	}
	return steps.FileFact{}
}

// shell runs scripts on this machine, which must have apt.
func shell(t *testing.T) func(context.Context, []string, string) (string, error) {
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skip(err)
	}
	return func(_ context.Context, _ []string, script string) (string, error) {
		cmd := exec.Command("sh")
		cmd.Stdin = strings.NewReader(script)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
}

func TestContent(t *testing.T) {
	packages := ""
	for _, p := range []string{"web 1.2-1 lib", "web 2.0-1 lib", "lib 1-1 ", "other 1-1 gone"} {
		f := strings.Split(p, " ")
		packages += fmt.Sprintf("Package: %s\nArchitecture: all\nVersion: %s\nDepends: %s\nFilename: ./%s_%s.deb\n\n",
			f[0], f[1], f[2], f[0], f[1])
	}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/repo/Packages":
			fmt.Fprint(w, packages)
		case strings.HasSuffix(r.URL.Path, ".deb"):
			fmt.Fprint(w, r.URL.Path)
		default:
			http.NotFound(w, r)
		}
	}))
	defer web.Close()
	debian := Host{System: steps.SystemFact{ID: "debian", VersionID: "12", Arch: "amd64", Packages: "apt"},
		Entries: []linux.AptEntry{{URI: web.URL + "/repo", Suite: "./", Trusted: true}, {URI: "http://near.example/debian", Suite: "stable"}}}
	alone := debian
	alone.Entries = debian.Entries[:1]
	rocky := Host{System: steps.SystemFact{ID: "rocky", VersionID: "9.2", Arch: "x86_64", Packages: "dnf"}}
	for name, c := range map[string]struct {
		host Host
		spec plan.Spec
		want string // packages, or an error
	}{
		"with its dependency":  {alone, linux.Package{Name: "web"}, "lib 1-1, web 2.0-1"},
		"an older version":     {alone, linux.Package{Name: "web", Version: "~> 1.0"}, "lib 1-1, web 1.2-1"},
		"no such dependency":   {alone, linux.Package{Name: "other"}, "Depends: gone but it is not installable"},
		"no such package":      {alone, linux.Package{Name: "none"}, "The repositories for debian-12-amd64 have no package none."},
		"no such version":      {alone, linux.Package{Name: "web", Version: "3.0"}, "have no version 3.0 of web, only 2.0-1, 1.2-1."},
		"on a server nearby":   {debian, linux.Package{Name: "none"}, ""},
		"another package tool": {rocky, linux.Package{Name: "web"}, "Host h1 runs rocky 9.2, whose packages come through dnf."},
	} {
		t.Run(name, func(t *testing.T) {
			m, err := bundle.Make(filepath.Join(t.TempDir(), "a.bundle"))
			if err != nil {
				t.Fatal(err)
			}
			defer m.Close()
			at := diag.Range{File: "main.cf.hcl", Start: diag.Pos{Line: 7}}
			items, ds := Content(t.Context(), Options{Maker: m, Hosts: map[string]Host{"h1": c.host},
				Near: []string{"near.example"}, Fresh: answer, Say: func(string) {}, Apt: shell(t),
				Desired: &plan.Desired{Name: "test", Resources: []*plan.Resource{{Addr: "package.x", Lane: "h1", Source: at, Spec: c.spec}}}})
			if ds.HasErrors() {
				if c.want == "" || !strings.Contains(ds[0].Detail, c.want) || ds[0].Subject == nil || *ds[0].Subject != at {
					t.Errorf("%+v", ds)
				}
				return
			}
			var got []string
			for _, it := range items {
				if it.Kind == bundle.Package {
					got = append(got, it.Name+" "+it.Version)
				}
			}
			if text := strings.Join(slices.Sorted(slices.Values(got)), ", "); text != c.want {
				t.Errorf("%s, want %s", text, c.want)
			}
		})
	}
}
