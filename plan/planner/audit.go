package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

var settingDropped = plan.Rule{Kind: plan.Drops, Needs: plan.AllowDrops,
	When: "A change replaces the settings of something that clusterform didn't make, and the configuration lacks " +
		"one of them or has had another value from the start."}

// audit names the found settings that the configuration lacks: as effects that need consent if the
// item's change replaces them, and otherwise in notes.
func (p *draft) audit(it *Item, in plan.Input) {
	if it.Audit == nil || it.Removal || p.Options.Rollback || p.Options.Destroy {
		return
	}
	in.Ignored = it.IgnoreChanges
	a := it.Audit(in, it.Change)
	it.Change.Effects = slices.Concat(it.Change.Effects, a.Effects)
	if len(a.Settings) == 0 {
		it.Covered = it.Entry.Covered // the audit after an interrupted run needs it again
		return
	}
	for i, d := range it.Change.Deltas {
		it.Change.Deltas[i].Secrecy = max(d.Secrecy, plan.Closed.If(d.Text && a.Secret))
	}
	it.Covered = it.coverage(a, p.baselineEnded[it.Resource])
	lacking := slices.DeleteFunc(a.Settings, func(s plan.FoundSetting) bool { return !it.lacks(s) })
	if !a.Replaced {
		it.Undeclared = lacking
		it.Change.Notes = slices.Concat(it.Change.Notes, UndeclaredNotes(lacking))
		return
	}
	for _, s := range lacking {
		detail := "it is in " + s.Place + ", but not in the configuration"
		if s.Coverage == plan.Overridden {
			detail = "it is in " + s.Place + ", and the configuration has another value"
		}
		drop := settingDropped.On(s.Text, detail, a.Remedy)
		if !slices.ContainsFunc(it.Change.Effects, drop.Equal) {
			it.Change.Effects = append(it.Change.Effects, drop)
		}
	}
}

// coverage returns the next plan.Entry.Covered of an item.
func (it *Item) coverage(a plan.Audit, baselineEnded bool) map[string]bool {
	covered := map[string]bool{}
	maps.Copy(covered, it.Entry.Covered)
	for _, s := range a.Settings {
		if s.Coverage == plan.Covered {
			covered[s.Name] = true
		}
	}
	// A name may have several values. A value that differs while the user has edited nothing, such as
	// that of one member among others, isn't the user's choice.
	unedited := !a.Replaced || baselineEnded
	for _, s := range a.Settings {
		switch {
		case s.Coverage == plan.Covered, it.Entry.Covered[s.Name]:
		case covered[s.Name], s.Coverage == plan.Overridden && unedited:
			covered[s.Name] = false
		}
	}
	return covered
}

// lacks reports whether the configuration lacks a setting that the user hasn't removed or changed.
func (it *Item) lacks(s plan.FoundSetting) bool {
	covered, recorded := it.Covered[s.Name]
	return !covered && (s.Coverage == plan.Undeclared || s.Coverage == plan.Overridden && recorded)
}

// UndeclaredNotes describes settings that the configuration lacks, with one phrase for each place.
func UndeclaredNotes(settings []plan.FoundSetting) (notes []string) {
	byPlace := map[string][]string{}
	for _, s := range settings {
		if !slices.Contains(byPlace[s.Place], s.Text) {
			byPlace[s.Place] = append(byPlace[s.Place], s.Text)
		}
	}
	for _, place := range slices.Sorted(maps.Keys(byPlace)) {
		notes = append(notes, fmt.Sprintf("%s has undeclared settings: %s", place, strings.Join(byPlace[place], ", ")))
	}
	return notes
}
