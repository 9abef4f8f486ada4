package mesos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// frameworksBack waits for the frameworks that were connected before a restart of the leading
// master or of a ZooKeeper server. Marathon exits in both cases, and until its service has started it
// again, the tasks of an agent that is drained are lost.
func frameworksBack(what string, before []message.Registered, q steps.Ask) []plan.Operation {
	before = slices.DeleteFunc(before, func(f message.Registered) bool { return !f.Connected })
	if len(before) == 0 {
		return nil
	}
	return []plan.Operation{steps.WaitFor{
		What: what, Queries: []plan.Query{q}, Timeout: 3 * time.Minute, Anyway: true,
		Until: func(facts plan.Facts) (bool, string) {
			var answer message.Frameworks
			if why, _ := operator.Read(facts, q, &answer); why != "" || answer.Get == nil {
				return false, why
			}
			back := map[message.ID]bool{}
			for _, f := range answer.Get.Frameworks {
				back[f.ID] = f.Connected
			}
			for _, f := range answer.Get.Completed {
				back[f.ID] = true // it has ended, and can't come back
			}
			missing := agent.ConnectedNames(slices.DeleteFunc(slices.Clone(before),
				func(f message.Registered) bool { return back[f.ID] }))
			return len(missing) == 0, "not back: " + strings.Join(missing, ", ")
		},
	}}
}

const connectedMetric = "master/frameworks_connected"

// asManyFrameworks is frameworksBack for those that access rules hide: the metrics count them all.
func asManyFrameworks(what string, before float64, masters operator.Masters) plan.Operation {
	q := masters.Ask(operator.MetricsPath)
	return steps.WaitFor{
		What: what, Queries: []plan.Query{q}, Timeout: 3 * time.Minute, Anyway: true, Interval: 2 * time.Second,
		Until: func(f plan.Facts) (bool, string) {
			var metrics map[string]float64
			why, _ := operator.Read(f, q, &metrics)
			now := metrics[connectedMetric]
			return now >= before, cmp.Or(why, fmt.Sprintf("%.0f of %.0f are back", now, before))
		},
	}
}
