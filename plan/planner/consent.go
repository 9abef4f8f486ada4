package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// OptionsFor returns the options as they hold for one resource. They also allow the dangers that the run accepts for
// its address, and those that its block accepts. Every check for the consent to a change begins here.
func (p *Plan) OptionsFor(r *plan.Resource) plan.Options {
	o := p.Options
	o.Allow = slices.Clone(p.declared.Allowed[r.Addr.Block()])
	for _, text := range p.Options.Allow {
		if c := plan.ParseConsent(text); c.Target == "" || covers(c.Target, r) {
			o.Allow = append(o.Allow, c.Danger)
		}
	}
	return o
}

// covers reports whether the target of a consent names a resource. An address also covers the removal of the object
// that it declared before.
func covers(target string, r *plan.Resource) bool {
	addr := declaringAddr(r)
	return depend.Covers(target, addr) || slices.Contains([]string{string(r.Addr), plan.Key(addr, r.Lane)}, target)
}

func declaringAddr(r *plan.Resource) plan.Addr {
	addr, _, _ := strings.Cut(string(r.Addr), ledger.WasSuffix)
	return plan.Addr(addr)
}

// consents refuses the changes that lack consent. It asks for none while facts are missing: the next plan knows better.
func (p *draft) consents() diag.List {
	if ds := p.unanswered(); ds != nil {
		return ds
	}
	return slices.Concat(p.kills(), p.inUse(), p.losses())
}

// Flags returns the narrowest flags that accept dangers for an item.
func (p *Plan) Flags(it *Item, dangers ...string) string {
	var flags []string
	for _, danger := range dangers {
		flags = append(flags, plan.Consent{Danger: danger, Target: p.narrowest(it)}.Flag())
	}
	return strings.Join(flags, " ")
}

// narrowest returns the address of an item, with its host if the address is on several. An object of an API
// has none, because another host may reach it in the next run.
func (p *Plan) narrowest(it *Item) string {
	if p.spread == nil {
		p.spread = spreadAddrs(p.Items)
	}
	addr := declaringAddr(it.Resource)
	if p.spread[addr] && len(it.Via) == 0 && !it.Entry.Shared && !it.Spec.Claim().Shared {
		return plan.Key(addr, it.Lane)
	}
	return string(addr)
}

// spreadAddrs returns the addresses that have items on several lanes.
func spreadAddrs(items []*Item) map[plan.Addr]bool {
	lanes, spread := map[plan.Addr]string{}, map[plan.Addr]bool{}
	for _, it := range items {
		addr := declaringAddr(it.Resource)
		if lane, seen := lanes[addr]; seen && lane != it.Lane {
			spread[addr] = true
		}
		lanes[addr] = it.Lane
	}
	return spread
}

// howToAccept ends a refusal. It says how to accept dangers for an item in one run, and in its block if that exists.
func (p *draft) howToAccept(it *Item, dangers ...string) string {
	return p.acceptWith(p.Flags(it, dangers...), it.Addr.Block(), dangers...)
}

func (p *draft) acceptWith(flags, block string, dangers ...string) string {
	text := "To accept this for one run, add:\n\n  " + flags
	if _, exists := p.declared.Allowed[block]; exists {
		text += fmt.Sprintf("\n\nTo accept it in every run, add to the block %s:\n\n  lifecycle { allow = [\"%s\"] }",
			block, strings.Join(dangers, `", "`))
	}
	return text
}

// unmatchedConsents warns of targets that name nothing. That is no error, so that a command can be repeated after
// it has removed the target.
func (p *draft) unmatchedConsents() (ds diag.List) {
	for _, text := range p.Options.Allow {
		c := plan.ParseConsent(text)
		if c.Target == "" {
			continue
		}
		all := slices.Clone(p.declared.Resources)
		for _, it := range p.Items {
			all = append(all, it.Resource)
		}
		if slices.ContainsFunc(all, func(r *plan.Resource) bool { return covers(c.Target, r) }) {
			continue
		}
		ds = append(ds, diag.Warnf(diag.Range{}, "Consent matches nothing",
			"%s allows nothing: no declared resource and no removal in this plan has that address.%s "+
				"plan -expand lists all addresses.", c.Flag(), diag.DidYouMean(c.Target, targetsOf(all)))...)
	}
	return ds
}

// targetsOf returns the addresses of resources and of their blocks, sorted.
func targetsOf(rs []*plan.Resource) []string {
	var all []string
	for _, r := range rs {
		all = append(all, r.Addr.Block(), string(declaringAddr(r)))
	}
	slices.Sort(all)
	return slices.Compact(all)
}
