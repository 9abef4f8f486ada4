package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// catalog is a platform on which every name is that of one app.
type catalog struct{ knownApp }

func (catalog) Reach() ([]string, string) { return []string{"m1"}, "" }
func (catalog) Queries() []plan.Query     { return nil }
func (c catalog) Named(string) Workload   { return c }

func TestNewAppHasANamesake(t *testing.T) {
	const stays = "leaves behind the app db on old.main"
	old := Kind{Runs: Apps, Block: "old", Of: func(handle any) Platform { return handle.(Platform) }}
	for _, c := range []struct {
		instances int
		hasBlock  bool
		want      string
	}{{1, true, stays + " in-use"}, {1, false, stays}, {0, true, ""}} {
		platform := catalog{knownApp{state: State{Exists: true, Instances: c.instances}}}
		d := &Declaration{Kinds: Kinds{old}}
		d.In.World = &providers.World{Handles: map[string]any{"old.main": platform}}
		if c.hasBlock {
			d.In.Body.Block("old", providers.Body{})
		}
		if got := summary(namesakes{managed{kind: Apps, Written: d}}.Effects(&plan.Inquiry{}, "")); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
