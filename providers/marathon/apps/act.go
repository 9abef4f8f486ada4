package apps

import (
	"fmt"
	"net/http"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

// Restart implements app.App. The call may be made twice: it is done when all tasks have a
// version that is newer than the one that was read.
func (a App) Restart(s app.State) (app.State, []plan.Operation) {
	s.Replaces, s.Wanted = true, max(s.Running, 1)
	s.Least, s.Accepted = a.least(s)
	call := a.call("restart "+a.id, http.MethodPost, fmt.Sprintf("%s/restart?force=%t", a.path(), s.Forced), "")
	call.Done = func(f plan.Facts) (bool, string) {
		now, why := a.now(f)
		switch {
		case why != "":
			return false, why
		case now.Version == s.Version:
			return false, "its tasks are the same"
		}
		return a.settled(now, f)
	}
	if isPod(a.def) {
		call.Request = a.putPod(nextPod)
		call.Fill = a.fill(nextPod, func(now shown, _ plan.Facts) (any, string) {
			return a.successor(now, s.Interrupted).label(now.with(nil)), now.missing()
		})
	}
	return s, []plan.Operation{call}
}

func (a App) Scaled(instances int) app.App {
	a.def = copied(a.def)
	a.def["instances"] = float64(instances)
	return a
}
