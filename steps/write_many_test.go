package steps

import (
	"archive/zip"
	"bufio"
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func plain(path, content string) plan.Operation {
	return WriteFile{Path: path, Content: []byte(content), Mode: 0o640, Owner: "root", Group: "root"}
}

func batch(t *testing.T, sh []string, dir string, b plan.Batch) []plan.Outcome {
	t.Helper()
	m, decode, err := CompileBatch(b, testPaths(dir))
	if err != nil {
		t.Fatal(err)
	}
	return decode(send(t, sh, m))
}

func TestTogether(t *testing.T) {
	w := func(p string) Item { return Item{Script: "old " + p, After: []int{0}} }
	ops := []plan.Operation{nil, plain("/a", "1"), plain("/b", "2"), Remove{Path: "/x"}, plain("/c", "3"), plain("/d", "4"), plain("/e", ""), plain("/c", "again"), nil}
	m := Message{Items: []Item{{Name: ledgerItem}, w("/a"), w("/b"), w("/x"), w("/c"), {Script: "old /d", After: []int{0, 4}}, w("/e"), w("/c"), {Script: "last", After: []int{4, 7}}}}
	got, by := together(m, ops)
	var lines []string
	for i, it := range got.Items {
		lines = append(lines, fmt.Sprintf("%d %s: %s %v %v", i, it.Name, strings.ReplaceAll(it.Script, "\n", ";"), it.After, by[i]))
	}
	write := func(p, text string) string {
		return "if cf_within " + p + "; then printf %s '" + text + `' >"$cf_t" || cf_full; fi;`
	}
	want := []string{
		"0 ledger:  [] {-1 -1}", "1 : old /a [0] {-1 -1}", "2 : old /b [0] {-1 -1}", "3 : old /x [0] {-1 -1}",
		`4 3 files: trap 'cf_clear '\'''\''; exit 143' HUP INT TERM;cf_rooms '';umask 0137;` +
			write("/c", "3") + write("/d", "4") + write("/e", "") + "cf_settle 0640 root:root; [0] {-1 -1}",
		"5 renaming files: cf_j=0;cf_move '' 0$cf_r0 c;exit $cf_j [4] {4 -1}",
		`6 : [ "$cf_r5" = 0 ] || cf_moved /c [0 4] {4 5}`,
		"7 renaming files: cf_j=0;cf_move '' 0$cf_r0$cf_r6 d 0$cf_r0 e;exit $cf_j [4] {4 -1}",
		`8 : [ "$cf_r7" = 0 ] || cf_moved /d [0 6 4] {4 7}`, `9 : [ "$cf_r7" = 0 ] || cf_moved /e [0 4] {4 7}`,
		"10 clearing up: cf_clear '' [] {-1 -1}", "11 : old /c [0] {-1 -1}", "12 : last [6 11] {-1 -1}"}
	if a, b := strings.Join(lines, "\n"), strings.Join(want, "\n"); a != b {
		t.Errorf("got\n%s\nwant\n%s", a, b)
	}
}

// A zip archive that loses its first directory also waits in a temporary directory, and leaves
// those of other configurations alone.
func TestUnpackBesideOthers(t *testing.T) {
	if _, err := exec.LookPath("unzip"); err != nil {
		t.Skip(err)
	}
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		var archive bytes.Buffer
		z := zip.NewWriter(&archive)
		if f, err := z.Create("top/f"); err != nil {
			t.Fatal(err)
		} else if _, err := f.Write([]byte("packed")); err != nil {
			t.Fatal(err)
		}
		if err := z.Close(); err != nil {
			t.Fatal(err)
		}
		os.WriteFile(dir+"/a.zip", archive.Bytes(), 0o600)
		own, other := dir+"/to/.clusterform-tmp-c-zip0badf00d", dir+"/to/.clusterform-tmp-d-0badf00d"
		os.MkdirAll(own, 0o700)
		os.MkdirAll(other, 0o700)
		must(t, do(t, sh, dir, Unpack{Archive: dir + "/a.zip", Dir: dir + "/to", Strip: 1}))
		if mustRead(t, dir+"/to/f") != "packed" || names(t, dir+"/to") != ".clusterform-tmp-d-0badf00d f" {
			t.Errorf("got %s", names(t, dir+"/to"))
		}
	})
}

func TestManyFiles(t *testing.T) {
	needRoot(t)
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := func(n string) string { return filepath.Join(dir, n) }
		step := func(n string, after ...int) plan.Step {
			return plan.Step{Key: n, After: after, Ops: []plan.Operation{plain(p(n), "in "+n)}}
		}
		b := plan.Batch{Ledger: []byte("{}"), Steps: []plan.Step{
			{Key: "d", Ops: []plan.Operation{MakeDir{Path: p("d"), Mode: 0o755}, Command{Label: "fail", Script: "exit 1"}}},
			step("a"), step("it's b"), step("new\nline"), step("none/x"), step("isdir"), step("after none", 4), step("d/skipped", 0), step("link"), step("last"),
		}}
		b.Steps[2].Ops[0] = WriteFile{Path: p("it's b"), Content: []byte("new"), Mode: 0o600, Backup: true}
		os.Mkdir(p("isdir"), 0o755)
		os.WriteFile(p("it's b"), []byte("old"), 0o644)
		os.Symlink(p("isdir"), p("link"))
		// What a killed run left.
		os.MkdirAll(p(".clusterform-tmp-"+filepath.Base(testPaths(dir).Dir)+"-0badf00d/a"), 0o700)
		// And what a run of another configuration is at work in.
		other := p(".clusterform-tmp-" + filepath.Base(testPaths(dir).Dir) + "-eu-0badf00d")
		os.MkdirAll(other, 0o700)
		out := batch(t, sh, dir, b)
		for i, o := range out {
			switch b.Steps[i].Key {
			case "d":
				if o.Failed != 1 {
					t.Errorf("d: %+v", o)
				}
			case "none/x":
				if o.Failed != 0 || !strings.Contains(o.Err.Error(), "the directory "+p("none")+" does not exist") {
					t.Errorf("none: %+v", o)
				}
			case "isdir":
				if o.Failed != 0 || !strings.Contains(o.Err.Error(), "it is a directory") {
					t.Errorf("isdir: %+v", o)
				}
			case "after none", "d/skipped":
				if !o.Skipped {
					t.Errorf("%s: %+v", b.Steps[i].Key, o)
				}
			default:
				if o.Failed != -1 || o.Skipped {
					t.Errorf("%s: %+v", b.Steps[i].Key, o)
				}
			}
		}
		if err := os.Remove(other); err != nil {
			t.Errorf("the room of another configuration: %v", err)
		}
		if got := names(t, dir); got != "a d isdir it's b last link new\nline state" || names(t, p("d")) != "" || names(t, p("isdir")) != "" {
			t.Errorf("%q %q %q", got, names(t, p("d")), names(t, p("isdir")))
		}
		if mustRead(t, p("it's b")) != "new" || mustRead(t, p("link")) != "in link" {
			t.Error("not written")
		}
		f, _ := File{Path: p("a")}.In(ask(t, sh, File{Path: p("a")}).Facts)
		if f.Mode != 0o640 || f.Owner != "root" || f.Group != "root" {
			t.Errorf("%+v", f)
		}
		must(t, do(t, sh, dir, Restore{Path: p("it's b")}))
		if mustRead(t, p("it's b")) != "old" {
			t.Error("not put back")
		}
	})
}

// Files that make their own directories share processes, whatever their modes are. Their steps keep their order.
func TestManyFilesWithParents(t *testing.T) {
	needRoot(t)
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		b := plan.Batch{Steps: []plan.Step{{Ops: []plan.Operation{Command{Label: "fail", Script: "exit 1"}}}}}
		name := func(i int) string { return fmt.Sprintf("%s/top/d%d/f", dir, i) }
		for i := 1; i <= 9; i++ {
			b.Steps = append(b.Steps, plan.Step{Ops: []plan.Operation{MakeDir{Path: filepath.Dir(name(i))},
				WriteFile{Path: name(i), Content: []byte("x"), Mode: 0o640 + fs.FileMode(i%2)*0o4110, Owner: "nobody"}}})
		}
		b.Steps[9].After = []int{0}
		m, _, err := CompileBatch(b, testPaths(dir))
		processes := slices.DeleteFunc(m.Items, func(it Item) bool { return it.Test })
		if err != nil || len(processes) != 5 {
			t.Errorf("%d items start processes; want the command, directories, content, renames, clearing up: %v",
				len(processes), err)
		}
		out := batch(t, sh, dir, b)
		for i := 1; i < 9; i++ {
			f, _ := File{Path: name(i)}.In(ask(t, sh, File{Path: name(i)}).Facts)
			if out[i].Failed != -1 || f.Owner != "nobody" || f.Mode != 0o640+uint32(i%2)*0o4110 {
				t.Errorf("%d: %+v %+v", i, out[i], f)
			}
		}
		if got := names(t, dir+"/top"); !out[9].Skipped || strings.Contains(got, "d9") {
			t.Errorf("the step after a failure: %+v; %s", out[9], got)
		}
	})
}

// A step fails with any of its unordered operations, and the others happen.
func TestUnorderedOperations(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		var ops []plan.Operation
		for _, name := range []string{"a", "none/b", "c"} {
			ops = append(ops, WriteFile{Path: dir + "/" + name, Content: []byte("x"), Mode: 0o644, Unordered: true})
		}
		touch := []plan.Operation{Command{Label: "touch", Script: "touch " + dir + "/later"}}
		out := batch(t, sh, dir, plan.Batch{Steps: []plan.Step{{Ops: ops}, {Ops: touch, After: []int{0}}}})
		if got := names(t, dir); out[0].Failed != 1 || !out[1].Skipped || got != "a c" {
			t.Errorf("%+v; %s", out, got)
		}
	})
}

// Directories that follow one another are made by one process, and each fails or
// succeeds on its own.
func TestManyDirectories(t *testing.T) {
	needRoot(t)
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := func(n string) string { return filepath.Join(dir, n) }
		os.WriteFile(p("file"), nil, 0o644)
		os.Mkdir(p("there"), 0o700)
		os.Symlink("nowhere", p("dangling"))
		paths := []string{"a", "a/b", "it's c", "file", "there", "no/parent/d", "file/e", "dangling", "last"}
		b := plan.Batch{Ledger: []byte("{}")}
		for i, n := range paths {
			b.Steps = append(b.Steps, plan.Step{Key: n, Ops: []plan.Operation{MakeDir{Path: p(n), Mode: 0o750, Owner: "root", Group: "root"}}})
			for f := range 2 {
				b.Steps = append(b.Steps, plan.Step{Key: n, After: []int{2*i + i}, Ops: []plan.Operation{plain(p(fmt.Sprintf("%s/f%d", n, f)), "x")}})
			}
		}
		// The directories first, as a plan would have them.
		slices.SortStableFunc(b.Steps, func(a, c plan.Step) int { return len(a.After) - len(c.After) })
		for i := range b.Steps[len(paths):] {
			b.Steps[len(paths)+i].After = []int{i / 2}
		}
		m, _, err := CompileBatch(b, testPaths(dir))
		if err != nil {
			t.Fatal(err)
		}
		if n := len(m.Items) - len(b.Steps); n != 5 {
			t.Errorf("%d items besides the steps; want the ledger, directories, content, renames, clearing up", n)
		}
		out := batch(t, sh, dir, b)
		for i, n := range paths {
			o := out[i]
			switch n {
			case "file", "dangling":
				if o.Failed != 0 || !strings.Contains(o.Err.Error(), p(n)+" exists and is not a directory") {
					t.Errorf("%s: %+v", n, o)
				}
			case "file/e":
				if o.Failed != 0 || !strings.Contains(o.Err.Error(), p("file")) {
					t.Errorf("%s: %+v", n, o)
				}
			default:
				f, _ := File{Path: p(n)}.In(ask(t, sh, File{Path: p(n)}).Facts)
				if o.Failed != -1 || f.Kind != Dir || f.Mode != 0o750 {
					t.Errorf("%s: %+v %+v", n, o, f)
				}
			}
			for f := range 2 {
				at := len(paths) + 2*i + f
				if made := contentOf(p(fmt.Sprintf("%s/f%d", n, f))); out[at].Skipped != (o.Failed == 0) || (made == "x") != (o.Failed == -1) {
					t.Errorf("%s/f%d: %+v %q", n, f, out[at], made)
				}
			}
		}
		if got := names(t, p("a")); got != "b f0 f1" {
			t.Errorf("left in a directory: %q", got)
		}
	})
}

// Files that are removed one after the other are removed by one process, each with its copy,
// and one that cannot be removed fails alone.
func TestManyRemovals(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		p := func(n string) string { return filepath.Join(dir, n) }
		os.Mkdir(p("dir"), 0o755)
		os.Symlink("nowhere", p("link"))
		b := plan.Batch{Ledger: []byte("{}"), Steps: []plan.Step{{Key: "fail", Ops: []plan.Operation{Command{Label: "fail", Script: "exit 1"}}}}}
		names1 := []string{"a", "it's b", "link", "none", "dir", "last"}
		for _, n := range names1 {
			if n != "link" && n != "none" && n != "dir" {
				os.WriteFile(p(n), []byte("in "+n), 0o640)
			}
			b.Steps = append(b.Steps, plan.Step{Key: n, Ops: []plan.Operation{Remove{Path: p(n), Backup: n != "last"}}})
		}
		os.WriteFile(p("stays"), nil, 0o644)
		b.Steps = append(b.Steps, plan.Step{Key: "stays", After: []int{0}, Ops: []plan.Operation{Remove{Path: p("stays")}}})
		m, _, err := CompileBatch(b, testPaths(dir))
		if err != nil {
			t.Fatal(err)
		}
		if n := len(m.Items) - len(b.Steps); n != 2 {
			t.Errorf("%d items besides the steps; want the ledger and the removals", n)
		}
		for i, o := range batch(t, sh, dir, b)[1:] {
			switch n := b.Steps[i+1].Key; {
			case n == "stays":
				if !o.Skipped {
					t.Errorf("%s: %+v", n, o)
				}
			case n == "dir":
				if o.Failed != 0 || !strings.Contains(o.Err.Error(), p("dir")) {
					t.Errorf("%s: %+v", n, o)
				}
			case o.Failed != -1 || o.Skipped:
				t.Errorf("%s: %+v", n, o)
			}
		}
		if got := names(t, dir); got != "dir state stays" {
			t.Errorf("left: %s", got)
		}
		must(t, do(t, sh, dir, Restore{Path: p("it's b")}, Restore{Path: p("link")}, Restore{Path: p("last")}, Restore{Path: p("none")}))
		if got := names(t, dir); got != "dir it's b link state stays" || mustRead(t, p("it's b")) != "in it's b" {
			t.Errorf("put back: %s", got)
		}
	})
}

func contentOf(name string) string {
	b, _ := os.ReadFile(name)
	return string(b)
}

// A message whose answer nobody reads any more ends after the item at hand, and
// leaves nothing of what was written ahead for later ones.
func TestManyFilesForNobody(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		ops := []plan.Operation{Command{Label: "say", Script: "echo go; sleep 0.2"}}
		for i := range 5 {
			ops = append(ops, plain(filepath.Join(dir, fmt.Sprint("f", i)), "text"))
			if i > 2 {
				ops = append(ops, plain(filepath.Join(dir, "sub", fmt.Sprint("f", i)), "text"))
			}
		}
		// Time for the reader to go, also when the last file is at hand.
		ops = append(ops, Command{Label: "pause", Script: "sleep 0.2"}, Command{Label: "end", Script: "touch " + dir + "/end"})
		if err := os.Mkdir(filepath.Join(dir, "sub"), 0o755); err != nil {
			t.Fatal(err)
		}
		m, _, err := CompileBatch(plan.Batch{Steps: []plan.Step{{Key: "x", Ops: ops}}}, testPaths(dir))
		if err != nil {
			t.Fatal(err)
		}
		// The reader goes when a certain item begins; each one in turn.
		for item := range m.Items {
			cmd := exec.Command(sh[0], sh[1:]...)
			cmd.Stdin = bytes.NewReader(m.Encode(testNonce))
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			in := bufio.NewReader(out)
			for line := ""; err == nil && !strings.HasPrefix(line, fmt.Sprintf("%s:b:%d\n", testNonce, item)) && !strings.HasPrefix(line, testNonce+":t:"); {
				line, err = in.ReadString('\n')
			}
			out.Close()
			_ = cmd.Wait()
			if left := sh1(t, "find "+dir+" -name '*clusterform-tmp*'"); left != "" {
				t.Errorf("gone at item %d (%s): left %s", item, m.Items[item].Name, left)
			}
			if _, err := os.Stat(dir + "/end"); err == nil && item < len(m.Items)-2 {
				t.Errorf("gone at item %d (%s): all was done", item, m.Items[item].Name)
			}
			sh1(t, "rm -f "+dir+"/f* "+dir+"/sub/* "+dir+"/end")
		}
	})
}

func sh1(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("sh", "-c", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v", out, err)
	}
	return string(out)
}

// The time of a usual first apply and of a plan on one host, without the network.
func BenchmarkHost(b *testing.B) {
	for _, sh := range shells {
		if _, err := exec.LookPath(sh[0]); err != nil {
			continue
		}
		dir := b.TempDir()
		var apply plan.Batch
		apply.Ledger = []byte("{}")
		var qs []plan.Query
		for i := range 36 {
			p := filepath.Join(dir, fmt.Sprint("d", i%4))
			op := plan.Operation(MakeDir{Path: p, Mode: 0o755, Owner: "root", Group: "root"})
			if i >= 4 {
				p = filepath.Join(p, fmt.Sprint("f", i))
				op = plain(p, strings.Repeat("line of text\n", 40))
			}
			apply.Steps = append(apply.Steps, plan.Step{Key: p, Ops: []plan.Operation{op}})
			qs = append(qs, File{Path: p, Digest: true, Content: 65536})
		}
		write, _, err := CompileBatch(apply, testPaths(dir))
		if err != nil {
			b.Fatal(err)
		}
		read, _ := CompileRead(qs, testPaths(dir).Ledger)
		for name, m := range map[string]Message{"apply": write, "plan": read} {
			text := m.Encode(testNonce)
			b.Run(sh[0]+"/"+name, func(b *testing.B) {
				for b.Loop() {
					c := exec.Command(sh[0], sh[1:]...)
					c.Stdin = bytes.NewReader(text)
					if err := c.Run(); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
