package backup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/maintenance"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
)

// server declares a daemon with one file, whose directory in use isn't the declared one.
func server(settings string) *plan.Desired {
	file := &plan.Resource{Addr: "db.main.file", Spec: linux.File{Path: "/etc/db", Content: []byte(settings)}}
	s := daemon.Service{Name: "db", Running: linux.On()}
	s.Peers = daemon.Peers{"/etc/db": strings.NewReplacer("lost-host", "new-host").Replace}
	s = s.With(daemon.Store{Name: "db.main", Dirs: map[string]string{"data": "/declared"},
		Read: func(plan.Facts) daemon.Replica {
			return daemon.Replica{Rank: 1, InUse: map[string]string{"data": "/in-use"}}
		}}, "prod")
	s.Store.Rejects = func(_ plan.Facts, version string) string { return map[string]string{"9": "Too new."}[version] }
	service := &plan.Resource{Addr: "db.main.service", Spec: s, Triggers: []string{plan.Key(file.Addr, "m1")}}
	d := &plan.Desired{Name: "prod", Resources: []*plan.Resource{file, service},
		Members: map[string]plan.MemberRef{"m1": {}}, Groups: []*plan.Group{
			{Name: "db.main", Size: 1, Health: plan.ServesIf(func(plan.Facts) bool { return true })}}}
	for _, res := range d.Resources {
		res.Lane = "m1"
		res.Group = "db.main"
		res.In = []string{"db.main"}
	}
	return d
}

func carryOut(t *testing.T, d *plan.Desired, h *conformance.Host, targets ...string) *planner.Plan {
	t.Helper()
	hosts := conformance.Hosts{"m1": h}
	p, ds := planner.Make(t.Context(), d, hosts, plan.Options{Targets: targets})
	if !ds.HasErrors() {
		_, ds = apply.Walk(t.Context(), p, hosts, apply.Options{})
	}
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return p
}

func TestRestoreKeepsSettings(t *testing.T) {
	const declared = "# by clusterform, pending"
	for name, c := range map[string]struct {
		file, want        string
		applied, baseline bool
	}{
		"a pending change":       {file: "old", want: "old", applied: true},
		"a replaced member":      {file: "old lost-host", want: "old new-host", applied: true},
		"a lost ledger":          {file: "# by clusterform", want: "# by clusterform"},
		"adopted":                {file: "theirs lost-host", want: "theirs lost-host", applied: true, baseline: true},
		"adopted, never applied": {file: "theirs", want: "theirs", baseline: true},
		"only a package":         {file: "defaults", want: declared},
	} {
		h := conformance.NewHost()
		h.Files["/etc/db"] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"}
		for _, dir := range []string{"/var/lib/clusterform", "/var/lib/clusterform/prod"} {
			h.Files[dir] = h.Files["/"]
		}
		h.Services["db"] = conformance.Service{Active: "active", Enabled: "enabled"}
		carryOut(t, server(c.file), h)
		if !c.applied || c.baseline {
			h.Ledger = nil
		}
		d := server(declared)
		if file := d.Resources[0]; c.baseline {
			found, _ := file.DifferenceOf(file.Spec.Diff(plan.Input{Facts: h.Answer(file.Spec.Queries())}))
			file.Baseline = found.Digest
			if c.applied {
				carryOut(t, d, h)
			}
		}
		r := Restore{Run: "one", Copies: map[string]*Copy{"db.main": {Entry: backupfile.Entry{Members: []string{"m1"}}}}}
		l, _ := ledger.Parse(h.Ledger)
		r.Ledgers = map[string]*ledger.Ledger{"m1": l}
		r.Facts = map[string]plan.Facts{"m1": h.Answer(r.Queries(d)["m1"])}
		if ds := r.Rejected(d); ds.HasErrors() {
			t.Errorf("%s: %v", name, ds)
		}
		r.Copies["db.main"].Version = "9"
		if installed := c.want != declared; r.Rejected(d).HasErrors() != installed {
			t.Errorf("%s: want a refusal of a newer backup: %t", name, installed)
		}
		desired, targets := r.Desired(d)
		shown := conformance.Render(carryOut(t, desired, h, targets...))
		if got := h.Files["/etc/db"].Content; got != c.want || strings.Contains(shown, "/in-use") == (got == declared) {
			t.Errorf("%s: the file has %q after\n%s", name, got, shown)
		}
		if c.baseline && !carryOut(t, d, h).Empty() {
			t.Errorf("%s: the restore has ended the baseline", name)
		}
	}
}

func TestNothingStartsDuringARestore(t *testing.T) {
	h := conformance.NewHost()
	h.Services["db"] = conformance.Service{Active: "active", Enabled: "enabled"}
	carryOut(t, server("old"), h)
	h.Files[daemon.Unfinished("prod", "db")] = conformance.Node{Kind: steps.Regular}
	reboot := maintenance.Request{Operation: maintenance.Reboot, Reboot: maintenance.Always, Hosts: []string{"m1"}}
	for operation, d := range map[string]*plan.Desired{
		"":                 server("new"),
		maintenance.Reboot: reboot.Desired(server("old")),
	} {
		_, ds := planner.Make(t.Context(), d, conformance.Hosts{"m1": h}, plan.Options{Maintenance: operation})
		if !strings.Contains(fmt.Sprint(ds), "A restore of db.main didn't finish") {
			t.Errorf("the plan with the maintenance %q says %v", operation, ds)
		}
	}
}

func TestSourcesAreTheDirectoriesInUse(t *testing.T) {
	sources, err := Of(server(""))["db.main"].Sources(map[string]plan.Facts{"m1": {}})
	if err != nil || sources[0].Pack().(steps.Command).Env["data"] != "/in-use" {
		t.Errorf("got %+v: %v", sources, err)
	}
}
