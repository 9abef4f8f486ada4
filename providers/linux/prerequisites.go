package linux

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Writing a file fails on the host if its directory or its owner doesn't exist. The plan
// reports this in advance, unless something else in it may create what is missing: a package
// creates accounts and directories, a command anything.

// provided is what the declared resources of one lane make there.
type provided struct {
	dirs  map[string]*plan.Resource // who makes a directory, or one in it
	trees map[string]*plan.Resource // directories of archives, which may have any others in them
	names map[string]bool           // accounts: user app, group app
}

func (g *provided) dir(p string, r *plan.Resource) {
	for ; g.dirs[p] == nil && p != "/" && p != "."; p = path.Dir(p) {
		g.dirs[p] = r
	}
}

func (g *provided) add(r *plan.Resource) {
	switch s := r.Spec.(type) {
	case File:
		if s.Parents {
			g.dir(path.Dir(s.Path), r)
		}
	case Download:
		if s.Parents {
			g.dir(path.Dir(s.Path), r)
		}
	case Repository:
		g.dir("/etc/apt/keyrings", r)
	case Directory:
		g.dir(path.Dir(s.Path), r)
		for _, dir := range s.paths() {
			g.dirs[dir] = r
		}
	case Symlink:
		g.dirs[s.Path] = r
	case Archive:
		g.dir(s.Dir, r)
		g.trees[s.Dir] = r
	case User:
		g.names["user "+s.Name], g.names["group "+s.Name] = !s.Absent, !s.Absent
		if s.MakeHome {
			g.dir(cmp.Or(s.Home, "/home/"+s.Name), r)
		}
	case Group:
		g.names["group "+s.Name] = !s.Absent
	}
}

// maker returns the resource that makes a directory; nil if there is none.
func (g *provided) maker(dir string) *plan.Resource {
	if r := g.dirs[dir]; r != nil {
		return r
	}
	for p := dir; len(g.trees) > 0 && len(p) > 1; p = path.Dir(p) {
		if r := g.trees[p]; r != nil {
			return r
		}
	}
	return nil
}

// needed is what a resource needs to be on its host.
type needed struct {
	dir           string // "" for none
	users, groups []string
}

func neededBy(s plan.Spec) (w needed) {
	switch s := s.(type) {
	case File:
		if !s.Parents {
			w.dir = path.Dir(s.Path)
		}
	case Download:
		if !s.Parents {
			w.dir = path.Dir(s.Path)
		}
	case Symlink:
		w.dir = path.Dir(s.Path)
	case User:
		if !s.Absent {
			w.groups = append([]string{s.Group}, s.Groups...)
		}
		return w
	}
	c := placeOf(s)
	w.users, w.groups = []string{c.Declared.Owner}, []string{c.Declared.Group}
	return w
}

// prerequisites lets resources refuse a plan that lacks what they need on their host.
func prerequisites(rs []*plan.Resource) {
	on := map[string]*provided{}
	var others []*plan.Resource // which may bring anything
	for _, r := range rs {
		if on[r.Lane] == nil {
			on[r.Lane] = &provided{dirs: map[string]*plan.Resource{}, trees: map[string]*plan.Resource{}, names: map[string]bool{}}
		}
		on[r.Lane].add(r)
		switch r.Spec.(type) {
		case File, Directory, Symlink, Sysctl, User, Group, Download, Archive, Repository:
			continue // see provided
		}
		if !r.Gate {
			others = append(others, r)
		}
	}
	for _, r := range rs {
		if r.Group != "" || r.Guards != nil {
			continue // their blocks know what they bring
		}
		var missing []func(plan.Facts) string
		ask := func(q plan.Query, text func(plan.Facts) string) {
			r.Asks, missing = append(r.Asks, q), append(missing, text)
		}
		g, w := on[r.Lane], neededBy(r.Spec)
		switch by := g.maker(w.dir); {
		case w.dir == "" || systemDirs[w.dir]:
		case by != nil && by != r && by.Group == "":
			r.Follows = union(r.Follows, []string{by.Key()})
		case by == nil:
			q := steps.File{Path: w.dir}
			ask(q, func(f plan.Facts) string {
				if have, ok := q.In(f); !ok || have.Kind != steps.Absent || have.Error != "" {
					return ""
				}
				return fmt.Sprintf("The directory %s doesn't exist on this host, and no block creates it. Declare it with a directory block.", w.dir)
			})
		}
		account := func(kind, name string, q plan.Query, exists func(plan.Facts) bool) {
			if name == "root" || strings.Trim(name, "0123456789") == "" || g.names[kind+" "+name] {
				return
			}
			ask(q, func(f plan.Facts) string {
				if exists(f) {
					return ""
				}
				return fmt.Sprintf("The %s %s doesn't exist on this host, and no block creates it. Check the name, or declare it with a %s block.", kind, name, kind)
			})
		}
		for _, n := range w.users {
			q := steps.User{Name: n}
			account("user", n, q, func(f plan.Facts) bool { u, ok := q.In(f); return !ok || u.Exists })
		}
		for _, n := range w.groups {
			q := steps.Group{Name: n}
			account("group", n, q, func(f plan.Facts) bool { g, ok := q.In(f); return !ok || g.Exists })
		}
		if len(missing) == 0 {
			continue
		}
		r.Refuse(func(facts map[string]plan.Facts) *plan.Refusal {
			for _, m := range missing {
				if why := m(facts[r.Lane]); why != "" && !mayBring(r, others, facts) {
					return plan.Impossible(why)
				}
			}
			return nil
		})
	}
}

// mayBring reports whether one of the others, which this plan changes, could bring what a
// resource lacks.
func mayBring(r *plan.Resource, others []*plan.Resource, facts map[string]plan.Facts) bool {
	return slices.ContainsFunc(others, func(o *plan.Resource) bool {
		if o.Lane != r.Lane && !awaits(r, o) {
			return false
		}
		c := o.Spec.Diff(plan.Input{Facts: facts[o.Lane]})
		return c.IsChange() || c.Action == plan.Unknown
	})
}
