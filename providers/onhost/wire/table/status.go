package table

import "time"

// Status is what the follower knows. It writes it at least every Heartbeat.
type Status struct {
	At  time.Time `json:"at"`
	PID int       `json:"pid,omitempty"` // of the follower; earlier releases have none
	// Unready says that the health check fails, and Drained that DrainedFile is a reason. Connections counts those
	// that a drained proxy still has to tasks.
	Unready     bool `json:"unready,omitempty"`
	Drained     bool `json:"drained,omitempty"`
	Connections int  `json:"connections,omitempty"`
	// Error says why HAProxy doesn't run the present routes.
	Error string `json:"error,omitempty"`
	Table string `json:"table"` // digest of the table that it has read
	// Protections is the digest of the ProtectionsFile that it has read.
	Protections string `json:"protections,omitempty"`
	// Waiting says, by name of a route, why its declared back ends aren't in force yet.
	Waiting map[string]string `json:"waiting,omitempty"`
	// Draining counts the connections to servers that have left, for DrainTimeout after the table changed.
	Draining  int              `json:"draining,omitempty"`
	Platforms []PlatformStatus `json:"platforms"`
	Routes    []RouteStatus    `json:"routes"`
	// Backends are those of the table and those that are still in force.
	Backends []Backend `json:"backends,omitempty"`
	// Problems are about single apps: labels that have no effect, and addresses that are taken.
	Problems []string    `json:"problems,omitempty"`
	Names    NamesStatus `json:"names,omitzero"`
}

// ReachTimeout is how long a deployment waits for a proxy to reach its new tasks.
const ReachTimeout = 30 * time.Second

// Heartbeat is the longest time between two writes of the status.
const Heartbeat = 5 * time.Second

// PlatformStatus says how old the servers of a platform are.
type PlatformStatus struct {
	Name  string    `json:"name"`
	Read  time.Time `json:"read,omitzero"`   // the last answer
	Error string    `json:"error,omitempty"` // of the last attempt
}

// RouteStatus counts the servers of a route. Down are those that the proxy can't connect to.
type RouteStatus struct {
	Name    string `json:"name"`
	Wanted  int    `json:"wanted"`
	Servers int    `json:"servers"`
	Down    int    `json:"down,omitempty"`
	// Recent are the requests that its present tasks got last, and Usual the earlier ones.
	Recent Counts `json:"recent,omitzero"`
	Usual  Counts `json:"usual,omitzero"`
	// Failing has the tasks whose last requests didn't all succeed, each list after the sum for its app.
	Failing []Answers `json:"failing,omitempty"`
}
