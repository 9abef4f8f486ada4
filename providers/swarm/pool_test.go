package swarm

import (
	"strings"
	"testing"
)

func TestPoolHasNoNode(t *testing.T) {
	for addresses, want := range map[string]string{
		"192.168.1.5 fd00::1": "", "10.0.0.11 192.168.1.5": "172.16.0.0/16", "10.0.0.11 172.16.3.4": "10.208.0.0/14",
	} {
		s := &Swarm{}
		for address := range strings.FieldsSeq(addresses) {
			s.Nodes = append(s.Nodes, Node{Address: address})
		}
		if got := strings.Join(s.newPool(), " "); got != want {
			t.Errorf("nodes at %s get the pool %q, want %q", addresses, got, want)
		}
	}
}
