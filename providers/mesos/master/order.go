package master

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
)

// Order decides in which batches masters are changed. A quorum that grows is raised on the masters
// that have the log before new, empty ones start. A quorum that shrinks is lowered after the
// masters that leave have stopped. Otherwise two groups of masters could both reach a quorum and
// write different logs. If no master has a log, all start at once, since a quorum must be up within
// a minute.
func Order(all []rolling.Server) [][]string {
	r := rolling.Sort(all)
	var b rolling.Batches
	b.Together(r.Down)
	b.OneByOne(rolling.LeaderLast(r.Leaving))
	b.OneByOne(rolling.LeaderLast(r.Serving))
	b.Together(r.New)
	return b
}

// Need is how many masters must serve while a rollout runs: the quorum. While new masters are
// added, only those that have the log count for it, since the quorum is raised before the new ones
// start.
func Need(all []rolling.Server) int {
	r := rolling.Sort(all)
	if old := r.Old(); old > 0 {
		return rolling.Need(old)
	}
	return rolling.Need(r.Stay())
}

// TooMany says why a change of the masters, or of their number, can't be made in one apply: a
// majority, of the old or of the new size, must always have everything that was written to the log.
// A single master that becomes one of several isn't refused here, because its own diff explains
// more. resizes says that some masters run with another quorum than declared.
func TooMany(all []rolling.Server, resizes bool) string {
	r := rolling.Sort(all)
	before, after := r.Old()+len(r.Leaving), r.Stay()
	known := len(r.Serving) + len(r.Down)
	was, is := rolling.Quorum(before), rolling.Quorum(after)
	away := slices.IndexFunc(r.Leaving, func(s rolling.Server) bool { return s.Lost })
	changing := slices.ContainsFunc(r.Serving, func(s rolling.Server) bool { return s.Changing })
	switch {
	case before <= 1 || r.Old() == 0 && len(r.Leaving) == 0:
	case len(r.Lost) > 0 && (resizes || len(r.New)+len(r.Leaving) > 0):
		return fmt.Sprintf("The master %s is unreachable. It may come back with its old log and quorum, and two halves could each write the registry. Change the masters or their quorum only while all of them are reachable. If the master is gone permanently, remove it from hosts.", r.Lost[0].Lane)
	case away >= 0 && (resizes || len(r.New) > 0):
		return fmt.Sprintf("%s was a master, is no longer declared, and is unreachable. It may still run with its log and the old quorum, and two halves could each write the registry. Bring it back, so that it can be stopped first; if it is gone permanently, add -forget=%s.", r.Leaving[away].Lane, r.Leaving[away].Lane)
	case len(r.New) > 0 && known < is:
		return fmt.Sprintf("New masters copy the registry from those that have it: %d of %d would have to agree, but only %d have it, so the masters would lose their quorum permanently. Add fewer at a time: with %d there may be %d.", is, after, known, known, 2*known-1)
	case len(r.Leaving) > 0 && before >= 3 && known < was:
		return fmt.Sprintf("%d of %d must agree until the quorum is lowered, but only %d would be left. Remove %s at a time.", was, before, known, providers.Count(before-was, "master"))
	case len(r.Leaving) > 0 && len(r.New) > 0 && changing && before >= 3 && after >= 3 && known-1 < min(was, is):
		return "While a master is replaced, all others are needed for the quorum, but other changes would restart them. Replace the master in its own apply, and make the other changes in the next one."
	}
	return ""
}
