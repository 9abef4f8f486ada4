package linux

import (
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// User is a local user. Zero fields keep the host's value; for a new user the host chooses one.
type User struct {
	Name                 string
	Absent               bool
	System               bool // for a new one: from the range of system users
	UID                  int
	Group                string   // primary
	Groups               []string // supplementary: at least these
	Comment, Home, Shell string
	MakeHome             bool
	// RemoveHome removes the home directory with the user when the block is
	// gone.
	RemoveHome bool
}

func (s User) Queries() []plan.Query {
	if s.Home == "" {
		return []plan.Query{steps.User{Name: s.Name}}
	}
	return []plan.Query{steps.User{Name: s.Name}, steps.File{Path: s.Home}}
}

func (s User) Claim() plan.Claim {
	home := ""
	if s.RemoveHome {
		home = s.Home
	}
	return plan.Claim{Kind: "user", ID: s.Name, Data: kept(map[string]string{"absent": yes(s.Absent), "home": home})}
}

var oldHomeStays = plan.Rule{Kind: plan.LeavesBehind,
	When: "A user gets another `home`. The files don't move."}

func (s User) Diff(in plan.Input) plan.Change {
	have, ok := steps.User{Name: s.Name}.In(in.Facts)
	if !ok {
		return unread()
	}
	if s.Absent {
		if !have.Exists {
			return plan.NoChange()
		}
		return plan.Change{
			Action: plan.Delete, Why: []string{"it must not exist"},
			Deltas: []plan.Delta{{Field: "uid", Before: strconv.Itoa(have.UID)}},
			Ops:    []plan.Operation{steps.UserDo{Name: s.Name, Absent: true}},
		}
	}
	if have.Exists {
		s = s.less(in)
	}
	groups := slices.Sorted(slices.Values(union(have.Groups, s.Groups)))
	var c plan.Change
	field := func(name, have, want string) {
		if want != "" && want != have {
			c.Deltas = append(c.Deltas, plan.Delta{Field: name, Before: have, After: want})
		}
	}
	uid := ""
	if have.Exists {
		uid = strconv.Itoa(have.UID)
	}
	if s.UID != 0 {
		field("uid", uid, strconv.Itoa(s.UID))
	}
	if !have.Exists || s.Group != strconv.Itoa(have.GID) {
		field("group", have.Group, s.Group)
	}
	field("groups", strings.Join(have.Groups, ", "), strings.Join(groups, ", "))
	field("comment", have.Comment, s.Comment)
	field("home", have.Home, s.Home)
	field("shell", have.Shell, s.Shell)
	if have.Exists && len(c.Deltas) == 0 {
		return plan.NoChange()
	}
	unlisted := providers.Filter(have.Groups, func(name string) bool { return !slices.Contains(s.Groups, name) })
	if len(groups) > len(have.Groups) && unlisted != nil {
		c.Notes = append(c.Notes, "the user stays in "+strings.Join(unlisted, ", ")+": groups only adds memberships")
	}
	c.Action = plan.Update
	if !have.Exists {
		c.Action = plan.Create
		c.Deltas = append([]plan.Delta{{Field: "name", After: s.Name}}, c.Deltas...)
	} else {
		c.Why = []string{"the user on the host differs from the configuration"}
		if s.UID != 0 && s.UID != have.UID {
			c.Notes = []string{"files that belong to the old uid " + uid + " keep it"}
		}
		if s.Home != "" && s.Home != have.Home {
			c.Effects = []plan.Effect{oldHomeStays.On(have.Home, "its files don't move", "")}
		}
	}
	if s.Home != have.Home && s.findsHome(in) {
		c.Found = []string{s.Home}
	}
	c.Ops = []plan.Operation{steps.UserDo{
		Name: s.Name, System: s.System, UID: s.UID, Group: s.Group, Groups: groups,
		Comment: s.Comment, Home: s.Home, Shell: s.Shell, MakeHome: s.MakeHome && !have.Exists, Change: have.Exists,
	}}
	return c
}

// findsHome reports whether the home exists, and wasn't this user's before.
func (s User) findsHome(in plan.Input) bool {
	dir, _ := steps.File{Path: s.Home}.In(in.Facts)
	wasOwn := in.Owned != nil && in.Owned.Data["home"] == s.Home
	return dir.Kind == steps.Dir && !wasOwn
}

// less returns the user without the attributes that the configuration ignores.
func (s User) less(in plan.Input) User {
	if in.Ignores("uid") {
		s.UID = 0
	}
	if in.Ignores("groups") {
		s.Groups = nil
	}
	for name, field := range map[string]*string{"group": &s.Group, "comment": &s.Comment, "home": &s.Home, "shell": &s.Shell} {
		if in.Ignores(name) {
			*field = ""
		}
	}
	return s
}

// removeUser removes a user that was made for a block.
func removeUser(c plan.Orphan) plan.Spec {
	if c.Data["absent"] == "true" {
		return declaredAbsent()
	}
	user, home := steps.User{Name: c.ID}, steps.File{Path: c.Data["home"]} // no home: it stays
	r := providers.Removal{Asks: []plan.Query{user}}
	if home.Path != "" {
		r.Asks = append(r.Asks, home)
	}
	r.Decide = func(f plan.Facts) plan.Change {
		if before(c.Claim) {
			return providers.Stays("it existed before clusterform")
		}
		var out plan.Change
		if have, _ := user.In(f); have.Exists {
			out.Deltas = []plan.Delta{{Field: "uid", Before: strconv.Itoa(have.UID)}}
			out.Ops = append(out.Ops, steps.UserDo{Name: c.ID, Absent: true})
			if home.Path == "" && have.Home != "" {
				out.Notes = append(out.Notes, "its home directory "+have.Home+" stays")
			}
		}
		switch dir, _ := home.In(f); {
		case dir.Kind != steps.Dir:
		case c.Leaving.Moved: // the user with the new name may have the same home
			out.Effects = leftBehind(home.Path)
		default:
			older := slices.Contains(c.Found, home.Path)
			all := deletion{dir: home.Path, of: c.Leaving.Addr, unasked: older}.change()
			if older {
				all.Notes = []string{home.Path + " existed before this user"}
			}
			all.Deltas = out.Deltas
			all.Ops = append(out.Ops, all.Ops...)
			return all
		}
		return out
	}
	return r
}

type userBlock struct {
	Name       providers.Attr[string]               `cf:"name" doc:"login name; default: the block's label"`
	UID        providers.Attr[int]                  `cf:"uid" doc:"numeric ID; default: chosen by the host"`
	Group      providers.Attr[string]               `cf:"group" doc:"primary group"`
	Groups     providers.Attr[providers.StringList] `cf:"groups" doc:"additional groups; the user also stays in groups that aren't listed"`
	Comment    providers.Attr[string]               `cf:"comment" doc:"comment"`
	Home       providers.Attr[string]               `cf:"home" doc:"home directory"`
	Shell      providers.Attr[string]               `cf:"shell" doc:"login shell"`
	System     providers.Attr[bool]                 `cf:"system" doc:"a system user"`
	MakeHome   providers.Attr[bool]                 `cf:"make_home" doc:"create the home directory of a new user"`
	RemoveHome providers.Attr[bool]                 `cf:"remove_home" doc:"also remove the home directory when the block is removed"`
	Absent     providers.Attr[bool]                 `cf:"absent" doc:"the user must not exist"`
}

func expandUser(in *providers.Instance, b *userBlock) (providers.Expansion, diag.List) {
	name := b.Name.Or(in.Label)
	ds := append(checkName(b.Name.Place(in.Range), "user", name), checkPath(b.Home)...)
	ds = append(ds, checkPath(b.Shell)...)
	if b.Group.Set {
		ds = append(ds, checkName(b.Group.At, "group", b.Group.V)...)
	}
	for _, g := range b.Groups.V {
		ds = append(ds, checkName(b.Groups.At, "group", g)...)
	}
	for _, a := range []providers.Attr[string]{b.Comment, b.Home, b.Shell} {
		if strings.ContainsAny(a.V, ":\n\x00") {
			ds = append(ds, diag.Errorf(a.At, "Not a field of a user", "%q must not contain a colon or a line break.", a.V)...)
		}
	}
	if b.UID.Set && b.UID.V <= 0 {
		ds = append(ds, diag.Errorf(b.UID.At, "Not a number of a user", "The number of a user is greater than 0; 0 is root's.")...)
	}
	if b.Absent.V && name == "root" {
		ds = append(ds, diag.Errorf(b.Absent.At, "Removal of root", "The user root cannot be removed.")...)
	}
	if b.RemoveHome.V && (!b.Home.Set || systemDirs[b.Home.V]) {
		ds = append(ds, diag.Errorf(b.RemoveHome.At, "Home directory is not set", "remove_home removes the directory in home with its contents: set home to a directory of this user.")...)
	}
	s := User{
		Name: name, Absent: b.Absent.V, System: b.System.V, UID: b.UID.V, Group: b.Group.V, Groups: b.Groups.V,
		Comment: b.Comment.V, Home: b.Home.V, Shell: b.Shell.V, MakeHome: b.MakeHome.V, RemoveHome: b.RemoveHome.V,
	}
	out, ds := forHosts(in, ds, same(s))
	return named(out, s.Name), ds
}

// checkName refuses what useradd(8) would.
func checkName(at diag.Range, what, name string) diag.List {
	if len(name) <= 32 && possible(steps.GroupDo{Name: name}) {
		return nil
	}
	return diag.Errorf(at, "Not a name of a "+what, "Invalid %[2]s name %[1]q: use up to 32 letters, digits, dots, dashes and underscores, and don't start with a dash.", name, what)
}
