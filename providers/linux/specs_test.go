package linux

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

func facts(pairs ...any) plan.Facts {
	f := plan.Facts{}
	for i := 0; i < len(pairs); i += 2 {
		f[pairs[i].(plan.Query).Key()] = pairs[i+1]
	}
	return f
}

// TestContentShown says of which contents a plan shows a diff.
func TestContentShown(t *testing.T) {
	for _, c := range []struct {
		name       string
		want, have []byte
		text       bool
	}{
		{"text", []byte("a\n"), []byte("b\n"), true},
		{"big declared", bytes.Repeat([]byte("a\n"), shownContent), []byte("b\n"), false},
		{"binary declared", []byte{0}, []byte("b\n"), false},
		{"binary on the host", []byte("a\n"), []byte{0xff, 0xfe}, false},
		{"empty declared", nil, []byte("b\n"), true},
	} {
		s := File{Path: "/x", Content: c.want}
		q := s.query()
		have := steps.FileFact{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root",
			Digest: plan.Hash(c.have), Size: int64(len(c.have))}
		if q.Content > 0 {
			have.Content = c.have
		}
		got := s.Diff(plan.Input{Facts: facts(q, have, steps.Login{}, steps.LoginFact{User: "root"})})
		if len(got.Deltas) != 1 || got.Deltas[0].Text != c.text {
			t.Errorf("%s: %+v", c.name, got.Deltas)
		}
		for _, d := range got.Deltas {
			if !d.Text && len(d.Before)+len(d.After) > 200 {
				t.Errorf("%s: shown at length: %.100q %.100q", c.name, d.Before, d.After)
			}
		}
	}
}

// TestOwnershipWithoutRoot says that a session that is not root leaves owners
// alone, since it could not set them.
func TestOwnershipWithoutRoot(t *testing.T) {
	s := File{Path: "/home/ops/x", Content: []byte("a")}
	have := steps.FileFact{Kind: steps.Regular, Mode: 0o644, Owner: "ops", Group: "ops", Digest: s.digest()}
	for user, want := range map[string]plan.Action{"ops": plan.None, "root": plan.Update} {
		if c := s.Diff(plan.Input{Facts: facts(s.query(), have, steps.Login{}, steps.LoginFact{User: user})}); c.Action != want {
			t.Errorf("as %s: %+v", user, c)
		}
	}
}

// TestLater compares times that are known to the second or to less.
func TestLater(t *testing.T) {
	at := func(sec, nsec int64) time.Time { return time.Unix(sec, nsec) }
	for _, c := range []struct {
		changed, started time.Time
		want             bool
	}{
		{at(10, 0), at(10, 0), false}, {at(11, 0), at(10, 0), true}, {at(9, 0), at(10, 0), false},
		{at(10, 900), at(10, 0), false}, // started is cut to the second
		{at(10, 900), at(10, 500), true}, {at(10, 500), at(10, 900), false},
		{time.Time{}, at(10, 0), false}, {at(10, 0), time.Time{}, false},
	} {
		if got := Later(c.changed, c.started); got != c.want {
			t.Errorf("Later(%v, %v) = %v", c.changed, c.started, got)
		}
	}
}

func TestGate(t *testing.T) {
	q := steps.TCP{Address: "127.0.0.1:2181"}
	g := Gate{Wait: steps.WaitFor{What: "ZooKeeper to serve", Queries: []plan.Query{q}, Until: func(f plan.Facts) (bool, string) {
		v, _ := q.In(f)
		return v.Open, "the port is closed"
	}}}
	closed, open := facts(q, steps.TCPFact{}), facts(q, steps.TCPFact{Open: true})
	if c := g.Diff(plan.Input{Facts: closed}); c.Action != plan.None || len(c.Notes) != 1 || !strings.Contains(c.Notes[0], "the port is closed") {
		t.Errorf("unwell and nothing changed: %+v", c)
	}
	if c := g.Diff(plan.Input{Facts: open}); c.Action != plan.None || len(c.Notes) != 0 {
		t.Errorf("well and nothing changed: %+v", c)
	}
	if c := g.Diff(plan.Input{Facts: open, Changed: []string{"service.x@m1"}}); c.Action != plan.Wait || len(c.Ops) != 1 || c.Why[0] != "service.x changes" {
		t.Errorf("after a change: %+v", c)
	}
}

// TestReloadThatCannotBe says that a plan refuses a reload that the unit does not know,
// unless it changes the unit.
func TestReloadThatCannotBe(t *testing.T) {
	s := Service{Name: "app", Running: On(), ReloadOn: []string{"file.conf@m1"}, Unit: []string{"file.unit@m1"}}
	for _, c := range []struct {
		have    steps.ServiceFact
		changed []string
		refused bool
	}{
		{steps.ServiceFact{NoReload: true}, []string{"file.conf@m1"}, true},
		{steps.ServiceFact{NoReload: true}, nil, false},
		{steps.ServiceFact{}, []string{"file.conf@m1"}, false},
		{steps.ServiceFact{NoReload: true}, []string{"file.conf@m1", "file.unit@m1"}, false},
	} {
		c.have.Loaded, c.have.Unit, c.have.Active = true, "app", "active"
		got := s.Diff(plan.Input{Facts: facts(steps.Service{Name: "app"}, c.have), Changed: c.changed})
		if refused := strings.Contains(got.Problem(), "app must reload because file.conf changes, but its unit has no ExecReload"); refused != c.refused || refused == got.IsChange() && refused {
			t.Errorf("%+v, %v: %+v", c.have, c.changed, got)
		}
	}
}

func TestLocalFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a"), []byte("hello"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", dir)
	for _, name := range []string{"a", "./a", filepath.Join(dir, "a"), "~/a"} {
		up, err := LocalFile(dir, name)
		if err != nil || up.Local != filepath.Join(dir, "a") || up.Size != 5 || up.Digest != plan.Hash([]byte("hello")) {
			t.Errorf("%s: %+v, %v", name, up, err)
		}
	}
	for _, name := range []string{"b", "."} {
		if up, err := LocalFile(dir, name); err == nil {
			t.Errorf("%s: %+v", name, up)
		}
	}
}

// TestWhatLeavesNoTrace says which reactions the ledger has to remember: all of a
// command, and those of a service that no file and no package tells of.
func TestWhatLeavesNoTrace(t *testing.T) {
	w := &providers.World{Handles: map[string]any{"mesos.x": struct{}{}}}
	on := []*providers.Host{{Name: "m1"}}
	at := func(typ string) *providers.Instance {
		return &providers.Instance{Type: typ, Label: "a", Addr: plan.Addr(typ + ".a"), On: on, World: w}
	}
	for typ, s := range map[string]plan.Spec{"file": File{Path: "/a"}, "package": Package{Name: "a"}, "symlink": Symlink{Path: "/b"}, "sysctl": Sysctl{Name: "c"}} {
		out, ds := forHosts(at(typ), nil, func(m *maker, lane string) { m.add("", lane, s) })
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		w.Handles[typ+".a"] = out.Handle
	}
	refs := providers.Attr[providers.Refs]{Set: true, V: providers.Refs{IDs: []string{"file.a", "package.a", "symlink.a", "sysctl.a", "mesos.x"}}}
	const all, some = "file.a@m1 package.a@m1 symlink.a@m1 sysctl.a@m1 mesos.x", "symlink.a@m1 sysctl.a@m1 mesos.x"
	service, ds := (&ServiceBlock{Restart: refs}).Expand(at("service"))
	command, more := expandCommand(at("command"), &commandBlock{RunOn: refs})
	if ds = append(ds, more...); ds.HasErrors() {
		t.Fatal(ds)
	}
	if r := service.Resources[0]; strings.Join(r.Triggers, " ") != all ||
		strings.Join(r.RecordedTriggers, " ") != some {
		t.Errorf("service: %v, unseen %v", r.Triggers, r.RecordedTriggers)
	}
	if r := command.Resources[0]; strings.Join(r.Triggers, " ") != all || strings.Join(r.RecordedTriggers, " ") != all {
		t.Errorf("command: %v, unseen %v", r.Triggers, r.RecordedTriggers)
	}
	c := command.Resources[0].Spec.Diff(plan.Input{Changed: []string{"file.a@m1", "sysctl.a@m1"}, Late: []string{"sysctl.a@m1"}})
	if why := strings.Join(c.Why, "; "); len(c.Ops) != 1 || why != "file.a changes, and an earlier run changed sysctl.a and did not come to this" {
		t.Errorf("%+v", c)
	}
}

// TestReactToOthers says that a block of another provider is reacted to as a
// whole, and one of this provider on the same host only.
func TestReactToOthers(t *testing.T) {
	in := &providers.Instance{World: &providers.World{Handles: map[string]any{
		"file.a":  &Handle{Lanes: map[string]*Traces{"m1": {Keys: []string{"file.a@m1"}, Paths: []string{"/a"}}, "m2": {Keys: []string{"file.a@m2"}, Paths: []string{"/a"}}}},
		"mesos.x": struct{}{},
	}}}
	got := Resolve(in, "m1", providers.Refs{IDs: []string{"file.a", "mesos.x"}, Paths: []string{"/b"}})
	if strings.Join(got.Keys, " ") != "file.a@m1 mesos.x" || strings.Join(got.Paths, " ") != "/b /a" {
		t.Errorf("%+v", got)
	}
	if got := Resolve(in, "m3", providers.Refs{IDs: []string{"file.a"}}); got.Keys != nil {
		t.Errorf("on a host where it is not: %+v", got)
	}
}

// TestDriftFromAnotherCheckout says that the path of a file on the workstation isn't part of
// the declaration: a change on the host is drift, from whichever checkout it is planned.
func TestDriftFromAnotherCheckout(t *testing.T) {
	hosts := conformance.Hosts{"m1": conformance.NewHost()}
	declare := func() *plan.Desired {
		p := filepath.Join(t.TempDir(), "motd")
		if err := os.WriteFile(p, []byte("hello\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		up, err := LocalFile("", p)
		if err != nil {
			t.Fatal(err)
		}
		return &plan.Desired{Name: "test", Members: map[string]plan.MemberRef{"m1": {Address: "m1"}},
			Resources: []*plan.Resource{{Addr: "file.motd", Lane: "m1", Spec: File{Path: "/etc/motd", Source: up}}}}
	}
	p, ds := planner.Make(t.Context(), declare(), hosts, plan.Options{})
	if _, more := apply.Walk(t.Context(), p, hosts, apply.Options{}); ds.HasErrors() || more.HasErrors() {
		t.Fatal(ds, more)
	}
	hosts["m1"].Files["/etc/motd"] = conformance.Node{Kind: steps.Regular, Content: "by hand\n", Mode: 0o644, Owner: "root", Group: "root"}
	if p, ds = planner.Make(t.Context(), declare(), hosts, plan.Options{}); ds.HasErrors() || !p.Items[0].Drift {
		t.Errorf("%v: %+v", ds, p.Items[0])
	}
}
