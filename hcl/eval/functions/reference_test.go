package functions

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/reference/functions.md")

const referenceFile = "../../../docs/reference/functions.md"

// TestReference keeps docs/reference/functions.md what the documented table says.
func TestReference(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Functions\n\nWritten from the function table by a test (`go test ./hcl/eval/functions -update`); every example is run by another.\n" +
		"There is no function whose result differs from run to run: the same input gives the same plan.\n")
	group := ""
	for _, d := range Docs() {
		if d.Group != group {
			group = d.Group
			fmt.Fprintf(&b, "\n## %s%s\n\n", strings.ToUpper(group[:1]), group[1:])
		}
		fmt.Fprintf(&b, "- `%s`: %s `%s` is `%s`\n", d.Name, d.Text, d.Example, d.Result)
	}
	if *update {
		if err := os.WriteFile(referenceFile, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	got, err := os.ReadFile(referenceFile)
	if err != nil || string(got) != b.String() {
		t.Errorf("docs/reference/functions.md is not what the table says (%v): go test ./hcl/eval/functions -update", err)
	}
}
