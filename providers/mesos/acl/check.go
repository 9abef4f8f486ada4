package acl

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Check looks at the access rules as a whole: deprecated names, old and new names used together,
// and rules that an earlier one hides.
func Check(rules []Block, v *version.Version) diag.List {
	var ds diag.List
	actions, given := release.Access().Actions, map[string]*Block{}
	for i := range rules {
		a := &rules[i]
		row := actions.Get(a.Action)
		if row.Name == "" {
			continue
		}
		if row.DeprecatedSince.Gone(v) && !row.RemovedIn.Gone(v) {
			ds = append(ds, diag.Warnf(a.Range, "Action was renamed", "%q is the old name of %q; Mesos %s still accepts it, but %s silently ignores the rule.", a.Action, row.Instead, v, row.RemovedIn)...)
		}
		if !row.ObjectSince.In(v) {
			ds = append(ds, diag.Errorf(a.Range, "Object of a later version", "The action %q applies to %s since Mesos %s; %s expects another object and silently ignores the rule. Remove the rule.", a.Action, row.Object, row.ObjectSince, v)...)
		}
		given[a.Action] = a
	}
	for _, action := range slices.Sorted(maps.Keys(given)) {
		row := actions.Get(action)
		if other := given[row.Instead]; row.Instead == "update_quotas" && other != nil && release.QuotaRules.In(v) && !row.RemovedIn.Gone(v) {
			ds = append(ds, diag.Errorf(other.Range, "Old and new rules of quotas", "%q and %q are mutually exclusive: the master fails to start with both. Keep %q.", action, row.Instead, row.Instead)...)
		}
	}
	return append(ds, checkHidden(rules)...)
}

// checkHidden warns of rules that no request reaches: the first rule that a
// request matches decides (src/authorizer/local/authorizer.cpp).
func checkHidden(rules []Block) diag.List {
	var ds diag.List
	for j := range rules {
		late := &rules[j]
		object := Object(late.Action)
		for i := range rules[:j] {
			early := &rules[i]
			if early.Action != late.Action || !early.Principals.V.covers(late.Principals.V) || !early.objects()[object].V.covers(late.objects()[object].V) {
				continue
			}
			ds = append(ds, diag.Warnf(late.Range, "Rule is never reached", "An earlier rule for %q (%s) matches every request that this one matches, and the first matching rule decides. Move this rule before it, or remove it.", late.Action, early.Range)...)
			break
		}
	}
	return ds
}

// CheckDenials warns of the actions whose rules only allow what masters allow anyway.
func (r Rules) CheckDenials() (ds diag.List) {
	if !r.Permissive.Or(true) {
		return nil
	}
	present := func(b Block) string { return cmp.Or(release.Access().Actions.Get(b.Action).Instead, b.Action) }
	settled := map[string]bool{}
	for _, b := range r.Blocks {
		if b.Principals.V.Type == "NONE" || b.objects()[Object(b.Action)].V.Type == "NONE" {
			settled[present(b)] = true
		}
	}
	for _, b := range r.Blocks {
		if settled[present(b)] || Object(b.Action) == "" {
			continue
		}
		settled[present(b)] = true
		ds = append(ds, diag.Advisef(b.Range, "Rules deny nothing", "Mesos allows whatever no rule matches, and no "+
			"rule for %q denies anything. Add a last one with principals = \"NONE\" and %s = \"ANY\".",
			b.Action, Object(b.Action))...)
	}
	return ds
}

// covers reports whether e matches whatever o matches. ANY and NONE match
// everything: the one allows it, and the other forbids it.
func (e Entity) covers(o Entity) bool {
	if e.Type != "" {
		return true
	}
	return o.Type == "" && len(o.Values) > 0 && !slices.ContainsFunc(o.Values, func(v string) bool { return !slices.Contains(e.Values, v) })
}

// Allows reports whether the rules let a principal do something. The first rule that matches
// decides, and permissive if none does. Only ANY and NONE match a client that hasn't authenticated
// (""). A version doesn't forbid actions that it doesn't know.
func Allows(rules []Block, permissive bool, v *version.Version, action, principal, object string) bool {
	if !release.Access().Actions.Get(action).Since.In(v) {
		return true
	}
	for i := range rules {
		b := &rules[i]
		row := release.Access().Actions.Get(b.Action)
		if b.Action != action && row.Instead != action { // its old name
			continue
		}
		who, what := b.Principals.V, b.objects()[row.Object].V
		if who.matches(principal) && what.matches(object) {
			return who.Type != "NONE" && what.Type != "NONE"
		}
	}
	return permissive
}

// Object is the argument of a rule that says what its action is done to.
func Object(action string) string { return release.Access().Actions.Get(action).Object }

// matches: "eng/%" is every role within eng.
func (e Entity) matches(value string) bool {
	return e.Type != "" || value != "" && slices.ContainsFunc(e.Values, func(v string) bool {
		outer, all := strings.CutSuffix(v, "/%")
		return v == value || all && strings.HasPrefix(value, outer+"/")
	})
}
