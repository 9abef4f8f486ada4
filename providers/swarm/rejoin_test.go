package swarm

import "testing"

func TestRejoinNamesServicesThatNeedTheOldNode(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1"))
	t.node(t.engines["w1"].id).spec.Labels["disk"] = "ssd"
	t.serve("db", "").constraints = []string{"node.labels.disk==ssd"}
	t.engines["w1"].id = ""
	t.refuses("the last node of the service db", swarmOf("m1", "w1"))
	t.apply(swarmOf("m1", "w1", `labels = { w1 = { disk = "ssd" } }`))
}
