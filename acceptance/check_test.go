package acceptance

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestCheckIgnoresSettingsOfTheShell(t *testing.T) {
	other := t.TempDir()
	if err := os.Mkdir(filepath.Join(other, "acceptance"), 0o755); err != nil {
		t.Fatal(err)
	}
	// The check ends at its first call of go, which shows what the tests would get.
	const fake = "#!/bin/sh\necho \"$(ls go.mod) update=$UPDATE_GOLDEN$UPDATE_SCRIPTS\" >&2\nexit 1\n"
	if err := os.WriteFile(filepath.Join(other, "go"), []byte(fake), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "acceptance/check", "plan")
	cmd.Dir = ".."
	cmd.Env = []string{"PATH=" + other + ":" + os.Getenv("PATH"), "CDPATH=" + other,
		"UPDATE_GOLDEN=1", "UPDATE_SCRIPTS=1"}
	if out, err := cmd.CombinedOutput(); string(out) != "go.mod update=\n" {
		t.Errorf("want this checkout and no updates, got %q (%v)", out, err)
	}
}

// The run with the race detector skips some names in all packages, but only cli also runs without it.
func TestOnlyCLIHasTheSkippedNames(t *testing.T) {
	script, err := os.ReadFile("../.ci/stage")
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`whole_runs='\^(\(.*\))\$'`).FindSubmatch(script)
	if names == nil {
		t.Fatal(".ci/stage doesn't set whole_runs")
	}
	skipped := regexp.MustCompile(`(?m)^func ` + string(names[1]) + `\(`)
	eachGoFile(t, func(name string, text []byte) {
		found := skipped.FindSubmatch(text)
		if found != nil && strings.HasSuffix(name, "_test.go") && path.Dir(name) != "cmd/internal/cli" {
			t.Errorf("%s: .ci/stage may skip %s. Rename the test.", name, found[1])
		}
	})
}
