package steps

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
)

func TestStates(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC)
	f := plan.Facts{
		File{Path: "/a", Digest: true}.Key():                                FileFact{Kind: Regular, ModTime: at, Size: 3, Mode: 0o644, Owner: "root", Group: "root", Content: []byte("old")},
		File{Path: "/n", Content: 9, Unless: fmt.Sprintf("%064x", 7)}.Key(): FileFact{},
		File{Path: "/l"}.Key():                                              FileFact{Kind: Symlink, Target: "/a"},
		File{Path: "/bad"}.Key():                                            FileFact{Error: "permission denied"},
		File{Path: "/a:true:0"}.Key():                                       FileFact{Kind: Dir},
		Package{Name: "p", Candidate: true, Unless: "*"}.Key():              PackageFact{Version: "1"},
		File{Path: "/d"}.Key():                                              FileFact{Kind: Dir, Mode: 0o750, Owner: "u", Group: "g"},
		Listing{Path: "/listed"}.Key():                                      ListingFact{},
		Sysctl{"k"}.Key():                                                   SysctlFact{Exists: true, Value: "1"},
		Package{Name: "q"}.Key():                                            PackageFact{},
		Service{"on"}.Key():                                                 ServiceFact{Loaded: true, Active: "active", Enabled: "enabled", StartedAt: at},
		Service{"off"}.Key():                                                ServiceFact{Loaded: true, Active: "inactive", Enabled: "disabled"},
		Service{"none"}.Key():                                               ServiceFact{},
		File{Path: "/var/cache/clusterform/x.deb"}.Key():                    FileFact{},
		File{Path: "/var/lib/clusterform/a/original/x"}.Key():               FileFact{},
		File{Path: "/opt/a/" + TreeMark, Digest: true}.Key():                FileFact{Kind: Regular, Digest: "1234"},
	}
	for _, c := range []struct {
		op   plan.Operation
		want string
	}{
		{WriteFile{Path: "/a", Backup: true}, "[{path /a " + strconv.FormatInt(at.UnixNano(), 36) + "/3/644/root:root true}]"},
		{WriteFile{Path: "/n"}, "[{path /n absent false}]"},
		{Fetch{Path: "/a", Backup: true}, "[{path /a " + strconv.FormatInt(at.UnixNano(), 36) + "/3/644/root:root true}]"},
		{Copy{From: "/a", To: "/l", Backup: true}, "[{path /l link to /a true}]"},
		{Remove{Path: "/l"}, "[{path /l link to /a false}]"},
		{Remove{Path: "/unknown", Backup: true}, "[{path /unknown  true}]"},
		{Remove{Path: "/unknown"}, "[]"},
		{WriteFile{Path: "/bad"}, "[]"},
		{Remove{Path: "/a", Recursive: true}, "[]"},
		{WriteFile{Path: "/var/cache/clusterform/x.deb"}, "[]"},
		{WriteFile{Path: "/var/lib/clusterform/a/original/x"}, "[]"},
		{Unpack{Dir: "/opt/a", Anew: true}, "[{tree /opt/a 1234 true}]"},
		{Unpack{Dir: "/opt/a"}, "[]"},
		{Install{Packages: []PackageSpec{{Name: "p"}, {Name: "q"}, {Name: "r"}}}, "[{package p 1 false} {package q absent false}]"},
		{Uninstall{Names: []string{"p"}}, "[{package p 1 false}]"},
		{ServiceDo{Name: "on", Verb: RestartIt}, fmt.Sprintf("[{service on running %d enabled false}]", at.UnixMicro())},
		{ServiceDo{Name: "off", Verb: Start}, "[{service off stopped 0 disabled false}]"},
		{ServiceDo{Name: "none", Verb: Start}, "[{service none absent false}]"},
		{ServiceDo{Verb: DaemonLoad}, "[]"},
		{Command{Label: "x"}, "[]"},
		{SetMeta{Path: "/d"}, "[{path /d directory/0/750/u:g false}]"},
		{MakeDir{Path: "/listed"}, "[{path /listed absent false}]"},
		{Hold{Name: "p", Hold: true}, "[{hold p false false}]"},
		{Hold{Name: "q", Hold: true}, "[]"},
		{SetSysctl{Name: "k", Value: "2"}, "[{sysctl k 1 false}]"},
	} {
		var things []string
		for _, t := range States([]plan.Operation{c.op}, f) {
			things = append(things, fmt.Sprintf("{%s %s %s %v}", t.Kind, t.ID, t.Was, t.Kept))
		}
		if got := fmt.Sprint(things); got != c.want {
			t.Errorf("%s: %s, want %s", c.op.Describe(), got, c.want)
		}
	}
	twice := States([]plan.Operation{WriteFile{Path: "/a"}, Remove{Path: "/a", Backup: true}}, f)
	if len(twice) != 1 || !twice[0].Kept {
		t.Errorf("one path, replaced and removed: %v", twice)
	}
	s := ParseServiceState(ServiceState(f, "on"))
	if !s.Known || !s.Running || !s.StartedAt.Equal(at) || s.Enabled != "enabled" {
		t.Errorf("read back: %+v", s)
	}
	if s := ParseServiceState(Gone); s.Known {
		t.Errorf("absent is %+v", s)
	}
}

// What a backup keeps is told without its content, and brought back as new as any
// file, with the copy left for another time.
func TestKept(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := func(n string) string { return dir + "/" + n }
		must(t, do(t, sh, dir, WriteFile{Path: p("f"), Content: []byte("first"), Mode: 0o600}))
		old := time.Now().Add(-time.Hour)
		if err := os.Chtimes(p("f"), old, old); err != nil {
			t.Fatal(err)
		}
		must(t, do(t, sh, dir, WriteFile{Path: p("f"), Content: []byte("second"), Mode: 0o600, Backup: true}, WriteFile{Path: p("n"), Content: []byte("x"), Mode: 0o600, Backup: true}))
		for range 2 {
			must(t, do(t, sh, dir, Restore{Path: p("f"), Touch: true}, Restore{Path: p("n"), Touch: true}))
			st, err := os.Stat(p("f"))
			if err != nil || mustRead(t, p("f")) != "first" || time.Since(st.ModTime()) > time.Minute {
				t.Errorf("%v %v", st, err)
			}
			if _, err := os.Stat(p("n")); !os.IsNotExist(err) {
				t.Errorf("what was not there is there: %v", err)
			}
		}
	})
}
