package master

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// State is what a master is to its cluster: it has the log, of which a majority must always
// be there.
type State struct {
	WorkDir string
	Quorum  int
	Metrics steps.HTTP
	// Rebuild saves the contents of a registry that is given up; nil without the user's consent.
	Rebuild *SoleRegistry
	// AgentsMeetAt returns the values of the running agents' flag master. May be nil.
	AgentsMeetAt func(lanes map[string]plan.Facts) []string
	// failed: its change has failed, and the rollout counts it as down already.
	failed bool
}

func (m State) Log() steps.File {
	return steps.File{Path: path.Join(m.WorkDir, "replicated_log")}
}

// Alone reports whether the running master holds the registry by itself, but is declared as one of
// several.
func (m State) Alone(running map[string]string, f plan.Facts) bool {
	log, _ := m.Log().In(f)
	return running["quorum"] == "1" && m.Quorum > 1 && log.Kind == steps.Dir
}

func (m State) Queries() []plan.Query {
	return []plan.Query{m.Log(), State{WorkDir: process.DefaultWorkDir}.Log(), m.Metrics}
}

func (m State) Claim(cl plan.Claim) plan.Claim { return cl }

func (m State) Barred(process.Daemon, plan.Input) string { return "" }

func (m State) Refusal(d process.Daemon, now process.Running, f plan.Facts) string {
	if !now.Read {
		return ""
	}
	// These switches follow the authentication code of the master.
	name := d.SwitchesOn(now, "authenticate_agents", "authenticate_slaves", "authenticate_frameworks", "authenticate")
	if _, has := now.Flags["credentials"]; name != "" && !has {
		return fmt.Sprintf("%s runs without credentials, and %s would be switched on. Masters that require authentication would reject every agent and framework without a credential. Apply without %[2]s first: this gives masters and agents their credentials. Configure the frameworks, then switch it on.", d.Service.Name, name)
	}
	if m.Rebuild != nil || !m.Alone(now.Flags, f) {
		return ""
	}
	return fmt.Sprintf("This master holds the registry alone (quorum 1), and the quorum would become %d. Joining its log with new, empty logs can lose or split the registry, and Mesos has no way from one master to several that keeps it. Set rebuild_registry = true in the masters block to rebuild the registry: all masters start with an empty log, agents register again with their tasks, and clusterform restores weights, quotas and the maintenance schedule.", m.Quorum)
}

// meetingPoint is the path in ZooKeeper at which masters elect their leader; "" where the flag
// doesn't contain it.
func meetingPoint(zk string) string {
	servers, ok := strings.CutPrefix(zk, "zk://")
	if i := strings.Index(servers, "/"); ok && i >= 0 {
		return strings.TrimRight(servers[i:], "/\n")
	}
	return ""
}

// Weigh implements daemon.Role. A master that doesn't answer may count for the quorum.
func (m State) Weigh(d process.Daemon, c *plan.Change, now process.Running, in plan.Input) {
	isDown := m.failed || in.Hung != ""
	if h := operator.HealthOf(in.Facts, m.Metrics); h.Hidden && now.PID != 0 && c.IsChange() && !isDown {
		c.Refusal = plan.Unsafef("This master runs but doesn't answer (%s), so it is unknown whether it counts for the quorum. Find out why it doesn't answer, or stop it by hand: the change starts it again.", h.Last)
		return
	}
	if why := m.movesElection(d, now, in.Lanes); why != "" && !d.Alone {
		c.Refusal = plan.Unsafe(why)
		return
	}
	m.rebuild(d, c, now, in.Facts)
}

// movesElection refuses another path in ZooKeeper, unless the master has strayed from the one that the agents use.
func (m State) movesElection(d process.Daemon, now process.Running, lanes map[string]plan.Facts) string {
	was, is := meetingPoint(now.Flags["zk"]), meetingPoint(d.Want["zk"])
	if !now.Read || was == is || was == "" || is == "" {
		return ""
	}
	if m.AgentsMeetAt != nil {
		urls := m.AgentsMeetAt(lanes)
		if len(urls) > 0 && !slices.ContainsFunc(urls, func(url string) bool { return meetingPoint(url) != is }) {
			return ""
		}
	}
	return fmt.Sprintf("This would move the masters' election in ZooKeeper from %s to %s. Moved one by one, the "+
		"masters would elect a leader in each place, and agents would lose theirs. Stop the services of all masters "+
		"and agents by hand, then apply: all start together at the new path, and tasks keep running meanwhile.",
		was, is)
}

func (m State) Return(past plan.Snapshot, was, declared map[string]string) (process.Role, string) {
	if past.Alone {
		m.Rebuild, m.failed = nil, true
		return m, ""
	}
	if was["quorum"] != "" && was["quorum"] != declared["quorum"] {
		return nil, "The last rollout changed the quorum of the masters from " + was["quorum"] + " to " + declared["quorum"] + ". A rollback doesn't change the number of masters: declare the previous masters again, and apply."
	}
	return m, ""
}

var registryRebuilt = plan.Rule{Kind: plan.Deletes,
	When: "A master gives up its registry, because the configuration asks to rebuild it."}

// rebuild makes a change give up the master's registry, if the user agreed to that.
func (m State) rebuild(s process.Daemon, c *plan.Change, now process.Running, f plan.Facts) {
	r := m.Rebuild
	if r == nil {
		return
	}
	mark, _ := r.Marker.In(f)
	var first []plan.Operation
	switch log, _ := m.Log().In(f); {
	case now.Read && m.Alone(now.Flags, f):
		k, err := r.Asked(f)
		if err != nil {
			return // reported by SoleRegistry
		}
		first = r.giveUp(k, s.Service.Name)
		// The master exits if ZooKeeper grows in the same run, and may be down when its step begins.
		c.Risk, c.Fixed = plan.Risk{Level: plan.Irreversible}, true
		c.Why = append(c.Why, "its registry is rebuilt: agents register again with their tasks; weights, quotas and the maintenance schedule are restored")
	case !now.Read && mark.Kind == steps.Regular && log.Kind != steps.Absent:
		first = []plan.Operation{steps.Remove{Path: m.Log().Path, Recursive: true}}
	default:
		return
	}
	c.Effects = append(c.Effects, registryRebuilt.On(m.Log().Path, "the old registry", ""))
	if !c.IsChange() {
		c.Action = plan.Update
	}
	if !daemon.Starts(c.Ops) {
		c.Ops = append(c.Ops, steps.ServiceDo{Name: s.Service.Name, Verb: steps.Start, Settle: s.Service.Settle})
	}
	c.Ops = append(first, c.Ops...)
}
