// Package wire is the protocol that the doubles of master and agent speak to
// each other, JSON over HTTP under /standin/. The real daemons speak libprocess
// messages there; no test may depend on these paths.
//
// An agent registers, then keeps a link open: a stream of commands, of which a
// ping is answered by a pong of its own. A link that breaks is a lost agent, a
// link that stays silent too long is an unreachable one.
package wire

import (
	"encoding/json"

	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// Paths, without the leading slash.
const (
	Register   = "standin/register"
	Link       = "standin/link" // ?id=
	Pong       = "standin/pong" // ?id=
	Unregister = "standin/unregister"
	Replica    = "standin/replica" // GET: Status; PUT: Write
	// Scheduler is /api/v1/scheduler for doubles of frameworks that really use libprocess.
	Scheduler = "standin/scheduler"
)

// Registration asks a master to admit an agent. Info.ID is empty for a new one.
type Registration struct {
	Info         info.Agent `json:"info"`
	PID          string     `json:"pid"` // slave(1)@ip:port
	Version      string     `json:"version"`
	Capabilities []string   `json:"capabilities"`
	Principal    string     `json:"principal,omitempty"`
	Secret       string     `json:"secret,omitempty"`
	// The tasks on an agent that comes back, and their frameworks.
	Frameworks []task.Framework `json:"frameworks,omitempty"`
	Tasks      []task.Task      `json:"tasks,omitempty"`
}

// Admission is the answer. Exactly one of ID and the others is set.
type Admission struct {
	ID string `json:"id,omitempty"`
	// Reregistered is set when the id was the agent's own.
	Reregistered bool   `json:"reregistered,omitempty"`
	Master       string `json:"master,omitempty"`   // pid of the master
	Shutdown     string `json:"shutdown,omitempty"` // the agent must end, for this reason
	Refused      bool   `json:"refused,omitempty"`  // authentication failed
	Retry        string `json:"retry,omitempty"`    // not now, for this reason
}

// Command travels on a link: "ping"; "shutdown", by which the agent ends; "drop",
// after which the link ends and the agent has to register again; "drain", by which
// its tasks end, and which is repeated whenever a draining agent registers. The part with tasks has commands of its own.
type Command struct {
	Type    string          `json:"type"`
	Message string          `json:"message,omitempty"`
	Body    json.RawMessage `json:"body,omitempty"`
}

// Status of a replica of the registry's log, as the replicated log of Mesos has
// them.
type Status string

const (
	Empty    Status = "EMPTY"
	Starting Status = "STARTING"
	Voting   Status = "VOTING"
)

// State of one replica.
type State struct {
	Status   Status `json:"status"`
	Position int64  `json:"position"`
	Promised int64  `json:"promised"` // the highest term it has granted
	Data     []byte `json:"data,omitempty"`
}

// Write asks a replica to keep data at a position; it refuses positions that it
// has passed.
type Write struct {
	Term     int64  `json:"term"`
	Position int64  `json:"position"`
	Data     []byte `json:"data"`
}
