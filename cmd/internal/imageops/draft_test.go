package imageops

import (
	"strings"
	"testing"
)

func TestDraftKeepsTheTextOfProbes(t *testing.T) {
	d, ds := Shrinking{Original: "registry.example.com/team/web.app:1", Args: []string{"", `-e 'print("${a}")'`},
		Commands: []string{"ssh -V", "a | b"}, Ports: []int{80}}.Draft()
	if ds != nil {
		t.Fatal(ds)
	}
	const want = `image "webapp" {
  from = "scratch"
  take {
    from = "registry.example.com/team/web.app:1"
    with = ["config"]
  }

  test { port = 80 }
  test {}
  test { args = ["-e", "print(\"$${a}\")"] }
  test { command = ["ssh", "-V"] }
  test { command = "a | b" }
}
`
	if got := string(d.Text(nil)); got != want || !strings.HasPrefix(d.File, "webapp.") {
		t.Errorf("%s:\n%s", d.File, got)
	}
}
