package swarm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/kit/placement"
)

// hazard is something that a drain may do to a service.
type hazard int

const (
	gap hazard = iota
	noNode
	noRoom
	heldBack
	thinnedOut
	notReplaced
	badVersion
	unchecked
	rollbackLost
	newerImage
	lastAttempt
)

// hazards has the note that lists the services, and whether their tasks end for good.
var hazards = []struct {
	note  string
	kills bool
	// downtime says why a service doesn't serve, unless it has tasks on other nodes.
	downtime string
}{
	gap: {note: "these services stop all their tasks before a successor runs, so they have downtime",
		downtime: "while it moves, because its task stops before the successor runs"},
	noNode: {note: "no other node can run these services, so they stop", kills: true,
		downtime: "while its node is out of service, because no other node can run it"},
	noRoom: {note: "these services may find no room on the other nodes, and then stop", kills: true},
	heldBack: {note: "these services may find no room on the other nodes; the drain then fails, or stops them if it " +
		"may kill tasks"},
	thinnedOut: {note: "the other nodes may have no room for all tasks of these services, so fewer of them run"},
	notReplaced: {note: "these services have the restart condition none, so Swarm doesn't replace their tasks",
		kills: true},
	badVersion: {note: "these services have an unfinished update, so their tasks come back with a version that may " +
		"fail; first let it finish, or run docker service rollback", kills: true},
	unchecked: {note: "these services declare no health check, so their tasks may stop even if the new ones fail"},
	rollbackLost: {note: "these services move by a forced update, so docker service rollback no longer brings back " +
		"their previous version"},
	newerImage: {note: "these services use the tag latest without a digest, so their new tasks may get a newer image"},
	lastAttempt: {note: "the drain counts as a restart, so tasks of these services stay down if they have no " +
		"attempt left"},
}

// weigh says what the drain of a node costs if only some others remain. It returns the names of the services that may
// find no node.
func (o operator) weigh(c *plan.Change, w workload, id string, remaining nodes) (endangered []string) {
	p := w.placeOn(remaining)
	var tasks, killed int
	affected, down := map[hazard][]string{}, map[string]string{}
	for _, x := range w.services {
		here, elsewhere := w.serving(x, id)
		if tasks += here; here == 0 {
			continue
		}
		f := p.Fate(x.ID)
		if f.Stops() {
			endangered = append(endangered, x.Spec.Name)
		}
		found := append(w.restartHazards(x, id, p), w.roomHazards(x, id, p, f)...)
		for _, h := range found {
			affected[h] = append(affected[h], x.Spec.Name+h.detail(f))
			if why := hazards[h].downtime; why != "" && elsewhere == 0 {
				down[x.Spec.Name] = why
			}
		}
		if slices.ContainsFunc(found, func(h hazard) bool { return hazards[h].kills }) {
			killed += here
		}
	}
	for h, row := range hazards {
		if services := affected[hazard(h)]; services != nil {
			c.Notes = append(c.Notes, row.note+": "+diag.Listed(services, 8))
		}
	}
	c.Downtime = down
	if c.Risk.Tasks = tasks; tasks == 0 {
		c.Risk.Level = plan.Restart
	}
	if killed > 0 {
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: killed}, o.Swarm.rules.mayKill
		c.Agree = "allow_kills = true in the rollout block of the swarm"
	}
	return endangered
}

// detail follows the name of a service in the note.
func (h hazard) detail(f placement.Fate) string {
	switch h {
	case noRoom, heldBack:
		return " (" + strings.Join(f.Scarce, ", ") + ")"
	case thinnedOut:
		return fmt.Sprintf(" (%d of %d)", f.Staying+f.Room, f.Staying+f.Moving)
	}
	return ""
}

// restartHazards are those of replacing the tasks that a service has on a node, wherever the new ones run.
func (w workload) restartHazards(x service, id string, p schedule) (found []hazard) {
	if x.Spec.FollowsLatest() {
		found = append(found, newerImage)
	}
	switch here, elsewhere := w.serving(x, id); {
	case w.unfinished(x):
		found = append(found, badVersion)
	case elsewhere == 0 && p.takers(x) != nil && x.movesWithoutGap(here):
		if x.Spec.TaskTemplate.ContainerSpec.Healthcheck == nil {
			found = append(found, unchecked)
		}
		if x.PreviousSpec != nil && x.Spec.Labels[OwnerLabel] == "" { // apps have their own versions
			found = append(found, rollbackLost)
		}
	case x.neverRestarts():
		found = append(found, notReplaced)
	case x.Spec.TaskTemplate.RestartPolicy.MaxAttempts > 0:
		found = append(found, lastAttempt)
	}
	return found
}

// roomHazards are those of finding other nodes for these tasks.
func (w workload) roomHazards(x service, id string, p schedule, f placement.Fate) (found []hazard) {
	here, elsewhere := w.serving(x, id)
	updated := elsewhere == 0 && x.movesWithoutGap(here)
	switch {
	case x.isJob(), x.neverRestarts(), w.unfinished(x):
		return nil
	case f.Stops() && w.parting(x, id, p.takers(x), lasting) == placement.Stays:
		return []hazard{noNode}
	case f.Stops() && updated:
		return []hazard{heldBack}
	case f.Stops():
		return []hazard{noRoom}
	}
	if elsewhere == 0 && !updated {
		found = append(found, gap)
	}
	if f.Room < f.Moving && x.Spec.Mode.Global == nil {
		found = append(found, thinnedOut)
	}
	return found
}
