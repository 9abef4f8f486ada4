package steps

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
)

const talks = "echo begins; echo aside >&2; sleep 1.3; i=0; while [ $i -lt 2000 ]; do echo line $i || exit 9; i=$((i + 1)); done; echo last >&2; touch "

// A long operation reports its output while it runs, once and completely.
func TestUnheardTells(t *testing.T) {
	t.Parallel()
	eachShell(t, func(t *testing.T, shell []string) {
		dir := t.TempDir()
		for _, script := range []string{talks + dir + "/done", "echo begins; echo aside >&2; exit 3"} {
			m, decode, err := CompileBatch(plan.Batch{Steps: []plan.Step{{Key: "x", Ops: []plan.Operation{Command{Label: "talk", Script: script, Long: true}}}}}, testPaths(dir))
			if err != nil {
				t.Fatal(err)
			}
			rs := send(t, shell, m)
			out := strings.Split(strings.TrimSpace(string(rs[0].Stdout)), "\n")
			if strings.Contains(script, "exit 3") {
				if o := decode(rs)[0]; o.Failed != 0 || o.Output != "begins\naside" {
					t.Errorf("%+v", o)
				}
				continue
			}
			must(t, decode(rs)[0])
			if len(out) != 2001 || out[0] != "begins" || out[2000] != "line 1999" || strings.TrimSpace(string(rs[0].Stderr)) != "aside\nlast" {
				t.Errorf("%d lines, from %q to %q; %q", len(out), out[0], out[len(out)-1], rs[0].Stderr)
			}
		}
		if got := names(t, filepath.Join(dir, "state", "c")); got != "" {
			t.Errorf("left: %s", got)
		}
	})
}

// It runs to its end even if nobody reads its output any more; nothing is begun after it.
func TestUnheardEnds(t *testing.T) {
	t.Parallel()
	eachShell(t, func(t *testing.T, shell []string) {
		dir := t.TempDir()
		m, _, err := CompileBatch(plan.Batch{Steps: []plan.Step{
			{Key: "x", Ops: []plan.Operation{Command{Script: "touch " + dir + "/begun; " + talks + dir + "/done", Long: true}}},
			{Key: "y", After: []int{0}, Ops: []plan.Operation{Command{Script: "touch " + dir + "/next"}}},
		}}, testPaths(dir))
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(shell[0], shell[1:]...)
		cmd.Stdin = bytes.NewReader(m.Encode(strings.Repeat("a", 32)))
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		cmd.Stdout, cmd.Stderr = w, w
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		w.Close()
		for _, err := os.Stat(dir + "/begun"); err != nil; _, err = os.Stat(dir + "/begun") {
			time.Sleep(10 * time.Millisecond)
		}
		r.Close()
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		select {
		case <-ended:
		case <-time.After(time.Minute):
			cmd.Process.Kill()
			t.Fatal("the shell goes on")
		}
		if _, err := os.Stat(dir + "/done"); err != nil {
			t.Errorf("it did not come to its end: %v", err)
		}
		if _, err := os.Stat(dir + "/next"); err == nil {
			t.Error("the next operation was begun")
		}
	})
}

// The process that reports the output of an installation ends with it, even if the signal for
// that is lost or, as in a shell that was started so, ignored.
func TestUnheardWithoutSignals(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := aptHost(t, "2.6.1", "")
		deaf := append([]string{"timeout", "-s", "KILL", "30", "sh", "-c", `trap '' TERM; exec "$@"`, "sh"}, sh...)
		must(t, h.do(t, deaf, Install{Packages: []PackageSpec{{Name: "a"}}}))
	})
}
