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
	// Closes names a way for strangers to run code, change state or read secrets; "" for none. Any of the rows with one
	// name is enough.
	Closes string
	// Listens says that its value is the only address on which the daemon listens.
	Listens bool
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

var protectionLost = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "An address of Mesos, ZooKeeper, Marathon, Metronome or Docker loses a login, access rules, TLS or " +
		"its limit to one address.",
	Unless: "None for the [protections](plans.md#protections-of-daemons) that only an explicit edit can " +
		"end.",
	Unchecked: "Kubernetes' API server, and programs in `service` and `container` blocks"}

// Lost returns an effect for each address that loses a protection when the settings change.
func (table Protections) Lost(before, after setting.List) (effects []plan.Effect) {
	holds, lost := map[string]bool{"": true}, map[string][]Protection{}
	var addresses []string
	for _, p := range table {
		had, has := p.compare(before, after)
		holds[p.Setting] = had && has
		if !had || has || !holds[p.Refines] || p.What == "" {
			continue
		}
		if lost[p.Address] == nil {
			addresses = append(addresses, p.Address)
		}
		lost[p.Address] = append(lost[p.Address], p)
	}
	for _, address := range addresses {
		whats := providers.Map(lost[address], func(p Protection) string { return p.What })
		detail := "it loses " + strings.Join(whats, ", ")
		if slices.ContainsFunc(lost[address], func(p Protection) bool { return !p.Asked }) {
			effects = append(effects, protectionLost.On(address, detail, "To keep a protection, declare it."))
		} else {
			effects = append(effects, protectionLost.On(address, detail, "").Waived())
		}
	}
	return effects
}

// Open returns the ways that no setting closes.
func (table Protections) Open(settings setting.List) (ways []string) {
	for _, p := range table {
		closes := func(row Protection) bool { return row.Closes == p.Closes && row.holdsIn(row.among(settings), true) }
		if p.Closes != "" && !slices.Contains(ways, p.Closes) && !slices.ContainsFunc(table, closes) {
			ways = append(ways, p.Closes)
		}
	}
	return ways
}

var movedToPrivate = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
	When:      "A running ZooKeeper, Mesos, Marathon or Metronome moves to the `private_address` of its host.",
	Unchecked: "clients that aren't connected while the plan is made"}

// Moved returns an effect if the daemon stops listening on other addresses than the private one.
func (table Protections) Moved(before, after setting.List, private string) []plan.Effect {
	for _, p := range table {
		was, _ := before.Last(p.Setting)
		is, _ := after.Last(p.Setting)
		if p.Listens && private != "" && is.Value == private && was.Value != private && !was.AnyValue {
			return []plan.Effect{movedToPrivate.On(p.Address, "it answers only at "+private+" from now on",
				"Give your own clients that address first.")}
		}
	}
	return nil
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
	declared := a.declared()
	return append(a.Protections.Lost(present, declared), a.Protections.Moved(present, declared, a.Private)...)
}
