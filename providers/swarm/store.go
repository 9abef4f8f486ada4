package swarm

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// copyRaft copies the state of a running manager: its certificates with the key of the raft log, the
// snapshots, and the log, which only grows. A new snapshot, log file or key changes the version. The
// directory worker has only the host's own tasks.
const copyRaft = `version() { ls "$swarm"/raft/*; cat "$swarm"/certificates/* | cksum; }
before=$(version)
cp -R "$swarm/certificates" "$swarm"/*.json swarm/
for f in "$swarm"/raft/*/*; do
  to=swarm/${f#"$swarm"/}; to=${to%/*}; mkdir -p "$to"
  case $f in
  *.snap) cp "$f" "$to/" ;;
  *.wal) appended "$f" "$to" ;;
  esac
done
[ "$(version)" = "$before" ] || { echo "the raft log changed while it was copied" >&2; exit 1; }
`

// commitLast saves the leader's node unchanged. Among several managers, the log records that an entry is committed
// only with the next entry, and a forced new cluster discards uncommitted ones: without this one, the last change.
func (o operator) commitLast() steps.Call {
	next := func(f plan.Facts, t steps.Turn) steps.Move {
		all, _ := Read[nodes](f, o.nodes())
		leader, found := all.find(node.leads)
		switch {
		case t.Sent > 0:
			return steps.Move{Done: true}
		case !found || t.Expired:
			return steps.Move{Needs: "a manager with a quorum"}
		}
		return steps.Move{Send: o.update(leader, func(*nodeSpec) {})}
	}
	return steps.Call{What: "commit the last change", Watch: []plan.Query{o.nodes()}, Next: next, Timeout: callTimeout}
}

const withAutolock = "Docker can't force a new cluster on a manager with autolock, " +
	"so clusterform can't restore this swarm."

// unlocked ends a restore before anything stops.
const unlocked = `! grep -q ENCRYPTED "$swarm/certificates/swarm-node.key" ||
  { echo "` + withAutolock + `" >&2; exit 1; }
`

// store describes the raft state of a manager. A copy has the identity of that manager, so only one
// host can get it.
func (m member) store(e *docker.Engine) daemon.Store {
	s := daemon.Store{
		Name: m.Swarm.Name, Dirs: storeDirs(e.DataRoot),
		Read: m.replica, Copy: copyRaft, Prepare: unlocked, Address: m.Address,
		Flush:   []plan.Operation{operator{m, m.Swarm.Engines(m.Node.Name)}.commitLast()},
		Started: []plan.Operation{operator{m, m.Swarm.API()}.force()},
		Queries: []plan.Query{m.Swarm.local("/nodes"), m.Swarm.local("/info"), m.Swarm.local("/services"),
			m.Swarm.local("/swarm"), m.Swarm.askAttachments(), writtenRoot, authority},
		Repair: "Don't restart these managers: they may have the data only in memory.",
		Loses: "Services, networks, secrets, configs and nodes go back to the backup, and the swarm ends the tasks " +
			"that started since then. Containers on the manager stop. If you have rotated a join token since, " +
			"rotate it again. Settings of the swarm, such as autolock, also go back. A worker that keeps trying lost " +
			"managers for 30 s counts as down, and its tasks are replaced; see docs/operate/backup.md. For up to a " +
			"minute after the restore, tasks on workers may not reach those on the manager through overlay networks.",
	}
	s.Interrupts = []plan.Guard{e.Interruption(m.Node.Name), interruption{m}}
	s.Queries = append(s.Queries, m.Swarm.askObjectLists()...)
	s.Reverts = m.reverts
	if m.Swarm.rules.autolock.V {
		s.Caveat = withAutolock
	}
	return s
}

// interruption finds the data of the tasks that end when a restore stops their manager.
type interruption struct{ m member }

func (i interruption) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	m := i.m
	f, _ := q.Ask(lane, m.Swarm.local("/info"))
	own, _ := Read[info](f, m.Swarm.local("/info"))
	w, all, listed := surveyAt(q, lane, m.Swarm.localAPI())
	if !listed { // the plan notes that the swarm doesn't answer
		return nil
	}
	return slices.Concat(m.Swarm.partings(w, all, own.Swarm.NodeID, brief), m.unnamedOf(w).Effects(q, lane),
		m.Swarm.vacatedPorts(w, all, own.Swarm.NodeID, brief), w.mayComplete(own.Swarm.NodeID),
		w.cutShort(own.Swarm.NodeID))
}

var taskMayComplete = plan.Rule{Kind: plan.Stops,
	When: "A restore stops a manager's task with the restart condition `on-failure`. Swarm doesn't replace it if it " +
		"exits with 0."}

// mayComplete names the services whose tasks on a node stay down if its engine stops without a drain.
func (w workload) mayComplete(id string) (effects []plan.Effect) {
	for _, x := range w.services {
		if w.placed(x, id) && x.Spec.TaskTemplate.RestartPolicy.Condition == "on-failure" {
			effects = append(effects, taskMayComplete.On("tasks of the service "+x.Spec.Name,
				"with the restart condition on-failure, Swarm doesn't replace one that exits with 0 on SIGTERM; "+
					"then run docker service update --force "+x.Spec.Name, ""))
		}
	}
	return effects
}

// engineGrace is the time that an engine gives the tasks of a swarm when it stops.
const engineGrace = 10 * time.Second

var graceCutShort = plan.Rule{Kind: plan.Drops,
	When: "A restore stops a manager's task whose stop grace is longer than the 10 s that the engine waits."}

// cutShort names the services whose tasks on a node may need longer to stop than their engine waits.
func (w workload) cutShort(id string) (effects []plan.Effect) {
	for _, x := range w.services {
		if grace := x.Spec.TaskTemplate.ContainerSpec.StopGracePeriod; w.placed(x, id) && grace > engineGrace {
			effects = append(effects, graceCutShort.On("the stop grace of the service "+x.Spec.Name,
				fmt.Sprintf("the engine may kill its tasks after %s instead of %s, with their unsaved data; "+
					"scale it to 0 first", engineGrace, grace), ""))
		}
	}
	return effects
}

// authority is the root certificate that a node trusts.
var authority = steps.Output{Script: inStateDir + "cat certificates/swarm-root-ca.crt"}

// authorityOf returns its digest, "" if it is unknown.
func authorityOf(f plan.Facts) string {
	if answer, _ := authority.In(f); len(answer.Stdout) > 0 {
		return plan.Hash(answer.Stdout)
	}
	return ""
}

var workerCutOff = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A worker can't reconnect after a restore, because it joined or the root certificate changed after the " +
		"backup. Its tasks keep running beside their replacements."}

// disconnection finds the workers that can't reconnect to a restored manager. Nothing ends their tasks.
func (c comparison) disconnection() (effects []plan.Effect) {
	for _, n := range c.Swarm.Nodes {
		f, _ := c.q.AskBeyond(n.Name, c.Swarm.local("/info"), authority)
		own, _ := c.Swarm.engine(n.Name, f)
		then, known := c.then.Nodes[own.Swarm.NodeID]
		var why string
		switch now := authorityOf(f); {
		case n.Name == c.lane || own.Swarm.NodeID == "":
		case !known:
			why = "it joined after the backup"
		case then != "" && now != "" && then != now:
			why = "the swarm's root certificate has changed since the backup"
		}
		if why != "" {
			effects = append(effects, workerCutOff.On("the node "+n.Name,
				why+", so it can't reconnect, and its tasks keep running beside their replacements",
				"First run on the node: docker swarm leave. That ends its tasks."))
		}
	}
	return effects
}

var writtenRoot = steps.Output{Script: `sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json`}

func storeDirs(dataRoot string) map[string]string {
	if !path.IsAbs(dataRoot) {
		return nil
	}
	return map[string]string{"swarm": path.Join(dataRoot, "swarm")}
}

func (m member) replica(f plan.Facts) daemon.Replica {
	engine, _ := Read[struct{ DockerRootDir, ServerVersion string }](f, m.Swarm.local("/info"))
	written, _ := writtenRoot.In(f)
	r := daemon.Replica{InUse: storeDirs(engine.DockerRootDir), AtStart: storeDirs(written.String()),
		Version: engine.ServerVersion, Tokens: m.Swarm.tokenDigests(f), Objects: m.Swarm.objectIDs(f)}
	for _, list := range []string{"/nodes", "/services"} {
		objects, _ := Read[[]struct{ Version version }](f, m.Swarm.local(list))
		for _, o := range objects {
			r.Last = max(r.Last, o.Version.Index) // that of the entry which wrote it
		}
	}
	all, err := Read[nodes](f, m.Swarm.local("/nodes"))
	r.Nodes, r.NodeStates = map[string]string{}, map[string]census.Node{}
	for _, n := range all {
		r.Nodes[n.ID] = authorityOf(f)
		r.NodeStates[n.ID] = census.Node{Availability: n.Spec.Availability, Labels: n.Spec.Labels,
			Name: n.name(), Role: n.Spec.Role, Attachments: m.Swarm.reservedAddresses(f, n.ID)}
	}
	me, _ := all.find(func(n node) bool { return n.address() == m.Address && n.reachable() })
	switch {
	case err != nil:
		r.Why = err.Error()
	case me.leads():
		r.Rank = 2
	case me.ID != "":
		r.Rank = 1
	default:
		r.Why = "no reachable manager has the address " + m.Address + "; correct it in addresses"
	}
	return r
}
