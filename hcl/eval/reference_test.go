package eval

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
)

const languageFile = "../../docs/reference/language.md"

// TestHostReference keeps the end of docs/reference/language.md, after the last empty line,
// what the schemas of host and ssh say.
func TestHostReference(t *testing.T) {
	var b strings.Builder
	own, shared := providers.SchemaOf(&hostSpec{}), providers.SchemaOf(&sshSpec{})
	line := func(s *providers.Schema, n, where string) {
		a := s.Attrs[n]
		if a.Doc == "" {
			t.Errorf("%s is not explained", n)
		}
		if a.Required {
			where += ", required"
		}
		fmt.Fprintf(&b, "- `%s` (%s; %s): %s\n", n, a.Type, where, a.Doc)
	}
	for _, n := range own.Names() {
		if _, both := shared.Attrs[n]; !both {
			line(own, n, "host")
		}
	}
	for _, n := range shared.Names() {
		line(shared, n, "host, ssh")
	}
	got, err := os.ReadFile(languageFile)
	if err != nil {
		t.Fatal(err)
	}
	head := strings.LastIndex(string(got), "\n\n") + 2
	if *update {
		if err := os.WriteFile(languageFile, append(got[:head:head], b.String()...), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if string(got[head:]) != b.String() {
		t.Errorf("the end of docs/reference/language.md is not what the schemas say: go test ./hcl/eval -run HostReference -update")
	}
}
