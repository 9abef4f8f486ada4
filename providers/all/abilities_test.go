package all_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/providertest/apptest"
)

const otherPlatforms = `
package_source "metronome" {
  archive {
    url    = "https://mirror.example.com/metronome-0.6.48.tgz"
    sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
    prefix = "/opt/metronome"
  }
}
metronome "main" {
  source    = package_source.metronome
  hosts     = host.m1
  version   = "0.6.48"
  master    = "10.0.0.11:5050"
  zookeeper = zookeeper.main
}
chronos "main" {
  url = "http://10.0.0.11:4400/v1/scheduler"
  via = host.m1
}
job "chronos" {
  platform = chronos.main
  chronos { json = jsonencode({ name = "a", command = "run", schedule = "R/2020-01-01T00:00:00Z/P1D" }) }
}
`

// TestAbilities holds each platform to its excuses, and keeps their table in the manual.
func TestAbilities(t *testing.T) {
	const page, begin, end = "../../docs/internals/extending.md", "<!-- abilities -->\n", "<!-- end -->\n"
	blocks := otherPlatforms
	for _, words := range []string{"app marathon", "app swarm", "app kubernetes", "job metronome", "job kubernetes"} {
		kind, platform, _ := strings.Cut(words, " ")
		blocks += fmt.Sprintf("%s \"%[1]s-%s\" {\nplatform = %[2]s.main\n", kind, platform) +
			"command = \"run\"\ncpus = 1\nmemory = \"32MB\"\n}\n"
	}
	table, faults := apptest.Abilities(mustEvaluate(t, blocks))
	for _, fault := range faults {
		t.Error(fault)
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(string(text), begin)
	_, tail, _ := strings.Cut(rest, end)
	switch want := head + begin + "\n" + table + "\n" + end + tail; {
	case want == string(text):
	case flag.Lookup("update").Value.String() != "true":
		t.Errorf("%s is out of date. Run: go test ./providers/all -run TestAbilities -update", page)
	default:
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
