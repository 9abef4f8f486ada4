package apply_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// used removes a thing whose users are listed in the value "users of NAME", as LANE/NAME.
type used struct{ Gone }

func (u used) Diff(in Input) Change {
	c := u.Gone.Diff(in)
	if c.Action == Delete {
		c.Ends = []End{{Kind: "thing", ID: u.Of.ID, Users: u}}
	}
	return c
}

func (u used) Find(q *Inquiry, lane string) (out []User, unknown string) {
	ask := Get{Name: "users of " + u.Of.ID}
	f, _ := q.Ask(lane, ask)
	list, _ := f[ask.Key()].(string)
	if list == "?" {
		return nil, "nobody tells"
	}
	for user := range strings.FieldsSeq(list) {
		host, name, _ := strings.Cut(user, "/")
		name, briefly := strings.CutSuffix(name, "~")
		is := Ident{Lane: host, Kind: "thing", ID: name}
		out = append(out, User{Name: name, Host: host, Is: []Ident{is}, UntilRestart: briefly})
	}
	return out, ""
}

// withUsers applies db on h1 and web on h2, and says who uses db.
func withUsers(t *testing.T, users, group string) *FakeWorld {
	t.Helper()
	w := NewWorld("h1", "h2")
	d := Declare(NewThing("h1", "db", "1"), NewThing("h2", "web", "1"))
	d.Resources[0].Group = group
	p, ds := planner.Make(context.Background(), d, w, Options{})
	if _, more := apply.Walk(context.Background(), p, w, apply.Options{}); ds.HasErrors() || more.HasErrors() {
		t.Fatal(ds, more)
	}
	w.Lanes["h1"].Values["users of db"] = users
	return w
}

func planUsed(w *FakeWorld, o Options, rs ...*Resource) (*planner.Plan, diag.List) {
	d := Declare(rs...)
	d.Orphan = func(c Orphan) Spec { return used{Gone{Of: c.Claim}} }
	d.Members["h1"] = MemberRef{Address: "h1"}
	for _, r := range rs {
		if r.Group != "" {
			d.Groups = []*Group{{Name: r.Group}}
		}
	}
	return planner.Make(context.Background(), d, w, o)
}

func TestUsersNeedConsent(t *testing.T) {
	db, web := NewThing("h1", "db", "1"), NewThing("h2", "web", "1")
	restarted := NewThing("h2", "web", "2")
	restarted.Spec = Thing{Name: "web", Value: "2", Risk: Restart}
	for name, x := range map[string]struct {
		users, group string
		o            Options
		declared     []*Resource
		want         []string
	}{
		"nobody":             {declared: []*Resource{web}},
		"a user that stays":  {users: "h2/web /far h2/web", declared: []*Resource{web}, want: []string{"far", "web"}},
		"a user that goes":   {users: "h2/web"},
		"a restart keeps it": {users: "h2/web", declared: []*Resource{restarted}, want: []string{"web"}},
		"a restart lets go":  {users: "h2/web~", declared: []*Resource{restarted}},
		"the group goes too": {users: "h2/web", group: "pool", declared: []*Resource{web}, want: []string{"web"}},
		"destroy, own users": {users: "h2/web", o: Options{Destroy: true}, declared: []*Resource{db, web}},
		"destroy, other users": {users: "h2/other", o: Options{Destroy: true}, declared: []*Resource{db, web},
			want: []string{"other"}},
		"destroy of a part": {users: "h2/web", o: Options{Destroy: true, Targets: []string{"thing.db"}},
			declared: []*Resource{db, web}, want: []string{"web"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := withUsers(t, x.users, x.group)
			p, ds := planUsed(w, x.o, x.declared...)
			var got []string
			for _, it := range p.Outline().Items {
				got = append(got, it.UsedBy...)
			}
			if !slices.Equal(got, x.want) || ds.HasErrors() != (x.want != nil) {
				t.Fatalf("the users are %q, not %q: %v", got, x.want, ds)
			}
			if x.want != nil && (ds[0].Kind != diag.Refused || !strings.Contains(ds[0].Detail, "-allow=in-use")) {
				t.Errorf("refused with %v", ds)
			}
			x.o.Allow = []string{AllowInUse}
			if _, ds := planUsed(w, x.o, x.declared...); ds.HasErrors() {
				t.Errorf("refused in spite of consent: %v", ds)
			}
		})
	}
}

// Users that change never make a plan stale, but one that came after the plan isn't cut off
// without consent.
func TestUsersComeAndGo(t *testing.T) {
	for _, allow := range [][]string{nil, {AllowInUse}} {
		w := withUsers(t, "", "")
		p, _ := planUsed(w, Options{Allow: allow}, NewThing("h2", "web", "1"))
		w.Lanes["h1"].Values["users of db"] = "/late"
		_, ds := apply.Walk(context.Background(), p, w, apply.Options{})
		_, there := w.Lanes["h1"].Values["db"]
		if refused := len(ds) == 1 && ds[0].Kind == diag.Refused; refused != (allow == nil) || there != refused {
			t.Errorf("with %v: db is there: %v, %v", allow, there, ds)
		}
	}
}

func TestUnknownUsersAreNoted(t *testing.T) {
	p, ds := planUsed(withUsers(t, "?", ""), Options{}, NewThing("h2", "web", "1"))
	if notes := p.Outline().Items[0].Notes; ds.HasErrors() || !slices.Equal(notes, []string{
		"it is unknown who uses db: nobody tells"}) {
		t.Errorf("%q, %v", notes, ds)
	}
}

func TestOnlyRemovalsAskForUsers(t *testing.T) {
	w := withUsers(t, "h2/web", "")
	before := w.Lanes["h1"].Reads
	planUsed(w, Options{}, NewThing("h1", "db", "2"), NewThing("h2", "web", "1"))
	if n := w.Lanes["h1"].Reads - before; n != 1 {
		t.Errorf("a plan without removals took %d round trips", n)
	}
}

func TestClientsOfALeavingMemberAreNoted(t *testing.T) {
	member := NewThing("h2", "web", "1")
	member.Group = "pool"
	p, ds := planUsed(withUsers(t, "h2/web /far", "pool"), Options{}, member)
	if notes := p.Outline().Items[0].Notes; ds.HasErrors() || !slices.Equal(notes, []string{
		"these must reconnect to another member of pool: far"}) {
		t.Errorf("%q, %v", notes, ds)
	}
}
