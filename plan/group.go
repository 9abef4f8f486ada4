package plan

import (
	"slices"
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
	// Health judges a member. It is a pure function. Input.Lanes may have the facts of Shared and of its peers. If it
	// asks for more, the member may hang: plans read that together with Ask, and judge it again.
	Health func(Input) Health
	// Ask returns the queries of a member that Health needs. With it, the walk checks the members again
	// before each batch but the first, and those that it has changed once more before it ends. May be nil.
	Ask func(lane string) []Query
	// Test returns operations that have a serving member do its job once, and disturb nothing. A run tries them before
	// and after other blocks change the member's host. It has the facts of Ask and Shared. In a quorum, they must
	// need the member's peers. May be nil.
	Test func(lane string, in Input) []Operation
	// Loads returns the tasks of each app on a member. It has the facts of Shared. May be nil.
	Loads func(lane string, lanes map[string]Facts) []rollout.Load
	// Shared are resources, on any lane, whose facts the diffs of members use, such as what the
	// masters know about agents. A plan that disturbs no member doesn't read them.
	Shared []*Resource
	// Reads names the groups whose facts the diffs of members use. A partial plan reads them too.
	Reads []string
	// First: on hosts that it changes together with other groups, its order wins.
	First bool
	// Decide says how the group is rolled out. lanes are the facts of all lanes. It is a pure
	// function. Without it, all members change in one batch, and none must serve.
	Decide func(ms []Member, lanes map[string]Facts) Decision
	// Size is how many members there are by declaration.
	Size int
	// Together: members of one batch need each other to start. What is made ahead on all of
	// them comes before the rest of the batch, and their gates after all other work of the
	// batch.
	Together bool
	// What names the bound in messages: "quorum", "available agents".
	What string
	// Outage continues "none serves meanwhile, ", as in "but tasks keep running". With "", that is downtime.
	Outage string
	// Budget is how many members may fail in one run before the rollout stops. Until then it
	// continues with the others, as far as Decision.Need allows. Members that were unreachable when the
	// plan was made count as failed; if they exceed Budget, nothing is started. nil: the first
	// failure stops the rollout, and unreachable members don't count. Budget is ignored for
	// groups with Together, whose members need each other.
	Budget *int
	// Pause is how long the rollout pauses between two batches.
	Pause time.Duration
	// Hooks may be nil.
	Hooks Hooks
}

// HealthOf returns the verdict on a member. One that wasn't read is down.
func (g *Group) HealthOf(lane string, lanes map[string]Facts) Health {
	if g.Health == nil || lanes[lane] == nil {
		return Health{}
	}
	h := g.Health(Input{Lanes: lanes}.On(lane))
	if lanes[lane][TurnKey(g.Name)] != nil && h.Counts() {
		h.State, h.Why, h.AwaitsReturn = Out, "an earlier run didn't finish its turn", true
	}
	return h
}

// SecondLook returns the queries that tell whether a silent member hangs; nil for any other member.
func (g *Group) SecondLook(lane string, lanes map[string]Facts) []Query {
	missing := Missing{}
	if g.Health == nil || g.Ask == nil || lanes[lane] == nil {
		return nil
	} else if g.Health(Input{Lanes: lanes, Missing: missing}.On(lane)); missing[lane] == nil {
		return nil
	}
	return slices.Concat(g.Ask(lane), missing[lane])
}

// Decision is what the rules of a group make of the state of its members.
type Decision struct {
	// Unsettled describes, in a full sentence, a temporary state such as an election, in which
	// members only seem not to serve. They are then read again with Group.Ask.
	Unsettled string
	// Need is how many members must serve at every moment of a rollout that starts with at least as
	// many serving; 0 for no bound.
	Need int
	// Batches are the members that are worked on at a time, one batch after the other. If changing
	// members are missing, the plan is refused: NoOrder says why in full sentences, and what to do.
	Batches [][]string
	NoOrder string
	// Leader is the lane of the member that leads, "" for none.
	Leader string
	// Impacts are by lane.
	Impacts map[string]Impact
	// Apps says what the rollout costs the apps that run on the members. An error among Problems
	// refuses the plan.
	Apps     []rollout.AppCost
	Problems diag.List
}

// Impact is what a rollout means for one member.
type Impact struct {
	// Takes is the minimum time that a disrupted member is down because of its software, such as a
	// session that must time out before another member leads.
	Takes time.Duration
	// Restarts names the other programs that restart with it, such as clients that exit when they lose
	// their connection.
	Restarts []string
	// Works: it does its work although it doesn't count as serving, because a killed run didn't
	// finish its step. A failed change goes back to that state.
	Works bool
	// StaysOut: somebody else has taken it out of service, so its change hasn't failed if it doesn't serve afterwards.
	StaysOut bool
}

// ImpactsOf returns the impacts on the members that change.
func ImpactsOf(ms []Member, of func(Member) Impact) map[string]Impact {
	out := map[string]Impact{}
	for _, m := range ms {
		if m.Changing {
			out[m.Lane] = of(m)
		}
	}
	return out
}

// Member is what is known of one lane of a group when its order is decided.
type Member struct {
	Lane    string
	Facts   Facts
	Serving bool
	// Tasks and Suspect are those of rollout.Host.
	Tasks   int
	Suspect bool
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
	// Maintained: its host is taken out of service as a whole, and Specs are all that it declares.
	// Parked: it stays out when the run ends. Strands: tasks that can't move may stay down meanwhile.
	Maintained, Parked, Strands bool
	// LeftOut: this plan doesn't change it, whatever there is to do. If it is also Leaving, it
	// wasn't read.
	LeftOut bool
}

// MemberKey identifies the member of a group on a lane.
func MemberKey(group, lane string) string { return group + "\x00" + lane }
