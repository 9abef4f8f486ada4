package rolling

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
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

func TestShares(t *testing.T) {
	for _, s := range shares {
		parsed, ds := ParseShare(s.text, diag.Range{}, "batches", "agent")
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		for n := 1; n <= 50; n += sample.Stride(7) {
			if got, want := parsed.Of(n), s.of(n); got != want {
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
	parsed := func(texts ...string) []Share {
		var out []Share
		for _, text := range texts {
			s, _ := ParseShare(text, diag.Range{}, "batches", "agent")
			out = append(out, s)
		}
		return out
	}
	lists := [][]Share{nil, parsed("1", "30%", "100%"), parsed("100%"), parsed("50%", "1")}
	for _, s := range shares {
		lists = append(lists, parsed(s.text))
	}
	for n := 1; n <= 50; n++ {
		for i, list := range lists {
			for _, most := range parsed("1", "3", "10%", "34%", "100%") {
				for _, canary := range []int{0, 1, 2, 60} {
					for _, racks := range []int{0, 1, 3} {
						r := Policy{max: most, batches: list, canary: canary}
						checkBatches(t, fmt.Sprintf("%d agents, list %d, at most %+v, %d canaries, %d racks",
							n, i, most, canary, racks), n, r, racks)
					}
				}
			}
		}
	}
}

func checkBatches(t *testing.T, name string, n int, r Policy, racks int) {
	t.Helper()
	var all []Server
	serving := map[string]bool{}
	if racks > 0 {
		r.label, r.hosts = "rack", map[string]*providers.Host{}
	}
	inUse := 0
	for i := range n {
		s := Server{Lane: fmt.Sprint("a", i), Serving: i%7 != 6, Changing: i%5 != 4, Leaving: i%11 == 10}
		all = append(all, s)
		serving[s.Lane] = s.Serving || s.Leaving
		if racks > 0 {
			r.hosts[s.Lane] = &providers.Host{Labels: map[string]string{"rack": fmt.Sprint("r", i%racks)}}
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
			values[r.rack(l)] = true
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
		leaves := slices.ContainsFunc(all, func(s Server) bool { return s.Lane == b[0] && s.Leaving })
		if used > 0 && !begun || leaving && !leaves {
			begun, last = true, ""
		}
		if leaves && !leaving && stays {
			t.Fatalf("%s: %v leave after others that stay were changed", name, b)
		}
		leaving, stays = leaves, stays || used > 0 && !leaves
		if v := r.rack(b[0]); v < last {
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
	up := func(names string) (out []Server) {
		for n := range strings.FieldsSeq(names) {
			out = append(out, Server{Lane: n, Serving: true, Changing: true})
		}
		return out
	}
	racks := map[string]string{"a": "r2", "b": "r1", "c": "r2", "d": "r1", "e": "r1"}
	for _, c := range []struct {
		name string
		all  []Server
		r    Policy
		want string
	}{
		{"those that are down, those that leave, the canary, the others", []Server{
			{Lane: "a", Serving: true, Changing: true}, {Lane: "b", Changing: true},
			{Lane: "c", Serving: true, Changing: true},
			{Lane: "d", Serving: true, Changing: true, Leaving: true}, {Lane: "e", Serving: true},
		}, Policy{max: Share{number: 2}, canary: 1}, "b d a c"},
		{"without sizes, batches grow", up("a b c d e f g h i j"), Policy{max: Share{number: 4}},
			"a b+c d+e+f+g h+i+j"},
		{"all at once", up("a b c"), Policy{max: Share{percent: 100}}, "a+b+c"},
		{"the one where it failed, an idle one, the one with the fewest tasks", []Server{
			{Lane: "a", Serving: true, Changing: true, Tasks: 3}, {Lane: "b", Serving: true, Changing: true, Tasks: 2},
			{Lane: "c", Serving: true, Changing: true},
			{Lane: "d", Serving: true, Changing: true, Tasks: 4, Suspect: true},
		}, Policy{max: Share{number: 1}}, "d c b a"},
		{"a list", up("a b c d e f g h i j"),
			Policy{max: Share{percent: 100}, batches: []Share{{number: 1}, {percent: 30}, {percent: 100}}},
			"a b+c+d e+f+g+h+i+j"},
		{"its last size is repeated", up("a b c d e f g h"),
			Policy{max: Share{percent: 100}, batches: []Share{{number: 1}, {number: 2}}}, "a b+c d+e f+g h"},
		{"within max_unavailable", up("a b c d e f g"),
			Policy{max: Share{number: 2}, batches: []Share{{number: 1}, {percent: 100}}}, "a b+c d+e f+g"},
		{"rack by rack", up("a b c d e"),
			Policy{max: Share{number: 2}, label: "rack", hosts: inRacks(racks)}, "b d+e a+c"},
		{"canaries of the first rack", up("a b c d e"),
			Policy{max: Share{number: 5}, canary: 1, label: "rack", hosts: inRacks(racks)}, "b d+e a+c"},
		{"sizes go on from rack to rack", up("a b c d e"),
			Policy{max: Share{number: 5}, batches: []Share{{number: 1}, {number: 1}, {number: 5}},
				label: "rack", hosts: inRacks(racks)}, "b d e a+c"},
		{"one that is down comes before all racks",
			append(up("a b c"), Server{Lane: "d", Changing: true}, Server{Lane: "x", Changing: true}),
			Policy{max: Share{number: 1},
				label: "rack",
				hosts: inRacks(map[string]string{"a": "r1", "b": "r1", "c": "r2", "d": "r2", "x": "r3"})},
			"d x a b c"},
		{"those that stay down are unavailable, too", append(up("a b c d e"), Server{Lane: "x"}),
			Policy{max: Share{number: 3}}, "a b+c d+e"},
		{"and leave room for one at least, which the simulation judges", append(up("a b"), Server{Lane: "x"}),
			Policy{max: Share{number: 1}}, "a b"},
		{"a host without a value comes last", up("x a b"),
			Policy{max: Share{number: 3}, label: "rack", hosts: inRacks(racks)}, "b a x"},
	} {
		if got := inWords(c.r.Order(c.all)); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// Tasks that move find agents that are done: those that keep theirs come first, and none
// of these has to be drained for a task that came meanwhile.
func TestAgentsThatKeepTheirTasksComeFirst(t *testing.T) {
	server := func(lane string, moves, leaving bool) Server {
		return Server{Lane: lane, Serving: true, Data: true, Changing: true, Moves: moves, Leaving: leaving}
	}
	all := []Server{server("a1", true, false), server("a2", false, false),
		server("a3", true, true), server("a4", false, false)}
	for label, want := range map[string]string{"": "[[a2] [a4] [a3] [a1]]", "rack": "[[a3] [a1] [a2] [a4]]"} {
		r := Policy{max: Share{number: 1}, label: label}
		if got := fmt.Sprint(r.Order(all)); got != want {
			t.Errorf("by label %q: %s, want %s", label, got, want)
		}
	}
	still := []Server{server("a1", false, false), server("a2", false, true)}
	if got := fmt.Sprint(Policy{max: Share{number: 1}}.Order(still)); got != "[[a2] [a1]]" {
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

func inRacks(racks map[string]string) map[string]*providers.Host {
	hosts := map[string]*providers.Host{}
	for name, rack := range racks {
		hosts[name] = &providers.Host{Name: name, Labels: map[string]string{"rack": rack}}
	}
	return hosts
}
