package linux

import (
	"cmp"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// ServiceName is the key of a claim's data with the name of the service, where that isn't its ID.
const ServiceName = "name"

// removeService removes a service's declaration: what was started and enabled for it is
// stopped and disabled, a mask comes off.
func removeService(c plan.Orphan) plan.Spec {
	c.ID = cmp.Or(c.Data[ServiceName], c.ID)
	service, mark := steps.Service{Name: c.ID}, reloadMark(c.ID)
	asks := []plan.Query{service, steps.Listing{Path: path.Dir(mark)}, AskExemptions}
	return providers.Removal{Asks: asks, Decide: func(f plan.Facts) plan.Change {
		have, _ := service.In(f)
		var out plan.Change
		do := func(v steps.ServiceVerb) {
			out.Ops = append(out.Ops, steps.ServiceDo{Name: cmp.Or(have.Unit, c.ID), Verb: v})
		}
		masked := c.Data["masked"] == "true" && have.Enabled == "masked"
		if before(c.Claim) {
			out = providers.Stays("it existed before clusterform")
			out.Ops = append(leftover(f, mark), endExemption(c.ID, f)...)
			if masked && !c.Adopted { // clusterform didn't set the mask of an adopted service
				do(steps.Unmask)
			}
			return out
		}
		if c.Data["running"] == "true" && (have.Running() || have.Active == "activating") {
			do(steps.Stop)
			out.Risk, out.Ends = plan.Risk{Level: plan.Restart}, stops(c.ID, have)
		}
		if c.Data["enabled"] == "true" && have.Linked() {
			do(steps.Disable)
		}
		if masked {
			do(steps.Unmask)
		}
		out.Ops = slices.Concat(out.Ops, leftover(f, mark), endExemption(c.ID, f))
		return out
	}}
}

// RemoveMember removes the service of a cluster's daemon. One that leaves its cluster is stopped and
// disabled, whoever installed it: the others no longer count on it. destroy only undoes what
// clusterform did, so there a daemon that it found keeps running.
func RemoveMember(c plan.Orphan) plan.Spec {
	if c.Leaving.Departs {
		c.Adopted, c.Existed = false, false
	}
	if before(c.Claim) && c.Leaving.Destroy {
		return survivor{removeService(c)}
	}
	return removeService(c)
}

// survivor is the removal of a daemon that keeps running.
type survivor struct{ plan.Spec }

func (s survivor) Diff(in plan.Input) plan.Change {
	c := s.Spec.Diff(in)
	c.Notes = append(c.Notes, "to stop and disable it instead, remove its block and apply")
	return c
}

var originalSetAside = plan.Rule{Kind: plan.SetsAside,
	When: "An adopted daemon leaves the configuration and keeps running. The files from before clusterform are " +
		"copied below `/var/backups/clusterform`."}

// Keep implements plan.Survivor. The files from before clusterform may no longer fit the daemon's data
// or its peers, so they aren't restored. They would go with the ledger, so they are set aside.
func (survivor) Keep(c plan.Orphan) plan.Spec {
	at := c.ID
	if !path.IsAbs(at) { // a unit is claimed by its name
		at = "/etc/systemd/system/" + at + ".service"
	}
	original := steps.File{Path: OriginalPath(c.Configuration, at)}
	return providers.Removal{Asks: []plan.Query{original}, Decide: func(f plan.Facts) plan.Change {
		out := providers.Stays("its daemon stays")
		to := path.Join(asideDir, c.Configuration, at)
		switch was, _ := original.In(f); was.Kind {
		case steps.Absent:
			return out
		case steps.Dir:
			out.Ops = []plan.Operation{steps.CopyAll{From: original.Path, To: to, IfAbsent: true}}
		default:
			out.Ops = []plan.Operation{steps.Copy{From: original.Path, To: to, IfAbsent: true}}
		}
		out.Effects = []plan.Effect{originalSetAside.On("the original of "+at, "to "+to, "")}
		return out
	}}
}
