package mesos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// whitelist is the file with the agents that a master offers to frameworks. The others stay registered and active, so
// nothing else shows that they get no tasks (isWhitelisted in src/master/allocator/mesos/hierarchical.cpp).
type whitelist struct {
	file    steps.File // without a path if there is none
	process steps.Process
	view    *agent.MastersView
}

func (c *deployment) whitelist() whitelist {
	path := strings.TrimPrefix(c.Masters.Flags["whitelist"].Value, "file://")
	if !strings.HasPrefix(path, "/") || c.view == nil {
		return whitelist{}
	}
	master := process.Listener{Service: c.Masters.Service}
	return whitelist{steps.File{Path: path, Content: 1 << 20}, master.Process(), c.view}
}

func (w whitelist) queries() []plan.Query {
	if w.file.Path == "" {
		return nil
	}
	return []plan.Query{w.file, w.process}
}

// findings names each declared agent that a master leaves out, or would as the leader.
func (w whitelist) findings(in plan.Input) (out []plan.Finding) {
	file, asked := w.file.In(in.Facts)
	proc, _ := w.process.In(in.Facts)
	running, _ := settings.Running(proc)
	if !asked || file.Kind != steps.Regular || strings.TrimPrefix(running["whitelist"], "file://") != w.file.Path {
		return nil
	}
	names := strings.Split(string(file.Content), "\n")
	for _, a := range w.view.All(in.Lanes) {
		if host, declared := w.view.Agents[a.Address]; declared && !slices.Contains(names, a.Machine.Hostname) {
			out = append(out, plan.Finding{Symptom: plan.Unreachable,
				Problem: fmt.Sprintf("its whitelist lacks %q, so the agent on %s gets no tasks",
					a.Machine.Hostname, host),
				Remedy: "Add that name to " + w.file.Path +
					". To take the agent out of service: clusterform drain " + host})
		}
	}
	slices.SortFunc(out, func(a, b plan.Finding) int { return strings.Compare(a.Problem, b.Problem) })
	return out
}
