package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// These are the dangers that need consent.
const (
	AllowKills    = "kills"     // end tasks that can't be moved
	AllowInUse    = "in-use"    // end something that has users
	AllowDataLoss = "data-loss" // delete data, or go on without it
	AllowAccess   = "access"    // open, close or expose an address
	AllowDrops    = "drops"     // drop a setting that the configuration lacks
	AllowTakeover = "takeover"  // change or remove what another tool or configuration made
	AllowReruns   = "reruns"    // run commands again on a host that lost its ledger
	AllowShrink   = "shrink"    // remove many hosts that a source no longer lists
)

// ResourceDangers returns the dangers that can be allowed for one resource or block.
func ResourceDangers() []string {
	return []string{AllowKills, AllowInUse, AllowDataLoss, AllowAccess, AllowDrops, AllowTakeover, AllowReruns}
}

// Dangers returns all dangers.
func Dangers() []string { return append(ResourceDangers(), AllowShrink) }

// Consent accepts a danger for what a target covers, as in Options.Targets. Without a Target, it covers the whole run.
type Consent struct{ Danger, Target string }

// ParseConsent reads an element of Options.Allow: "data-loss" or "data-loss:app.db".
func ParseConsent(text string) Consent {
	danger, target, _ := strings.Cut(text, ":")
	return Consent{danger, target}
}

// SplitConsents checks the value of a flag -allow, and returns its elements for Options.Allow.
func SplitConsents(list string) ([]string, error) {
	words := splitOutsideKeys(list, ',')
	for i, word := range words {
		c := ParseConsent(word)
		switch {
		case !slices.Contains(Dangers(), c.Danger):
			return nil, fmt.Errorf("-allow accepts %s, not %q", strings.Join(Dangers(), ", "), c.Danger)
		case word == c.Danger:
		case c.Target == "":
			return nil, fmt.Errorf("-allow=%s lacks an address after the colon", word)
		case !slices.Contains(ResourceDangers(), c.Danger):
			return nil, fmt.Errorf("-allow=%s concerns the whole run, so it takes no address", c.Danger)
		case i > 0 && ParseConsent(words[i-1]).Target == "":
			return nil, fmt.Errorf("-allow=%s is ambiguous: the address doesn't limit %s. "+
				"Repeat -allow for each danger", list, words[i-1])
		}
	}
	return words, nil
}

// shellWord matches what a shell passes on unchanged.
var shellWord = regexp.MustCompile(`^[\w.@/-]+$`)

// Flag returns the flag that gives the consent, as it is typed into a shell.
func (c Consent) Flag() string {
	flag := "-allow=" + c.Danger
	switch {
	case c.Target == "":
		return flag
	case shellWord.MatchString(c.Target):
		return flag + ":" + c.Target
	}
	return flag + ":'" + strings.ReplaceAll(c.Target, "'", `'\''`) + "'"
}

// Allows reports whether the options accept a danger for everything. The planner's OptionsFor returns options that
// also have the consents for one resource. A destroy implies consent to kills.
func (o Options) Allows(danger string) bool {
	return slices.Contains(o.Allow, danger) || o.Destroy && danger == AllowKills
}

// RefusesKills reports whether a change would end tasks without consent.
func (o Options) RefusesKills(c Change) bool {
	return c.Risk.Level == Kills && c.Risk.Tasks > 0 && !c.Agreed && !o.Allows(AllowKills)
}

// RefusedEffects returns the effects of a change that need a consent which the options don't give.
func (o Options) RefusedEffects(c Change) []Effect {
	if !c.IsChange() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Effects), func(e Effect) bool { return e.Needs == "" || o.Allows(e.Needs) })
}
