package mesos_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos"
)

// startCase is one row of testdata/startup.json or refusals.json.
type startCase struct {
	Name    string   `json:"name"`
	Of      string   `json:"of"`
	Flags   string   `json:"flags"`
	Exit    int      `json:"exit"`
	Says    string   `json:"says"`
	Version string   `json:"version"`
	ZK      *string  `json:"zk"` // nil for a good one, "" for none
	Cluster []string `json:"cluster"`
	Masters []string `json:"masters"`
	Agents  []string `json:"agents"`
	Want    string   `json:"want"`
	Warning bool     `json:"warning"` // there is no error
	Facts   string   `json:"facts"`
	LeftOut string   `json:"left_out"`
}

// config is the declaration of a cluster of one master and one agent, with the
// lines of the case in their places.
func (c startCase) config() string {
	var b strings.Builder
	zk := "zk://10.0.0.9:2181/mesos"
	if c.ZK != nil {
		zk = *c.ZK
	}
	version := c.Version
	if version == "" {
		version = "1.11.0"
	}
	lines := func(indent string, list []string) {
		for _, l := range list {
			b.WriteString(indent + l + "\n")
		}
	}
	b.WriteString("host \"m1\" {\n  address = \"10.0.0.11\"\n}\nhost \"a1\" {\n  address = \"10.0.0.21\"\n}\nmesos \"prod\" {\n")
	fmt.Fprintf(&b, "  version = %q\n", version)
	if zk != "" {
		fmt.Fprintf(&b, "  zk = %q\n", zk)
	}
	lines("  ", c.Cluster)
	b.WriteString("  masters {\n    hosts = host.m1\n")
	lines("    ", c.Masters)
	b.WriteString("  }\n  agents \"default\" {\n    hosts = host.a1\n")
	lines("    ", c.Agents)
	b.WriteString("  }\n}\n")
	return b.String()
}

func load(t *testing.T, text string) (*eval.Result, diag.List) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return eval.Load(eval.Options{Dir: dir, Providers: []providers.Provider{mesos.Provider()}})
}

// TestRefusedAtStart: a configuration that a real Mesos refused at startup, or refuses by its
// source, is rejected before anything is touched, and the message points at the attribute.
func TestRefusedAtStart(t *testing.T) {
	for _, name := range []string{"startup.json", "refusals.json"} {
		t.Run(name, func(t *testing.T) { refusedAtStart(t, name) })
	}
}

func refusedAtStart(t *testing.T, name string) {
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Cases []startCase `json:"cases"`
	}
	if err := json.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	for _, c := range file.Cases {
		t.Run(strings.ReplaceAll(c.Name, " ", "-"), func(t *testing.T) {
			if c.LeftOut != "" || c.Facts != "" {
				if c.LeftOut != "" && c.Facts != "" || c.Want != "" {
					t.Fatal("a case is checked here, by a plan or not at all")
				}
				return
			}
			text := c.config()
			_, ds := load(t, text)
			if c.Want == "" {
				if len(ds.WithoutStanding()) > 0 {
					t.Fatalf("a real one starts with this, and here it is refused: %v", ds)
				}
				return
			}
			if c.Warning && ds.HasErrors() {
				t.Fatalf("a real one works with this, and here it is refused: %v", ds)
			}
			want := strings.SplitN(c.Want, ": ", 3)
			lines := strings.Split(text, "\n")
			for _, d := range ds {
				line := ""
				if n := d.Subject.Start.Line; n > 0 && n <= len(lines) {
					line = lines[n-1]
				}
				if d.Summary != want[1] || !strings.Contains(d.Detail, want[2]) || !strings.Contains(line, want[0]) {
					continue
				}
				if c.Exit != 0 && d.Severity != diag.Error {
					t.Errorf("a real one ends with status %d, and this is a mere %s: %v", c.Exit, d.Severity, d)
				}
				return
			}
			t.Errorf("nothing says %q about a line with %q (a real one: %q):\n%v", want[1]+": "+want[2], want[0], c.Says, ds)
		})
	}
}
