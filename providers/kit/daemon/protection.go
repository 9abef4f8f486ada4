package daemon

import (
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
)

// Protection is a setting that gives an address of a daemon authentication, authorization or TLS.
type Protection struct {
	// Setting is a pattern for path.Match of the setting's name.
	Setting string
	// Holds reports whether it protects with a value, which is "" if it isn't set. With nil, every
	// change of a value counts as a loss, because values can't be compared.
	Holds func(value string) bool
	// Address and What complete the sentence "ADDRESS loses WHAT". A row without them only serves Refines.
	Address, What string
	// Refines is the Setting of an earlier row. This one counts only while that holds, before and after.
	Refines string
	// Asked: it needs no consent, because only an edit that says exactly this can end it.
	Asked bool
}

// IsSet, IsOn, IsOff and IsOneAddress are values for Protection.Holds.
func IsSet(value string) bool { return value != "" }

func IsOn(value string) bool {
	return slices.Contains([]string{"true", "yes", "1"}, strings.ToLower(value))
}

func IsOff(value string) bool {
	return slices.Contains([]string{"false", "no", "0"}, strings.ToLower(value))
}

func IsOneAddress(value string) bool {
	address, err := netip.ParseAddr(value)
	return value != "" && (err != nil || !address.IsUnspecified())
}

// Protections is the table of a daemon.
type Protections []Protection

// Lost returns an effect for each address that loses a protection when the settings change.
func (table Protections) Lost(before, after setting.List) (effects []plan.Effect) {
	holds := map[string]bool{"": true}
	for _, p := range table {
		had, has := p.compare(before, after)
		holds[p.Setting] = had && has
		if !had || has || !holds[p.Refines] || p.What == "" {
			continue
		}
		at := slices.IndexFunc(effects, func(e plan.Effect) bool { return e.Object == p.Address })
		if at < 0 {
			at = len(effects)
			effects = append(effects, plan.Effect{Kind: plan.Exposes, Object: p.Address, Detail: "it loses " + p.What})
		} else {
			effects[at].Detail += ", " + p.What
		}
		if !p.Asked {
			effects[at].Needs = plan.AllowAccess
			effects[at].Remedy = "To keep a protection, declare it."
		}
	}
	return effects
}

func (p Protection) compare(before, after setting.List) (had, has bool) {
	before = p.among(before)
	after = p.among(after)
	if p.Holds == nil {
		return len(before) > 0, len(before.Without(after.Contains)) == 0
	}
	return p.holdsIn(before, true), p.holdsIn(after, p.Holds("any"))
}

func (p Protection) among(all setting.List) setting.List {
	return providers.Filter(all, func(s setting.Setting) bool {
		matches, _ := path.Match(p.Setting, s.Name) // the tables have valid patterns
		return matches
	})
}

// holdsIn judges the last of the settings. unknown is the answer if its value can't be read.
func (p Protection) holdsIn(settings setting.List, unknown bool) bool {
	if len(settings) == 0 {
		return p.Holds("")
	}
	last := settings[len(settings)-1]
	if last.AnyValue {
		return unknown
	}
	return p.Holds(last.Value)
}

// exposures returns the protections that the daemon loses with the declared files.
func (a *Account) exposures(in plan.Input, foreign bool) []plan.Effect {
	if unit, _ := a.unit.In(in.Facts); in.Owned == nil && !unit.Running() {
		return nil // it has never served
	}
	var present setting.List
	for _, x := range a.files {
		if have, _ := x.query.In(in.Facts); have.Digest == x.query.Unless {
			present = append(present, x.read(x.text)...)
		}
	}
	for _, found := range a.parts {
		present = append(present, a.resolved(found(in.Facts), in.Facts)...)
	}
	if foreign {
		present = append(present, a.running(in.Facts)...)
	}
	if a.Named != nil {
		present = append(present, a.Named(in.Facts)...)
	}
	return a.Protections.Lost(present, a.declared())
}
