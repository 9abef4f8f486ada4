package apps

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

// The apps of an old Marathon are adopted without a difference. They can be scaled, but not changed.
func TestAppsOfOldMarathons(t *testing.T) {
	text, err := os.ReadFile("testdata/old_answers.json")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Cases []struct {
			Version, Block string
			App            object
		}
	}
	if err := json.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	for _, c := range file.Cases {
		h, facts := handle(c.Version), listed(running(c.App))
		defs := declarable(providers.NewSurvey(&providers.World{}, nil), &providers.Found{}, h, facts)
		if len(defs) != 1 || len(unknownFields(defs[0])) > 0 {
			t.Fatalf("%s: %v", c.App["id"], defs)
		}
		b := blockOf(Platform{Handle: h}, defs[0], "marathon.main", map[string]bool{}).Body
		if got := outline(b); got != c.Block {
			t.Errorf("%s: the block is %s", c.App["id"], got)
		}
		b.SetText("name", c.App["id"].(string), "")
		diff := func() plan.Change {
			r, ds := declare(t, c.Version, b)
			if ds.HasErrors() {
				t.Fatal(c.App["id"], ds)
			}
			return r.Spec.Diff(plan.Input{Facts: facts})
		}
		if change := diff(); change.Action != plan.None || change.Refusal != nil {
			t.Errorf("%s: %+v %s", c.App["id"], change.Deltas, change.Problem())
		}
		b.Set("instances", cty.NumberIntVal(5), "")
		if change := diff(); change.Action != plan.Update || change.Refusal != nil {
			t.Errorf("%s, scaled: %+v %s", c.App["id"], change.Deltas, change.Problem())
		}
		b.SetText("command", "other", "")
		if problem := diff().Problem(); !strings.Contains(problem, "only from Marathon 1.5") {
			t.Errorf("%s, changed: %q", c.App["id"], problem)
		}
	}
}

// No way back sends a definition that an old Marathon would misread.
func TestOldMarathonGetsNoDefinition(t *testing.T) {
	r, _ := declare(t, "1.4.13", fromJSON(`{"id":"/a","cmd":"xx"}`))
	call := appOf(r).Apply(app.GoBack, app.State{Exists: true, Replaces: true})[0].(steps.Call)
	if m := call.Next(plan.Facts{}, steps.Turn{}); m.Fail == "" {
		t.Errorf("%+v", m)
	}
}
