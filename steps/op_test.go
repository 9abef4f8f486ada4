package steps

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

func TestCompileOp(t *testing.T) {
	sum := strings.Repeat("ab", 32)
	for _, c := range []struct {
		op   plan.Operation
		want string
	}{
		{WriteFile{Path: "/etc/mo td", Content: []byte("it's\n"), Mode: 0o644, Owner: "root", Group: "root"},
			"cf_begin '/etc/mo td'\numask 0133\nprintf %s 'it'\\''s\n' >\"$cf_t\" || cf_full\ncf_own root:root \"$cf_t\" || cf_undone 'its owner cannot be set'\ncf_flush\ncf_rename"},
		{WriteFile{Path: "/x", Content: []byte{}, Mode: 0o755, Validate: "sh -n %s", Backup: true},
			"cf_keep /x x\ncf_begin /x\numask 077\nprintf %s '' >\"$cf_t\" || cf_full\nchmod 0755 -- \"$cf_t\" || cf_undone 'its mode cannot be set'\n" +
				"( set +C; eval 'sh -n \"$cf_t\"' ) || cf_undone \"the validation command ended with status $?\"\ncf_flush\ncf_rename"},
		{WriteFile{Path: "/x", Upload: &Upload{Digest: sum}, Mode: 0o644, Owner: "m"},
			"cf_begin /x\numask 0133\nif ! cf_staged " + sum + "; then chown -- m: \"$cf_p\" && chmod 0644 -- \"$cf_p\"; exit; fi\ncf_own m: \"$cf_t\" || cf_undone 'its owner cannot be set'\ncf_flush\ncf_rename"},
		{SetMeta{Path: "/x", Owner: "a", Group: "b", Mode: 0o2750, SetMode: true}, "chown -h -- a:b /x && chmod 02750 -- /x"},
		{SetMeta{Path: "/x", Group: "b"}, "chown -h -- :b /x"},
		{SetMeta{Path: "/x"}, ":"},
		{Remove{Path: "/x"}, "rm -f -- /x"},
		{Remove{Path: "/x", Recursive: true, Backup: true}, "cf_keep /x x\nrm -rf -- /x"},
		{Remove{Path: "/x", OnlyEmpty: true}, "if [ -d /x ]; then rmdir -- /x 2>/dev/null || :; fi"},
		{Restore{Path: "/etc/x", From: "run", Touch: true}, "cf_restore /etc/x run/etc%2Fx touch"},
		{MakeDir{Path: "/x", Mode: 0o750, Owner: "a"}, "cf_dir /x 0750 a:"},
		{MakeLink{Path: "/x", Target: "a b"}, "cf_link /x 'a b'"},
		{Install{Packages: []PackageSpec{{Name: "a"}, {Name: "b", Version: "1:2-3"}, {Name: "c", File: "/c.deb"}}, Refresh: true, NoStart: true},
			"cf_install 1 1 0 a '' '' b 1:2-3 '' c '' /c.deb"},
		{Uninstall{Names: []string{"a", "b"}, Purge: true}, "cf_uninstall 1 0 a b"},
		{Hold{Name: "a", Hold: true}, "cf_hold a 1"},
		{RefreshPackages{}, "cf_refresh ''"},
		{RefreshPackages{Source: "/etc/apt/sources.list.d/a.sources"}, "cf_refresh /etc/apt/sources.list.d/a.sources"},
		{ServiceDo{Name: "a", Verb: RestartIt, Settle: 1500 * time.Millisecond}, "cf_service restart a.service 1.5"},
		{ServiceDo{Verb: DaemonLoad}, "cf_service daemon-reload '' 0"},
		{Command{Script: "a 'b'"}, `cf_sh 0 'a '\''b'\'''`},
		{Command{Script: "x", Stdin: secret.New("s"), Env: map[string]string{"B": "2", "A": "1"}, Dir: "/d"},
			"export A='1'\nexport B='2'\ncd -- /d || exit 1\nprintf %s 's' | cf_sh 0 'x'"},
		{Command{Script: "x", OK: []int{0, 3}, Timeout: 2 * time.Second},
			"( cf_sh 2 'x' )\ncf_o=$?\ncase $cf_o in 0 | 3) exit 0 ;; esac\ncase $cf_o in 124 | 143) cf_die 'It did not end within 2s.' ;; esac\n" +
				"[ \"$cf_o\" != 0 ] || cf_die 'It ended with status 0, which is not an expected status.'\nexit \"$cf_o\""},
		{Fetch{URL: `http://h/a"b`, Path: "/x", Digest: sum, Mode: 0o644}, `cf_fetch 'http://h/a"b' /x ` + sum + ` 0644 'url = "http://h/a\"b"'`},
		{UserDo{Name: "z", System: true, UID: 7, Group: "g", Groups: []string{"a", "b"}, Home: "/h h", MakeHome: true},
			"cf_user z '-u 7 -g g -G a,b -d '\\''/h h'\\''' '-r -m' '' && cf_home z"},
		{UserDo{Name: "z", Absent: true}, "cf_no_user z"},
		{GroupDo{Name: "g", System: true, GID: 5}, "cf_group g '-r -g 5' '-g 5'"},
		{GroupDo{Name: "g", Absent: true}, "cf_no_group g"},
		{SetSysctl{Name: "net.ipv4.conf.eth0/1.forwarding", Value: "1"}, "printf '%s\\n' '1' >/proc/sys/net/ipv4/conf/eth0.1/forwarding"},
		{Unpack{Archive: "/a.tar.gz", Dir: "/d", Strip: 1}, "cf_unpack -z /a.tar.gz /d 1"},
		{Unpack{Archive: "/a.tar", Dir: "/d"}, "cf_unpack '' /a.tar /d 0"},
	} {
		got, err := CompileOp(c.op)
		if err != nil || got != c.want {
			t.Errorf("%#v: %v\n got %s\nwant %s", c.op, err, got, c.want)
		}
	}
}

func TestCompileOpRefuses(t *testing.T) {
	for _, op := range []plan.Operation{
		Remove{Path: "/", Recursive: true}, Remove{Path: ""}, Remove{Path: "etc"}, Remove{Path: "/a/../b"}, WriteFile{Path: "/a/"},
		WriteFile{Path: "/a", Upload: &Upload{Digest: "../../x"}}, MakeLink{Path: "/a"},
		Install{}, Install{Packages: []PackageSpec{{Name: "-o"}}}, Install{Packages: []PackageSpec{{Name: "a-"}}}, Install{Packages: []PackageSpec{{Name: "a", Version: "1 2"}}},
		Uninstall{Names: []string{"*"}}, ServiceDo{Name: "--now", Verb: Start}, ServiceDo{Name: "a", Verb: "kill"}, ServiceDo{Name: "a/../b", Verb: Start},
		Command{Script: "a\x00"}, Command{Env: map[string]string{"a b": ""}}, Fetch{URL: "http://x\ny", Path: "/a", Digest: strings.Repeat("ab", 32)},
		SetSysctl{Name: "../../etc/passwd"}, SetSysctl{Name: "a..b"}, UserDo{Name: "a b"}, UserDo{Name: "a", Comment: "x:y"}, Unpack{Archive: "/a.rar", Dir: "/d"}, WaitFor{},
	} {
		if got, err := CompileOp(op); err == nil {
			t.Errorf("%#v became %s", op, got)
		}
	}
}

func TestDirsLinksAndRemoval(t *testing.T) {
	needRoot(t)
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := func(n string) string { return filepath.Join(dir, n) }
		must(t, do(t, sh, dir, MakeDir{Path: p("a/b/c d"), Mode: 0o2750, Owner: "root", Group: "daemon"}, MakeDir{Path: p("a"), Mode: 0o700},
			WriteFile{Path: p("a/f"), Content: []byte("x"), Mode: 0o644}, MakeLink{Path: p("l"), Target: "a"}, MakeLink{Path: p("l"), Target: "a/b"},
			SetMeta{Path: p("a/f"), Mode: 0o4755, SetMode: true, Owner: "daemon", Group: "root"}))
		facts := ask(t, sh, File{Path: p("a/b/c d")}, File{Path: p("a")}, File{Path: p("a/b")}, File{Path: p("l")}, File{Path: p("a/f")}).Facts
		for n, w := range map[string]FileFact{"a/b/c d": {Kind: Dir, Mode: 0o2750, Group: "daemon"}, "a": {Kind: Dir, Mode: 0o700}, "a/b": {Kind: Dir, Mode: 0o755},
			"l": {Kind: Symlink, Mode: 0o777, Target: "a/b"}, "a/f": {Kind: Regular, Mode: 0o4755, Owner: "daemon"}} {
			f, _ := File{Path: p(n)}.In(facts)
			if f.Kind != w.Kind || f.Mode != w.Mode || f.Target != w.Target || w.Group != "" && f.Group != w.Group || w.Owner != "" && f.Owner != w.Owner {
				t.Errorf("%s: %+v", n, f)
			}
		}
		// A link to a directory is replaced, not followed.
		must(t, do(t, sh, dir, WriteFile{Path: p("l"), Content: []byte("now a file"), Mode: 0o600}))
		if st, err := os.Lstat(p("l")); err != nil || !st.Mode().IsRegular() || names(t, p("a/b")) != "c d" {
			t.Errorf("%v %v %s", st, err, names(t, p("a/b")))
		}
		for _, op := range []plan.Operation{WriteFile{Path: p("a"), Content: []byte("x")}, MakeLink{Path: p("a"), Target: "b"}, MakeDir{Path: p("l"), Mode: 0o755}, Remove{Path: p("a")}, WriteFile{Path: p("none/x")}} {
			if o := do(t, sh, dir, op); o.Failed != 0 || o.Err == nil {
				t.Errorf("%s succeeded", op.Describe())
			}
		}
		must(t, do(t, sh, dir, Remove{Path: p("a"), OnlyEmpty: true}, Remove{Path: p("a/f")}, Remove{Path: p("a/f")}, Remove{Path: p("gone"), OnlyEmpty: true},
			Remove{Path: p("a"), Recursive: true}, Remove{Path: p("l")}))
		if names(t, dir) != "" {
			t.Errorf("left: %s", names(t, dir))
		}
	})
}

func TestBackupAndRestore(t *testing.T) {
	needRoot(t)
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := func(n string) string { return filepath.Join(dir, n) }
		write := func(n, s string) plan.Operation {
			return WriteFile{Path: p(n), Content: []byte(s), Mode: 0o640, Owner: "root", Group: "daemon", Backup: true}
		}
		must(t, do(t, sh, dir, WriteFile{Path: p("old"), Content: []byte("good"), Mode: 0o604, Owner: "daemon"}, WriteFile{Path: p("removed"), Content: []byte("r"), Mode: 0o600}))
		// The first state is the one to go back to.
		must(t, do(t, sh, dir, write("old", "bad"), write("new", "bad"), Remove{Path: p("removed"), Backup: true}))
		must(t, do(t, sh, dir, write("old", "worse"), write("new", "worse")))
		if st, err := os.Stat(testPaths(dir).Backup); err != nil || st.Mode().Perm() != 0o700 {
			t.Errorf("%v %v", st, err)
		}
		must(t, do(t, sh, dir, Restore{Path: p("old")}, Restore{Path: p("new")}, Restore{Path: p("removed")}, Restore{Path: p("never")}))
		must(t, do(t, sh, dir, Restore{Path: p("old")}))
		if got := names(t, dir); got != "old removed state" || mustRead(t, p("old")) != "good" || mustRead(t, p("removed")) != "r" {
			t.Errorf("%s", got)
		}
		if f, _ := (File{Path: p("old")}).In(ask(t, sh, File{Path: p("old")}).Facts); f.Mode != 0o604 || f.Owner != "daemon" {
			t.Errorf("%+v", f)
		}
	})
}

func TestValidate(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := filepath.Join(dir, "it's a file")
		w := WriteFile{Path: p, Content: []byte("good"), Mode: 0o644, Validate: "grep -q good %s && echo checked >" + word(dir+"/log")}
		must(t, do(t, sh, dir, w))
		w.Content = []byte("bad")
		o := do(t, sh, dir, w)
		if o.Failed != 0 || !strings.Contains(o.Err.Error(), "the validation command ended with status 1") || mustRead(t, p) != "good" || names(t, dir) != "it's a file log" {
			t.Errorf("%+v %s", o, names(t, dir))
		}
	})
}

// What a killed run left is cleared by the next one, also when somebody put a
// link in the place of the temporary file.
func TestLeftovers(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := filepath.Join(dir, "f")
		victim := filepath.Join(dir, "victim")
		os.WriteFile(victim, []byte("untouched"), 0o600)
		os.WriteFile(filepath.Join(dir, ".f.clusterform-tmp-old"), []byte("half"), 0o600)
		os.Symlink(victim, filepath.Join(dir, ".f.clusterform-tmp-"+testNonce[:8]))
		must(t, do(t, sh, dir, WriteFile{Path: p, Content: []byte("new"), Mode: 0o644}))
		if names(t, dir) != "f victim" || mustRead(t, victim) != "untouched" || mustRead(t, p) != "new" {
			t.Errorf("%s %q", names(t, dir), mustRead(t, victim))
		}
	})
}

func TestUpload(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := filepath.Join(dir, "f")
		content := string(allBytes())
		sum := sha256.Sum256([]byte(content))
		up := WriteFile{Path: p, Upload: &Upload{Digest: hex.EncodeToString(sum[:])}, Mode: 0o755}
		if o := do(t, sh, dir, up); o.Failed != 0 || !strings.Contains(o.Err.Error(), "not uploaded") {
			t.Errorf("%+v", o)
		}
		stage := testPaths(dir).Stage
		os.Mkdir(stage, 0o700)
		os.WriteFile(filepath.Join(stage, up.Upload.Digest), []byte("tampered"), 0o600)
		if o := do(t, sh, dir, up); o.Failed != 0 || !strings.Contains(o.Err.Error(), "damaged") || names(t, dir) != "stage" {
			t.Errorf("%+v %s", o, names(t, dir))
		}
		os.WriteFile(filepath.Join(stage, up.Upload.Digest), []byte(content), 0o600)
		must(t, do(t, sh, dir, up))
		os.Remove(filepath.Join(stage, up.Upload.Digest))
		up.Mode = 0o644
		must(t, do(t, sh, dir, up))
		if st, _ := os.Stat(p); st.Mode() != 0o644 || mustRead(t, p) != content {
			t.Errorf("%v", st.Mode())
		}
	})
}

func TestBatchOutcomes(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		cmd := func(s string) plan.Operation { return Command{Label: "run it", Script: s} }
		paths := testPaths(dir)
		b := plan.Batch{Ledger: []byte("{\"it's\": 1}\n"), Steps: []plan.Step{
			{Key: "a", Ops: []plan.Operation{cmd("true"), cmd("echo one; echo why >&2; exit 7"), cmd("touch " + dir + "/never")}},
			{Key: "b", After: []int{0}, Ops: []plan.Operation{cmd("touch " + dir + "/never")}},
			{Key: "c", Ops: []plan.Operation{cmd("echo fine")}},
			{Key: "d", After: []int{1}},
			{Key: "e", After: []int{3}, Ops: []plan.Operation{cmd("touch " + dir + "/never")}},
			{Key: "f", After: []int{2}},
			{Key: "g", After: []int{5}, Ops: []plan.Operation{cmd("test -s " + paths.Ledger)}},
			{Key: "impossible", Ops: []plan.Operation{UserDo{Name: "a:b"}}},
		}}
		m, decode, err := CompileBatch(b, paths)
		if err != nil {
			t.Fatal(err)
		}
		if m.Items[0].Step != -1 || m.Items[2].Step != 0 || m.Items[2].Op != 1 {
			t.Errorf("%+v", m.Items)
		}
		out := decode(send(t, sh, m))
		if o := out[0]; o.Failed != 1 || o.Err.Error() != "run it: why" || o.Output != "one\nwhy" {
			t.Errorf("%+v", o)
		}
		if o := out[7]; o.Failed != 0 || !strings.HasSuffix(o.Err.Error(), `"a:b" isn't a valid user or group name`) {
			t.Errorf("%+v", o)
		}
		for i, o := range out[1:7] {
			if want := i == 0 || i == 2 || i == 3; o.Skipped != want || o.Failed != -1 {
				t.Errorf("step %d: %+v", i+1, o)
			}
		}
		if st, err := os.Stat(paths.Ledger); err != nil || st.Mode().Perm() != 0o600 || mustRead(t, paths.Ledger) != string(b.Ledger) || names(t, dir) != "state" {
			t.Errorf("%v %v %s", st, err, names(t, dir))
		}
		if r := askVars(t, sh, nil, nil, filepath.Dir(filepath.Dir(paths.Ledger))+"/another one/ledger.json"); r.Ledger != nil || string(r.Others) != string(b.Ledger) {
			t.Errorf("another configuration sees %q and %q", r.Ledger, r.Others)
		}
		if r := askVars(t, sh, nil, nil, paths.Ledger); string(r.Ledger) != string(b.Ledger) || r.Others != nil {
			t.Errorf("%q %q", r.Ledger, r.Others)
		}
		neighbour := filepath.Join(filepath.Dir(filepath.Dir(paths.Ledger)), "neighbour")
		if err := os.Mkdir(neighbour, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(neighbour, filepath.Base(paths.Ledger)), []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
		if r := askVars(t, sh, nil, nil, paths.Ledger); string(r.Ledger) != string(b.Ledger) || string(r.Others) != "{}" {
			t.Errorf("beside another configuration: %q and %q", r.Ledger, r.Others)
		}
		if err := os.RemoveAll(neighbour); err != nil {
			t.Fatal(err)
		}
		m, _, _ = CompileBatch(plan.Batch{Ledger: []byte{}}, paths)
		send(t, sh, m)
		if names(t, dir) != "" {
			t.Errorf("left: %s", names(t, dir))
		}
		if r := askVars(t, sh, nil, nil, paths.Ledger); r.Ledger != nil {
			t.Errorf("%q", r.Ledger)
		}
		// Without a ledger nothing may be done.
		os.WriteFile(filepath.Join(dir, "state"), nil, 0o600)
		b.Steps = b.Steps[2:3]
		b.Steps[0].After = nil
		m, decode, _ = CompileBatch(b, paths)
		if o := decode(send(t, sh, m))[0]; o.Failed != 0 || !strings.Contains(o.Err.Error(), "the ledger can't be written") {
			t.Errorf("%+v", o)
		}
	})
}

func TestCommands(t *testing.T) {
	t.Parallel()
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		out := filepath.Join(dir, "out")
		c := Command{Script: "{ pwd; cat; echo \"$A\"; } >" + out, Stdin: secret.New("se\x00cret\n"), Dir: dir, Env: map[string]string{"A": "it's"}}
		for _, c.Timeout = range []time.Duration{0, 5 * time.Second} {
			must(t, do(t, sh, dir, c))
			if got := mustRead(t, out); got != dir+"\nse\x00cret\nit's\n" {
				t.Errorf("%q", got)
			}
			os.Remove(out)
		}
		must(t, do(t, sh, dir, Command{Script: "exit 3", OK: []int{3}}, Command{Script: "exit 0", OK: []int{3, 0}, Timeout: time.Second}))
		for _, bad := range []Command{{Script: "exit 0", OK: []int{3}}, {Script: "exit 3"}, {Script: "("}, {Script: "true", Dir: dir + "/none"}} {
			if o := do(t, sh, dir, bad); o.Failed != 0 {
				t.Errorf("%+v succeeded", bad)
			}
		}
		if o := do(t, sh, dir, Command{Script: "sleep 9", Timeout: time.Second}); o.Failed != 0 || !strings.Contains(o.Err.Error(), "did not end within 1s") {
			t.Errorf("%+v", o)
		}
	})
}

// While a message with secrets runs, no process has them on its command line.
func TestSecretsAreNoArguments(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		look := "tr '\\0' ' ' </proc/$$/cmdline; for p in /proc/[0-9]*/cmdline; do tr '\\0' ' ' <$p; done 2>/dev/null; true"
		m, _, err := CompileBatch(plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{
			WriteFile{Path: dir + "/a", Secret: secret.New("hunter" + "2hunter2"), Mode: 0o600, Validate: look},
			Command{Script: look, Stdin: secret.New("hunter" + "2hunter2")},
			Command{Script: look, Stdin: secret.New("hunter" + "2hunter2"), Timeout: time.Minute},
		}}}}, testPaths(dir))
		if err != nil {
			t.Fatal(err)
		}
		for i, r := range send(t, sh, m) {
			if r.Status != 0 || len(r.Stdout) < 100 || strings.Contains(string(r.Stdout), "hunter2"+"hunter2") {
				t.Errorf("%d: %s", i, show(r))
			}
		}
	})
}

func TestSweep(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		for _, n := range []string{"a b", "it's", ".dot", "..two", "more/deep", "*"} {
			os.MkdirAll(filepath.Join(dir, "d", n), 0o755)
		}
		os.Symlink("nowhere", dir+"/d/link")
		must(t, do(t, sh, dir, Sweep{Path: dir + "/d", Keep: []string{"it's", ".dot", "absent", "*"}}))
		if got := names(t, dir+"/d"); got != "* .dot it's" {
			t.Errorf("left: %s", got)
		}
		must(t, do(t, sh, dir, Sweep{Path: dir + "/d"}, Sweep{Path: dir + "/d"}, Sweep{Path: dir + "/none"}))
		if got := names(t, dir+"/d"); got != "" {
			t.Errorf("left: %s", got)
		}
		tree := dir + "/tree"
		must(t, do(t, sh, dir, MakeDir{Path: tree + "/sub"}, Remove{Path: tree, Recursive: true, Backup: true}, Restore{Path: tree}))
		if got := names(t, tree); got != "sub" {
			t.Errorf("a tree came back with: %s", got)
		}
	})
}

func TestNoSecretIsPrinted(t *testing.T) {
	for _, op := range []plan.Operation{
		WriteFile{Path: "/a", Secret: secret.New("hunter2")},
		Call{Watch: []plan.Query{Ask{API: API{Authorization: Basic("hunter2", secret.New("hunter2"))}}}},
	} {
		if s := fmt.Sprintf("%+v", op); strings.Contains(s, "hunter2") || strings.Contains(s, "aHVudGVyM") {
			t.Error(s)
		}
	}
}
