package all

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planfile"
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
	t.Run("e6e87127", func(t *testing.T) { readsWhole(t, "e6e87127", 3, 21, 54) })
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
		if lost := missing("", decoded(t, text), decoded(t, l.Bytes())); lost != nil {
			t.Errorf("%s loses %v", name, lost)
		}
		if len(l.Owned) != owned || len(l.Members) != members || l.Last == nil {
			t.Errorf("%s: %d owned, %d members, last rollout %v", name, len(l.Owned), len(l.Members), l.Last)
		}
		for addr, e := range l.Owned {
			if e.Digest != "" && e.Digest != ledger.UnknownDigest {
				t.Errorf("%s: %s keeps the digest of its release", name, addr)
			}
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

func decoded(t *testing.T, text []byte) (v any) {
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// migrated matches the keys that a migration changes or drops.
var migrated = regexp.MustCompile(`/(owned|entry)(/.*)?/digest$|/entry/digest$|/last/(ended|step)$|/(since|late)$`)

// missing returns the paths of the stored values that a written ledger lacks.
func missing(path string, stored, written any) (lost []string) {
	fields, isObject := stored.(map[string]any)
	if !isObject {
		if !reflect.DeepEqual(stored, written) && !migrated.MatchString(path) && stored != "added_file" {
			return []string{path}
		}
		return nil
	}
	kept, _ := written.(map[string]any)
	for key, value := range fields {
		lost = append(lost, missing(path+"/"+key, value, kept[key])...)
	}
	return lost
}
