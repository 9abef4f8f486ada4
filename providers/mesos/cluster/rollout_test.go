package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/attrtest"
	"github.com/clusterform/clusterform/providers/rolling"
)

// shares are all forms of a batch size, each with the number that it is of n.
var shares = []struct {
	text string
	of   func(n int) int
}{
	{"1", func(int) int { return 1 }},
	{"2", func(n int) int { return min(2, n) }},
	{"7", func(n int) int { return min(7, n) }},
	{"60", func(n int) int { return n }},
	{"1%", func(int) int { return 1 }},
	{"10%", func(n int) int { return max(1, n/10) }},
	{"30%", func(n int) int { return max(1, n*3/10) }},
	{"33%", func(n int) int { return max(1, n*33/100) }},
	{"50%", func(n int) int { return max(1, n/2) }},
	{"99%", func(n int) int { return max(1, n*99/100) }},
	{"100%", func(n int) int { return n }},
}

func TestRolloutBlock(t *testing.T) {
	racks := map[string]string{"a1": "r1", "a2": "r2"}
	c := &Cluster{Groups: []*Group{{}}}
	in := &providers.Instance{World: &providers.World{Hosts: map[string]*providers.Host{}}}
	for name, rack := range racks {
		h := &providers.Host{Name: name, Labels: map[string]string{"rack": rack}}
		in.World.Hosts[name] = h
		c.Groups[0].Nodes = append(c.Groups[0].Nodes, Node{Host: h})
	}
	in.World.Hosts["a2"].Labels["zone"] = "z"
	list := func(l ...string) rolloutBlock { return rolloutBlock{Batches: attrtest.Of(2, providers.StringList(l))} }
	most := func(text string) rolloutBlock { return rolloutBlock{MaxUnavailable: attrtest.Of(2, text)} }
	for _, c2 := range []struct {
		b   rolloutBlock
		bad string
	}{
		{most("10%"), ""},
		{most("1"), ""},
		{most("100%"), ""},
		{most("0"), "No agent may change"},
		{most("0%"), "No agent may change"},
		{most("101%"), "Not a number of agents"},
		{most("-1"), "Not a number of agents"},
		{most("some"), "Not a number of agents"},
		{list("1", "30%", "100%"), ""},
		{list("1", "0"), "No agent may change"},
		{list("1", "many"), "Not a number of agents"},
		{list(), "No batches"},
		{rolloutBlock{MaxFailures: attrtest.Of(2, 0)}, ""},
		{rolloutBlock{MaxFailures: attrtest.Of(2, -1)}, "Not a number of agents"},
		{rolloutBlock{Canary: attrtest.Of(2, -1)}, "Not a number of agents"},
		{rolloutBlock{Pause: attrtest.Of(2, providers.Duration{Duration: -time.Second})}, "Invalid duration"},
		{rolloutBlock{DrainTimeout: attrtest.Of(2, providers.Duration{})}, "Invalid duration"},
		{rolloutBlock{Tasks: attrtest.Of(2, map[string]string{"/web": "2", "batch": "100%"})}, ""},
		{rolloutBlock{Tasks: attrtest.Of(2, map[string]string{"/web": "0"})}, "Invalid number of tasks"},
		{rolloutBlock{Drain: attrtest.Of(2, "never")}, "Unknown way to drain"},
		{rolloutBlock{OrderBy: attrtest.Of(2, "rack")}, ""},
		{rolloutBlock{OrderBy: attrtest.Of(2, "zone")}, "Agents without the label"},
		{rolloutBlock{OrderBy: attrtest.Of(2, "rakc")}, "Agents without the label"},
	} {
		_, ds := c.newRollout(in, &c2.b)
		if c2.bad == "" && len(ds) > 0 || c2.bad != "" && (len(ds) != 1 || ds[0].Summary != c2.bad) {
			t.Errorf("%+v: %v, want %q", c2.b, ds, c2.bad)
		}
	}
	_, ds := c.newRollout(in, &rolloutBlock{OrderBy: attrtest.Of(2, "rakc")})
	if !strings.Contains(ds[0].Detail, `Did you mean "rack"?`) {
		t.Errorf("%v", ds)
	}
	_, ds = c.newRollout(in, &rolloutBlock{OrderBy: attrtest.Of(2, "zone")})
	if !strings.Contains(ds[0].Detail, "don't have it: a1.") {
		t.Errorf("%v", ds)
	}
}

func TestShares(t *testing.T) {
	for _, s := range shares {
		parsed, ds := parseShare(s.text, attrtest.At(1), "batches")
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		for n := 1; n <= 50; n++ {
			if got, want := parsed.of(n), s.of(n); got != want {
				t.Errorf("%s of %d is %d, want %d", s.text, n, got, want)
			}
		}
	}
}

// Tests 1 to 50 agents, in batches of every form and with every limit. Each agent is changed
// exactly once. Batches have the sizes asked for, are never empty, and never exceed the number that
// may be unavailable. Agents that are down come first, then canaries. Agents in use are never mixed
// with others, and neither are two racks.
func TestAgentBatches(t *testing.T) {
	parsed := func(texts ...string) []share {
		var out []share
		for _, text := range texts {
			s, _ := parseShare(text, attrtest.At(1), "batches")
			out = append(out, s)
		}
		return out
	}
	lists := [][]share{nil, parsed("1", "30%", "100%"), parsed("100%"), parsed("50%", "1")}
	for _, s := range shares {
		lists = append(lists, parsed(s.text))
	}
	for n := 1; n <= 50; n++ {
		for i, list := range lists {
			for _, most := range parsed("1", "3", "10%", "34%", "100%") {
				for _, canary := range []int{0, 1, 2, 60} {
					for _, racks := range []int{0, 1, 3} {
						r := Rollout{max: most, batches: list, canary: canary}
						checkBatches(t, fmt.Sprintf("%d agents, list %d, at most %+v, %d canaries, %d racks", n, i, most, canary, racks), n, r, racks)
					}
				}
			}
		}
	}
}

func checkBatches(t *testing.T, name string, n int, r Rollout, racks int) {
	t.Helper()
	var all []rolling.Server
	serving := map[string]bool{}
	if racks > 0 {
		r.label, r.values = "rack", map[string]string{}
	}
	inUse := 0
	for i := range n {
		s := rolling.Server{Lane: fmt.Sprint("a", i), Serving: i%7 != 6, Changing: i%5 != 4, Leaving: i%11 == 10}
		all = append(all, s)
		serving[s.Lane] = s.Serving || s.Leaving
		if racks > 0 {
			r.values[s.Lane] = fmt.Sprint("r", i%racks)
		}
		if s.Changing && serving[s.Lane] {
			inUse++
		}
	}
	seen := map[string]bool{}
	batch, canaries, last, begun := 0, 0, "", false
	leaving, stays := false, false
	for k, b := range r.Order(all) {
		used, values := 0, map[string]bool{}
		for _, l := range b {
			if seen[l] {
				t.Fatalf("%s: %s is worked on twice", name, l)
			}
			seen[l] = true
			values[r.values[l]] = true
			if serving[l] {
				used++
			}
		}
		if len(b) == 0 || len(values) != 1 {
			t.Fatalf("%s: batch %d is %v with the values %v", name, k+1, b, values)
		}
		if used > 0 && used < len(b) {
			t.Fatalf("%s: %v mixes agents in use with others", name, b)
		}
		leaves := slices.ContainsFunc(all, func(s rolling.Server) bool { return s.Lane == b[0] && s.Leaving })
		if used > 0 && !begun || leaving && !leaves {
			begun, last = true, ""
		}
		if leaves && !leaving && stays {
			t.Fatalf("%s: %v leave after others that stay were changed", name, b)
		}
		leaving, stays = leaves, stays || used > 0 && !leaves
		if v := r.values[b[0]]; v < last {
			t.Fatalf("%s: %s comes after %s was done", name, v, last)
		} else {
			last = v
		}
		if used == 0 && begun {
			t.Fatalf("%s: %v are down, and others are disturbed before", name, b)
		}
		if used == 0 {
			continue
		}
		limit := r.AtMost(inUse)
		if canaries < r.canary && !leaves {
			canaries += used
		} else {
			limit = r.size(batch, inUse)
			batch++
		}
		if used > limit {
			t.Fatalf("%s: batch %d disturbs %d, and %d may be", name, k+1, used, limit)
		}
	}
	for _, s := range all {
		if s.Changing != seen[s.Lane] {
			t.Fatalf("%s: %s is worked on: %v", name, s.Lane, seen[s.Lane])
		}
	}
}

func TestOrderAgents(t *testing.T) {
	up := func(names string) (out []rolling.Server) {
		for _, n := range strings.Fields(names) {
			out = append(out, rolling.Server{Lane: n, Serving: true, Changing: true})
		}
		return out
	}
	racks := map[string]string{"a": "r2", "b": "r1", "c": "r2", "d": "r1", "e": "r1"}
	for _, c := range []struct {
		name string
		all  []rolling.Server
		r    Rollout
		want string
	}{
		{"those that are down, those that leave, the canary, the others", []rolling.Server{
			{Lane: "a", Serving: true, Changing: true}, {Lane: "b", Changing: true}, {Lane: "c", Serving: true, Changing: true},
			{Lane: "d", Serving: true, Changing: true, Leaving: true}, {Lane: "e", Serving: true},
		}, Rollout{max: share{number: 2}, canary: 1}, "b d a c"},
		{"a list", up("a b c d e f g h i j"), Rollout{max: share{percent: 100}, batches: []share{{number: 1}, {percent: 30}, {percent: 100}}}, "a b+c+d e+f+g+h+i+j"},
		{"its last size is repeated", up("a b c d e f g h"), Rollout{max: share{percent: 100}, batches: []share{{number: 1}, {number: 2}}}, "a b+c d+e f+g h"},
		{"within max_unavailable", up("a b c d e f g"), Rollout{max: share{number: 2}, batches: []share{{number: 1}, {percent: 100}}}, "a b+c d+e f+g"},
		{"rack by rack", up("a b c d e"), Rollout{max: share{number: 2}, values: racks}, "b+d e a+c"},
		{"canaries of the first rack", up("a b c d e"), Rollout{max: share{number: 5}, canary: 1, values: racks}, "b d+e a+c"},
		{"sizes go on from rack to rack", up("a b c d e"), Rollout{max: share{number: 5}, batches: []share{{number: 1}, {number: 1}, {number: 5}}, values: racks}, "b d e a+c"},
		{"one that is down comes before all racks", append(up("a b c"), rolling.Server{Lane: "d", Changing: true}, rolling.Server{Lane: "x", Changing: true}), Rollout{max: share{number: 1}, values: map[string]string{"a": "r1", "b": "r1", "c": "r2", "d": "r2", "x": "r3"}}, "d x a b c"},
		{"those that stay down are unavailable, too", append(up("a b c d e"), rolling.Server{Lane: "x"}), Rollout{max: share{number: 3}}, "a+b c+d e"},
		{"and leave room for one at least, which the simulation judges", append(up("a b"), rolling.Server{Lane: "x"}), Rollout{max: share{number: 1}}, "a b"},
		{"a host without a value comes last", up("x a b"), Rollout{max: share{number: 3}, values: racks}, "b a x"},
	} {
		if got := inWords(c.r.Order(c.all)); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// Tasks that move find agents that are done: those that keep theirs come first, and none
// of these has to be drained for a task that came meanwhile.
func TestAgentsThatKeepTheirTasksComeFirst(t *testing.T) {
	server := func(lane string, moves, leaving bool) rolling.Server {
		return rolling.Server{Lane: lane, Serving: true, Data: true, Changing: true, Moves: moves, Leaving: leaving}
	}
	all := []rolling.Server{server("a1", true, false), server("a2", false, false), server("a3", true, true), server("a4", false, false)}
	for label, want := range map[string]string{"": "[[a2] [a4] [a3] [a1]]", "rack": "[[a3] [a1] [a2] [a4]]"} {
		r := Rollout{max: share{number: 1}, label: label}
		if got := fmt.Sprint(r.Order(all)); got != want {
			t.Errorf("by label %q: %s, want %s", label, got, want)
		}
	}
	still := []rolling.Server{server("a1", false, false), server("a2", false, true)}
	if got := fmt.Sprint(Rollout{max: share{number: 1}}.Order(still)); got != "[[a2] [a1]]" {
		t.Errorf("nothing moves: %s", got)
	}
}

// inWords are batches as in "a+b c".
func inWords(bs [][]string) string {
	var out []string
	for _, b := range bs {
		out = append(out, strings.Join(b, "+"))
	}
	return strings.Join(out, " ")
}
