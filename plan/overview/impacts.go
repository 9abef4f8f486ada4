package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/rollout"
)

// impacts returns what users notice of the plan: the effects and risks of its changes, and the cost of its rollouts.
func (v *overview) impacts() (all []planfile.Impact) {
	type text struct {
		kind                  plan.EffectKind
		object, detail, needs string
	}
	at, hosts := map[text]int{}, map[int]*hostSet{}
	killed, apps := v.killed(), v.apps()
	for _, x := range v.changes {
		for _, one := range v.impactsOf(x, killed[x.share.block()], apps) {
			key := text{one.Kind, one.Object, one.Detail, one.Needs}
			if _, known := at[key]; !known {
				at[key], hosts[len(all)], all = len(all), &hostSet{}, append(all, one)
			}
			if one.Hosts != nil {
				hosts[at[key]].add(x.share)
			}
		}
	}
	for n := range all {
		all[n].Hosts = hosts[n].list
	}
	all = slices.Concat(all, v.appImpacts(apps), v.outages())
	for _, group := range slices.Compact(slices.Sorted(slices.Values(v.Ahead.Restarts))) {
		when := inLaterPass
		if slices.Contains(v.Disturbed(), v.Rules(group)) {
			when = "now, and again " + inLaterPass
		}
		all = append(all, impact(plan.Restarts, group, when))
	}
	planfile.SortImpacts(all)
	return all
}

// killed counts the tasks that the plan kills, by block.
func (v *overview) killed() map[plan.Addr]int {
	tasks := map[plan.Addr]int{}
	for _, x := range v.changes {
		if x.Change.Risk.Level >= plan.Kills {
			tasks[x.share.block()] += x.Change.Risk.Tasks
		}
	}
	return tasks
}

// appBlocks has the blocks of apps, by plan.Words.Name.
type appBlocks map[string][]plan.Addr

func (v *overview) apps() appBlocks {
	blocks := appBlocks{}
	for _, r := range cmp.Or(v.Declared().Base, v.Declared()).Resources {
		if r.Words.Name != "" {
			blocks[r.Words.Name] = append(blocks[r.Words.Name], r.Addr)
		}
	}
	return blocks
}

// of returns the block of an app, or else its name.
func (blocks appBlocks) of(name string) string {
	if len(blocks[name]) == 1 {
		return string(blocks[name][0])
	}
	return name
}

func impact(kind plan.EffectKind, object, detail string) planfile.Impact {
	return planfile.Impact{Kind: kind, Object: object, Detail: detail, Harm: planfile.HarmOf(kind, "")}
}

// isAddress has the kinds of effects whose objects are the same on every host.
var isAddress = map[plan.EffectKind]bool{plan.Opens: true, plan.Closes: true, plan.Exposes: true,
	plan.Protects: true}

func (v *overview) impactsOf(x *shownItem, killed int, apps appBlocks) (out []planfile.Impact) {
	if !x.Change.IsChange() {
		return nil
	}
	for _, e := range x.Change.Effects {
		if e.InEdits {
			continue
		}
		one := planfile.Impact{Kind: e.Kind, Object: e.Object, Detail: e.Detail, Needs: e.Needs}
		if !e.OnlyTransient && !v.tidiesUp(x, e) {
			one.Harm = planfile.HarmOf(e.Kind, e.Needs)
		}
		if e.Owner != "" {
			one.Object, one.Detail = "data of "+apps.of(e.Owner), e.Detail+". It is in "+e.Object
		}
		if !isAddress[e.Kind] || e.Needs != "" {
			one.Hosts = x.share.hosts()
		}
		out = append(out, one)
	}
	for _, name := range slices.Sorted(maps.Keys(x.Change.Downtime)) {
		out = append(out, impact(planfile.Downtime, apps.of(name), x.Change.Downtime[name]))
	}
	if users := x.Change.UsedBy; len(users) > 0 {
		out = append(out, impact(plan.Breaks, diag.Listed(users, listedUsers), "it uses "+string(x.share.block())))
	}
	if one := v.risk(x, killed); one.Kind != "" {
		one.Hosts = x.share.hosts()
		out = append(out, one)
	}
	return out
}

const listedUsers = 12

// tidiesUp reports whether an effect only deletes what a member needed that leaves a block. The other members have the
// data of the group, and all other data needs consent.
func (v *overview) tidiesUp(x *shownItem, e plan.Effect) bool {
	_, stays := v.instances[x.share.instance]
	leaves := stays && !v.Options.Destroy && x.Removal && x.Group != "" && !x.share.declared
	return leaves && e.Kind == plan.Deletes && e.Needs == ""
}

// risk returns the impact that the risk of a change stands for. It has no Kind if users notice nothing, or if the order
// tells it. killed are the tasks of its whole block.
func (v *overview) risk(x *shownItem, killed int) planfile.Impact {
	risk, block, rolled := x.Change.Risk, string(x.share.block()), v.Rules(x.Group) != nil
	tasks := "tasks of " + block
	if x.Words.Command != "" {
		tasks = "tasks"
	}
	several := len(v.lanes[partKey{x.share.block(), x.share.part}]) > 1
	switch r := v.renamed[x.Item]; {
	case r != nil && risk.Level == plan.Restart && x.stops() && x.Object().ID == r.move.Before:
		return impact(plan.Stops, "the "+x.Object().Kind+" "+r.move.Before, r.move.After+" replaces it")
	case risk.Tasks > 0 && risk.Level >= plan.Kills && (rolled || x.share.lane != ""):
		return impact(planfile.Kills, tasks, plan.CountTasks(killed)+" in all")
	case risk.Level == plan.Kills && x.Change.Action == plan.Delete && x.Replacement == nil:
		return impact(plan.Stops, block, "it has "+plan.CountTasks(risk.Tasks))
	case risk.Level == plan.Kills && x.Change.Action != plan.Delete:
		return impact(planfile.Downtime, block, "none of its tasks keeps serving")
	case risk.Level == plan.Irreversible && !x.Removal:
		return impact(planfile.Irreversible, block, "no rollback undoes this change")
	case risk.Level == plan.Restart && !rolled && x.IsProcess() && x.stops():
		return impact(plan.Stops, block, "")
	case risk.Level == plan.Restart && !rolled && x.IsProcess() && several && !x.Gated:
		return impact(plan.Restarts, block, "it has no rollout, so its hosts don't wait for each other")
	case risk.Level == plan.Restart && !rolled && x.IsProcess():
		return impact(plan.Restarts, block, "")
	}
	return planfile.Impact{}
}

// stops reports whether the process of an item doesn't run after its change.
func (x *shownItem) stops() bool {
	return x.Change.Action == plan.Delete || x.Change.Action == plan.Update && len(x.Change.Ends) > 0
}

// appImpacts names the apps that rollouts take down, or below their budgets.
func (v *overview) appImpacts(apps appBlocks) (out []planfile.Impact) {
	for _, g := range v.Groups {
		for _, a := range g.Apps {
			if a.Why != "" {
				out = append(out, v.appImpact(apps.of(a.Name), a))
			}
		}
	}
	return out
}

func (v *overview) appImpact(name string, a rollout.AppCost) planfile.Impact {
	why := a.Why
	if a.Remedy != "" {
		why += ". " + a.Remedy
	}
	if a.Least == 0 {
		when := "while its agent changes"
		if v.Options.Maintenance != "" {
			when = "while its host is out of service"
		}
		return impact(planfile.Downtime, name, when+", because "+why)
	}
	return impact(planfile.Weakens, name, fmt.Sprintf("%d of %d tasks serve, because %s", a.Least, a.Wanted, why))
}

// outages names the groups of which no member serves at some moment, if that is downtime for their users.
func (v *overview) outages() (out []planfile.Impact) {
	if v.Options.Drain != nil { // no daemon stops
		return nil
	}
	for _, g := range cmp.Or(v.Desired.Base, v.Desired).Groups {
		one := impact(planfile.Downtime, g.Name, "no other host serves while it restarts")
		one.Hosts = v.allDown(g.Name)
		switch {
		case one.Hosts == nil:
		case g.Outage == "":
			out = append(out, one)
		case v.Options.Maintenance != "", g.Size > 2: // the order has no row for it, or nobody expects it
			one.Kind, one.Detail = plan.Stops, "none serves meanwhile, "+g.Outage
			out = append(out, one)
		}
	}
	return out
}

// allDown returns the members with which a group that stays stops serving, nil if it never does.
func (v *overview) allDown(group string) []string {
	for _, step := range v.Timeline {
		for _, g := range step.Groups {
			if g.Group == group && g.Serving == 0 && len(g.Down) > 0 && !v.Options.Destroy {
				return g.Down
			}
		}
	}
	return nil
}
