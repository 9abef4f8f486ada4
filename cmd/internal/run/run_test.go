package run

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

const declared = `
host "h" {
  for_each = { h1 = "192.0.2.1", h2 = "192.0.2.2" }
  address  = each.value
}
file "motd" {
  on      = host.h
  path    = "/etc/motd"
  content = "hello\n"
}
output "word" { value = "hello" }
`

// memory are hosts in memory, which no other run locks.
type memory struct{ conformance.Hosts }

func (memory) LockStatus(context.Context, string) (plan.LockState, error) {
	return plan.LockState{}, nil
}
func (memory) BreakLock(context.Context, string) (plan.LockState, error) {
	return plan.LockState{}, nil
}
func (memory) Close() {}

func open(t *testing.T) (*Session, *bytes.Buffer) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(declared), 0o600); err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	out, errs := view.NewStreams(&text, &text)
	ctx, signals := Listen(t.Context(), nil, nil)
	t.Cleanup(signals.Close)
	hosts := memory{conformance.Hosts{"h1": conformance.NewHost(), "h2": conformance.NewHost()}}
	s, ds := Open(ctx, Options{
		Dir: dir, Providers: all.Providers(), Signals: signals, Env: func(string) string { return "" },
		Hosts: func(*eval.Result, HostOptions) (Hosts, diag.List) { return hosts, nil },
		View:  func(*eval.Result) view.Run { return view.NewHuman(out, errs, nil) },
	})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	t.Cleanup(s.Close)
	return s, &text
}

// Apply asks once, and doesn't ask if there is nothing to do. After a no, it changes nothing.
func TestApplyAsks(t *testing.T) {
	s, text := open(t)
	var asked []string
	answer := diag.List{{Summary: "Not confirmed"}}
	how := How{Confirm: func(_ context.Context, question string) diag.List {
		asked = append(asked, question)
		return answer
	}}
	for i, want := range []int{1, 2, 2} {
		if ds := s.Apply(t.Context(), plan.Options{}, how); ds.HasErrors() != (i == 0) || len(asked) != want {
			t.Fatalf("apply %d: asked %q: %v\n%s", i+1, asked, ds, text)
		}
		answer = nil
	}
	if !strings.Contains(text.String(), "Nothing to do.") {
		t.Error(text)
	}
}

// Several goroutines work with one session.
func TestSharedSession(t *testing.T) {
	s, text := open(t)
	motd := steps.File{Path: "/etc/motd"}
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			if ds := s.Apply(t.Context(), plan.Options{}, How{Approved: true}); ds.HasErrors() {
				t.Error(ds)
			}
			facts, errs := s.Read(t.Context(), map[string][]plan.Query{"h1": {motd}, "h2": {motd}, "h3": {motd}})
			if f, _ := motd.In(facts["h2"]); f.Kind != steps.Regular || len(errs) != 1 || errs["h3"] == nil {
				t.Errorf("%+v, %v", f, errs)
			}
			if outs, _ := s.Outputs(t.Context(), "word"); len(outs) != 1 || s.Config().Name == "" {
				t.Error(outs)
			}
		})
	}
	wg.Wait()
	if n := strings.Count(text.String(), "2 added"); n != 1 {
		t.Errorf("it was applied %d times:\n%s", n, text)
	}
}

func TestMissingSSHConfiguration(t *testing.T) {
	dir := t.TempDir()
	with := func(file string) *providers.Host {
		return &providers.Host{SSH: providers.SSH{ConfigFile: providers.Attr[string]{V: file, Set: true}}}
	}
	if err := os.WriteFile(filepath.Join(dir, "there"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	hosts, ds := SSH(&eval.Result{Dir: dir, Hosts: map[string]*providers.Host{
		"a": with("gone"), "b": with("gone"), "c": with("there"), "d": with("none"), "e": {}}}, HostOptions{})
	defer hosts.Close()
	if len(ds) != 1 || ds.HasErrors() || !strings.Contains(ds[0].Detail, filepath.Join(dir, "gone")) {
		t.Errorf("want one warning about the file gone, got %v", ds)
	}
}
