package rollout

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/graph"
)

// trio returns three serving members, each with a restart and a gate, of which two must serve.
func trio(batches string) (*graph.Graph, []Item, *Group) {
	order := graph.New(6)
	g := &Group{Name: "masters", Need: 2, Size: 3, What: "quorum"}
	var items []Item
	for i, lane := range []string{"a", "b", "c"} {
		items = append(items, Item{Lane: lane, Groups: []string{g.Name}, Todo: true, Disturbs: true},
			Item{Lane: lane, Groups: []string{g.Name}, Todo: true, Gate: true})
		order.Edge(2*i, 2*i+1)
		g.Add(&Member{Lane: lane, Serving: true, Disruptive: true, Items: []int{2 * i, 2*i + 1}})
	}
	for b := range strings.SplitSeq(batches, ",") {
		g.Batches = append(g.Batches, strings.Fields(b))
	}
	g.Tie(order, items, func(string) int { return order.Add() })
	return order, items, g
}

func TestSimulate(t *testing.T) {
	for _, x := range []struct{ batches, steps, refused string }{
		{"a,b,c", "a down 2 serve; b down 2 serve; c down 2 serve; ", ""},
		{"a,b c", "a down 2 serve; b c down 1 serve; ", "in step 2 b, c would be down at the same time, which leaves 1 of 3 serving, and quorum needs 2"},
	} {
		order, items, g := trio(x.batches)
		steps, starts, ds := Simulate(order, items, []*Group{g})
		got := ""
		for _, s := range steps {
			got += fmt.Sprintf("%s down %d serve; ", strings.Join(s.Groups[0].Down, " "), s.Groups[0].Serving)
		}
		if got != x.steps || len(starts) != 1 || len(starts[0].Serving) != 3 {
			t.Errorf("%s: %s%v", x.batches, got, starts)
		}
		if text := fmt.Sprint(ds); ds.HasErrors() != (x.refused != "") || !strings.Contains(text, x.refused) {
			t.Errorf("%s: refused: %s", x.batches, text)
		}
	}
}

// A member serves again when its work is done, also when something is removed from it last.
func TestRemovalComesLast(t *testing.T) {
	order, g := graph.New(6), &Group{Name: "masters", Need: 1, Size: 2, What: "quorum", Batches: [][]string{{"a"}, {"b"}}}
	var items []Item
	for i, lane := range []string{"a", "b"} {
		items = append(items, Item{Lane: lane, Groups: []string{g.Name}, Todo: true, Disturbs: true},
			Item{Lane: lane, Groups: []string{g.Name}, Todo: true, Gate: true},
			Item{Lane: lane, Groups: []string{g.Name}, Todo: true, Removal: true})
		order.Edge(3*i, 3*i+1)
		order.Edge(3*i+1, 3*i+2)
		g.Add(&Member{Lane: lane, Serving: true, Disruptive: true, Items: []int{3 * i, 3*i + 1, 3*i + 2}})
	}
	g.Tie(order, items, func(string) int { return order.Add() })
	if steps, _, ds := Simulate(order, items, []*Group{g}); ds.HasErrors() {
		t.Errorf("%+v: %v", steps, ds)
	}
}

// The first failure stops the rollout, unless the budget allows it.
func TestFailure(t *testing.T) {
	for budget, want := range map[int]string{-1: "a", 1: "a b c"} {
		order, items, g := trio("a,b,c")
		g.Need = 1
		if budget >= 0 {
			g.Budget = &budget
		}
		s := NewSchedule(order, items, []*Group{g})
		var begun []string
		for len(s.Ready()) > 0 {
			var b *Batch
			for _, lane := range s.Ready() {
				if b = s.Next(lane); b != nil {
					break
				}
			}
			if b == nil {
				break
			}
			begun = append(begun, b.Lane)
			for _, n := range b.Nodes {
				if s.Todo(n) {
					s.Finish(n, b.Lane != "a")
				}
			}
			s.Busy[b.Lane] = false
		}
		if got := strings.Join(begun, " "); got != want {
			t.Errorf("with a budget of %d: %s", budget, got)
		}
	}
}
