package linux

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestBack(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	deb := filepath.Join(t.TempDir(), "p.deb")
	if err := os.WriteFile(deb, []byte("package"), 0o600); err != nil {
		t.Fatal(err)
	}
	sum := plan.Hash([]byte("package"))
	left := steps.FileFact{Kind: steps.Regular, ModTime: now, Size: 1, Mode: 0o644, Owner: "root", Group: "root", Digest: "b"}
	was := steps.FileFact{Kind: steps.Regular, ModTime: now.Add(-time.Hour), Size: 1, Mode: 0o600, Owner: "root", Group: "root", Digest: "a"}
	other := left
	other.Size = 2
	kept := steps.PathAs("/f", was)
	kept.Left, kept.Kept, kept.Copy = steps.FileState(left), true, "run"
	// older is the record of an older release, listed that of a file that was removed unread.
	older, listed := plan.ReplacedObject{Kind: "path", ID: "/f", Was: kept.Was, Left: kept.Left, Kept: true},
		plan.ReplacedObject{Kind: "path", ID: "/f", Kept: true, Copy: "run"}
	file := func(f steps.FileFact, k steps.KeptFact) plan.Facts {
		return plan.Facts{fileNow("/f").Key(): f, fileWas(kept).Key(): k, fileWas(older).Key(): k}
	}
	stale, opened := was, was
	stale.ModTime, stale.Digest, opened.Mode = now.Add(-2*time.Hour), "c", 0o644
	dir := func(entries ...steps.Entry) plan.Facts {
		return plan.Facts{fileNow("/f").Key(): steps.FileFact{Kind: steps.Dir}, steps.Listing{Path: "/f"}.Key(): steps.ListingFact{Exists: true, Entries: entries}}
	}
	one := func(t plan.ReplacedObject) plan.Snapshot { return plan.Snapshot{Objects: []plan.ReplacedObject{t}} }
	made := plan.ReplacedObject{Kind: "path", ID: "/f", Was: steps.Gone, Left: steps.FileState(left)}
	replaced := plan.ReplacedObject{Kind: "tree", ID: "/a", Was: "a", Left: "b", Kept: true}
	tree := func(digest string, k steps.KeptFact) plan.Facts {
		mark := steps.File{Path: "/a/" + steps.TreeMark, Digest: true}
		return plan.Facts{mark.Key(): steps.FileFact{Kind: steps.Regular, Digest: digest}, treeWas(replaced).Key(): k}
	}
	upgraded := plan.ReplacedObject{Kind: "package", ID: "p", Was: "1", Left: "2"}
	rebuilt := plan.ReplacedObject{Kind: "package", ID: "p", Was: "2", Left: "2"}
	marked := func(digest string) plan.Facts {
		mark := steps.File{Path: "/var/lib/clusterform/packages/p.sha256", Digest: true}
		return plan.Facts{steps.Package{Name: "p"}.Key(): steps.PackageFact{Version: "2"}, mark.Key(): steps.FileFact{Kind: steps.Regular, Digest: digest}}
	}
	from := func(data map[string]string) *plan.Entry {
		return &plan.Entry{Kind: "package", ID: "p", Data: data}
	}
	at := func(q steps.Package, f steps.PackageFact) plan.Facts { return plan.Facts{q.Key(): f} }
	repo, plain := steps.Package{Name: "p", Candidate: true, Unless: "1"}, steps.Package{Name: "p"}
	service := func(running bool, at time.Time) string {
		f := steps.ServiceFact{Loaded: true, Active: "inactive", Enabled: "enabled", StartedAt: at}
		if running {
			f.Active = "active"
		}
		return steps.ServiceState(plan.Facts{steps.Service{Name: "s"}.Key(): f}, "s")
	}
	runs := func(at time.Time) plan.Facts {
		return plan.Facts{steps.Service{Name: "s"}.Key(): steps.ServiceFact{Loaded: true, Active: "active", Enabled: "enabled", StartedAt: at}}
	}
	restarted := plan.ReplacedObject{Kind: "service", ID: "s", Was: service(true, now),
		Left: service(true, now.Add(time.Hour))}
	started := plan.ReplacedObject{Kind: "service", ID: "s", Was: service(false, time.Time{}), Left: service(true, now)}
	for _, c := range []struct {
		name    string
		past    plan.Snapshot
		facts   plan.Facts
		ops     string // what it does
		problem string
	}{
		{"file", plan.Snapshot{Objects: []plan.ReplacedObject{kept}}, file(left, steps.KeptFact{File: was}),
			"put back /f", ""},
		{"file that is back", plan.Snapshot{Objects: []plan.ReplacedObject{kept}}, file(was, steps.KeptFact{File: was}),
			"", ""},
		{"file that somebody changed", plan.Snapshot{Objects: []plan.ReplacedObject{kept}},
			file(other, steps.KeptFact{File: was}), "", "Somebody else changed"},
		{"file that is gone", plan.Snapshot{Objects: []plan.ReplacedObject{kept}},
			file(steps.FileFact{}, steps.KeptFact{File: was}), "put back /f", ""},
		{"file without its copy", plan.Snapshot{Objects: []plan.ReplacedObject{kept}}, file(left, steps.KeptFact{}), "",
			"is missing on this host"},
		{"file that was made", plan.Snapshot{Objects: []plan.ReplacedObject{made}}, file(left, steps.KeptFact{}),
			"remove /f", ""},
		{"file that was made and is gone", plan.Snapshot{Objects: []plan.ReplacedObject{made}},
			file(steps.FileFact{}, steps.KeptFact{}), "", ""},
		{"file that is noted as absent", one(kept), file(left, steps.KeptFact{Absence: true}), "", "only a note that it didn't exist"},
		{"file with another copy", one(kept), file(left, steps.KeptFact{File: stale}), "", "isn't the one that the last rollout recorded"},
		{"file of an older release", one(older), file(left, steps.KeptFact{File: was}), "put back /f", ""},
		{"file with its stale copy", one(older), file(left, steps.KeptFact{File: stale}), "", "This host has backup/f (written at"},
		{"file that equals its stale copy", one(older), file(left, steps.KeptFact{File: left}), "", "isn't the one"},
		{"unread file", one(listed), file(steps.FileFact{}, steps.KeptFact{File: was}), "put back /f", ""},
		{"unread file that wasn't removed", one(listed), file(was, steps.KeptFact{}), "", ""},
		{"unread file of an older release", one(plan.ReplacedObject{Kind: "path", ID: "/f", Kept: true}),
			file(steps.FileFact{}, steps.KeptFact{File: was}), "", "may be from an earlier rollout"},
		{"mode", one(steps.PathAs("/f", was)), file(opened, steps.KeptFact{}), "set mode and owner of /f", ""},
		{"mode, and then content", one(kept), file(left, steps.KeptFact{File: opened}), "put back /f, set mode and owner of /f", ""},
		{"directory that was made", one(plan.ReplacedObject{Kind: "path", ID: "/f", Was: steps.Gone}), dir(),
			"remove /f", ""},
		{"directory that is in use", one(plan.ReplacedObject{Kind: "path", ID: "/f", Was: steps.Gone}),
			dir(steps.Entry{Name: "x"}), "", ""},
		{"hold", one(plan.ReplacedObject{Kind: "hold", ID: "p", Was: "false"}),
			at(plain, steps.PackageFact{Version: "1", Held: true}), "release p", ""},
		{"sysctl", one(plan.ReplacedObject{Kind: "sysctl", ID: "k", Was: "1"}),
			plan.Facts{steps.Sysctl{Name: "k"}.Key(): steps.SysctlFact{Value: "2"}}, "k", ""},
		{"archive with a stale note", one(replaced), tree("b", steps.KeptFact{Absence: true}), "", "only a note that it didn't exist"},
		{"archive with a stale copy", one(replaced), tree("b", steps.KeptFact{File: steps.FileFact{Kind: steps.Dir}, Tree: "z"}), "", "isn't the one"},
		{"file that was removed",
			plan.Snapshot{Objects: []plan.ReplacedObject{{Kind: "path", ID: "/f", Was: steps.FileState(was),
				Left: steps.Gone, Kept: true}}}, file(steps.FileFact{}, steps.KeptFact{File: was}), "put back /f", ""},
		{"file that was removed without a copy",
			plan.Snapshot{Objects: []plan.ReplacedObject{{Kind: "path", ID: "/f", Was: steps.FileState(was),
				Left: steps.Gone}}}, file(steps.FileFact{}, steps.KeptFact{}), "", "without keeping a copy"},
		{"link that was removed", plan.Snapshot{Objects: []plan.ReplacedObject{{Kind: "path", ID: "/f",
			Was: "link to /g", Left: steps.Gone}}}, file(steps.FileFact{}, steps.KeptFact{}), "link /f to /g", ""},
		{"link that is back", plan.Snapshot{Objects: []plan.ReplacedObject{{Kind: "path", ID: "/f", Was: "link to /g",
			Left: steps.Gone}}}, file(steps.FileFact{Kind: steps.Symlink, Target: "/g"}, steps.KeptFact{}), "", ""},
		{"archive", plan.Snapshot{Objects: []plan.ReplacedObject{replaced}},
			tree("b", steps.KeptFact{File: steps.FileFact{Kind: steps.Dir}, Tree: "a"}), "put back /a", ""},
		{"archive that is back", plan.Snapshot{Objects: []plan.ReplacedObject{replaced}},
			tree("a", steps.KeptFact{File: steps.FileFact{Kind: steps.Dir}, Tree: "a"}), "", ""},
		{"archive that somebody replaced", plan.Snapshot{Objects: []plan.ReplacedObject{replaced}},
			tree("c", steps.KeptFact{File: steps.FileFact{Kind: steps.Dir}, Tree: "a"}), "", "Somebody else unpacked"},
		{"archive without what it replaced", plan.Snapshot{Objects: []plan.ReplacedObject{replaced}},
			tree("b", steps.KeptFact{}), "", "is missing on this host"},
		{"archive that was new", plan.Snapshot{Objects: []plan.ReplacedObject{{Kind: "tree", ID: "/a", Was: steps.Gone,
			Left: "b", Kept: true}}}, tree("b", steps.KeptFact{Absence: true}), "remove /a", ""},
		{"package of a repository", plan.Snapshot{Objects: []plan.ReplacedObject{upgraded}},
			at(repo, steps.PackageFact{Version: "2", Available: []string{"2", "1"}}), "install p=1", ""},
		{"package that is held", plan.Snapshot{Objects: []plan.ReplacedObject{upgraded}}, at(repo,
			steps.PackageFact{Version: "2", Held: true, Available: []string{"1"}}), "release p, install p=1", ""},
		{"package that is not offered", plan.Snapshot{Objects: []plan.ReplacedObject{upgraded}},
			at(repo, steps.PackageFact{Version: "2", Available: []string{"2"}}), "", "no longer have it, only 2"},
		{"package that is back", plan.Snapshot{Objects: []plan.ReplacedObject{upgraded}},
			at(repo, steps.PackageFact{Version: "1"}), "", ""},
		{"package that somebody changed", plan.Snapshot{Objects: []plan.ReplacedObject{upgraded}},
			at(repo, steps.PackageFact{Version: "3"}), "", "is now 3"},
		{"package of a file", plan.Snapshot{Entry: from(map[string]string{"file": deb, "sha256": sum}),
			Objects: []plan.ReplacedObject{upgraded}}, at(plain, steps.PackageFact{Version: "2"}), "install p", ""},
		{"package of another file",
			plan.Snapshot{Entry: from(map[string]string{"file": deb, "sha256": strings.Repeat("0", 64)}),
				Objects: []plan.ReplacedObject{upgraded}}, at(plain, steps.PackageFact{Version: "2"}), "",
			"which is now another file"},
		{"package of a lost file", plan.Snapshot{Entry: from(map[string]string{"file": deb + "x", "sha256": sum}),
			Objects: []plan.ReplacedObject{upgraded}}, at(plain, steps.PackageFact{Version: "2"}), "", "Copy it there"},
		{"package of a URL",
			plan.Snapshot{Entry: from(map[string]string{"url": "https://x.example/p.deb", "sha256": sum}),
				Objects: []plan.ReplacedObject{upgraded}}, at(plain, steps.PackageFact{Version: "2"}),
			"download https://x.example/p.deb", ""},
		{"package of a lost file with this version",
			plan.Snapshot{Entry: from(map[string]string{"file": deb + "x", "sha256": sum}),
				Objects: []plan.ReplacedObject{rebuilt}}, at(plain, steps.PackageFact{Version: "2"}), "",
			"Copy it there"},
		{"package of a URL with this version",
			plan.Snapshot{Entry: from(map[string]string{"url": "https://x.example/p.deb", "sha256": sum}),
				Objects: []plan.ReplacedObject{rebuilt}}, marked(plan.Hash([]byte("new\n"))),
			"download https://x.example/p.deb", ""},
		{"package of a URL with this version that is back",
			plan.Snapshot{Entry: from(map[string]string{"url": "https://x.example/p.deb", "sha256": sum}),
				Objects: []plan.ReplacedObject{rebuilt}}, marked(plan.Hash([]byte(sum + "\n"))), "", ""},
		{"package that was installed", plan.Snapshot{Objects: []plan.ReplacedObject{{Kind: "package", ID: "p",
			Was: steps.Gone, Left: "2"}}}, at(plain, steps.PackageFact{Version: "2"}), "uninstall p", ""},
		{"service with the process of the rollout", plan.Snapshot{Objects: []plan.ReplacedObject{restarted}},
			runs(now.Add(time.Hour)), "restart s", ""},
		{"service that was restarted since", plan.Snapshot{Objects: []plan.ReplacedObject{restarted}},
			runs(now.Add(2 * time.Hour)), "", ""},
		{"service that was started", plan.Snapshot{Objects: []plan.ReplacedObject{started}}, runs(now), "stop s", ""},
		{"new service of a member", plan.Snapshot{Group: "g", Served: true, Objects: []plan.ReplacedObject{started}},
			runs(now), "", "added the service s to this member of g"},
		{"former member", plan.Snapshot{Group: "g", Objects: []plan.ReplacedObject{{Kind: "service", ID: "s",
			Was: started.Left, Left: started.Was}}}, runs(now), "", "removed this host from g"},
		{"member of a group", plan.Snapshot{Group: "g", Objects: []plan.ReplacedObject{started}}, runs(now), "",
			"added this host to g"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := Back(c.past)
			for _, q := range s.Queries() {
				if _, ok := c.facts[q.Key()]; !ok && !strings.Contains(q.Key(), "/clusterform/") {
					t.Errorf("asks for %s", q.Key())
				}
			}
			got := s.Diff(plan.Input{Facts: c.facts, Lanes: map[string]plan.Facts{"m1": c.facts}})
			var ops []string
			for _, o := range got.Ops {
				ops = append(ops, o.Describe())
			}
			text := strings.Join(ops, ", ")
			if !strings.Contains(text, c.ops) || c.ops == "" && text != "" || !strings.Contains(got.Problem(), c.problem) || c.problem == "" && got.Refusal != nil {
				t.Errorf("does %q, problem %q", text, got.Problem())
			}
			if got.IsChange() != (c.ops != "") {
				t.Errorf("action %s", got.Action)
			}
			if strings.Contains(fmt.Sprint(got.Deltas), sum) {
				t.Errorf("shows digests: %v", got.Deltas)
			}
		})
	}
	if !plan.TraitsOf(Back(plan.Snapshot{Objects: []plan.ReplacedObject{started}})).Early {
		t.Error("a service that ends does not come first")
	}
	same, ok := Service{Name: "s", Running: On(),
		Watch: []string{"/f"}}.Return(plan.Snapshot{Objects: []plan.ReplacedObject{restarted}}).(Service)
	if !ok || len(same.Watch) != 1 || !is(same.Running) || !same.Stale.Equal(now.Add(time.Hour)) {
		t.Errorf("a service goes back as %+v", same)
	}
}

// A member that was down before a rollout isn't one that the rollout added. It keeps running, and
// restarts with its previous files.
func TestReturnOfStoppedMember(t *testing.T) {
	past := plan.Snapshot{Group: "g", Entry: &plan.Entry{}, Objects: []plan.ReplacedObject{{Kind: "service", ID: "s",
		Was: "stopped 0 enabled", Left: "running 5 enabled"}}}
	runs := plan.Facts{steps.Service{Name: "s"}.Key(): steps.ServiceFact{Loaded: true, Active: "active", Enabled: "enabled"}}
	s := Service{Name: "s", Running: On()}.Return(past)
	if c := s.Diff(plan.Input{Facts: runs}); c.IsChange() || c.Refusal != nil {
		t.Errorf("without a restored file: %+v", c)
	}
	if c := s.Diff(plan.Input{Facts: runs, Changed: []string{"file"}}); len(c.Ops) != 1 || c.Ops[0].Describe() != "restart s" {
		t.Errorf("with a restored file: %+v", c)
	}
}

// A rollback shows the content of a file that it restores, unless not everybody on the host may
// read it.
func TestReturns(t *testing.T) {
	file := func(mode uint32, text string) steps.FileFact {
		return steps.FileFact{Kind: steps.Regular, Mode: mode, Content: []byte(text)}
	}
	for _, c := range []struct {
		now, was steps.FileFact
		want     plan.Delta
	}{
		{file(0o644, "5mins\n"), file(0o644, "4mins\n"), plan.Delta{Before: "5mins", After: "4mins"}},
		{file(0o644, "a\nb\n"), file(0o644, "a\n"), plan.Delta{Before: "a\nb\n", After: "a\n", Text: true}},
		{steps.FileFact{}, file(0o644, "x\n"), plan.Delta{After: "x"}},
		{file(0o600, "new secret\n"), file(0o600, "secret\n"), plan.Delta{Before: asLeft, After: asWas}},
		{file(0o644, "x\n"), file(0o600, "x\n"), plan.Delta{Before: asLeft, After: asWas}},
		{file(0o644, "x\n"), file(0o755, "x\n"), plan.Delta{Before: asLeft, After: asWas}},
	} {
		c.want.Field = "/f"
		if got := returns("/f", c.now, c.was); got != c.want {
			t.Errorf("%q to %q: %+v, want %+v", c.now.Content, c.was.Content, got, c.want)
		}
	}
}

func TestRollbackOfContentAndMode(t *testing.T) {
	was := steps.FileFact{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Digest: "a",
		Content: []byte("ok\n")}
	left := steps.FileFact{Kind: steps.Regular, Mode: 0o666, Owner: "shop", Group: "root", Digest: "b",
		Content: []byte("better\n")}
	kept := steps.PathAs("/f", was)
	kept.Left, kept.Kept, kept.Copy = steps.FileState(left), true, "run"
	facts := plan.Facts{fileNow("/f").Key(): left, fileWas(kept).Key(): steps.KeptFact{File: was}}
	c := Back(plan.Snapshot{Objects: []plan.ReplacedObject{kept}}).Diff(plan.Input{Facts: facts})
	if len(c.Deltas) != 3 {
		t.Errorf("want content, mode and owner: %+v", c.Deltas)
	}
}
