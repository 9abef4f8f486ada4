package bundle

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/steps"
)

var files0 = time.Unix(0, 0)

// clientThrough asks through a proxy, and trusts its certificate as package managers do.
func clientThrough(t *testing.T, proxy string) *http.Client {
	t.Helper()
	at, err := url.Parse(proxy)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{Proxy: http.ProxyURL(at), TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// host remembers what it is asked to do.
type host struct {
	plan.Lane
	ops  []plan.Operation
	fail error // of installations
}

func (h *host) Read(context.Context, []plan.Query) (plan.Reading, error) {
	return plan.Reading{Facts: plan.Facts{
		steps.System{}.Key():                            steps.SystemFact{ID: "debian", VersionID: "12", Arch: "amd64", Packages: "apt"},
		steps.Package{Name: "a", Candidate: true}.Key(): steps.PackageFact{Available: []string{"0.9-1"}},
		steps.Package{Name: "c", Candidate: true}.Key(): steps.PackageFact{Available: []string{"3-1"}},
	}}, nil
}

func (h *host) Run(_ context.Context, b plan.Batch, _ func(plan.Progress)) ([]plan.Outcome, error) {
	out := make([]plan.Outcome, len(b.Steps))
	for i, s := range b.Steps {
		h.ops = append(h.ops, s.Ops...)
		if _, installs := s.Ops[0].(steps.Install); installs {
			out[i].Err = h.fail
		}
	}
	return out, nil
}

func (h *host) Close() error { return nil }

func TestLane(t *testing.T) {
	site, _ := site(t, map[string]string{"/one": "one"})
	file := filepath.Join(t.TempDir(), "a.bundle")
	save(t, file, "apps", site, "one")
	b, err := Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	c := &Content{File: b, Near: []string{"near.example"}, Items: []Item{
		{Kind: Package, Name: "a", Version: "1.10-1", System: "debian-12-amd64", URL: "http://x/a.deb", Digest: sum("one")},
		{Kind: Package, Name: "a", Version: "1.9-1", System: "debian-12-amd64", URL: "http://x/old/a.deb", Digest: sum("one")},
		{Kind: Package, Name: "a", Version: "2.0-1", System: "debian-13-amd64", URL: "http://x/new/a.deb", Digest: sum("one")},
		{Kind: Package, Name: "c", Version: "2.0-1", System: "debian-13-amd64", URL: "http://x/new/c.deb", Digest: sum("one")}}}
	h := &host{}
	l := c.Lane(h, func(ctx context.Context) (net.Listener, error) {
		return (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	})
	defer l.Close()

	r, err := l.Read(t.Context(), []plan.Query{steps.System{}, steps.Package{Name: "a", Candidate: true}, steps.Package{Name: "c", Candidate: true}})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"a": "[1.10-1 1.9-1]", "c": "[3-1]"} {
		if have, _ := (steps.Package{Name: name, Candidate: true}).In(r.Facts); fmt.Sprint(have.Available) != want {
			t.Errorf("%s: %v is available, want %s", name, have.Available, want)
		}
	}

	ops := []plan.Operation{
		steps.Fetch{URL: site + "/one", Path: "/etc/one", Digest: sum("one"), Mode: 0o600, Backup: true},
		steps.Fetch{URL: "http://near.example/two", Path: "/etc/two", Digest: sum("two")},
		steps.Install{Packages: []steps.PackageSpec{{Name: "a"}}},
		steps.WriteFile{Upload: &steps.Upload{Program: &programs.Program{ID: "id of one"}}},
	}
	if _, err := l.Run(t.Context(), plan.Batch{Steps: []plan.Step{{Ops: ops}}}, func(plan.Progress) {}); err != nil {
		t.Fatal(err)
	}
	up, ok := h.ops[0].(steps.WriteFile)
	if !ok || up.Path != "/etc/one" || up.Mode != 0o600 || !up.Backup || up.Upload.Digest != sum("one") || up.Upload.Size != 3 {
		t.Errorf("a download became %+v", h.ops[0])
	}
	if _, ok := h.ops[1].(steps.Fetch); !ok {
		t.Errorf("what isn't in the bundle became %+v", h.ops[1])
	}
	if up := h.ops[3].(steps.WriteFile).Upload; up.Program != nil || up.Local != file {
		t.Errorf("a program in the bundle became %+v", up)
	}
	via := h.ops[2].(steps.Install).Via
	if via.Direct != "near.example" {
		t.Errorf("the installation has %+v", via)
	}
	answer, err := clientThrough(t, via.Proxy).Get("http://x/a.deb")
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("the proxy doesn't answer: %v %v", answer, err)
	}
	answer.Body.Close()
	if _, ok := ops[0].(steps.Fetch); !ok {
		t.Error("the operations of the plan were changed")
	}

	c.Near = nil
	lacks := strings.Join(c.Lacking("debian-12-amd64", append(ops, steps.Install{Packages: []steps.PackageSpec{{Name: "a", Version: "2.0"}, {Name: "b"}, {Name: "c"}}})), "; ")
	if want := "what is at http://near.example/two; the package a 2.0 for debian-12-amd64; it has 1.10-1, 1.9-1; the package b for debian-12-amd64; the package c for debian-12-amd64, only for debian-13-amd64"; lacks != want {
		t.Errorf("lacking: %s\nwant: %s", lacks, want)
	}
}

// TestInstallationFails wants to know what a bundle has to do with it.
func TestInstallationFails(t *testing.T) {
	site, _ := site(t, map[string]string{"/one": "one"})
	file := filepath.Join(t.TempDir(), "a.bundle")
	save(t, file, "apps", site, "one")
	b, err := Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	h := &host{fail: errors.New("apt-get failed")}
	l := (&Content{File: b, Near: Near{"near.example"}}).Lane(h, func(context.Context) (net.Listener, error) { return nil, steps.ErrNoPort })
	defer l.Close()
	out, err := l.Run(t.Context(), plan.Batch{Steps: []plan.Step{{Ops: []plan.Operation{steps.Install{Packages: []steps.PackageSpec{{Name: "a"}}}}}}}, func(plan.Progress) {})
	if err != nil || !errors.Is(out[0].Err, h.fail) || !strings.Contains(out[0].Err.Error(), "not from near.example. Set AllowTcpForwarding remote") {
		t.Errorf("%v %v", out, err)
	}
	if via := h.ops[len(h.ops)-1].(steps.Install).Via; via.Proxy != "" || via.Methods == "" {
		t.Errorf("the installation has %+v", via)
	}
}
