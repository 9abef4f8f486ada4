//go:build acceptance

package images

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// TestImagesFirst builds images whose digests others use in a pass of their own, with and
// without a saved plan. What is left of the plan is then carried out as it was shown.
func TestImagesFirst(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	files := map[string]string{"main.cf.hcl": `
variable "text" { default = "first" }
image "a" {
  from   = "scratch"
  labels = { text = var.text }
  output "oci" { path = "a" }
}
image "b" {
  from   = "scratch"
  labels = { a = image.a.digest }
  output "oci" { path = "b" }
}
image "c" {
  from   = "scratch"
  labels = { b = image.b.digest }
  output "oci" { path = "c" }
}
output "b" { value = image.b.digest }
`}
	d := at(t, files)
	r := must(t, d, 0, "apply", "-auto-approve")
	want(t, r.Stdout, "Apply complete: 1 added.*Outputs", digestOf(t, filepath.Join(d.Path, "b")))
	if strings.Contains(r.Stdout, "differs from the one shown before") || strings.Count(r.Stdout, "\nPlan: ") != 1 {
		t.Errorf("the plan must be shown once:\n%s", r.Stdout)
	}
	if strings.Count(r.Stdout, "Apply complete") != 1 || !strings.Contains(r.Stdout, "Pass complete") {
		t.Errorf("only the last pass may say that the apply is complete:\n%s", r.Stdout)
	}
	want(t, must(t, d, 0, "apply", "-auto-approve").Stdout, "Nothing to do")

	d = at(t, files)
	must(t, d, 0, "plan", "-out=first.plan")
	must(t, d, 0, "plan", "-out=second.plan", "-var", "text=second")
	must(t, d, 0, "apply", "first.plan")
	want(t, must(t, d, 6, "apply", "second.plan").Stderr, "Plan is stale")
	want(t, must(t, d, 0, "image", "build", "-var", "text=second").Stdout, "image.c")
	want(t, must(t, d, 0, "plan", "-var", "text=second").Stdout, "Nothing to do")
}
