package examples_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/examples"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/ledger"
)

// A ledger tells drift from an edit by the declaration of a resource. So a comment or another checkout must not change
// it, and every resource with a claim needs one.
func TestDeclarationsHaveNoPlace(t *testing.T) {
	moved := t.TempDir()
	if err := os.CopyFS(moved, examples.FS); err != nil {
		t.Fatal(err)
	}
	for _, name := range examples.Names() {
		files, _ := filepath.Glob(filepath.Join(moved, name, "*.cf.hcl")) // the pattern is valid
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err == nil {
				err = os.WriteFile(file, append([]byte("# A comment.\n"), text...), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		o := optionsOf(t, name)
		before := declarations(t, o)
		o.Dir = filepath.Join(moved, name)
		for key, after := range declarations(t, o) {
			if after == "" || after != before[key] || strings.Contains(after, moved) {
				t.Errorf("%s: %s was declared as\n%.300s\nand now as\n%.300s", name, key, before[key], after)
			}
		}
	}
}

func declarations(t *testing.T, o eval.Options) map[string]string {
	res, ds := eval.Load(o)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	all := map[string]string{}
	for _, r := range res.Desired.Resources {
		if !r.Spec.Claim().IsZero() {
			all[r.Key()] = ledger.Declaration(r.Spec)
		}
	}
	return all
}
