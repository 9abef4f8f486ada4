package entrypoint_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/sample"
)

// install writes the program for the platform of this test.
func install(t testing.TB, platform string) string {
	program := bytesFor(t, platform)
	path := filepath.Join(t.TempDir(), "entrypoint")
	if err := writeFile(path, program, 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func own() string { return "linux/" + runtime.GOARCH }

// form starts an app behind one form of the entrypoint.
type form func(t testing.TB, spec entrypoint.Spec, env []string, app ...string) *exec.Cmd

func program(platform string) form {
	return func(t testing.TB, spec entrypoint.Spec, env []string, app ...string) *exec.Cmd {
		encoded, err := spec.Encode()
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "spec")
		if err := os.WriteFile(path, encoded, 0o444); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(install(t, platform), append([]string{"-spec", path, "--"}, app...)...)
		cmd.Env = env
		return cmd
	}
}

func script(shell ...string) form {
	return func(t testing.TB, spec entrypoint.Spec, env []string, app ...string) *exec.Cmd {
		text, err := entrypoint.Script(spec, envsubst(t))
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "entrypoint")
		if err := writeFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
		args := append(append(shell[1:len(shell):len(shell)], path, "--"), app...)
		cmd := exec.Command(shell[0], args...)
		cmd.Env = append([]string{"PATH=/usr/bin:/bin"}, env...)
		return cmd
	}
}

func envsubst(t testing.TB) string {
	path, err := exec.LookPath("envsubst")
	if err != nil {
		t.Skip("GNU envsubst is missing (package gettext-base)")
	}
	return path
}

// forms lists every form that this machine can run.
func forms(t *testing.T) map[string]form {
	all := map[string]form{"program": program(own())}
	if runtime.GOARCH == "amd64" && sample.All() {
		// Kernels may be built or started without 32-bit programs.
		if err := exec.Command(install(t, "linux/386"), "-help").Run(); errors.Is(err, syscall.ENOEXEC) {
			t.Log("this kernel runs no 32-bit programs: the one for linux/386 is not tested")
		} else {
			all["program 386"] = program("linux/386")
		}
	}
	for _, shell := range sample.Of([]string{"sh", "dash", "bash", "busybox sh"}, 1) {
		words := strings.Fields(shell)
		if path, err := exec.LookPath(words[0]); err != nil {
			t.Logf("%s is missing: the script is not tested with it", words[0])
		} else {
			words[0] = path
			all[shell] = script(words...)
			all[shell+" in UTF-8"] = func(t testing.TB, spec entrypoint.Spec, env []string, app ...string) *exec.Cmd {
				return script(words...)(t, spec, append([]string{"LC_ALL=C.UTF-8"}, env...), app...)
			}
		}
	}
	return all
}

func TestRulesOnTheTable(t *testing.T) {
	for _, c := range loadCases(t) {
		got, missing := rules.Render([]byte(c.text), c.variables, c.lookup)
		if fmt.Sprint(missing) != fmt.Sprint(c.missing) {
			t.Errorf("%s: missing %v, want %v", c.name, missing, c.missing)
		} else if missing == nil && string(got) != c.want {
			t.Errorf("%s:\n got %q\nwant %q", c.name, got, c.want)
		}
	}
}

// TestGNUOnTheTable keeps the table honest: where it claims the behaviour of GNU
// envsubst, that program has it.
func TestGNUOnTheTable(t *testing.T) {
	gnu := envsubst(t)
	for _, c := range loadCases(t) {
		if !c.gnu {
			continue
		}
		cmd := exec.Command(gnu, c.names())
		cmd.Env, cmd.Stdin = c.env, strings.NewReader(c.text)
		if got, err := cmd.Output(); err != nil || string(got) != c.want {
			t.Errorf("%s: %v\n got %q\nwant %q", c.name, err, got, c.want)
		}
	}
}

func TestFormsOnTheTable(t *testing.T) {
	cases := sample.Of(loadCases(t), 10)
	for name, start := range forms(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, c := range cases {
				if c.static && !strings.HasPrefix(name, "program") {
					continue
				}
				t.Run(c.name, func(t *testing.T) { runCase(t, start, c) })
			}
		})
	}
}

func runCase(t *testing.T, start form, c testCase) {
	dir := t.TempDir()
	source, target := filepath.Join(dir, "in"), filepath.Join(dir, "new/dir/out")
	if err := os.WriteFile(source, []byte(c.text), 0o644); err != nil {
		t.Fatal(err)
	}
	spec := entrypoint.Spec{Templates: []entrypoint.Template{{Name: "the file", Source: source, Target: target, Variables: c.variables}}}
	cmd := start(t, spec, c.env, "/bin/sh", "-c", "exit 7")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	cmd.Run()
	status := cmd.ProcessState.ExitCode()
	if c.missing != nil {
		want := "entrypoint: template \"the file\": not set and without a default: " + strings.Join(c.missing, ", ") + "\n" +
			"entrypoint: the app was not started\n"
		if status != rules.StatusMissing || stderr.String() != want {
			t.Errorf("status %d, want %d\n got %s\nwant %s", status, rules.StatusMissing, stderr.String(), want)
		}
		if entries, _ := os.ReadDir(dir); len(entries) != 1 {
			t.Errorf("something was written: %v", entries)
		}
		return
	}
	if status != 7 || stderr.Len() != 0 {
		t.Fatalf("status %d, want the app's 7; it said: %s", status, stderr.String())
	}
	got, err := os.ReadFile(target)
	if err != nil || string(got) != c.want {
		t.Fatalf("%v\n got %q\nwant %q", err, got, c.want)
	}
	if info, _ := os.Stat(target); info.Mode() != defaultMode() {
		t.Errorf("the file has mode %v", info.Mode())
	}
	if entries, _ := os.ReadDir(filepath.Dir(target)); len(entries) != 1 {
		t.Errorf("something was left beside the file: %v", entries)
	}
}

// defaultMode is what rendered files get when this user starts the entrypoint.
func defaultMode() os.FileMode { return os.FileMode(entrypoint.Template{}.ModeFor(os.Getuid())) }

// writeFile writes a program while no other test starts one: a child would have
// it open for writing for a moment, and it could not be executed (ETXTBSY).
func writeFile(path string, content []byte, mode os.FileMode) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, content, mode)
}
