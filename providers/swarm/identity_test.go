package swarm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
)

const externalEngine = "docker { external = true }"

// replacedSwarm returns a host on which somebody has replaced the configuration's swarm with their own.
func replacedSwarm(tt *testing.T) *trial {
	t := newTrial(tt)
	t.apply(`docker "main" { on = host.m1 }`)
	t.hosts["m1"].Ledger = nil
	t.apply(swarmOf("m1", "", externalEngine))
	t.cluster = fields{"ID": "theirs"}
	return t
}

func TestOtherSwarmStays(tt *testing.T) {
	text := swarmOf("m1", "", externalEngine)
	replacedSwarm(tt).does("", text, plan.Options{Destroy: true})

	t := replacedSwarm(tt)
	t.refuses("takes over the swarm theirs", text)
	t.does("", text, plan.Options{Allow: []string{plan.AllowTakeover}})
	t.does("", text, plan.Options{Destroy: true})
}

func TestSavedPlanKnowsItsSwarm(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "", `network "back" {}`))
	p, _ := planner.Make(t.Context(), t.desired(swarmOf("m1", "")), t.model, plan.Options{})
	saved := p.Redacted(".", strings.Clone, nil)
	t.cluster["ID"] = "next"
	p, _ = p.Again(t.Context(), t.model)
	if moved := fmt.Sprint(saved.ChangedSince(p.Fingerprints())); !strings.Contains(moved, "the cluster next") {
		t.Error(moved)
	}
}

func TestTwoBlocksForOneSwarm(tt *testing.T) {
	t := newTrial(tt)
	const back = `network "back" {}`
	t.apply(swarmOf("m1 m2", "", back))
	t.does("", swarmOf("m1", "", back)+`swarm "twin" { managers = host.m2 }`)
}

func TestNodeOfAnotherSwarm(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1"))
	t.engines["w1"].otherSwarm = "theirs"
	t.refuses(inOtherSwarm, swarmOf("m1", "w1"))
	t.refuses("The node is in the swarm theirs", swarmOf("m1", ""))
}

func TestJoinSparesTheStateOfASwarm(tt *testing.T) {
	t := newTrial(tt)
	t.apply(`docker "main" { on = host.m1 }`)
	t.hosts["m1"].Ledger = nil
	t.engines["m1"].leftovers = true
	t.refuses("has the state of one on its disk", swarmOf("m1", "", externalEngine))
}
