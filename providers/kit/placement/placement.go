// Package placement predicts what a scheduler does with tasks after a change: whether they find room, and whether they
// stay with their data. A platform describes its nodes and workloads as they are afterwards, whatever the cause.
//
// It reads no facts, and must import no platform: constraints stay with theirs, behind Workload.Keeps and
// Workload.Takes. Start reading at Workload.
package placement

// Workload is a service, an app or a controller after a change. Nodes are named by their ids.
type Workload struct {
	ID string
	// Tasks are those that exist, and that the change doesn't replace. New is the number of tasks that it starts.
	Tasks []Task
	New   int
	// Demands are those of each task that looks for a node.
	Demands []Demand
	// Global says that each node has a task of its own, which never moves.
	Global bool
	// OnePerNode says that no node runs two tasks, and that any task can take over the data of another.
	OnePerNode bool
	// Keeps reports whether tasks may keep running on a node. If it is nil, they may on all.
	Keeps func(node string) bool
	// Takes reports whether the scheduler may give a node a new task, if it has room.
	Takes func(node string) bool
}

func (w Workload) keeps(node string) bool { return w.Keeps == nil || w.Keeps(node) }

// Task is one instance of a workload.
type Task struct {
	Node   string // "" while it waits for one
	Serves bool
	// Uses differs from the demands of its workload if the task is of an earlier version.
	Uses []Demand
}

// Demand is the amount of a resource that one task takes.
type Demand struct {
	Resource string // as messages name it
	Amount   float64
	// Limit is the amount that every node has, such as 1 for a port. If it is 0, Node.Has tells.
	Limit float64
}

// Node is a machine that runs tasks.
type Node struct {
	ID string
	// Has are its resources. If it is nil, they are unknown and count as enough.
	Has map[string]float64
}

// State has the nodes that remain after a change, and the workloads that compete for them.
type State struct {
	Nodes     []Node
	Workloads []Workload
}
