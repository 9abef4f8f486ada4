package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/providers/all"
)

const checkout = "../../.."

// pages returns the text of the README, the manual and the pages for contributors, by path.
func pages(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md", ".github/*.md",
		"examples/*.md"} {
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

// Every link leads to a file and a heading, and an index lists every page of the manual.
func TestLinksOfManual(t *testing.T) {
	all, indexed := pages(t), map[string]bool{}
	for name, text := range all {
		for _, m := range pageLink.FindAllStringSubmatch(codeText.ReplaceAllString(text, ""), -1) {
			to := name
			if m[1] != "" {
				to = filepath.Join(filepath.Dir(name), m[1])
			}
			inManual := filepath.Dir(name) != checkout
			if filepath.Base(name) == "README.md" && (inManual || filepath.Base(to) == "README.md") {
				indexed[to] = true
			}
			heading := regexp.MustCompile(`(?im)^#+ ` + strings.ReplaceAll(regexp.QuoteMeta(m[2]), "-", `\W+`) + `\W*$`)
			if _, err := os.Stat(to); err != nil || m[2] != "" && !heading.MatchString(all[to]) {
				t.Errorf("%s: the link %s leads nowhere", name, m[0][1:])
			}
		}
	}
	for name := range all {
		if strings.HasPrefix(name, filepath.Join(checkout, "docs")) && !indexed[name] {
			t.Errorf("%s isn't in an index", name)
		}
	}
}

// Every sample is HCL. TestGuides and TestSnippetsOfReadme in acceptance/histories hold them to the examples.
func TestSamplesOfManual(t *testing.T) {
	for name, text := range pages(t) {
		for _, m := range hclSample.FindAllStringSubmatch(text, -1) {
			if _, ds := config.Format([]byte(m[1]), name); ds.HasErrors() {
				t.Errorf("%v in\n%s", ds, m[1])
			}
		}
	}
}

// Nothing is published under the name of the module, so no command can fetch it.
func TestManualFetchesNoModule(t *testing.T) {
	fetch := regexp.MustCompile(`github.com/clusterform/\S*@\S*`)
	for name, text := range pages(t) {
		if m := fetch.FindString(text); m != "" {
			t.Errorf("%s fetches %s: use a checkout or a release archive", name, m)
		}
	}
}

// The page of each block begins with an example of that block. The example is valid together with the
// hosts of the index and the examples of the blocks that it refers to.
func TestExamplesOfBlocks(t *testing.T) {
	manual := pages(t)
	exampleOf := func(page string) string {
		m := hclSample.FindStringSubmatch(manual[filepath.Join(checkout, "docs/reference/blocks", page+".md")])
		if m == nil {
			return ""
		}
		return m[1]
	}
	reference := regexp.MustCompile(`= \[?(\w+)\.\w`)
	for _, p := range all.Providers() {
		for _, b := range p.Blocks {
			t.Run(b.Type, func(t *testing.T) {
				text := exampleOf(b.Type)
				if !declares(text, b.Type) {
					t.Fatalf("docs/reference/blocks/%s.md has no example of its block", b.Type)
				}
				for before := ""; before != text; {
					before = text
					for _, m := range reference.FindAllStringSubmatch(text, -1) {
						if !declares(text, m[1]) {
							text += exampleOf(m[1])
						}
					}
				}
				mustValidate(t, exampleOf("README")+text)
			})
		}
	}
}

func declares(text, blockType string) bool { return strings.Contains("\n"+text, "\n"+blockType+` "`) }

func mustValidate(t *testing.T, text string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if code := Main(t.Context(), World{Args: []string{"validate", dir}, Stdout: &out, Stderr: &out}); code != exitOK {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}
