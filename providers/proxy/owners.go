package proxy

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// byDate returns the seniors as a follower orders them that knows the dates of apps. Earlier followers kept the
// order in which they first saw them. It reads only the dates of apps that ask for the same address.
func (f *forecast) byDate(p *proxy) []string {
	dates := map[string]time.Time{}
	for _, problem := range f.after.problems {
		owner, contested := f.after.owners[problem.Lost]
		if !contested || f.after.declared[problem.Lost] {
			continue
		}
		for _, b := range []table.Backend{problem.Backend, owner.Backends[0]} {
			dates[b.String()] = f.created(p.followed[b.Platform], b.App)
			if dates[b.String()].IsZero() {
				f.undated = append(f.undated, problem.Lost)
			}
		}
	}
	seniors := providers.Map(f.after.byAge(), table.Backend.String)
	if f.undated == nil {
		date := func(name string) time.Time { return cmp.Or(dates[name], never) }
		slices.SortStableFunc(seniors, func(a, b string) int { return date(a).Compare(date(b)) })
	}
	return seniors
}

// never is later than the date of any app.
var never = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// created returns the zero time if the date of an app is unknown.
func (f *forecast) created(p app.AppPlatform, name string) time.Time {
	lister, ok := p.(app.Lister)
	if !ok {
		return time.Time{}
	}
	date, _ := lister.Created(f.ask(p), name) // the effect says that the owner is unknown
	return date
}

var (
	labelsKeepOpen = plan.Rule{Kind: plan.LeavesBehind,
		When: "You remove an address from a `route` block, and it stays open because the app's labels ask for " +
			"it."}
	ownerChanges = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When:   "The labels of several apps ask for one address, and it goes to another of them.",
		Unless: "None if one of the two apps changes, or if a `route` block had the address."}
)

// byLabels returns the effects on an address that answers before and after the plan, and that only labels ask for.
func (f *forecast) byLabels(address string, before, after access) []plan.Effect {
	old, next := before.Backends[0], after.Backends[0]
	object := f.after.spell(address)
	var detail string
	switch same := f.samePort(before, after); {
	case same && f.before.declared[address]:
		detail = fmt.Sprintf("it stays open, because the labels of %s ask for it", next)
		return []plan.Effect{labelsKeepOpen.On(object, detail, "")}
	case same && slices.Contains(f.undated, address):
		detail = fmt.Sprintf("possibly to %s: several apps ask for it, and the new follower prefers the oldest", old)
	case same:
		return nil
	default:
		detail = fmt.Sprintf("only to %s: its requests go to %s, whose labels also ask for it", old, next)
	}
	e := ownerChanges.On(object, detail,
		"To keep the owner of an address, first remove it from the labels of the other apps.")
	_, oldChanges := f.apps[app.ClaimID(old)]
	_, nextChanges := f.apps[app.ClaimID(next)]
	if oldChanges || nextChanges || f.before.declared[address] {
		e = e.Waived()
	}
	return []plan.Effect{e}
}
