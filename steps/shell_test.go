package steps

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/sample"
)

const testNonce = "00112233445566778899aabbccddeeff"

// shells are the ones that every rendered script must run in.
var shells = [][]string{{"dash"}, {"bash", "--posix"}, {"busybox", "sh"}}

// eachShell runs a test once per shell.
func eachShell(t *testing.T, f func(t *testing.T, shell []string)) {
	t.Helper()
	for _, sh := range sample.Of(shells, 1) {
		t.Run(sh[0], func(t *testing.T) {
			if _, err := exec.LookPath(sh[0]); err != nil {
				t.Skipf("%s is not installed", sh[0])
			}
			f(t, sh)
		})
	}
}

// send gives a message to a fresh shell and returns the results.
func send(t *testing.T, shell []string, m Message, env ...string) []Result {
	t.Helper()
	var out, errs bytes.Buffer
	cmd := exec.Command(shell[0], shell[1:]...)
	cmd.Stdin = bytes.NewReader(m.Encode(testNonce))
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.Env = append(os.Environ(), env...)
	runErr := cmd.Run()
	d := NewDecoder(testNonce, len(m.Items), nil)
	_, err1 := d.Stdout(out.Bytes())
	done, err2 := d.Stderr(errs.Bytes())
	if err1 != nil || err2 != nil || !done || runErr != nil {
		t.Fatalf("the message was not answered: %v %v %v done=%v\nstdout: %.2000q\nstderr: %.2000q", runErr, err1, err2, done, out.String(), errs.String())
	}
	return d.Results()
}

// ask reads queries through a shell.
func ask(t *testing.T, shell []string, qs ...plan.Query) plan.Reading {
	t.Helper()
	return askVars(t, shell, nil, nil, "", qs...)
}

func askVars(t *testing.T, shell []string, vars map[string]string, env []string, ledger string, qs ...plan.Query) plan.Reading {
	t.Helper()
	m, decode := CompileRead(qs, ledger)
	m.Vars = vars
	reading, err := decode(send(t, shell, m, env...))
	if err != nil {
		t.Fatal(err)
	}
	return reading
}

func show(r Result) string {
	return fmt.Sprintf("status %d skipped %v stdout %.500q stderr %.500q", r.Status, r.Skipped, r.Stdout, r.Stderr)
}

func testPaths(dir string) Paths {
	return Paths{Dir: filepath.Join(dir, "state", "c"), Ledger: filepath.Join(dir, "state", "c", "ledger.json"),
		Backup: filepath.Join(dir, "state", "c", "backup"), Stage: filepath.Join(dir, "stage")}
}

// do carries operations out as one step and returns how it ended.
func do(t *testing.T, shell []string, dir string, ops ...plan.Operation) plan.Outcome {
	t.Helper()
	m, decode, err := CompileBatch(plan.Batch{Steps: []plan.Step{{Key: "x", Ops: ops}}}, testPaths(dir))
	if err != nil {
		t.Fatal(err)
	}
	return decode(send(t, shell, m))[0]
}

func must(t *testing.T, o plan.Outcome) {
	t.Helper()
	if o.Failed >= 0 || o.Skipped {
		t.Fatalf("failed: %v\n%s", o.Err, o.Output)
	}
}

func mustRead(t *testing.T, p string) string {
	t.Helper()
	b, err := os.ReadFile(p)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func names(t *testing.T, dir string) string {
	t.Helper()
	es, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, e := range es {
		out = append(out, e.Name())
	}
	return strings.Join(out, " ")
}

// needRoot skips a test whose files belong to root or others, or are read-only while they are written.
func needRoot(t *testing.T) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("the owners and modes of its files need root")
	}
}
