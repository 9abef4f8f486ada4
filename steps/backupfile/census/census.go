// Package census has what a backup records of the apps and jobs of a scheduler. Providers fill it in, and
// providers/backup compares it with what runs. Every later release reads it, so JSON keys never change.
package census

import "encoding/json"

// Kind says how a workload runs.
type Kind string

const (
	App     Kind = "app"
	PerNode Kind = "per_node" // an app whose number of tasks follows the nodes
	Job     Kind = "job"      // its tasks serve nobody
	Claim   Kind = "claim"    // of a volume, whose data outlives it
)

// Workload is an object of a scheduler, declared or not.
type Workload struct {
	Name string `json:"name"` // as its users know it
	Kind Kind   `json:"kind"`
	// Version changes with its definition, and tells nothing about it.
	Version string `json:"version,omitempty"`
	Wanted  int    `json:"wanted,omitempty"`
	Tasks   []Task `json:"tasks,omitempty"`
	// Volumes are the ids of the persistent volumes that the scheduler destroys if it forgets them.
	Volumes []string `json:"volumes,omitempty"`
	// Ports says, by the index of a port, how its labels tell proxies to serve it.
	Ports []Port `json:"ports,omitempty"`
	// Traefik says the same of the labels for Traefik, which count for all ports. Traefik may serve an app that has
	// none, so it is Routed unless a label switches it off. On Swarm, it needs a label.
	Traefik Port `json:"traefik,omitzero"`
	// Constraints are those of a service of Swarm, and nil if they are unknown.
	Constraints []string `json:"constraints,omitzero"`
	// Published names the ports of a service of Swarm. It is nil if its ports and its labels are unknown.
	Published []string `json:"published,omitzero"`
	// Forwards has the port in the container for each fixed one in Published. It may be nil.
	Forwards map[string]int `json:"forwards,omitempty"`
	// Targets are the ports of a service of Swarm in the order that proxies see, and nil if they are unknown.
	Targets []Target `json:"targets,omitzero"`
	// Storage says where a service of Swarm has its data, in the terms of Docker's API.
	Storage json.RawMessage `json:"storage,omitempty"`
	// Networks are those that a service of Swarm joins, and nil if they are unknown.
	Networks []string `json:"networks,omitzero"`
	// Settings has a digest of each part of its definition, by the name of that part. It may be nil.
	Settings map[string]string `json:"settings,omitempty"`
	// NeverRestarts says that the scheduler doesn't replace a task that has ended.
	NeverRestarts bool `json:"never_restarts,omitempty"`
}

// Target is a port in a container that a route can lead to.
type Target struct {
	Name string `json:"name,omitempty"`
	Port int    `json:"port,omitempty"` // 0 unless its protocol is TCP
}

// Node has the settings of a node of Swarm that a restore brings back.
type Node struct {
	Availability string            `json:"availability"`
	Labels       map[string]string `json:"labels,omitempty"`
	// Name and Role are "" if they are unknown.
	Name string `json:"name,omitempty"`
	Role string `json:"role,omitempty"`
	// Attachments has the addresses that the swarm reserves for containers other than tasks, by container id.
	// It is nil if they are unknown.
	Attachments map[string][]string `json:"attachments,omitzero"`
}

// Routers is the limit of Workload.Traefik that has the labels which ask for a route.
const Routers = "routers"

// Port is the access that labels give to a port.
type Port struct {
	Routed bool `json:"routed,omitempty"`
	// Limits has what each protection admits, such as groups or networks, by the name of the protection.
	Limits map[string][]string `json:"limits,omitempty"`
}

// Task is a task, a pod or a run that hasn't ended.
type Task struct {
	ID string `json:"id"`
	// Incarnation counts the launches of a pod on Mesos, whose scheduler kills any that it doesn't know. May be "".
	Incarnation string `json:"incarnation,omitempty"`
	// Process tells the starts of a task apart, where it can start again under its ID.
	Process string `json:"process,omitempty"`
	Serves  bool   `json:"serves,omitempty"`
	// Agent is the id of its Mesos agent. May be "".
	Agent string `json:"agent,omitempty"`
	// Interrupted: it ends when the daemon of the scheduler stops.
	Interrupted bool `json:"-"`
}

// Serving counts the tasks that serve.
func (w Workload) Serving() (n int) {
	for _, t := range w.Tasks {
		if t.Serves {
			n++
		}
	}
	return n
}
