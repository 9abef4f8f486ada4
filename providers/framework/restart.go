package framework

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// restartDelay overrides the minute that the packages' unit waits after an exit. Instances exit
// whenever ZooKeeper or the leading master restarts, and nobody replaces tasks until they are back.
// The setting has a file of its own, because it needs no restart.
func (s *Software) restartDelay() linux.File {
	text := made + "[Service]\nRestartSec=5\n"
	return linux.File{Path: s.RestartDelayPath(), Content: []byte(text), Mode: 0o644, Parents: true}
}

// diffUnit compares the service. For restartDelay, systemd only reads the unit again.
func (s Service) diffUnit(in plan.Input) plan.Change {
	q := steps.Service{Name: s.Name}
	if have, ok := q.In(in.Facts); ok {
		have.Files = slices.DeleteFunc(slices.Clone(have.Files), func(u steps.UnitFile) bool {
			return u.Path == s.f.RestartDelayPath()
		})
		in.Facts = maps.Clone(in.Facts)
		in.Facts[q.Key()] = have
	}
	written := slices.Contains(in.Changed, s.delay)
	in.Changed = slices.DeleteFunc(slices.Clone(in.Changed), func(k string) bool { return k == s.delay })
	c := s.Service.Diff(in)
	reloads := slices.ContainsFunc(c.Ops, func(o plan.Operation) bool {
		do, _ := o.(steps.ServiceDo)
		return do.Verb == steps.DaemonLoad
	})
	if !written || reloads || c.Action == plan.Unknown || c.Problem != "" {
		return c
	}
	if !c.IsChange() {
		c.Action, c.Why = plan.Update, []string{"systemd must read RestartSec; the service keeps running"}
	}
	c.Ops = append([]plan.Operation{steps.ServiceDo{Verb: steps.DaemonLoad}}, c.Ops...)
	return c
}
