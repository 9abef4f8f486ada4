//go:build acceptance

package rig

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestRig builds an image without clusterform, runs it, and checks that nothing is left.
func TestRig(t *testing.T) {
	began := time.Now()
	r, err := Start(t.Context(), func(s string) { t.Log(s) })
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("up after %v", time.Since(began).Round(10*time.Millisecond))
	closed := false
	defer func() {
		if !closed {
			r.Close()
		}
	}()
	src := t.TempDir()
	text := "FROM " + r.Bases() + "/" + debian + "\nRUN echo 'echo to $WHO; exit 7' >/greet\nCMD [\"sh\", \"/greet\"]\n"
	if err := os.WriteFile(filepath.Join(src, "Dockerfile"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(r.Dir, "layout")
	if _, err := r.Buildctl(t.Context(), "build", "--frontend=dockerfile.v0", "--local", "dockerfile="+src, "--local", "context="+src, "--output", "type=oci,tar=false,name=greet:1,dest="+out); err != nil {
		t.Fatal(err)
	}
	c, err := r.Unpack(t.Context(), out, "1", []string{"WHO=ada"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	code, said, err := c.Wait(ctx)
	if err != nil || code != 7 || strings.TrimSpace(said) != "to ada" {
		t.Errorf("status %d, %q, %v\n", code, said, err)
	}
	if err := c.Remove(); err != nil {
		t.Error(err)
	}
	closed = true
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(r.Dir); !os.IsNotExist(err) {
		t.Errorf("%s is still there", r.Dir)
	}
}
