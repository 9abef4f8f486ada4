package swarm

import "testing"

func TestConstraints(t *testing.T) {
	joining := Traits{Address: "10.0.0.7", Role: "worker", Labels: map[string]string{"Zone": "a"}}
	joined := joining
	joined.ID, joined.Platform.OS, joined.Engine.Labels = "n1", "linux", map[string]string{"disk": "ssd"}
	for _, c := range []struct {
		constraint      string
		joining, joined bool
	}{
		{"node.role == WORKER", true, true},
		{"node.role!=worker", false, false},
		{"Node.Labels.Zone==a", true, true},
		{"node.labels.zone==a", false, false},
		{"node.ip==10.0.0.0/24", true, true},
		{"node.ip==10.0.0.8", false, false},
		{"node.id==n1", false, true},
		{"node.platform.os==windows", true, false},
		{"engine.labels.disk!=ssd", true, false},
	} {
		list := []string{c.constraint}
		if before, after := joining.Meet(list), joined.Meet(list); before != c.joining || after != c.joined {
			t.Errorf("%s: met before and after joining: %v, %v; want %v, %v",
				c.constraint, before, after, c.joining, c.joined)
		}
	}
}
