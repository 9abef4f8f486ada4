package proxy

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// The settings of a proxy and the labels of apps change in either order, so each may meet the old value of the other.

var (
	closesHalfway = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "One run changes the proxy's settings and an app's labels, and an address is closed while only " +
			"one of them has changed."}
	exposesHalfway = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
		When: "One run changes the proxy's settings and an app's labels, and an address is open or unprotected " +
			"while only one of them has changed."}
)

// halfway returns the addresses that differ only while one of the two has changed.
func (f *forecast) halfway() (out []plan.Effect) {
	_, settingsChange := f.files[settingsPath]
	readsLabels := f.before.exists() && f.after.exists() && !slices.Contains(unguarded, f.before.follower)
	if !settingsChange || len(f.apps) == 0 || !readsLabels {
		return nil
	}
	appsFirst, settingsFirst := f.before.inputs, f.before.inputs
	appsFirst.apps = f.between.apps
	settingsFirst.settings = f.after.settings
	for _, early := range []served{appsFirst.compile(), settingsFirst.compile()} {
		for _, address := range providers.SortedSet(slices.Concat(f.before.addresses(), early.addresses())) {
			if rule, differs := passing(f.before.at(address), early.at(address), f.after.at(address)); differs {
				out = append(out, rule.On(f.before.spell(address),
					"during this run, while only the proxy's settings or only the app's labels have changed",
					"Change the proxy and the app in two runs."))
			}
		}
	}
	return out
}

// passing says how the access to an address differs from both that before and that after a plan.
func passing(before, early, after access) (_ plan.Rule, differs bool) {
	if !early.answers() {
		return closesHalfway, before.answers() && after.answers()
	}
	isStricter := func(a access) bool { return !a.answers() || a.beyond(early) != nil }
	return exposesHalfway, isStricter(before) && isStricter(after)
}
