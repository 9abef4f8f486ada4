package plan

import (
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/rollout"
)

// Group is a set of lanes that serve one thing together: a ZooKeeper ensemble,
// the masters, a group of agents. Its members are the lanes of the resources
// that name it. The rules bound how many may be disturbed at a time.
type Group struct {
	Name   string // as shown: zookeeper.main, mesos.prod.masters
	Source diag.Range
	// Serving reads from a member's facts whether it serves now.
	Serving func(Facts) bool
	// Works reports whether a member does its work although it doesn't count as serving, because a
	// killed run didn't finish its step. A failed change goes back to that state. May be nil.
	Works func(Facts) bool
	// Ask returns the queries that Serving needs. With it, the walk checks all members again
	// before each batch but the first, since a member outside the current batch may have gone
	// down. May be nil.
	Ask func(lane string) []Query
	// Shared are resources, on any lane, whose facts the diffs of members use, such as what the
	// masters know about agents. A plan that disturbs no member doesn't read them.
	Shared []*Resource
	// Unsettled describes, in a full sentence, a temporary state such as an election, in which
	// members only seem not to serve; "" when there is none. May be nil; it needs Ask.
	Unsettled func([]Member) string
	// Order decides, purely, in which batches the changing members are
	// worked on. nil means one batch with all of them.
	Order func([]Member) [][]string
	// NoOrder says in full sentences why Order left members out, and what to do instead; "" if
	// it doesn't know. May be nil.
	NoOrder func([]Member) string
	// Need is how many members must serve at every moment of a rollout that
	// starts with at least as many serving; 0 for no bound. Size is how
	// many members there are by declaration.
	Need int
	Size int
	// NeedNow, when not nil, computes Need from the state in which a rollout starts: when a
	// quorum is raised before its new members exist, the existing members are the bound.
	NeedNow func([]Member) int
	// Together: members of one batch need each other to start. What is made ahead on all of
	// them comes before the rest of the batch, and their gates after all other work of the
	// batch.
	Together bool
	// What names the bound in messages: "quorum", "available agents".
	What string
	// Budget is how many members may fail in one run before the rollout stops. Until then it
	// continues with the others, as far as Need allows. Members that were unreachable when the
	// plan was made count as failed; if they exceed Budget, nothing is started. nil: the first
	// failure stops the rollout, and unreachable members don't count. Budget is ignored for
	// groups with Together, whose members need each other.
	Budget *int
	// Pause is how long the rollout pauses between two batches.
	Pause time.Duration
	// Expect is the minimum time that work on a disrupted member takes because of its software,
	// such as a session that must time out before another member leads. May be nil.
	Expect func(Member) time.Duration
	// Restarts names the other programs that restart when a member is disturbed, such as clients
	// that exit when they lose their connection. lanes are the facts of all lanes. May be nil.
	Restarts func(m Member, lanes map[string]Facts) []string
	// Apps says what a rollout that disturbs members costs the apps that run on them. An error
	// refuses the plan. May be nil.
	Apps func(ms []Member, lanes map[string]Facts) ([]rollout.AppCost, diag.List)
}

// Member is what is known of one lane of a group when its order is decided.
type Member struct {
	Lane    string
	Facts   Facts
	Serving bool
	// Changing: this plan changes something on it. Disruptive: something of
	// it restarts, stops or worse.
	Changing   bool
	Disruptive bool
	// Specs are those of its resources that change.
	Specs []Spec
	// Moves: tasks on it are moved or end.
	Moves bool
	// Leaving: it is no longer declared, and its resources are to be removed. Without Facts it
	// was unreachable: it stays as it is, and may still run.
	Leaving bool
	// LeftOut: this plan doesn't change it, whatever there is to do. If it is also Leaving, it
	// wasn't read.
	LeftOut bool
}
