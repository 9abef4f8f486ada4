package planfile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/rollout"
)

// comparedActions are those whose items have a digest.
var comparedActions = []plan.Action{plan.Create, plan.Update, plan.Replace, plan.Delete, plan.Forget, plan.Wait,
	plan.Unknown}

// contradiction says why no release can have saved the file, or "". Otherwise, show could tell a reviewer of
// other changes than those that apply accepts.
func (f savedFile) contradiction() string {
	if f.Program != "" && f.Checksum == "" {
		return "it lacks its checksum"
	}
	if f.Destroy && f.Rollback {
		return "it is both a destroy and a rollback"
	}
	return cmp.Or(f.itemContradiction(), f.rolloutContradiction(), f.memberContradiction(), f.overviewContradiction())
}

func (s *Outline) itemContradiction() string {
	hosts := map[string]bool{}
	for _, lane := range s.Lanes {
		hosts[lane] = true
	}
	for _, it := range s.Items {
		key := plan.Key(it.Addr, it.Lane)
		compared := slices.Contains(comparedActions, it.Action)
		switch {
		case !compared && it.Action != plan.None && it.Action != "":
			return fmt.Sprintf("%s has the unknown action %q", key, it.Action)
		case compared && it.Digest == "":
			return key + " changes, but has no digest"
		case !compared && it.Digest != "":
			return key + " has the digest of a change, but shows none"
		case it.Action.IsChange() && !hosts[it.Lane]:
			return key + " changes, but its host isn't among those of the plan"
		}
	}
	return ""
}

// hostWork is what the items of one host amount to.
type hostWork struct {
	restarts   bool
	tasks      int // that are moved or killed
	inTimeline bool
}

// rolloutContradiction compares the timeline with the items from which it was simulated.
func (s *Outline) rolloutContradiction() string {
	work := map[string]*hostWork{}
	for _, it := range s.Items {
		if !it.Action.IsChange() && it.Action != plan.Wait {
			continue
		}
		w := cmp.Or(work[it.Lane], &hostWork{})
		w.restarts = w.restarts || it.Risk.Level >= plan.Restart
		w.tasks += it.Risk.Tasks
		work[it.Lane] = w
	}
	for _, step := range s.Timeline {
		for _, lane := range step.Lanes {
			if work[lane] == nil {
				return fmt.Sprintf("step %d of its rollout works on %s, where nothing changes", step.N, lane)
			}
			work[lane].inTimeline = true
		}
		for _, g := range step.Groups {
			if why := groupContradiction(g, step.Lanes, work); why != "" {
				return fmt.Sprintf("step %d of its rollout %s", step.N, why)
			}
		}
	}
	for _, it := range s.Items {
		if it.Action.IsChange() && it.Group != "" && !work[it.Lane].inTimeline {
			return plan.Key(it.Addr, it.Lane) + " changes, but its rollout has no step on that host"
		}
	}
	return ""
}

// memberFate is what a rollout says of one member.
type memberFate struct{ served, worked, down bool }

// memberFates returns the members of the rollout's groups, by plan.MemberKey.
func (s *Outline) memberFates() map[string]*memberFate {
	fates := map[string]*memberFate{}
	mark := func(group string, lanes []string, set func(*memberFate)) {
		for _, lane := range lanes {
			key := plan.MemberKey(group, lane)
			fates[key] = cmp.Or(fates[key], &memberFate{})
			set(fates[key])
		}
	}
	for _, g := range s.Groups {
		mark(g.Group, g.Members, func(*memberFate) {})
		mark(g.Group, g.Serving, func(m *memberFate) { m.served = true })
	}
	for _, step := range s.Timeline {
		for _, g := range step.Groups {
			mark(g.Group, g.Working, func(m *memberFate) { m.worked = true })
			mark(g.Group, g.Down, func(m *memberFate) { m.down = true })
		}
	}
	return fates
}

// memberContradiction finds a change of a member that the timeline leaves out. A group whose block is gone has no
// rollout.
func (s *Outline) memberContradiction() string {
	fates := s.memberFates()
	for _, it := range s.Items {
		key, member := plan.Key(it.Addr, it.Lane), fates[plan.MemberKey(it.Group, it.Lane)]
		switch {
		case member == nil || !it.Action.IsChange():
		case !member.worked:
			return fmt.Sprintf("%s changes, but no step of %s works on that host", key, it.Group)
		case member.served && !member.down && it.Action == plan.Update && it.Risk.Level >= plan.Restart:
			return fmt.Sprintf("%s restarts, but no step takes %s down", key, it.Lane)
		}
	}
	return ""
}

// groupContradiction checks the part of one group in a step that works on some lanes.
func groupContradiction(g rollout.GroupStep, lanes []string, work map[string]*hostWork) string {
	tasks := 0
	for _, lane := range g.Working {
		if !slices.Contains(lanes, lane) {
			return fmt.Sprintf("has %s in %s, but not among its hosts", lane, g.Group)
		}
		tasks += work[lane].tasks
	}
	for _, lane := range g.Down {
		if work[lane] == nil || !work[lane].restarts {
			return fmt.Sprintf("takes %s down, where nothing restarts", lane)
		}
	}
	if max(g.Drains, g.Kills) > tasks {
		return fmt.Sprintf("moves or kills more tasks than the changes of %s do", g.Group)
	}
	return ""
}
