package follower

import (
	"cmp"
	"errors"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// busyPort is a port that the follower has found in use.
type busyPort struct {
	Since time.Time `json:"since"`
	// Reserved says that it was in use for longer than briefUse.
	Reserved bool `json:"reserved,omitempty"`
}

// briefUse is how long a port may be in use without belonging to another program: a worker of HAProxy may be ending.
const briefUse = 5 * time.Second

// Marathon assigns service ports from this range by default. A program that has one of them is most likely the
// balancer that the proxy replaces, so they are never reserved.
const firstServicePort, lastServicePort = 10000, 20000

var errReserved = errors.New("another program has used it, and may only be restarting; " +
	"to take the port, set listen in a route block")

// sparingNeighbours wraps the probe for one compilation of the routes. Labels don't get a port that another program
// has used, such as sshd or ZooKeeper: that program couldn't start again. The follower forgets the port when no label
// asks for it, or a block takes it.
func (f *follower) sparingNeighbours(probe func(table.Route) error, now time.Time) func(table.Route) error {
	known := f.state.Busy
	f.state.Busy = map[string]busyPort{}
	return func(r table.Route) error {
		listener, err := haproxy.Listener(f.settings, r), probe(r)
		switch port := known[listener]; {
		case ofBlock(r):
			if err == nil {
				delete(known, listener)
			}
		case r.Listen >= firstServicePort && r.Listen <= lastServicePort:
		case port.Reserved:
			f.state.Busy[listener] = port
			return cmp.Or(err, errReserved)
		case errors.Is(err, syscall.EADDRINUSE):
			since := cmp.Or(port.Since, now)
			f.state.Busy[listener] = busyPort{Since: since, Reserved: now.Sub(since) > briefUse}
		}
		return err
	}
}
