package mesos

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/mesos/release"
)

var update = flag.Bool("update", false, "write docs/reference/mesos.md")

const referenceFile = "../../docs/reference/mesos.md"

// TestReference checks that docs/reference/mesos.md matches the version tables.
func TestReference(t *testing.T) {
	var b strings.Builder
	b.WriteString("# Mesos by version\n\nWritten from the tables that configurations are checked with (`go test ./providers/mesos -run Reference -update`).\n\n" +
		"## Actions of `acl` blocks\n\nAn action needs an object: a list, `\"ANY\"` or `\"NONE\"`. Those marked with * accept only `\"ANY\"` or `\"NONE\"`.\n\n| action | object | Mesos | decided by |\n|---|---|---|---|\n")
	span := func(since, until release.Feature) string {
		switch {
		case since == "" && until == "":
			return "all"
		case until == "":
			return "from " + string(since)
		case since == "":
			return "before " + string(until)
		}
		return fmt.Sprintf("from %s, before %s", since, until)
	}
	for _, a := range release.Access().Actions {
		mark, by, when := "", "masters", span(a.Since, a.RemovedIn)
		if a.Whole {
			mark = " *"
		}
		if a.Agents {
			by = "masters, agents"
		}
		if a.Instead != "" {
			when += "; use `" + a.Instead + "`"
		}
		fmt.Fprintf(&b, "| `%s` | `%s`%s | %s | %s |\n", a.Name, a.Object, mark, when, by)
	}
	b.WriteString("\n## Isolators of agents\n\n| isolator | Mesos | needs |\n|---|---|---|\n")
	for _, i := range release.Isolation().Isolators {
		when := span(i.Since, "")
		if i.Instead != "" {
			when += "; use `" + strings.ReplaceAll(i.Instead, ",", "`, `") + "`"
		}
		var needs []string
		add := func(format, v string) {
			if v != "" {
				needs = append(needs, fmt.Sprintf(format, v))
			}
		}
		add("launcher `%s`", i.Launcher)
		add("Linux %s", i.Kernel)
		add("a build with `%s`", i.Build)
		for _, f := range i.Flags {
			add("flag `%s`", f)
		}
		add("%s", i.Note)
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", i.Name, when, strings.Join(needs, "; "))
	}
	if *update {
		if err := os.WriteFile(referenceFile, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got, _ := os.ReadFile(referenceFile); string(got) != b.String() {
		t.Errorf("docs/reference/mesos.md is not what the tables say: go test ./providers/mesos -run Reference -update")
	}
}
