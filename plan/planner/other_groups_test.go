package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
)

// twoQuorums declares the quorums "zk" and "masters" on three hosts. The masters need all of zk,
// and prefer the reverse order. A runtime on each host takes down both of its members.
func twoQuorums(runtime, failing string) *Desired {
	var rs []*Resource
	for _, l := range []string{"a", "b", "c"} {
		shared := NewThing(l, "runtime", "")
		shared.Spec = Thing{Name: "runtime", Value: runtime, Risk: Restart}
		shared.Group, shared.OtherGroups = "zk", []string{"masters"}
		rs = append(rs, shared)
		for _, g := range []string{"zk", "masters"} {
			service, gate := NewThing(l, g, "on"), NewThing(l, g+"_gate", "")
			gate.Spec, gate.Gate = Thing{Name: g, Gate: true, Fail: failing == g+"@"+l}, true
			service.Group, gate.Group, gate.Triggers = g, g, []string{service.Key()}
			if g == "zk" {
				gate.Triggers, gate.In = append(gate.Triggers, shared.Key()), []string{"all of zk"}
			} else {
				service.Needs = []string{"all of zk"}
			}
			rs = append(rs, service, gate)
		}
	}
	d := Declare(rs...)
	backward := func(ms []Member) [][]string {
		batches := OneByOne(ms)
		slices.Reverse(batches)
		return batches
	}
	for g, order := range map[string]func([]Member) [][]string{"zk": OneByOne, "masters": backward} {
		d.Groups = append(d.Groups, &Group{Name: g, Size: 3, What: "quorum", Decide: FixedRule(2, order),
			Health: ServesIf(func(f Facts) bool { return f[g] == "on" && f["runtime"] != nil })})
	}
	slices.SortFunc(d.Groups, func(a, b *Group) int { return strings.Compare(b.Name, a.Name) })
	return d
}

func servingQuorums() *FakeWorld {
	w := NewWorld("a", "b", "c")
	for _, l := range w.Lanes {
		l.Values["runtime"], l.Values["zk"], l.Values["masters"] = "1", "on", "on"
	}
	return w
}

func TestChangeInTwoQuorumsPassesTheGatesOfBoth(t *testing.T) {
	w := servingQuorums()
	p := MustMake(t, twoQuorums("2", ""), w, Options{})
	var down []string
	for _, step := range p.Timeline {
		for _, g := range step.Groups {
			down = append(down, fmt.Sprint(g.Group, g.Down, g.Serving))
		}
	}
	want := "zk[a] 2, masters[a] 2, zk[b] 2, masters[b] 2, zk[c] 2, masters[c] 2"
	if got := strings.Join(down, ", "); got != want {
		t.Errorf("timeline: %s", got)
	}
	MustWalk(t, p, w)

	w = servingQuorums()
	p = MustMake(t, twoQuorums("2", "masters@a"), w, Options{})
	if _, ds := apply.Walk(t.Context(), p, w, apply.Options{}); !ds.HasErrors() || w.Lanes["b"].Values["runtime"] != "1" {
		t.Errorf("the rollout went on after the master on a failed its gate: %v", w.Log)
	}
}

func TestChangeInTwoQuorumsNeedsRoomInBoth(t *testing.T) {
	w, d := servingQuorums(), twoQuorums("2", "")
	d.Groups[1].Health = ServesIf(func(f Facts) bool { return f["masters"] == "on" })
	w.Lanes["c"].Values["masters"] = "broken"
	_, ds := planner.Make(t.Context(), d, w, Options{Limit: []string{"a"}})
	if !strings.Contains(ds.Error(), "masters: in step 1 a would be down") {
		t.Errorf("the second of three masters may go down: %v", ds)
	}
}

// The test of a member that returns needs to know what its group serves.
func TestSharedFactsAreReadForAReturn(t *testing.T) {
	w := NewWorld("a", "b")
	back, tasks := NewThing("a", "back", "in"), NewThing("b", "tasks", "")
	back.Group, back.Gate, back.Return = "agents", true, true
	w.Lanes["a"].Values["back"] = "out"
	d := Declare(back, NewThing("b", "other", "1"))
	d.Groups = []*Group{{Name: "agents", Size: 1, Shared: []*Resource{tasks}, Decide: FixedRule(0, OneByOne)}}
	p := MustMake(t, d, w, Options{})
	if _, read := p.Read.Facts["b"][tasks.Spec.Queries()[0].Key()]; !read {
		t.Errorf("got the facts %v", p.Read.Facts)
	}
}

func TestMemberReturnsBeforeItsPeersChange(t *testing.T) {
	w := NewWorld("a", "b")
	engine, setting, back := NewThing("a", "engine", "2"), NewThing("a", "setting", "2"), NewThing("b", "back", "in")
	engine.Group, engine.Needs = "agents", []string{setting.Key()}
	back.Group, back.Gate, back.Return, back.Needs = "agents", true, true, []string{engine.Key()}
	d := Declare(setting, engine, back)
	d.Groups = []*Group{{Name: "agents", Size: 2,
		Decide: FixedRule(0, func([]Member) [][]string { return [][]string{{"b"}, {"a"}} })}}
	MustWalk(t, MustMake(t, d, w, Options{}), w)
	if want := []string{"a:setting=2", "b:back=in", "a:engine=2"}; !slices.Equal(w.Log, want) {
		t.Errorf("got %v", w.Log)
	}
}
