package ssh

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// TestRelay brings a file from one lane to another: the first that has it, with
// its digest proved, and fetched once for several lanes.
func TestRelay(t *testing.T) { eachWayForFiles(t, relayFile) }

func relayFile(t *testing.T, d *sshd) {
	builder, other, host := d.target(), d.target(), d.target()
	builder.Name, other.Name, host.Name = "builder", "other", "host"
	lanes := New(map[string]Target{"builder": builder, "other": other, "host": host}, Options{Name: fmt.Sprint("test-", os.Getpid())})
	defer lanes.Close()
	dir := t.TempDir()
	content := strings.Repeat("built once\n", 100_000)
	sum := sha256.Sum256([]byte(content))
	built := filepath.Join(dir, "built.tar.gz")
	op := steps.Relay{Lanes: []string{"other", "builder"}, From: built, Path: filepath.Join(dir, "here"), Mode: 0o640}
	carry := func() plan.Outcome {
		t.Helper()
		l, err := lanes.Open(t.Context(), "host")
		if err != nil {
			t.Fatal(err)
		}
		out, err := l.Run(context.Background(), plan.Batch{Steps: []plan.Step{{Key: "a", Ops: []plan.Operation{op}}}}, func(plan.Progress) {})
		if err != nil {
			t.Fatal(err)
		}
		return out[0]
	}
	put := func(p, text string) {
		t.Helper()
		if err := os.WriteFile(p, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if o := carry(); o.Failed != 0 || !strings.Contains(o.Err.Error(), "there is no "+built+" on other or builder") {
		t.Fatalf("without the file: %+v", o)
	}
	put(built, content)
	put(op.DigestPath(), strings.Repeat("0", 64)+"\n")
	if o := carry(); o.Failed != 0 || !strings.Contains(o.Err.Error(), "has the SHA-256 "+hex.EncodeToString(sum[:])) {
		t.Fatalf("with another digest: %+v", o)
	}
	if _, err := os.Stat(op.Path); !os.IsNotExist(err) {
		t.Fatalf("a file with another digest arrived: %v", err)
	}
	put(op.DigestPath(), hex.EncodeToString(sum[:])+"\n")
	if o := carry(); o.Err != nil {
		t.Fatalf("%+v", o)
	}
	got, err := os.ReadFile(op.Path)
	st, serr := os.Stat(op.Path)
	if err != nil || serr != nil || string(got) != content || st.Mode().Perm() != 0o640 {
		t.Fatalf("%d bytes arrived, %v, %v %v", len(got), err, st, serr)
	}
	// Another lane is served from what was fetched.
	if err := os.Remove(built); err != nil {
		t.Fatal(err)
	}
	op.Path = filepath.Join(dir, "there")
	if o := carry(); o.Err != nil {
		t.Fatalf("the second time: %+v", o)
	}
	kept := lanes.relays.dir
	lanes.Close()
	if _, err := os.Stat(kept); kept == "" || !os.IsNotExist(err) {
		t.Errorf("%s stays on the workstation: %v", kept, err)
	}
}
