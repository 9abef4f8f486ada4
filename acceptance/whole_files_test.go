package acceptance

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// readsFreely are tests, the lab, the embedded programs, and readers that check the size themselves.
const readsFreely = "acceptance providers/providertest steps/lab providers/onhost images/entrypoint " +
	"steps/backupfile/open.go"

// TestFilesAreReadWithinLimits keeps a wrong path, such as that of a disk image, from filling the memory.
func TestFilesAreReadWithinLimits(t *testing.T) {
	reads := regexp.MustCompile(`\b(os\.ReadFile|io\.ReadAll)\(`)
	bounded := regexp.MustCompile(`io\.LimitReader|ReadFile\("/(proc|sys|etc)/`)
	tree := os.DirFS("..")
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name() == "testdata" || d.Name()[0] == '.'):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go"), strings.HasSuffix(name, "_test.go"), within(name, readsFreely):
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		for i, line := range strings.Split(string(text), "\n") {
			if reads.MatchString(line) && !bounded.MatchString(line) {
				t.Errorf("%s:%d reads without a limit: use ReadSmall, ReadLarge or ReadAll of plan/limits", name, i+1)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
