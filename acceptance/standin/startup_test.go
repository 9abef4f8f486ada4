package standin_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/tools/txtar"
)

// TestStartup replays starts of the real daemons.
func TestStartup(t *testing.T) {
	archive, err := txtar.ParseFile("testdata/startup.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range archive.Files {
		t.Run(f.Name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			for name, text := range map[string]string{"cred.txt": "admin s3cret\n", "cred.json": `{"credentials":[{"principal":"a","secret":"s"}]}`, "cl.txt": "fromfile\n"} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			lines := strings.Split(strings.ReplaceAll(string(f.Data), "$DIR", dir), "\n")
			env, name, args := command(lines[0])
			args = slices.DeleteFunc(args, func(a string) bool { return strings.HasPrefix(a, "--port=") })
			env = append(env, "MESOS_PORT="+strconv.Itoa(freePort(t)))
			if os.Geteuid() != 0 && strings.Contains(lines[0], "cgroups/") {
				t.Skip("only root gets the launcher for control groups by default")
			}
			p := start(t, name, env, args...)
			want := strings.TrimPrefix(lines[1], "exit ")
			if want == "running" {
				running(t, p, name)
				p.signal(syscall.SIGTERM)
				want = "143"
			}
			if got := strconv.Itoa(p.status(20 * time.Second)); got != want {
				t.Errorf("exit status %s, want %s", got, want)
			}
			for _, line := range lines[2:] {
				if !strings.Contains(p.out.String(), line) {
					t.Errorf("it did not say: %s", line)
				}
			}
		})
	}
}

func running(t *testing.T, p *process, name string) {
	t.Helper()
	if name == "mesos-master" {
		p.says("Elected as the leading master!")
		return
	}
	p.says("Finished recovery")
}

// command splits "A=b name --flag=…"; no value of the captures holds a blank.
func command(line string) (env []string, name string, args []string) {
	for w := range strings.FieldsSeq(line) {
		switch {
		case name == "" && strings.Contains(w, "="):
			env = append(env, w)
		case name == "":
			name = w
		default:
			args = append(args, w)
		}
	}
	return env, name, args
}

// The doubles say what they are, and their version.
func TestHelpAndVersion(t *testing.T) {
	for _, name := range []string{"mesos-master", "mesos-agent", "mesos-slave"} {
		p := start(t, name, nil, "--help")
		if s := p.status(10 * time.Second); s != 0 || !strings.Contains(p.out.String(), "test double of Apache Mesos") {
			t.Errorf("%s --help: %d\n%s", name, s, p.out)
		}
		p = startVersion(t, "1.11.0", name, nil, "--version")
		if s := p.status(10 * time.Second); s != 0 || p.out.String() != "mesos 1.11.0\n" {
			t.Errorf("%s --version: %d %q", name, s, p.out)
		}
	}
}

// A double rejects flags that its version doesn't have yet.
func TestFlagsOfTheBuiltVersion(t *testing.T) {
	p := startVersion(t, "1.4.0", "mesos-agent", nil, "--master=127.0.0.1:1", "--work_dir="+t.TempDir(), "--reconfiguration_policy=additive")
	if s := p.status(10 * time.Second); s != 1 || !strings.HasPrefix(p.out.String(), "Failed to load unknown flag 'reconfiguration_policy'\n") {
		t.Errorf("%d %s", s, p.out)
	}
}

func TestPortInUse(t *testing.T) {
	port := "--port=" + strconv.Itoa(freePort(t))
	first := start(t, "mesos-master", nil, "--ip=127.0.0.1", port, "--registry=in_memory")
	first.says("Elected as the leading master!")
	second := start(t, "mesos-master", nil, "--ip=127.0.0.1", port, "--registry=in_memory")
	if s := second.status(10 * time.Second); s != 134 || !strings.Contains(second.out.String(), "Failed to initialize: Failed to bind on 127.0.0.1:") || !strings.Contains(second.out.String(), ": Address already in use") {
		t.Errorf("%d %s", s, second.out)
	}
}
