package planner

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
)

// A change says what it stops, removes or deletes (Change.Ends). Once all changes are decided,
// the plan finds out who uses these things, names them, and is refused without consent. A plan
// that ends nothing asks nothing. Users come and go, so they aren't part of any digest: other
// users never make a plan stale.

// inquire fills in Change.UsedBy, and adds what the guards say. It costs a round trip on the lanes
// that they ask about, and another one if the answers lead to further questions.
func (p *draft) inquire(ctx context.Context) diag.List {
	var ending []*Item
	for _, it := range p.Items {
		if it.Change.IsChange() && len(it.Change.Ends)+len(it.Change.Guards)+len(it.Guards) > 0 {
			ending = append(ending, it)
		}
	}
	planned := p.planned()
	if len(planned) == 0 {
		return nil
	}
	var hosts []string
	for _, lane := range p.Read.Lanes {
		if _, declared := p.declared.Members[lane]; (declared || p.Read.Left[lane]) && p.Read.Answered(lane) {
			hosts = append(hosts, lane)
		}
	}
	var ds diag.List
	fates := p.fates()
	p.refusals = map[*Item]*plan.Refusal{}
	users, notes := map[*Item][]plan.User{}, map[*Item][]string{}
	effects := map[*Item][]plan.Effect{}
	var joint map[string][]plan.Effect
	var jointMissed map[string]map[string]string
	peeked := map[string]plan.Facts{}
	var q *plan.Inquiry
	// Hosts that the user has left out come last, because the other answers may settle the matter.
	beyond := p.peeking(ctx, peeked, func(lane string) bool { return q.Beyond[lane] && p.reachable(lane) })
	fleet.Inquire(func() plan.Missing {
		q = p.inquiry(fates, planned)
		q.Hosts, q.Known = hosts, maps.Clone(q.Known)
		maps.Copy(q.Known, peeked)
		joint, jointMissed = p.jointEffects(q)
		for _, it := range ending {
			it.silent, it.usersUnread, q.Notes, q.Refusal = nil, false, nil, nil
			users[it], notes[it] = p.users(q, it)
			found, unread := p.watchEffects(q, it)
			effects[it], notes[it] = found, slices.Concat(notes[it], p.unchecked(unread), q.Notes)
			p.refusals[it] = q.Refusal
		}
		return q.Missing
	}, p.reading(ctx, &ds), beyond)
	for _, it := range ending {
		it.Change.Notes = slices.Concat(it.Change.Notes, notes[it])
		it.Change.Effects = slices.Concat(it.Change.Effects, effects[it])
		fates.name(it, users[it])
	}
	for _, it := range p.Items {
		if len(joint) > 0 && it.Change.IsChange() {
			it.Change.Effects = slices.Concat(it.Change.Effects, joint[it.Key()])
			it.missed(jointMissed[it.Key()])
		}
	}
	return ds
}

// reading is the source of further answers from the plan's lanes.
func (p *draft) reading(ctx context.Context, ds *diag.List) fleet.Source {
	return fleet.Source{Covers: p.Read.Answered,
		Read: func(more map[string][]plan.Query) { *ds = append(*ds, p.Read.ReadAlso(ctx, more)...) }}
}

// peeking adds answers to facts, without making them a part of the plan.
func (p *draft) peeking(ctx context.Context, facts map[string]plan.Facts, covers func(string) bool) fleet.Source {
	return fleet.Source{Covers: covers, Read: func(more map[string][]plan.Query) { p.peekInto(ctx, facts, more) }}
}

// reachable reports whether a lane has answered, or wasn't asked yet.
func (p *draft) reachable(lane string) bool { return p.Read.Errs[lane] == nil }

func (p *Plan) inquiry(f fates, planned []plan.Planned) *plan.Inquiry {
	return &plan.Inquiry{Name: p.Name, Declared: p.Desired.Resources, Rollback: p.Options.Rollback,
		Destroy: p.Options.Destroy, Known: p.Read.Facts, Ended: f.ended, Removed: f.removed,
		Planned: planned, Missing: plan.Missing{}}
}

// users are those of everything that the item ends; notes say which are unknown.
func (p *draft) users(q *plan.Inquiry, it *Item) (all []plan.User, notes []string) {
	for _, e := range it.Change.Ends {
		if e.Users == nil {
			continue
		}
		var users []plan.User
		var unknown string
		silent := p.watch(q, func() { users, unknown = e.Users.Find(q, it.Lane) })
		if all = append(all, users...); unknown != "" {
			notes = append(notes, fmt.Sprintf("it is unknown who uses %s: %s", e.ID, unknown))
			it.usersUnread = it.usersUnread || len(silent) > 0
			it.missed(silent)
		}
	}
	return all, notes
}

// fates says what a plan does to possible users.
type fates struct {
	ended, restarted map[plan.Ident]bool
	own              map[plan.Ident]bool // everything of a configuration that is destroyed
	removed          map[string]bool     // by key
	staying          map[string]bool     // groups that keep members
}

func (p *Plan) fates() fates {
	f := fates{ended: map[plan.Ident]bool{}, restarted: map[plan.Ident]bool{}, own: map[plan.Ident]bool{},
		removed: map[string]bool{}, staying: map[string]bool{}}
	everything := p.Options.Destroy && !p.Options.Partial()
	for _, it := range p.Items {
		c := it.Entry.Claim
		if it.Removal {
			f.removed[it.Key()] = true
		} else {
			c = it.Spec.Claim()
		}
		switch {
		case everything: // the configuration's own things may use each other, even those that stay
			f.own[it.ident(c.Kind, c.ID, c.Shared)], f.own[plan.Tasks(it.Lane)] = true, true
		case it.Change.IsChange() && it.Change.Risk.Level >= plan.Restart:
			f.restarted[it.ident(c.Kind, c.ID, c.Shared)] = true
		}
		for _, e := range it.Change.Ends {
			f.ended[it.ident(e.Kind, e.ID, e.Shared)] = true
		}
	}
	for _, g := range p.Desired.Groups {
		f.staying[g.Name] = !p.Options.Destroy
	}
	return f
}

func (it *Item) ident(kind, id string, shared bool) plan.Ident {
	if shared {
		return plan.Ident{Kind: kind, ID: id}
	}
	return plan.Ident{Lane: it.Lane, Kind: kind, ID: id}
}

// name puts the users that lose what the item ends into its change.
func (f fates) name(it *Item, users []plan.User) {
	// When a member leaves, the rollout proves that the others serve, and it is chance which of them
	// a client is connected to. The configuration's hosts know all members; others may not. None of
	// this helps a process that has a member's files open.
	moves := it.Removal && f.staying[it.Group] && it.Path() == ""
	var names []string
	for _, u := range users {
		spared := slices.ContainsFunc(u.Is, func(id plan.Ident) bool {
			return f.ended[id] || f.own[id] || u.UntilRestart && f.restarted[id]
		})
		if !spared && !(moves && u.Host != "") {
			names = append(names, u.Name)
		}
	}
	slices.Sort(names)
	switch names = slices.Compact(names); {
	case !moves:
		it.Change.UsedBy = names
	case len(names) > 0:
		it.Change.Notes = append(it.Change.Notes,
			fmt.Sprintf("these must reconnect to another member of %s: %s", it.Group, diag.Listed(names, 12)))
	}
}

// inUse refuses changes that would end something in use without consent, with one error for each block.
func (p *draft) inUse() (ds diag.List) {
	var blocks []string
	refused := map[string][]*Item{}
	for _, it := range p.Items {
		if len(it.Change.UsedBy) == 0 || it.Change.Refusal != nil || p.OptionsFor(it.Resource).Allows(plan.AllowInUse) {
			continue
		}
		block := it.Addr.Block()
		if refused[block] == nil {
			blocks = append(blocks, block)
		}
		refused[block] = append(refused[block], it)
	}
	for _, block := range blocks {
		ds = append(ds, p.stillInUse(refused[block]))
	}
	return ds
}

func (p *draft) stillInUse(items []*Item) diag.Diagnostic {
	first := items[0]
	d := diag.Diagnostic{Kind: diag.Refused, Summary: "Still in use", Within: first.Within, Host: first.HostName(),
		Subject: first.Source.Ptr(), Detail: first.use() + " "}
	var uses, flags []string
	for _, it := range items {
		uses, flags = append(uses, it.use()), append(flags, p.Flags(it, plan.AllowInUse))
		if it.HostName() != d.Host {
			d.Host = ""
		}
	}
	if len(items) > 1 {
		d.Detail = indented(uses, " (the plan lists all)") + "\n"
	}
	d.Detail += "Nothing was changed.\n\nStop or move these users first. " +
		p.acceptWith(strings.Join(slices.Compact(flags), " "), first.Addr.Block(), plan.AllowInUse)
	return d
}

// use says in a sentence what an item ends, and who uses that.
func (it *Item) use() string {
	var what []string
	for _, e := range it.Change.Ends {
		if e.Users != nil {
			what = append(what, e.ID)
		}
	}
	return fmt.Sprintf("%s on %s would stop or remove %s, which is used by %s.",
		it.Addr, it.Where(), strings.Join(what, ", "), diag.Listed(it.Change.UsedBy, 12))
}
