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
	return cmp.Or(f.itemContradiction(), f.rolloutContradiction(), f.overviewContradiction())
}

func (s *Outline) itemContradiction() string {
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
