package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// A change says what it stops, removes or deletes (Change.Ends). Once all changes are decided,
// the plan finds out who uses these things, names them, and is refused without consent. A plan
// that ends nothing asks nothing. Users come and go, so they aren't part of any digest: other
// users never make a plan stale.

// AllowInUse is the value of Options.Allow that permits a run to end things that are in use.
const AllowInUse = "in-use"

// Ident identifies something that uses or is used. Kind and ID are those of its claim, if it
// has one. Lane is "" for something that isn't on a host, such as an app.
type Ident struct{ Lane, Kind, ID string }

// Tasks stands for all tasks on a host.
func Tasks(lane string) Ident { return Ident{Lane: lane, Kind: "tasks"} }

// End is something that a change stops, removes or deletes.
type End struct {
	Kind, ID string
	// Shared: it isn't on the lane of the change, but in an API.
	Shared bool
	// Users finds its users; nil if the change itself takes care of them.
	Users UserFinder
}

// UserFinder finds the users of one thing. It is a value and performs no I/O.
type UserFinder interface {
	// Find returns the users, or says why they are unknown. If it asks the Inquiry for facts
	// that weren't read yet, its result is dropped, and it is called again once they are.
	Find(q *Inquiry, lane string) (users []User, unknown string)
}

// User is something that depends on what a change ends.
type User struct {
	Name string // for people: "the service mesos-master on m1"
	// Host is the lane that it runs on, "" if that isn't one of the configuration's hosts.
	Host string
	// Is lists what it is, or is a part of. It doesn't count if the plan ends one of these.
	Is []Ident
	// UntilRestart: it also doesn't count if the plan restarts one of them.
	UntilRestart bool
}

// Inquiry gives a UserFinder the facts of all lanes.
type Inquiry struct {
	Name  string   // of the configuration
	Hosts []string // those that could be read, sorted
	// Declared are the resources of the configuration, also those that the plan destroys.
	Declared []*Resource
	// Rollback says that the plan undoes a rollout, and with it some of what is declared.
	Rollback bool

	fates   fates
	read    *reading
	missing map[string]map[string]Query // by lane and key
	tried   map[string]bool             // by lane and key
	memo    map[string]any
}

// Facts returns the facts of a lane, and whether they answer the queries.
func (q *Inquiry) Facts(lane string, qs ...Query) (Facts, bool) {
	f, all := q.read.facts[lane], true
	for _, x := range qs {
		if _, known := f[x.Key()]; known {
			continue
		}
		all = false
		if at := Key(Addr(x.Key()), lane); !q.tried[at] && q.read.answered(lane) {
			if q.tried[at] = true; q.missing[lane] == nil {
				q.missing[lane] = map[string]Query{}
			}
			q.missing[lane][x.Key()] = x
		}
	}
	return f, all
}

// Ends reports whether the plan stops, removes or deletes something.
func (q *Inquiry) Ends(id Ident) bool { return q.fates.ended[id] }

// Destroys reports whether the plan destroys a declared resource.
func (q *Inquiry) Destroys(r *Resource) bool { return q.fates.removed[r.Key()] }

// Owned adds to the name of a user which other configuration it is labelled for, if any.
func (q *Inquiry) Owned(name, owner string) string {
	if owner == "" || owner == q.Name {
		return name
	}
	return fmt.Sprintf("%s of the configuration %q", name, owner)
}

// Once computes a value from the facts once for all finders that ask with this key.
func (q *Inquiry) Once(key string, compute func() any) any {
	if _, done := q.memo[key]; !done {
		q.memo[key] = compute()
	}
	return q.memo[key]
}

// findUsers fills in Change.UsedBy. It costs a round trip on the lanes that finders ask about,
// and another one if the answers lead to further lanes.
func (p *Plan) findUsers(ctx context.Context, read *reading, lanes Lanes) diag.List {
	var ending []*Item
	for _, it := range p.Items {
		if it.Change.IsChange() && len(it.Change.Ends) > 0 {
			ending = append(ending, it)
		}
	}
	if len(ending) == 0 {
		return nil
	}
	q := &Inquiry{Name: p.Name, Declared: p.now.Resources, fates: p.fates(), read: read, tried: map[string]bool{},
		Rollback: p.Options.Rollback}
	for _, lane := range read.lanes {
		if _, declared := p.desired.Members[lane]; (declared || read.left[lane]) && read.answered(lane) {
			q.Hosts = append(q.Hosts, lane)
		}
	}
	var ds diag.List
	users, unknown := map[*Item][]User{}, map[*Item][]string{}
	for {
		q.missing, q.memo = map[string]map[string]Query{}, map[string]any{}
		for _, it := range ending {
			users[it], unknown[it] = it.users(q)
		}
		if len(q.missing) == 0 {
			break
		}
		more := map[string][]Query{}
		for lane, qs := range q.missing {
			for _, key := range slices.Sorted(maps.Keys(qs)) {
				more[lane] = append(more[lane], qs[key])
			}
		}
		ds = append(ds, p.readAlso(ctx, more, read, lanes)...)
	}
	for _, it := range ending {
		it.Change.Notes = slices.Concat(it.Change.Notes, unknown[it])
		q.fates.name(it, users[it])
	}
	return ds
}

// users are those of everything that the item ends; notes say which are unknown.
func (it *Item) users(q *Inquiry) (all []User, notes []string) {
	for _, e := range it.Change.Ends {
		if e.Users == nil {
			continue
		}
		users, unknown := e.Users.Find(q, it.Lane)
		if all = append(all, users...); unknown != "" {
			notes = append(notes, fmt.Sprintf("it is unknown who uses %s: %s", e.ID, unknown))
		}
	}
	return all, notes
}

// fates says what a plan does to possible users.
type fates struct {
	ended, restarted map[Ident]bool
	own              map[Ident]bool  // everything of a configuration that is destroyed
	removed          map[string]bool // by key
	staying          map[string]bool // groups that keep members
}

func (p *Plan) fates() fates {
	f := fates{ended: map[Ident]bool{}, restarted: map[Ident]bool{}, own: map[Ident]bool{},
		removed: map[string]bool{}, staying: map[string]bool{}}
	everything := p.Options.Destroy && !p.Options.part()
	for _, it := range p.Items {
		c := it.entry.Claim
		if it.Removal {
			f.removed[it.Key()] = true
		} else {
			c = it.Spec.Claim()
		}
		switch {
		case everything: // the configuration's own things may use each other, even those that stay
			f.own[it.ident(c.Kind, c.ID, c.Shared)], f.own[Tasks(it.Lane)] = true, true
		case it.Change.IsChange() && it.Change.Risk.Level >= Restart:
			f.restarted[it.ident(c.Kind, c.ID, c.Shared)] = true
		}
		for _, e := range it.Change.Ends {
			f.ended[it.ident(e.Kind, e.ID, e.Shared)] = true
		}
	}
	for _, g := range p.now.Groups {
		f.staying[g.Name] = !p.Options.Destroy
	}
	return f
}

func (it *Item) ident(kind, id string, shared bool) Ident {
	if shared {
		return Ident{Kind: kind, ID: id}
	}
	return Ident{it.Lane, kind, id}
}

// name puts the users that lose what the item ends into its change.
func (f fates) name(it *Item, users []User) {
	// When a member leaves, the rollout proves that the others serve, and it is chance which of them
	// a client is connected to. The configuration's hosts know all members; others may not. None of
	// this helps a process that has a member's files open.
	moves := it.Removal && f.staying[it.Group] && it.Path() == ""
	var names []string
	for _, u := range users {
		spared := slices.ContainsFunc(u.Is, func(id Ident) bool {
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
			fmt.Sprintf("these must reconnect to another member of %s: %s", it.Group, listed(names, 12)))
	}
}

// inUse refuses changes that would end something in use without consent.
func (p *Plan) inUse() diag.List {
	if slices.Contains(p.Options.Allow, AllowInUse) {
		return nil
	}
	var ds diag.List
	for _, it := range p.Items {
		c := it.Change
		if len(c.UsedBy) == 0 || c.Problem != "" {
			continue
		}
		var what []string
		for _, e := range c.Ends {
			if e.Users != nil {
				what = append(what, e.ID)
			}
		}
		ds = append(ds, diag.Diagnostic{Kind: diag.Refused, Summary: "Still in use", Within: it.Within,
			Host: it.host(), Subject: it.Source.Ptr(),
			Detail: fmt.Sprintf("%s on %s would stop or remove %s, which is used by %s. Nothing was changed.\n\n"+
				"Stop or move these users first, or allow it for this run with -allow=in-use.",
				it.Addr, it.Where(), strings.Join(what, ", "), listed(c.UsedBy, 12))})
	}
	return ds
}
