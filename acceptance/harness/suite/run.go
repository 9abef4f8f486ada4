//go:build acceptance

package suite

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// AskForResources is that of package harness.
func AskForResources(t *testing.T) { harness.AskForResources(t) }

// NewDir makes a directory with a configuration for clusterform to run in.
func NewDir(t *testing.T, files map[string]string) harness.Dir {
	t.Helper()
	d := harness.NewDir(t, Binary, t.TempDir())
	for n, text := range files {
		if err := d.Write(n, text); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

// NewConfiguration writes a configuration with the lab's hosts, reached as user ops, and the given
// HCL.
func NewConfiguration(t *testing.T, s *lab.State, name, text string) harness.Dir {
	t.Helper()
	return NewDir(t, map[string]string{
		"settings.cf.hcl": fmt.Sprintf("clusterform {\n  name = %q\n}\n", name),
		"hosts.cf.hcl":    harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl":     text,
	})
}

// Write puts a file into the directory of a configuration.
func Write(t *testing.T, d harness.Dir, name, text string) {
	t.Helper()
	if err := d.Write(name, text); err != nil {
		t.Fatal(err)
	}
}

// Edit replaces a text that must be there once in a file of the configuration,
// and returns what takes it back.
func Edit(t *testing.T, d harness.Dir, name, old, now string) func() {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(d.Path, name))
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(string(b), old) != 1 {
		t.Fatalf("%q is not once in %s", old, name)
	}
	Write(t, d, name, strings.Replace(string(b), old, now, 1))
	return func() { Write(t, d, name, string(b)) }
}

// Rewrite replaces texts in a file of the configuration, given as pairs of old and new. One must match.
func Rewrite(t *testing.T, d harness.Dir, file string, pairs ...string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(d.Path, file))
	if changed := strings.NewReplacer(pairs...).Replace(string(text)); err == nil && changed != string(text) {
		err = d.Write(file, changed)
	} else {
		t.Fatalf("%s has none of %q: %v", file, pairs, err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Must runs clusterform and wants this exit status.
func Must(t *testing.T, d harness.Dir, code int, args ...string) harness.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	http.DefaultClient.CloseIdleConnections() // they would count as users of what the run stops
	defer spend(t, phaseOf(t, args), time.Now())
	r := d.Run(ctx, args...)
	if r.Code != code {
		t.Fatalf("want exit status %d: %s", code, r)
	}
	lastSaid(t, r)
	t.Logf("clusterform %s: exit %d after %v", strings.Join(args, " "), r.Code, r.Elapsed.Round(10*time.Millisecond))
	return r
}

// latest holds what clusterform said last in each test that runs.
var latest sync.Map

// lastSaid logs clusterform's last output when a test fails, because the state of a host seldom
// explains the failure.
func lastSaid(t *testing.T, r harness.Result) {
	if _, again := latest.Swap(t.Name(), r); again {
		return
	}
	t.Cleanup(func() {
		if r, _ := latest.LoadAndDelete(t.Name()); t.Failed() {
			t.Logf("the last that clusterform said here: %s", r)
		}
	})
}

// Destroy destroys everything that a configuration created.
func Destroy(t *testing.T, d harness.Dir) { Must(t, d, 0, "destroy", "-auto-approve") }

// Running is a run of clusterform in the background.
type Running struct {
	Cmd      *exec.Cmd
	Out, Err bytes.Buffer
	Began    time.Time
}

// Wait returns how the run ended.
func (r *Running) Wait() harness.Result {
	r.Cmd.Wait()
	return harness.Result{Args: r.Cmd.Args[1:], Code: r.Cmd.ProcessState.ExitCode(), Stdout: r.Out.String(), Stderr: r.Err.String(), Elapsed: time.Since(r.Began)}
}

// Start runs clusterform in the background, for at most four minutes.
func Start(t *testing.T, d harness.Dir, args ...string) *Running {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	t.Cleanup(cancel)
	r := &Running{Cmd: d.Command(ctx, args...), Began: time.Now()}
	r.Cmd.Stdout, r.Cmd.Stderr = &r.Out, &r.Err
	if err := r.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return r
}

// Adopt deletes the ledgers of a lab's hosts and has clusterform adopt the hosts again, in a
// configuration of this name. Its plan must have no changes: apply only takes ownership.
func Adopt(t *testing.T, s *lab.State, name string) harness.Dir {
	t.Helper()
	for _, h := range s.Hosts {
		On(t, s, h.Name, "rm -rf /var/lib/clusterform")
	}
	d := harness.NewDir(t, Binary, t.TempDir())
	r := Must(t, d, 0, "adopt", "-from="+s.SSHConfig, name)
	Want(t, r.Stdout, "Nothing to do", "apply takes ownership of", "can only guess what is a password")
	d.Path = filepath.Join(d.Path, name)
	Must(t, d, 0, "fmt", "-check")
	Must(t, d, 0, "plan", "-detailed-exitcode")
	return d
}

// AdoptCopy has clusterform adopt the hosts as adopted does, and brings their ledgers back. It returns
// what clusterform declared.
func AdoptCopy(t *testing.T, s *lab.State, name string) string {
	t.Helper()
	const ledgers = "/var/lib/clusterform"
	for _, h := range s.Hosts {
		On(t, s, h.Name, "! [ -e "+ledgers+" ] || cp -a "+ledgers+" "+ledgers+".kept")
	}
	d := Adopt(t, s, name)
	for _, h := range s.Hosts {
		On(t, s, h.Name, "! [ -e "+ledgers+".kept ] || { rm -rf "+ledgers+" && mv "+ledgers+".kept "+ledgers+"; }")
	}
	return AdoptedHCL(t, d)
}

// AdoptedHCL is the main file of a configuration that adopt wrote.
func AdoptedHCL(t *testing.T, d harness.Dir) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(d.Path, "main.cf.hcl"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
