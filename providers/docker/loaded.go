package docker

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
)

// loadedSettings finds the settings that a declared engine keeps using after their file is removed. No restart follows
// the removal, unless another group takes the engine over.
type loadedSettings struct{ file plan.Orphan }

var settingsStayLoaded = plan.Rule{Kind: plan.Keeps,
	When: "You remove `daemon`, or the last of `listen`, `options` and `socket`, from a running engine."}

// Effects implements plan.Guard.
func (l loadedSettings) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	for _, r := range q.DeclaredOn(lane) {
		engine, is := daemon.RoleOf[restart](r.Spec)
		if !is || q.Destroys(r) || q.Rollback || l.restarts(r) {
			continue
		}
		file, original, answers := textOf(l.file.ID), textOf(l.file.Data["original"]), engine.info("Driver")
		f, _ := q.Ask(lane, file, original, answers)
		if output(answers, f) != "" && !sameSettings(l.file.ID, output(file, f), output(original, f)) {
			return []plan.Effect{settingsStayLoaded.On("the settings in "+l.file.ID,
				"no restart follows; to restart the engine without them, declare daemon = {} or options = []", "")}
		}
	}
	return nil
}

// restarts reports whether the service of an engine reacts to the removal; see Engine.TakeOver.
func (l loadedSettings) restarts(service *plan.Resource) bool {
	return l.file.Leaving.Departs && slices.Contains(service.Triggers, plan.Departed(l.file.ID, service.Lane))
}

// sameSettings reports whether an engine runs the same with daemon.json or the drop-in as with its original.
func sameSettings(file, text, original string) bool {
	if file != settingsPath {
		return len(optionsOf(strings.Fields(text)).Without(stock().Contains)) == 0
	}
	now, next := keysOf([]byte(text)), keysOf([]byte(original))
	return len(now.Without(next.Contains))+len(next.Without(now.Contains)) == 0
}
