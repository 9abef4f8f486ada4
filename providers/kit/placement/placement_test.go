package placement

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// among returns a test for the nodes with these letters.
func among(letters string) func(string) bool {
	return func(node string) bool { return strings.Contains(letters, node) }
}

// on returns serving tasks on the nodes of a list. The task - waits for a node.
func on(nodes string, uses ...Demand) []Task {
	return providers.Map(strings.Fields(nodes), func(node string) Task {
		return Task{Node: strings.Trim(node, "-"), Serves: node != "-", Uses: uses}
	})
}

// The nodes a and b remain, with 100 of memory each. The size of c is unknown.
func TestFate(t *testing.T) {
	port := Demand{Resource: "port", Amount: 1, Limit: 1}
	memory := func(amount float64) Demand { return Demand{Resource: "memory", Amount: amount} }
	app := func(nodes, takers string, d Demand) Workload {
		return Workload{Tasks: on(nodes, d), Demands: []Demand{d}, Takes: among(takers)}
	}
	noPort, noMemory := []string{"port"}, []string{"memory"}
	evicted, global, starting := app("b", "a", port), app("", "ab", port), app("", "ab", memory(40))
	evicted.Keeps, global.Global, starting.New = among("a"), true, 5
	unhealthy := app("a x", "a", port)
	unhealthy.Tasks[0].Serves = false
	shrunk := app("x", "a", memory(30))
	shrunk.Tasks = append(shrunk.Tasks, on("a", memory(80))...)

	for name, c := range map[string]struct {
		workloads []Workload
		excluded  []string
		want      Fate // of the first one
	}{
		"it stays":            {[]Workload{app("a", "ab", port)}, nil, Fate{1, 0, 0, nil}},
		"a port for each":     {[]Workload{app("x", "ab", port), app("x", "ab", port)}, nil, Fate{0, 1, 1, noPort}},
		"a rival goes first":  {[]Workload{app("x", "a", port), app("x", "ab", port)}, nil, Fate{0, 1, 0, noPort}},
		"a rival waits":       {[]Workload{app("x", "a", port), app("-", "a", port)}, nil, Fate{0, 1, 0, noPort}},
		"a rival is global":   {[]Workload{app("x", "ab", port), global}, nil, Fate{0, 1, 0, noPort}},
		"a rival is far away": {[]Workload{app("x", "a", port), app("x", "b", port)}, nil, Fate{0, 1, 1, nil}},
		"a holder is evicted": {[]Workload{app("x", "b", port), evicted}, nil, Fate{0, 1, 1, nil}},
		"a small rival counts on every node": {[]Workload{app("x x", "ab", memory(60)), app("x", "ab", memory(30)),
			app("x", "b", memory(20))}, nil, Fate{0, 2, 1, noMemory}},
		"the least flexible rival goes first": {[]Workload{app("x", "ab", port), app("x", "ab", port),
			app("x", "a", port)}, nil, Fate{0, 1, 0, noPort}},
		"an unhealthy task": {[]Workload{unhealthy}, nil, Fate{0, 1, 0, noPort}},
		"an earlier size":   {[]Workload{shrunk}, nil, Fate{1, 1, 0, noMemory}},
		"new tasks":         {[]Workload{starting}, nil, Fate{0, 5, 4, noMemory}},
		"an excluded node":  {[]Workload{app("x", "a", port)}, []string{"a"}, Fate{0, 1, 0, nil}},
		"an unknown size":   {[]Workload{app("x x", "c", memory(999))}, nil, Fate{0, 2, 2, nil}},
		"a known limit":     {[]Workload{app("x x", "c", port)}, nil, Fate{0, 2, 1, noPort}},
		"a missing resource": {[]Workload{app("x", "a", Demand{Resource: "gpu", Amount: 1})}, nil,
			Fate{0, 1, 0, []string{"gpu"}}},
	} {
		has := map[string]float64{"memory": 100}
		s := State{[]Node{{"a", has}, {"b", has}, {"c", nil}}, c.workloads}
		for i := range s.Workloads {
			s.Workloads[i].ID = fmt.Sprint(i)
		}
		if got := s.Schedule().Fate("0", c.excluded...); fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOnlyTheLastTaskStopsAWorkload(t *testing.T) {
	for _, f := range []Fate{{}, {Moving: 1, Room: 1}, {Moving: 1, Staying: 1}} {
		if f.Stops() {
			t.Errorf("%+v stops", f)
		}
	}
	if !(Fate{Moving: 1}).Stops() {
		t.Error("a workload goes on without a task")
	}
}

// The data is on the node a.
func TestParting(t *testing.T) {
	all := among("abc")
	for name, c := range map[string]struct {
		workload Workload
		nodes    string
		want     Parting
	}{
		"free":                    {Workload{New: 1, Takes: all}, "a b", MayMove},
		"scaled to 0":             {Workload{Takes: all}, "a b", MayMove},
		"pinned":                  {Workload{New: 1, Takes: among("a")}, "a b", Stays},
		"one node":                {Workload{New: 1, Takes: all}, "a", Stays},
		"its task stays":          {Workload{Tasks: on("a"), New: 1, Takes: all}, "a b", Stays},
		"another task stays":      {Workload{Tasks: on("b"), New: 1, Takes: all}, "a b", MayMove},
		"global":                  {Workload{Global: true, Takes: all}, "a b", Stays},
		"the other node is full":  {Workload{OnePerNode: true, Tasks: on("b"), New: 1, Takes: all}, "a b", Stays},
		"a third node is free":    {Workload{OnePerNode: true, Tasks: on("b"), New: 1, Takes: all}, "a b c", MayMove},
		"a task for every node":   {Workload{OnePerNode: true, New: 2, Takes: all}, "a b", Stays},
		"two tasks on one node":   {Workload{New: 2, Takes: all}, "a b", MayMove},
		"other constraints":       {Workload{Global: true, Tasks: on("a"), Keeps: among("b")}, "a b", Excluded},
		"pinned to a former node": {Workload{Takes: among("a")}, "b", NodeLeaves},
	} {
		if got := c.workload.Parting("a", strings.Fields(c.nodes)); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestSources(t *testing.T) {
	const ignored = "not named"
	for source, want := range map[string]string{
		"orders": plan.AllowDataLoss, "tmp": plan.AllowDataLoss, "/srv/db": plan.AllowDataLoss,
		"/etc/gitlab": plan.AllowDataLoss, "/tmp/../srv": plan.AllowDataLoss, "/var/logs": plan.AllowDataLoss,
		"/var/log/web": "", "/var/cache": "", "/tmp/web": "", "/run/docker.sock": ignored,
	} {
		got := ignored
		if MayHoldData(source) {
			got = DataLeft(source, source, "", "").Needs
		}
		if got != want {
			t.Errorf("%s: %q, want %q", source, got, want)
		}
	}
}
