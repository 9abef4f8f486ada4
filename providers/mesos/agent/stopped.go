package agent

import (
	"fmt"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// resume starts an agent that is down. It has no command line to compare, but its metadata shows
// what it was. With incompatible metadata it would exit at each start, so it comes back as a new
// agent. So does an agent that was being replaced when a run was killed.
func (a State) resume(s process.Daemon, c *plan.Change, in plan.Input) {
	latest, _ := a.Latest().In(in.Facts)
	left := ""
	if in.Owned != nil {
		left = a.leaves(in.Owned.Data) // the claim has the old work_dir under the name of the flag
	}
	if !daemon.Starts(c.Ops) || latest.Kind == steps.Absent && left == "" {
		return
	}
	id, ops := path.Base(latest.Target), []plan.Operation{steps.Remove{Path: a.Latest().Path}}
	if a.Window != nil {
		if way, of := a.Window.Mark(in.Facts); way == Replacing && of == id {
			c.Ops = append(ops, c.Ops...)
			return
		}
		ops = append([]plan.Operation{a.Window.anew(id, in.Facts)}, ops...)
	}
	var reasons []string
	now := infoOf(s.Want)
	now.Resources = withRole(now.Resources, s.Want["default_role"])
	was := now
	if left != "" {
		why, note := a.empty(left)
		id, reasons, c.Notes = a.Masters.At(in.Lanes, in.Owned.Data[process.OfURL], in.Owned.Data[process.OfIP], ""), []string{why}, append(c.Notes, note)
	} else {
		file, _ := a.metadata().In(in.Facts)
		had, read := readMetadata(file.Content)
		if !read {
			return
		}
		sys, _ := steps.System{}.In(in.Facts)
		was, now = had.beside(now, sys)
		kind, why := Classify(a.Policy, was, now)
		if kind != Incompatible {
			return
		}
		reasons = why
	}
	why := strings.Join(reasons, ", ")
	awaited, known := a.Masters.awaits(in.Lanes, id)
	switch {
	case a.Incompatible == "refuse":
		c.Refusal = plan.Unsafef("This agent is down and would fail to start: %s. Undo the change%s or set on_incompatible = \"replace\" in the agents block: it then comes back as a new one.", why, additiveHint(a.Policy, was, now))
		return
	case a.Incompatible == "drain" && !known && !a.MayKill:
		c.Refusal = plan.Unsafef("This agent is down and wouldn't find its tasks again: %s. It is unknown whether the masters still wait for it. Plan again when a master leads and all hosts are reachable; or set on_incompatible = \"replace\" in the agents block: it then comes back as a new one, whatever it ran.", why)
		return
	case a.Incompatible == "drain" && awaited:
		c.Refusal = plan.Unsafef("This agent is down, and the masters still wait for it and its tasks, which it wouldn't find again: %s. Start it unchanged, so that its tasks can be moved first; or plan again after the masters have given it up, which takes about a minute.", why)
		return
	}
	c.Action = plan.Replace
	c.Why = append(c.Why, reasons...)
	c.Deltas = append(c.Deltas, plan.Delta{Field: "agent_id", Before: id, After: "(new)", Effect: true})
	c.Ops = append(ops, c.Ops...)
}

// leaves returns the old work_dir of an agent whose work_dir changes, "" for one that keeps it.
func (a State) leaves(flags map[string]string) string {
	if was := flags["work_dir"]; was != "" && path.Clean(was) != path.Clean(a.WorkDir) {
		return was
	}
	return ""
}

// empty explains what a new work_dir means for an agent. Nothing is moved there, because sandboxes
// and containers contain their own paths.
func (a State) empty(left string) (why, note string) {
	return fmt.Sprintf("work_dir changes from %s to %s, where the agent has no tasks, reservations or volumes", left, a.WorkDir),
		left + " stays, with the data of persistent volumes; remove it by hand when it is no longer needed"
}
