package steps

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"mvdan.cc/sh/v3/syntax"

	"github.com/clusterform/clusterform/plan/sample"
)

func items(scripts ...string) Message {
	var m Message
	for _, s := range scripts {
		m.Items = append(m.Items, Item{Script: s})
	}
	return m
}

func TestEncode(t *testing.T) {
	m := Message{
		Items: []Item{{Script: "echo 'a'"}, {Script: "cf_die no", After: []int{0}}},
		Vars:  map[string]string{"cf_state": "/var/lib/it's"},
	}
	want := `if :; then {
cd /; umask 022; export LC_ALL=C
case :$PATH: in *:/sbin:*) ;; *) PATH=${PATH:-/usr/bin:/bin}:/usr/local/sbin:/usr/sbin:/sbin; export PATH ;; esac
cf_m() { printf "$cf_q"'N:%s\n' "$1" && printf "$cf_q"'N:%s\n' "$1" >&2 || exit 1; cf_q=; }
cf_q=; cf_z() { cf_q="N:e:$1\n"; }
cf_x=00112233
cf_state='/var/lib/it'"'"'s'
cf_die() { printf '%s\n' "$1" >&2; exit 1; }
cf_m b:0; ( eval 'echo '\''a'\''' ); cf_r0=$?; cf_z "0:$cf_r0"
case $cf_r0 in 0) cf_m b:1; ( eval 'cf_die no' ); cf_r1=$?; cf_z "1:$cf_r1" ;;
*) cf_r1=s; cf_m s:1 ;; esac
cf_m z
} </dev/null 9>&-; fi
`
	if got := strings.ReplaceAll(string(m.Encode(testNonce)), testNonce, "N"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestItems(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		m := items(
			"echo out; echo err >&2",
			"exit 3",
			"printf 'a\\000b\\377'; printf '\\000' >&2",
			"cd /tmp; set -e; false; echo not reached",
			"echo 'unbalanced; (",
			") ; } ; fi ; echo broken out",
			"pwd; umask; echo $LC_ALL; cat; echo \"$#\"",
			"kill -9 $(sh -c 'echo $PPID')",
			"set | grep 0011; set -x; :",
		)
		m.Items[2].After = []int{0}
		m.Items = append(m.Items,
			Item{Script: "echo no", After: []int{1}},
			Item{Script: "echo no", After: []int{0, 9}},
			Item{Script: "true", After: []int{0, 2}})
		rs := send(t, sh, m)
		if r := rs[0]; r.Status != 0 || string(r.Stdout) != "out\n" || string(r.Stderr) != "err\n" {
			t.Errorf("%s", show(r))
		}
		if rs[1].Status != 3 {
			t.Errorf("%s", show(rs[1]))
		}
		if r := rs[2]; string(r.Stdout) != "a\x00b\xff" || string(r.Stderr) != "\x00" {
			t.Errorf("%s", show(r))
		}
		if r := rs[3]; r.Status == 0 || len(r.Stdout) != 0 {
			t.Errorf("%s", show(r))
		}
		for _, i := range []int{4, 5} {
			if r := rs[i]; r.Status == 0 || strings.Contains(string(r.Stdout), "broken out") {
				t.Errorf("%d: %s", i, show(r))
			}
		}
		if r := rs[6]; string(r.Stdout) != "/\n0022\nC\n0\n" {
			t.Errorf("%s", show(r))
		}
		if rs[7].Status != 137 {
			t.Errorf("%s", show(rs[7]))
		}
		if !rs[9].Skipped || !rs[10].Skipped || rs[11].Skipped || rs[11].Status != 0 {
			t.Errorf("%+v", rs[9:])
		}
	})
}

// A message that arrives in part must not be executed in part, wherever it ends.
func TestPartialMessageNeverRuns(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		var m Message
		for i := range 3 {
			m.Items = append(m.Items, Item{Script: fmt.Sprintf("echo 'it'\"'\"'s'; mkdir %s/%d", dir, i)})
		}
		text := m.Encode(testNonce)
		end := len(text) - len("\n")
		step := sample.Stride(31)
		if sh[0] == "bash" {
			step *= 7
		}
		for n := 0; n < end; n += step {
			cmd := exec.Command(sh[0], sh[1:]...)
			cmd.Stdin = bytes.NewReader(text[:n])
			out, _ := cmd.Output()
			if len(out) > 0 || names(t, dir) != "" {
				t.Fatalf("%d of %d bytes were executed: %q, made %q\n...%q", n, len(text), out, names(t, dir), text[max(0, n-60):n])
			}
		}
		send(t, sh, m)
		if names(t, dir) != "0 1 2" {
			t.Errorf("the whole message made %q", names(t, dir))
		}
	})
}

func TestMessageIsPOSIX(t *testing.T) {
	var scripts []string
	for name, def := range library() {
		scripts = append(scripts, name)
		if _, err := syntax.NewParser(syntax.Variant(syntax.LangPOSIX)).Parse(strings.NewReader(def), name); err != nil {
			t.Error(err)
		}
	}
	text := items(scripts...).Encode(testNonce)
	if _, err := syntax.NewParser(syntax.Variant(syntax.LangPOSIX)).Parse(bytes.NewReader(text), "message"); err != nil {
		t.Error(err)
	}
}

func TestHello(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		cmd := exec.Command(sh[0], sh[1:]...)
		noise := "echo welcome; echo " + testNonce + "; echo no newline >&2\n"
		cmd.Stdin = strings.NewReader(noise + string(Hello(testNonce)) + "printf after\n")
		// A session of its own: the session this test runs in may have been started
		// outside of its PID namespace, and would then be shown as 0.
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		var errs bytes.Buffer
		cmd.Stderr = &errs
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err, errs.String())
		}
		for n := range len(out) {
			if _, _, ok := FindHello(testNonce, out[:n]); ok && !bytes.Contains(out[:n], []byte(":h:")) {
				t.Fatalf("found in %q", out[:n])
			}
		}
		got, rest, ok := FindHello(testNonce, out)
		if !ok || got.PID != cmd.Process.Pid || got.PGID != got.PID || got.SID != got.PID || string(rest) != "after" {
			t.Errorf("%+v %q %v; pid is %d", got, rest, ok, cmd.Process.Pid)
		}
		if !strings.Contains(errs.String(), testNonce+":h\n") {
			t.Errorf("standard error: %q", errs.String())
		}
	})
}

// The session's lock is on descriptor 9: nothing that an item starts may keep it.
func TestLockIsNotInherited(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		lock := filepath.Join(t.TempDir(), "lock")
		m := items("ls -l /proc/self/fd")
		text := "exec 9>" + word(lock) + "\n" + string(m.Encode(testNonce)) + "ls -l /proc/$$/fd | grep -c 'lock$'\n"
		cmd := exec.Command(sh[0], sh[1:]...)
		cmd.Stdin = strings.NewReader(text)
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		if inside, after, _ := strings.Cut(string(out), ":z\n"); strings.Contains(inside, lock) || strings.TrimSpace(after) != "1" {
			t.Errorf("within: %s\nafter: %q", inside, after)
		}
	})
}

func TestHugeStderr(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		rs := send(t, sh, items("head -c 300000 /dev/zero >&2; echo x", "echo y >&2"))
		if len(rs[0].Stderr) != 300000 || string(rs[0].Stdout) != "x\n" || string(rs[1].Stderr) != "y\n" {
			t.Errorf("%d bytes, %q, %q", len(rs[0].Stderr), rs[0].Stdout, rs[1].Stderr)
		}
	})
}

func TestSessionEndsWithItsReader(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		dir := t.TempDir()
		m := items("sleep 0.2", "mkdir "+dir+"/a", "mkdir "+dir+"/b")
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(sh[0], sh[1:]...)
		cmd.Stdin, cmd.Stdout = bytes.NewReader(m.Encode(testNonce)), w
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		w.Close()
		buf := make([]byte, 200)
		r.Read(buf)
		r.Close()
		if err := cmd.Wait(); err == nil || names(t, dir) != "" {
			t.Errorf("it went on: %v, made %q", err, names(t, dir))
		}
	})
}

// answer is the output of a session as the two streams have it.
func answer(outs, errs [][]byte) (stdout, stderr []byte) {
	for n, dst := range []*[]byte{&stdout, &stderr} {
		parts := outs
		if n == 1 {
			parts = errs
		}
		for i, p := range parts {
			*dst = append(*dst, fmt.Sprintf("noise\n%s:b:%d\n%s%s:e:%d:%d\n", testNonce, i, p, testNonce, i, i)...)
		}
		*dst = append(*dst, (testNonce + ":z\n")...)
	}
	return stdout, stderr
}

func decodeAll(t *testing.T, stdout, stderr []byte, n, chunk int) ([]Result, []string) {
	t.Helper()
	var lines []string
	begun := -1
	d := NewDecoder(testNonce, n, &Watch{Line: func(item int, isErr bool, line string) {
		lines = append(lines, fmt.Sprintf("%d %v %s", item, isErr, line))
		if !isErr && item != begun {
			t.Errorf("a line of item %d, and the last that began is %d", item, begun)
		}
	}, Begin: func(item int) {
		if item <= begun {
			t.Errorf("item %d begins after item %d", item, begun)
		}
		begun = item
	}})
	feed := func(f func([]byte) (bool, error), p []byte) (done bool) {
		for len(p) > 0 {
			k := min(chunk, len(p))
			var err error
			if done, err = f(p[:k]); err != nil {
				t.Fatal(err)
			}
			p = p[k:]
		}
		return done
	}
	if feed(d.Stdout, stdout) {
		t.Fatal("done without standard error")
	}
	if !feed(d.Stderr, stderr) {
		t.Fatal("not done")
	}
	return d.Results(), lines
}

// tricky are outputs that look like the frame around them.
var tricky = [][]byte{
	nil, []byte("a\nb"), []byte(testNonce), []byte(testNonce + ":"), []byte(testNonce[:31]), []byte(testNonce + testNonce),
	[]byte(testNonce + ":x:1\n"), []byte(testNonce + ":e\n"), []byte(testNonce + ":e:00:1\n"), []byte(testNonce + ":e:-1:1\n"),
	[]byte("cf_m() { printf '" + testNonce + ":%s\\n' }\n"), []byte("0011" + testNonce[:20] + "\x00\xff"),
	[]byte(testNonce + ":" + strings.Repeat("1", 100) + "\n"), []byte(testNonce + ":b:" + strings.Repeat("1", 100)),
}

func TestDecoderSplitAnywhere(t *testing.T) {
	var reversed [][]byte
	for i := range tricky {
		reversed = append(reversed, tricky[len(tricky)-1-i])
	}
	stdout, stderr := answer(tricky, reversed)
	_, wantLines := decodeAll(t, stdout, stderr, len(tricky), 1<<20)
	for chunk := 1; chunk < 80; chunk++ {
		rs, lines := decodeAll(t, stdout, stderr, len(tricky), chunk)
		for i := range tricky {
			if !bytes.Equal(rs[i].Stdout, tricky[i]) || !bytes.Equal(rs[i].Stderr, reversed[i]) || rs[i].Status != i {
				t.Fatalf("chunks of %d, item %d: %s", chunk, i, show(rs[i]))
			}
		}
		if !reflect.DeepEqual(lines, wantLines) {
			t.Fatalf("chunks of %d: lines differ:\n%q\n%q", chunk, lines, wantLines)
		}
	}
}

func TestDecoderHandsLinesOnAtOnce(t *testing.T) {
	var got []string
	d := NewDecoder(testNonce, 1, &Watch{Line: func(_ int, _ bool, line string) { got = append(got, line) }})
	for _, p := range []string{testNonce + ":b:0\n", "hello\n", "wor", "ld\nlast"} {
		if _, err := d.Stdout([]byte(p)); err != nil {
			t.Fatal(err)
		}
	}
	if !reflect.DeepEqual(got, []string{"hello", "world"}) {
		t.Errorf("%q", got)
	}
	d.Stdout([]byte(testNonce + ":e:0:0\n"))
	if got[len(got)-1] != "last" {
		t.Errorf("%q", got)
	}
}

func TestDecoderRefusesDisorder(t *testing.T) {
	for _, text := range []string{":b:1\n", ":e:0:0\n", ":z\n", ":b:0\nN:b:0\n", ":b:0\nN:e:1:0\n", ":s:1\n", ":b:0\nN:z\n"} {
		d := NewDecoder(testNonce, 2, nil)
		if _, err := d.Stdout([]byte(testNonce + strings.ReplaceAll(text, "N", testNonce))); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func FuzzDecoder(f *testing.F) {
	for _, p := range tricky {
		f.Add(p, p, 3)
	}
	f.Fuzz(func(t *testing.T, a, b []byte, chunk int) {
		if chunk <= 0 || parsesAsMarker(a) || parsesAsMarker(b) {
			return
		}
		stdout, stderr := answer([][]byte{a, b}, [][]byte{b, a})
		rs, _ := decodeAll(t, stdout, stderr, 2, chunk)
		if !bytes.Equal(rs[0].Stdout, a) || !bytes.Equal(rs[1].Stdout, b) || !bytes.Equal(rs[0].Stderr, b) || !bytes.Equal(rs[1].Stderr, a) {
			t.Errorf("%s %s", show(rs[0]), show(rs[1]))
		}
	})
}

// parsesAsMarker tells inputs that hold a real marker: an item that knows the
// nonce can disturb its own session, and nothing is promised about that.
func parsesAsMarker(p []byte) bool {
	p = append(append([]byte(nil), p...), (testNonce + ":e:0:0\n")...)
	for {
		i := bytes.Index(p, []byte(testNonce))
		if i < 0 {
			return false
		}
		p = p[i+len(testNonce):]
		if _, _, _, n := parseMarker(p); n > 0 {
			return len(p) > n
		}
	}
}

// Raw bytes never make the decoder panic or loop.
func FuzzDecoderRaw(f *testing.F) {
	for _, p := range tricky {
		f.Add(p)
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		d := NewDecoder(testNonce, 3, &Watch{Line: func(int, bool, string) {}, Begin: func(int) {}})
		for i := range p {
			if _, err := d.Stdout(p[i : i+1]); err != nil {
				return
			}
		}
	})
}

func TestQuotingThroughShells(t *testing.T) {
	texts := append([]string{"", "'", "''", "a'b'c", "\\", "\\'", "\n", "$(id)", string(allBytes()[1:256])}, awkward...)
	eachShell(t, func(t *testing.T, sh []string) {
		var m Message
		for _, s := range texts {
			m.Items = append(m.Items, Item{Script: "printf '<%s>'" + words([]string{s}) + " " + Quote(s)})
		}
		for i, r := range send(t, sh, m) {
			if want := "<" + texts[i] + "><" + texts[i] + ">"; string(r.Stdout) != want {
				t.Errorf("%q came out as %q", texts[i], r.Stdout)
			}
		}
	})
}

// The expected words are those of Python's shlex.split, with comments.
func TestSplit(t *testing.T) {
	for line, want := range map[string][]string{
		"":                                    nil,
		` a  "b c"	'd e'f g\ h "" # i`:        {"a", "b c", "d ef", "g h", ""},
		`pass=a$b;c&d|e tags=(1,2) <x> {a,b}`: {"pass=a$b;c&d|e", "tags=(1,2)", "<x>", "{a,b}"},
		`~/key web[01:50] * ` + "`id` $(id)":  {"~/key", "web[01:50]", "*", "`id`", "$(id)"},
		`"a\"b\\c\d" '\' if ! é`:              {`a"b\c\d`, `\`, "if", "!", "é"},
	} {
		if got, err := Split(line); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v", line, got, err)
		}
	}
	if got, err := Split(`a "b`); err == nil {
		t.Errorf("an open quote gives %q", got)
	}
}

func FuzzQuoting(f *testing.F) {
	for _, s := range awkward {
		f.Add([]byte(s))
	}
	f.Add(allBytes())
	f.Add(make([]byte, 400))
	f.Fuzz(func(t *testing.T, content []byte) {
		var m Message
		m.Items = append(m.Items, Item{Script: emit(content)})
		text := string(bytes.ReplaceAll(content, []byte{0}, nil))
		m.Items = append(m.Items, Item{Script: "printf %s " + word(text)})
		rs := send(t, []string{"dash"}, m)
		if !bytes.Equal(rs[0].Stdout, content) || string(rs[1].Stdout) != text {
			t.Errorf("%q came out as %q and %q", content, rs[0].Stdout, rs[1].Stdout)
		}
	})
}
