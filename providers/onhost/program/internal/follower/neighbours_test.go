package follower

import (
	"encoding/json"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestLabelsLeaveThePortOfAStoppedProgram(t *testing.T) {
	labelled := func(port int) table.Route { return table.Route{Listen: port, Backends: []table.Backend{{}}} }
	declared := table.Route{Listen: 2181, Backends: []table.Backend{{Port: "zk"}}}
	for name, c := range map[string]struct {
		route   table.Route
		usedFor time.Duration
		want    error
	}{
		"a daemon":              {labelled(2181), time.Minute, errReserved},
		"a worker that ends":    {labelled(2181), time.Second, nil},
		"a block takes it":      {declared, time.Minute, nil},
		"the previous balancer": {labelled(10001), time.Minute, nil},
	} {
		first, began := new(follower), time.Now()
		for _, now := range []time.Time{began, began.Add(c.usedFor)} {
			busy := first.sparingNeighbours(func(table.Route) error { return syscall.EADDRINUSE }, now)
			if busy(labelled(c.route.Listen)) == nil {
				t.Errorf("%s: a busy port is usable", name)
			}
		}

		// As in a reboot, the follower is back before its neighbour.
		second := new(follower)
		saved, err := json.Marshal(first.state)
		if err == nil {
			err = json.Unmarshal(saved, &second.state)
		}
		if err != nil {
			t.Fatal(err)
		}
		free := second.sparingNeighbours(func(table.Route) error { return nil }, began.Add(time.Hour))
		if got := free(c.route); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
