package cli

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/examples"
)

func TestPublishedKeysAreNamedAndReplaced(t *testing.T) {
	keys, _ := fs.Glob(examples.FS, "*/*/*key*.pem") // fails only for a bad pattern
	if len(keys) == 0 {
		t.Fatal("no example has a key")
	}
	variables := map[string]string{
		"production": "-var=marathon_secret=sesame-1 -var=agent_secret=sesame-2 -var=operator_secret=sesame-3"}
	for _, key := range keys {
		name, _, _ := strings.Cut(key, "/")
		validate := func(dir string) (string, int) {
			args := append([]string{"validate"}, strings.Fields(variables[name])...)
			return runOn(t.Context(), nil, append(args, dir)...)
		}
		said, _ := validate(filepath.Join(checkout, "examples", name))
		if !strings.Contains(said, "Private key is public") {
			t.Errorf("validate accepts %s:\n%s", key, said)
		}
		dir := t.TempDir()
		runOn(t.Context(), nil, "init", "-from="+name, dir)
		if said, code := validate(dir); code != exitOK || strings.Contains(said, "Warning") {
			t.Errorf("after init -from=%s:\n%s", name, said)
		}
	}
}
