package imageops

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images/buildkit"
)

func TestDraftKeepsTheTextOfProbes(t *testing.T) {
	d, ds := Shrinking{Original: "registry.example.com/team/web.app:1", Args: []string{"", `-e 'print("${a}")'`},
		Commands: []string{"ssh -V", "a | b"}, Ports: []int{80}}.Draft()
	if ds != nil {
		t.Fatal(ds)
	}
	const want = `image "webapp" {
  shrink {
    from = "registry.example.com/team/web.app:1"
    without = [
      "documentation", "caches", "headers", "static-libraries", "build-tools",
      "package-manager", "unneeded-packages", "credentials",
    ]
  }

  test { port = 80 }
  test {}
  test { args = ["-e", "print(\"$${a}\")"] }
  test { command = ["ssh", "-V"] }
  test { command = "a | b" }
}
`
	if got := string(d.Text(&buildkit.Survey{})); got != want || !strings.HasPrefix(d.File, "webapp.") {
		t.Errorf("%s:\n%s", d.File, got)
	}
}
