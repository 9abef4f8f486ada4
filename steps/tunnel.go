package steps

import (
	"context"
	"net"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Dial connects to an address as seen from a lane's host.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Tunnel does work over connections made from the host, for protocols with more than one
// question and answer. Do must end with its context, and may be repeated. It reports to say
// what it waits for. An error of Do is the step's failure.
type Tunnel struct {
	What    string // "a task to run on a1"
	Do      func(ctx context.Context, dial Dial, say func(last string)) error
	Timeout time.Duration // 0 means 10 min
	Hint    string        // shown after a failure
	// Logs names a service whose last log lines are shown after a failure.
	Logs string
	// Optional lets the step go on with a warning if the host's SSH server forwards no connections.
	Optional bool
	Checks   string // see plan.Traits
}

func (o Tunnel) Describe() string { return o.What }

func (o Tunnel) Traits() plan.Traits { return plan.Traits{Heavy: true, Checks: o.Checks} }
