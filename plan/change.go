package plan

import "fmt"

// Action is what happens to a resource.
type Action string

const (
	None    Action = "noop"
	Create  Action = "create"
	Update  Action = "update"
	Replace Action = "replace"
	Delete  Action = "delete"
	// Unknown: the host could not be read. For a removal, Notes may say instead why its API
	// tells nothing; the ledger keeps the entry, and the next plan decides.
	Unknown Action = "unknown"
	Wait    Action = "wait"   // a gate that this plan must pass
	Forget  Action = "forget" // leaves the ledger, the object stays
)

// Symbol is the sign the reader of a plan sees.
func (a Action) Symbol() string {
	switch a {
	case Create:
		return "+"
	case Update:
		return "~"
	case Replace:
		return "-/+"
	case Delete:
		return "-"
	case Unknown:
		return "?"
	case Wait:
		return ">"
	case Forget:
		return "."
	}
	return " "
}

// IsChange reports whether the action does something to its resource.
func (a Action) IsChange() bool {
	switch a {
	case None, Wait, Unknown, "":
		return false
	}
	return true
}

// Level orders risks; a higher one is worse.
type Level int

const (
	Safe Level = iota
	Reload
	Restart
	Drains
	Kills
	Irreversible
)

// Risk is what a change may cost. Tasks counts the tasks concerned where the
// level is Drains or Kills.
type Risk struct {
	Level Level `json:"level"`
	Tasks int   `json:"tasks,omitempty"`
}

func (r Risk) String() string {
	switch r.Level {
	case Safe:
		return "safe"
	case Reload:
		return "reload"
	case Restart:
		return "restart"
	case Drains:
		return "drains " + CountTasks(r.Tasks)
	case Kills:
		return "kills " + CountTasks(r.Tasks)
	}
	return "irreversible"
}

// Change is the decision of a diff.
type Change struct {
	Action Action
	Deltas []Delta
	Ops    []Operation
	// Why gives the reasons: which drifted fact, which trigger. Full phrases.
	Why  []string
	Risk Risk
	// Agreed: the block accepts the loss of the tasks that Risk counts. Agree tells the user
	// how to accept it in the block, "" where that isn't possible.
	Agreed bool
	Agree  string
	// Ends lists what the change stops, removes or deletes. The plan finds their users, and
	// puts the names into UsedBy.
	Ends   []End
	UsedBy []string
	// Effects are what the change does to data, addresses and other people's things. The plan adds
	// those of the Guards.
	Effects []Effect
	Guards  []Guard
	// Transition is a typed value with the object before and after, for the guards of other changes. It may be
	// a Deployment.
	Transition any
	// Found are existing paths that the object begins to use, and that its removal must not take for its own.
	Found []string
	// Cluster is the id of the cluster that the diff has read, also for the action None; "" if it is
	// unknown. A removal is dropped if its claim is from another cluster.
	Cluster string
	// Object is the id of an object that nothing else tells apart from a later one of its name; "" for others.
	Object string
	// Final: once this change has begun, its member can't run with its old configuration, for
	// example because a new version rewrites its data. If the member fails, it isn't restored.
	Final bool
	// Fixed: the diff isn't repeated when its step begins. It rests on facts that earlier steps may hide.
	Fixed bool
	// Broken: what it replaces is of no use, such as an empty key. If that is drift in a member, the change comes
	// before all restarts, and nothing undoes it.
	Broken bool
	// Instead is a better change, which the plan takes if its effects have their consent. May be nil.
	Instead *Change
	// Opens is recorded when the change begins. Closes deletes the turn of this resource when it has succeeded.
	Opens  *Turn
	Closes bool
	// NeedsPeers: it may only become healthy once other hosts have the same change.
	NeedsPeers bool
	// Drifted: the object was changed since the last apply, whether or not its declaration was too.
	Drifted bool
	// Left: the resource differs from its declaration, and its Baseline covers the difference.
	Left bool
	// Blind: the resource's API doesn't answer, so the operations compare it when it does. Before they begin, a
	// second diff looks for losses. With Left, the next plan compares it instead.
	Blind bool
	// Content tells of drift in a secret, whose digest no claim may have. The ledger stores After under its own key,
	// and the planner compares Before with that. Before is the digest of a content that the change overwrites, and
	// After that of a secret content as the change leaves it.
	Content struct{ Before, After string }
	// Notes are things worth knowing that are not part of the change: an
	// unknown entry in an exclusive directory, an unhealthy service.
	Notes []string
	// Downtime says why apps don't serve during the change, by their Words.Name, if the rules of its group don't tell.
	Downtime map[string]string
	// Refusal rejects the plan; nil if nothing does.
	Refusal *Refusal
	// DiagnosticQuery is queried when the resource still differs after its operations succeeded. The
	// answer, as text, helps to explain why.
	DiagnosticQuery Query
}

// Deployment is the Transition of an object that runs tasks.
type Deployment interface {
	// Repairs: until the change is made, a task that ends may not start again. It comes before rollouts that end tasks.
	Repairs() bool
	// Starts: it is an update of an object of which nothing runs now.
	Starts() bool
	// Gist is for the history: the values that tell most of an update. It is short, and has no secret.
	Gist() string
}

// NoChange is the Change of a resource that is as it should be.
func NoChange() Change { return Change{Action: None} }

// IsChange reports whether the change does something to its resource (a gate
// that waits and a resource that could not be read do not).
func (c Change) IsChange() bool { return c.Action.IsChange() }

// Starts reports whether the change starts an object of which nothing runs now.
func (c Change) Starts() bool {
	d, deploys := c.Transition.(Deployment)
	return c.Action == Create || deploys && d.Starts()
}

// CountTasks counts tasks in words.
func CountTasks(n int) string {
	if n == 1 {
		return "1 task"
	}
	return fmt.Sprintf("%d tasks", n)
}
