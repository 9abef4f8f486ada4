package modules_test

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/modules"
	"github.com/clusterform/clusterform/providers/all"
)

var update = flag.Bool("update", false, "write docs/reference/modules.md")

const referenceFile = "../docs/reference/modules.md"

// links corrects the links in the modules' comments. Saved plans have a digest of these files, so
// editing a comment would make them stale.
var links = strings.NewReplacer("](swarm.md", "](../platforms/swarm.md", "](tutorials/", "](../tutorials/")

// TestReference keeps docs/reference/modules.md what the shipped modules declare.
func TestReference(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Modules shipped with clusterform\n\nWritten from the modules by a test (`go test ./modules -update`). Use one with `source = \"clusterform://NAME\"`.\n")
	kinds := config.Kinds{}
	kinds.AddProviders(all.Providers())
	for _, name := range modules.Names() {
		dir, err := fs.Sub(modules.FS, name)
		if err != nil {
			t.Fatal(err)
		}
		m, ds := config.Load(config.Source{FS: dir, Dir: name}, kinds)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n", name, links.Replace(about(string(m.Sources["main.cf.hcl"]))))
		for _, v := range m.Variables {
			if v.Description == "" {
				t.Errorf("%s: the variable %s is not explained", name, v.Name)
			}
			need := ", required"
			if v.Default != nil {
				need = ""
				if value, ds := v.Default.Expr.Value(&hcl.EvalContext{}); !ds.HasErrors() && !value.IsNull() && value.Type().IsPrimitiveType() && value != cty.StringVal("") {
					need = "; default " + strings.TrimSpace(string(v.Default.Expr.Range().SliceBytes(m.Sources[v.Default.Expr.Range().Filename])))
				}
			}
			fmt.Fprintf(&b, "- `%s`%s: %s\n", v.Name, need, v.Description)
		}
		for i, o := range m.Outputs {
			if i == 0 {
				b.WriteString("\nOutputs:\n\n")
			}
			fmt.Fprintf(&b, "- `%s`: %s\n", o.Name, o.Description)
		}
	}
	if *update {
		if err := os.WriteFile(referenceFile, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got, _ := os.ReadFile(referenceFile); string(got) != b.String() {
		t.Errorf("docs/reference/modules.md is not what the modules say: go test ./modules -update")
	}
}

// about is the comment that the main file of a module begins with.
func about(source string) string {
	var words []string
	for line := range strings.Lines(source) {
		text, ok := strings.CutPrefix(line, "#")
		if !ok {
			break
		}
		words = append(words, strings.TrimSpace(text))
	}
	return strings.Join(words, " ")
}
