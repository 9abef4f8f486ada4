package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/config"
)

const checkout = "../../.."

// pages returns the text of the README, the manual and the pages for contributors, by path.
func pages(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, pattern := range []string{"README.md", "docs/*.md", ".github/*.md"} {
		names, _ := filepath.Glob(filepath.Join(checkout, pattern))
		if len(names) == 0 {
			t.Fatalf("nothing matches %s", pattern)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			out[name] = string(text)
		}
	}
	return out
}

var (
	hclSample = regexp.MustCompile("(?s)```hcl\n(.*?)```")
	codeText  = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")
	pageLink  = regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]*))?\)`)
)

// Every link leads to a file and a heading, and the index lists every page of the manual.
func TestLinksOfManual(t *testing.T) {
	all := pages(t)
	for name, text := range all {
		for _, m := range pageLink.FindAllStringSubmatch(codeText.ReplaceAllString(text, ""), -1) {
			to := name
			if m[1] != "" {
				to = filepath.Join(filepath.Dir(name), m[1])
			}
			heading := regexp.MustCompile(`(?im)^#+ ` + strings.ReplaceAll(regexp.QuoteMeta(m[2]), "-", `\W+`) + `\W*$`)
			if _, err := os.Stat(to); err != nil || m[2] != "" && !heading.MatchString(all[to]) {
				t.Errorf("%s: the link %s leads nowhere", name, m[0][1:])
			}
		}
		index := filepath.Join(checkout, "docs", "README.md")
		if filepath.Dir(name) == filepath.Dir(index) && name != index && !strings.Contains(all[index], "("+filepath.Base(name)+")") {
			t.Errorf("%s isn't in the index", name)
		}
	}
}

// Every sample is HCL, and that of the README is a valid configuration.
func TestSamplesOfManual(t *testing.T) {
	all := pages(t)
	for name, text := range all {
		for _, m := range hclSample.FindAllStringSubmatch(text, -1) {
			if _, ds := config.Format([]byte(m[1]), name); ds.HasErrors() {
				t.Errorf("%v in\n%s", ds, m[1])
			}
		}
	}
	dir, sample := t.TempDir(), hclSample.FindStringSubmatch(all[filepath.Join(checkout, "README.md")])
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(sample[1]), 0o600); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if code := Main(t.Context(), World{Args: []string{"validate", dir}, Stdout: &out, Stderr: &out}); code != exitOK {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}
