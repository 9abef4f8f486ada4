package marathon

import (
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// This file has what only a proxy that follows tasks looks at.

// announcing adds the capability for which executors report TASK_KILLING.
func (m *Marathon) announcing(f *task.Framework) {
	if m.flags.feature("task_killing") {
		f.Capabilities = append(f.Capabilities, task.Capability{Type: "TASK_KILLING_STATE"})
	}
}

func (m *Marathon) emitHealth(i *instance) {
	m.emit("instance_health_changed_event", info.Object{{Name: "instanceId", Value: i.ID},
		{Name: "runSpecId", Value: i.App}, {Name: "healthy", Value: i.healthy()},
		{Name: "runSpecVersion", Value: i.Version}})
}

// readiness returns the results of the readiness checks, which exist only during a deployment.
func (m *Marathon) readiness(a *App, deploying bool) []any {
	out := []any{}
	for _, i := range m.of(a.ID) {
		if deploying && len(a.ReadinessChecks) > 0 && i.Version == a.Version && i.State == task.Running {
			out = append(out, object{"name": a.ReadinessChecks[0].Name, "taskId": i.task(), "ready": i.Ready})
		}
	}
	return out
}
