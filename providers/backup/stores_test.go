package backup

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
)

// sh runs a script in a directory, and returns what it prints.
func sh(t *testing.T, dir, script string, env map[string]string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = dir, os.Environ()
	for k, v := range env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

// commands runs the commands among some operations.
func commands(t *testing.T, ops ...plan.Operation) {
	t.Helper()
	for _, op := range ops {
		if c, ok := op.(steps.Command); ok {
			sh(t, "/", c.Script, c.Env)
		}
	}
}

// The cp of this test reads a hole in a log, and the daemon fills it before cmp reads it.
func TestLogIsCutAtAHole(t *testing.T) {
	got := sh(t, t.TempDir(), appended+`mkdir to; printf 'one two\0\0\0\0 four\0\0' >log
cp() { command cp "$@"; printf 'one two 333 four 5' >log; }
appended log to; cat to/log; echo
appended log to; cat to/log`, nil)
	if got != "one two\none two 333 four 5" {
		t.Errorf("got %q", got)
	}
}

func TestCopyReplacesTheDataAndKeepsTheOld(t *testing.T) {
	if _, err := os.Stat("/proc/self"); err != nil {
		t.Skip("the scripts are for Linux hosts")
	}
	dir := t.TempDir()
	sh(t, dir, `mkdir -p old/d old/l "new/it's" disk; echo 1 >old/d/snapshot; echo 2 >old/l/log
echo 3 >disk/log; ln -s ../../disk "new/it's/l"`, nil)
	from := &daemon.Store{Dirs: map[string]string{"data": dir + "/old/d", "log": dir + "/old/l"},
		Copy: `cp "$data"/* data/; cp "$log"/* log/`}
	r := Restore{Begun: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	r.Copies = map[string]*Copy{"": {}}
	r.Created = r.Begun.Add(-time.Minute)
	for _, c := range []struct{ data, log, want string }{
		{"new/one/d", "new/one/d", "new/one/d/age:60 new/one/d/log:2 new/one/d/snapshot:1"},
		{"new/it's/d", "new/it's/l",
			"disk.before-restore-20260102T030405Z/log:3 disk/log:2 new/it's/d/age:60 new/it's/d/snapshot:1"},
	} {
		to := &daemon.Store{Dirs: map[string]string{"data": dir + "/" + c.data, "log": dir + "/" + c.log},
			Prepare: `echo "$age" >"$data/age"`}
		archive := filepath.Join(dir, "copy")
		for range 2 { // the first run was killed before it replaced anything
			commands(t, Member{Store: from, Archive: steps.File{Path: archive}}.Pack())
			commands(t, r.unpack(to, archive).change(nil).Ops...)
		}
		commands(t, r.data(to, "x").change(nil).Ops...)
		files := sh(t, dir, `grep -r . * | grep -v ^old | LC_ALL=C sort; rm -rf new/one`, nil)
		got := strings.Join(strings.Fields(files), " ")
		if got = strings.Replace(got, "disk/log:3 ", "", 1); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

func declare(address string, hosts ...string) *plan.Desired {
	d := &plan.Desired{Name: "prod"}
	for _, h := range hosts {
		s := daemon.Service{}.With(daemon.Store{Name: "zookeeper.main", Address: address}, d.Name)
		d.Resources = append(d.Resources, &plan.Resource{Lane: h, Spec: s})
	}
	return d
}

func TestSelect(t *testing.T) {
	file := func(configuration string, names ...string) *backupfile.File {
		f := &backupfile.File{Configuration: configuration}
		for _, n := range names {
			f.Entries = append(f.Entries,
				backupfile.Entry{Kind: backupfile.Data, Name: n, Members: []string{"m1"}, Address: "10.0.0.1"})
		}
		return f
	}
	one, two := file("prod", "zookeeper.main"), file("prod", "zookeeper.main", "swarm.old")
	for _, c := range []struct {
		f       *backupfile.File
		d       *plan.Desired
		targets string
		want    string
		fails   bool
	}{
		{one, declare("", "m1", "m2"), "", "", false},
		{one, declare("", "n1"), "", "Former members must stay off", false},
		{one, declare("10.0.0.1", "m1"), "", "", false},
		{one, declare("10.0.0.2", "m1"), "", "Backup doesn't fit the configuration", true},
		{one, declare("10.0.0.1", "m1", "m2"), "", "Backup doesn't fit the configuration", true},
		{one, declare("", "m1"), "zookeeper.mai", "Nothing matches a target", true},
		{two, declare("", "m1"), "", "Backup doesn't fit the configuration", true},
		{two, declare("", "m1"), "zookeeper", "", false},
		{file("staging", "zookeeper.main"), declare("", "m1"), "", "Backup of another configuration", true},
		{file("prod"), declare("", "m1"), "", "Nothing to restore", true},
	} {
		copies, ds := Select(c.f, c.d, strings.Fields(c.targets))
		got := ""
		if len(ds) > 0 {
			got = ds[0].Summary
		}
		if got != c.want || ds.HasErrors() != c.fails || !c.fails && len(copies) != 1 {
			t.Errorf("want %q, got %v and %d copies", c.want, ds, len(copies))
		}
	}
}

func TestForeign(t *testing.T) {
	made := time.Now()
	f := &backupfile.File{Created: made, Unread: []string{"down"},
		Entries: []backupfile.Entry{{Kind: backupfile.Ledger, ID: "ours"}}}
	old := &ledger.Ledger{
		ID:      "theirs",
		At:      made.Add(time.Hour),
		History: []*ledger.Record{{Begun: made.Add(-time.Hour)}},
	}
	for name, ledgers := range map[string]map[string]*ledger.Ledger{
		"new hosts":                   {"m1": {}},
		"hosts installed since then":  {"m1": {ID: "new", At: made.Add(time.Hour)}},
		"one host of the backup":      {"a1": old, "a2": {ID: "ours"}},
		"a host that it couldn't ask": {"down": old},
		"foreign":                     {"a1": old, "m1": {}},
	} {
		if ds := Foreign(f, ledgers); ds.HasErrors() != (name == "foreign") {
			t.Errorf("%s: %v", name, ds)
		}
	}
}

func TestUnsafe(t *testing.T) {
	r := Restore{Copies: map[string]*Copy{"zookeeper.main": {}}}
	drains := &planner.Item{Resource: &plan.Resource{},
		Change: plan.Change{Risk: plan.Risk{Level: plan.Drains, Tasks: 2}}}
	for want, p := range map[string]*planner.Plan{
		"":                {Unreachable: map[string]string{"a1": "down"}},
		"Unreachable: m2": {Unreachable: map[string]string{"m2": "down"}},
		"drains 2 tasks":  {Items: []*planner.Item{drains}},
	} {
		ds := r.Unsafe(declare("", "m1", "m2"), p)
		if (want == "") != (ds == nil) || ds != nil && !strings.Contains(ds[0].Detail, want) {
			t.Errorf("want %q, got %v", want, ds)
		}
	}
}

func TestHostThatAnswersLateIsUnsafe(t *testing.T) {
	d := &plan.Desired{Members: map[string]plan.MemberRef{"a1": {}}}
	p := new(planner.Plan)
	p.Lanes = []string{"a1"}
	if !(Restore{}).Unsafe(d, p).HasErrors() {
		t.Error("the restore goes on without the facts of a1")
	}
	if ds := (Restore{Facts: map[string]plan.Facts{"a1": {}}}).Unsafe(d, p); ds != nil {
		t.Error(ds)
	}
}
