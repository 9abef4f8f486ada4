package planfile

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
)

// drainsAgent is a plan that restarts the agent on a1, and moves two tasks for that.
func drainsAgent() *Outline {
	a1 := []string{"a1"}
	return &Outline{Format: Format, Name: "prod", ConfigDigest: "d", Lanes: []string{"a1", "a2"},
		Items: []OutlineItem{{Addr: "agent", Lane: "a1", Group: "agents", Action: plan.Update, Digest: "d",
			Risk: plan.Risk{Level: plan.Drains, Tasks: 2}}},
		Groups: []rollout.Start{{Group: "agents", Members: []string{"a1", "a2"}, Serving: []string{"a1", "a2"}}},
		Timeline: []rollout.Step{{N: 1, Lanes: a1,
			Groups: []rollout.GroupStep{{Group: "agents", Working: a1, Down: a1, Drains: 2}}}}}
}

func TestContradictoryPlansAreRefused(t *testing.T) {
	for want, edit := range map[string]func(*Outline){
		"":                                func(*Outline) {},
		"works on a1, where nothing":      func(o *Outline) { o.Items = []OutlineItem{} },
		"its rollout has no step on that": func(o *Outline) { o.Timeline = nil },
		"takes a1 down, where nothing":    func(o *Outline) { o.Items[0].Risk = plan.Risk{Level: plan.Reload} },
		"takes a2 down, where nothing":    func(o *Outline) { o.Timeline[0].Groups[0].Down = []string{"a2"} },
		"has a2 in agents, but not":       func(o *Outline) { o.Timeline[0].Groups[0].Working = []string{"a2"} },
		"moves or kills more tasks":       func(o *Outline) { o.Items[0].Risk.Tasks = 1 },
		"its overview lacks the change":   func(o *Outline) { o.Overview = &Overview{} },
		"its overview has a change": func(o *Outline) {
			o.Overview = &Overview{Blocks: []Block{{Lines: []Line{{Items: []int{0, len(o.Items)}}}}}}
		},
		"kills more tasks":           func(o *Outline) { o.Timeline[0].Groups[0].Kills = 3 },
		"its host isn't among":       func(o *Outline) { o.Lanes = []string{"a2"} },
		"no step of agents works on": func(o *Outline) { o.Timeline[0].Groups = nil },
		"no step takes a1 down":      func(o *Outline) { o.Timeline[0].Groups[0].Down = nil },
	} {
		o := drainsAgent()
		edit(o)
		text, err := o.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if _, err = Load(text); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
