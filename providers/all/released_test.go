package all

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// Ledgers and saved plans that the releases wrote on hosts of a cluster are read
// whole: nothing of them is lost when they are written again, and all that they own can
// be removed.
func TestStoredDataOfReleases(t *testing.T) {
	t.Run("fbaaa79", func(t *testing.T) { readsWhole(t, "fbaaa79", 6, 10, 16) })
	t.Run("e5a773d5", func(t *testing.T) { readsWhole(t, "e5a773d5", 3, 10, 24) })
	t.Run("a40d71ae", func(t *testing.T) { readsWhole(t, "a40d71ae", 3, 18, 25) })
	t.Run("c452f354", func(t *testing.T) { readsWhole(t, "c452f354", 3, 18, 49) })
	t.Run("d9cf4485", func(t *testing.T) { readsWhole(t, "d9cf4485", 3, 19, 49) })
	t.Run("4193f4ea", func(t *testing.T) { readsWhole(t, "4193f4ea", 3, 19, 49) })
}

// readsWhole checks the data of a release. Its ledgers list so many members, and own so many things.
func readsWhole(t *testing.T, release string, members, ofAgent, ofMaster int) {
	dir := filepath.Join("testdata/released", release)
	removers := map[string]func(plan.Orphan) plan.Spec{}
	for _, p := range Providers() {
		maps.Copy(removers, p.Orphans)
	}
	for name, owned := range map[string]int{"ledger-agent.json": ofAgent, "ledger-master.json": ofMaster} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		l, err := ledger.Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if string(l.Bytes()) != string(text) {
			t.Errorf("%s is written as\n%s", name, l.Bytes())
		}
		if len(l.Owned) != owned || len(l.Members) != members || l.Last == nil {
			t.Errorf("%s: %d owned, %d members, last rollout %v", name, len(l.Owned), len(l.Members), l.Last)
		}
		for addr, e := range l.Owned {
			// A command is only forgotten.
			if f := removers[e.Kind]; e.Kind != "command" && (f == nil || f(plan.Orphan{Claim: e.Claim}) == nil) {
				t.Errorf("%s: nothing removes %s, a %s", name, addr, e.Kind)
			}
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, "saved.plan"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := planfile.Load(text)
	if err != nil {
		t.Fatal(err)
	}
	var stored struct{ Items []json.RawMessage }
	if err := json.Unmarshal(text, &stored); err != nil {
		t.Fatal(err)
	}
	if prints := s.Fingerprints(); len(s.Items) != len(stored.Items) || len(prints.Items) == 0 || prints.Config == "" {
		t.Errorf("%d items, %+v", len(s.Items), prints)
	}
}

// Services have the digests that a release stored. Otherwise drift would take one that stopped for
// a change of the configuration, and not report it.
func TestDigestsOfReleasedServices(t *testing.T) {
	text, err := os.ReadFile("testdata/released/e5a773d5/ledger-master.json")
	if err != nil {
		t.Fatal(err)
	}
	l, err := ledger.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	res, ds := conformance.Evaluate(t, t.TempDir(), Providers(), map[string]string{"m1": "10.0.0.11"}, `
zookeeper "main" { hosts = host.m1 }
marathon "main" {
  hosts     = host.m1
  version   = "1.10.26"
  master    = "10.0.0.11:5050"
  zookeeper = zookeeper.main
}`)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	same := 0
	for _, r := range res.Desired.Resources {
		if r.Spec.Claim().Kind == "service" && l.Digest(r.Spec) == l.Owned[string(r.Addr)].Digest {
			same++
		}
	}
	if same != 2 {
		t.Errorf("%d of 2 services have the stored digest", same)
	}
}
