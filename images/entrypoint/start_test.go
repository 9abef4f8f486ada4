package entrypoint_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// probe builds the app in testdata/probe, static.
func probe(t testing.TB) string {
	path := filepath.Join(t.TempDir(), "probe")
	cmd := exec.Command("go", "build", "-o", path, "./testdata/probe")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("building the probe: %v\n%s", err, out)
	}
	return path
}

// one is a Spec of one template with this text, rendered to out in a new directory.
func one(t testing.TB, text string, variables ...entrypoint.Variable) entrypoint.Spec {
	dir := t.TempDir()
	source := filepath.Join(dir, "in")
	if err := os.WriteFile(source, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return entrypoint.Spec{Templates: []entrypoint.Template{{Name: "one", Source: source, Target: filepath.Join(dir, "out"), Variables: variables}}}
}

// run starts the app behind a form and returns what it printed and its status.
func run(cmd *exec.Cmd) (stdout, stderr string, status int) {
	var out, err bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &err
	if e := cmd.Run(); e != nil && cmd.ProcessState == nil {
		return "", e.Error(), -1
	}
	return out.String(), err.String(), cmd.ProcessState.ExitCode()
}

func TestTheAppTakesTheProcessOver(t *testing.T) {
	app := probe(t)
	for name, start := range forms(t) {
		t.Run(name, func(t *testing.T) {
			spec := one(t, "a=$A", entrypoint.Variable{Name: "A"})
			cmd := start(t, spec, []string{"A=1", "PROBE_FILE=" + spec.Templates[0].Target}, app, "wait", "-x", "--", "", "a b\n$A")
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			var said []string
			for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != "ready"; {
				said = append(said, lines.Text())
			}
			cmd.Process.Signal(syscall.SIGUSR1)
			rest, _ := io.ReadAll(out)
			cmd.Wait()
			if cmd.ProcessState.ExitCode() != 9 || string(rest) != "got user defined signal 1\n" {
				t.Errorf("the signal gave %v: %s", cmd.ProcessState, rest)
			}
			all := strings.Join(said, "\n") + "\n"
			for _, want := range []string{
				fmt.Sprintf("pid %d\n", cmd.Process.Pid),
				fmt.Sprintf("args %q\n", []string{app, "wait", "-x", "--", "", "a b\n$A"}),
				"file \"a=1\" <nil>\n",
			} {
				if !strings.Contains(all, want) {
					t.Errorf("no %q in\n%s", want, all)
				}
			}
			if strings.Contains(all, spec.Templates[0].Source) || strings.Contains(all, "/spec") {
				t.Errorf("the app was handed files of the entrypoint:\n%s", all)
			}
			if strings.HasPrefix(name, "program") && !strings.Contains(all, fmt.Sprintf("env %q\n", cmd.Env)) {
				t.Errorf("the environment is not %q:\n%s", cmd.Env, all)
			}
		})
	}
}

func TestExitStatusesAndDeathsPassThrough(t *testing.T) {
	app := probe(t)
	for name, start := range forms(t) {
		t.Run(name, func(t *testing.T) {
			spec := one(t, "")
			for _, status := range []int{0, 1, 78, 127, 255} {
				if _, stderr, got := run(start(t, spec, nil, app, "exit", fmt.Sprint(status))); got != status || stderr != "" {
					t.Errorf("status %d, want %d: %s", got, status, stderr)
				}
			}
			cmd := start(t, spec, nil, "/bin/sh", "-c", "kill -9 $$")
			run(cmd)
			if ws := cmd.ProcessState.Sys().(syscall.WaitStatus); !ws.Signaled() || ws.Signal() != syscall.SIGKILL {
				t.Errorf("an app that was killed looks like %v", cmd.ProcessState)
			}
			// A signal whose default is death: the app's default, not ours.
			cmd = start(t, spec, nil, "/bin/sh", "-c", "kill -TERM $$; sleep 5")
			run(cmd)
			if ws := cmd.ProcessState.Sys().(syscall.WaitStatus); !ws.Signaled() || ws.Signal() != syscall.SIGTERM {
				t.Errorf("an app that was terminated looks like %v", cmd.ProcessState)
			}
		})
	}
}

func TestTheAppIsFoundAsAShellFindsIt(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := writeFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	write("one/app", "#!/bin/sh\necho one \"$@\"\n", 0o755)
	write("two/app", "#!/bin/sh\necho two\n", 0o755)
	write("closed/app", "#!/bin/sh\necho closed\n", 0o644)
	write("one/plain", "echo plain \"$0\" \"$@\"\n", 0o755)
	write("one/lost", "#!/no/such/interpreter -x\n", 0o755)
	write("one/windows", "#!/bin/sh\r\necho\r\n", 0o755)
	write("one/foreign", "\x7fELF\x00\x00\x00\x00", 0o755)
	write("one/dir/x", "", 0o644)
	program := program(own())
	for _, c := range []struct {
		path, app string
		status    int
		says      string // a part of what it prints, on either stream
		alike     bool   // the script has the same status
	}{
		{"one:two", "app", 0, "one x\n", true},
		{"none:closed:two", "app", 0, "two\n", true},
		{"none:one/app:two", "app", 0, "two\n", true}, // a file in PATH
		{"two:one", dir + "/one/app", 0, "one x\n", true},
		{"one", "plain", 0, "plain " + dir + "/one/plain x\n", true},
		{"closed", "app", 126, "entrypoint: cannot start " + dir + "/closed/app: permission denied\n", true},
		{"one", dir + "/closed/app", 126, "closed/app: permission denied\n", true},
		{"one", "dir", 126, "one/dir: it is a directory\n", false},
		{"one", dir, 126, ": it is a directory\n", true},
		{"one", "nosuch", 127, "entrypoint: cannot start the app \"nosuch\": no such program in PATH\n", true},
		{"one", "", 127, "entrypoint: cannot start the app \"\": no such program in PATH\n", false},
		{"one", "/no/such", 127, "entrypoint: cannot start the app /no/such: no such file or directory\n", true},
		{"one", dir + "/one/app/x", 127, "not a directory", false},
		{"one:two", "lost", 127, "lost: the file is there, what runs it is not: /no/such/interpreter, which its first line names\n", false},
		{"one", dir + "/one/windows", 127, "its first line ends with a carriage return", false},
		{"one", "foreign", 126, "no program for this kind of machine", false},
	} {
		var parts []string
		for p := range strings.SplitSeq(c.path, ":") {
			parts = append(parts, filepath.Join(dir, p))
		}
		env := []string{"PATH=" + strings.Join(parts, ":")}
		stdout, stderr, status := run(program(t, one(t, ""), env, c.app, "x"))
		if status != c.status || !strings.Contains(stdout+stderr, c.says) {
			t.Errorf("PATH %s, app %q: status %d, want %d; %q is not in %s", c.path, c.app, status, c.status, c.says, stdout+stderr)
		}
		if !c.alike {
			continue
		}
		env[0] += ":/usr/bin:/bin"
		stdout, stderr, status = run(script("/bin/sh")(t, one(t, ""), env, c.app, "x"))
		if status != c.status || status == 0 && !strings.Contains(stdout, c.says) {
			t.Errorf("the script, PATH %s, app %q: status %d, want %d; %s", c.path, c.app, status, c.status, stdout+stderr)
		}
	}
	// Without PATH the usual directories are searched; an empty part is here.
	if _, stderr, status := run(program(t, one(t, ""), []string{}, "true")); status != 0 {
		t.Errorf("without PATH: status %d: %s", status, stderr)
	}
	cmd := program(t, one(t, ""), []string{"PATH=/none::/none"}, "app")
	cmd.Dir = filepath.Join(dir, "two")
	if stdout, stderr, status := run(cmd); status != 0 || stdout != "two\n" {
		t.Errorf("an empty part of PATH: status %d: %s", status, stdout+stderr)
	}
}

func TestNoApp(t *testing.T) {
	for name, start := range forms(t) {
		if _, stderr, status := run(start(t, one(t, ""), nil)); status != rules.StatusUsage || !strings.Contains(stderr, "entrypoint: there is no app to start") {
			t.Errorf("%s: status %d: %s", name, status, stderr)
		}
	}
}

// TestRandomTextsInEveryForm gives random templates, with defaults in them, to
// every form; the rules as a function say what must come out.
func TestRandomTextsInEveryForm(t *testing.T) {
	pieces := strings.Split("$ { } } ${ $A ${A} $B $C ${D} ${CA} _ : - :- $$ ${uri:- \\ ' \" é \r \n * ${A:- ${B:- ${C:- ${D:- ${A:-x} ${C:-y} ${C:-$B} ${D:-${B:-z}}", " ")
	r := rand.New(rand.NewPCG(6, 7))
	value := "v$A"
	variables := []entrypoint.Variable{{Name: "A"}, {Name: "B", Default: &value}, {Name: "C"}, {Name: "D"}}
	dir := t.TempDir()
	var spec entrypoint.Spec
	var want []string
	for len(want) < 25 {
		var text strings.Builder
		for range r.IntN(14) {
			text.WriteString(pieces[r.IntN(len(pieces))])
		}
		out, missing := rules.Render([]byte(text.String()), variables, func(name string) (string, bool) {
			return map[string]string{"A": "a}$C", "C": ""}[name], name == "A" || name == "C"
		})
		if missing != nil {
			continue
		}
		source := fmt.Sprintf("%s/%d", dir, len(want))
		if err := os.WriteFile(source, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		spec.Templates = append(spec.Templates, entrypoint.Template{Name: "x", Source: source, Target: source + ".out", Variables: variables})
		want = append(want, string(out))
	}
	for name, start := range forms(t) {
		if strings.HasSuffix(name, "in UTF-8") {
			continue // the table has what could differ there
		}
		if _, stderr, status := run(start(t, spec, []string{"A=a}$C", "C="}, "/bin/true")); status != 0 {
			t.Fatalf("%s: status %d: %s", name, status, stderr)
		}
		for i, tmpl := range spec.Templates {
			text, _ := os.ReadFile(tmpl.Source)
			if got, err := os.ReadFile(tmpl.Target); err != nil || string(got) != want[i] {
				t.Errorf("%s: %v: %q:\n got %q\nwant %q", name, err, text, got, want[i])
			}
			if err := os.Remove(tmpl.Target); err != nil && !errors.Is(err, os.ErrNotExist) {
				t.Fatal(err)
			}
		}
	}
}
