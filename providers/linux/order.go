package linux

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// object is something declared on a lane: the path of a directory, or the name of
// an account after its kind.
type object struct{ lane, id string }

// settle orders the resources of a lane by their paths and names: a file comes after its
// directory and its owner, a user after its groups, a download after curl. It also enters
// resources into the exclusive directories around them. Members of groups are left alone: their
// blocks know the order.
func settle(rs []*plan.Resource) (ds diag.List) {
	made := map[object]*plan.Resource{}
	exclusive := map[string]bool{} // lanes
	whole := map[object]*plan.Resource{}
	for _, r := range rs {
		switch s := r.Spec.(type) {
		case Directory:
			for _, dir := range s.paths() {
				made[object{r.Lane, dir}] = r
			}
			exclusive[r.Lane] = exclusive[r.Lane] || s.Exclusive
		case File:
			if dir := (object{r.Lane, "parents " + path.Dir(s.Path)}); s.Parents && made[dir] == nil && !systemDirs[path.Dir(s.Path)] {
				made[dir] = r
			}
		case User:
			made[object{r.Lane, "user " + s.Name}] = r
		case Group:
			made[object{r.Lane, "group " + s.Name}] = r
		case Package:
			made[object{r.Lane, "package " + s.Name}] = r
		case Archive:
			if s.Exclusive {
				whole[object{r.Lane, s.Dir}] = r
			}
		}
	}
	defer prerequisites(rs) // both come after the order that is added here
	defer started(rs)
	ds = append(replaced(whole, rs), agree(rs)...)
	if len(made) == 0 {
		return ds
	}
	entries := map[*plan.Resource][]string{}
	for _, r := range rs {
		if exclusive[r.Lane] {
			ds = append(ds, belongs(made, r, entries)...)
		}
		if r.Group != "" {
			continue
		}
		after := func(id string) bool {
			first := made[object{r.Lane, id}]
			if first == nil || first == r || first.Group != "" {
				return false
			}
			r.Follows = append(r.Follows, first.Key())
			return true
		}
		for _, name := range tools(r.Spec) {
			after("package " + name)
		}
		if s, ok := r.Spec.(User); ok {
			for _, g := range append([]string{s.Group}, s.Groups...) {
				after("group " + g)
			}
		}
		c := placeOf(r.Spec)
		if _, isDir := r.Spec.(Directory); isDir {
			c.Declared.Places = nil // they are within it
		}
		for _, p := range c.Paths() {
			for p != "/" && p != "." {
				// A file that makes its directory also removes it, which only works after the rest.
				if p = path.Dir(p); after(p) || !makes(r, p) && after("parents "+p) {
					break
				}
			}
		}
		if c.Declared.Owner != "" {
			after("user " + c.Declared.Owner)
		}
		if c.Declared.Group != "" {
			after("group " + c.Declared.Group)
		}
	}
	for r, names := range entries {
		dir := r.Spec.(Directory)
		dir.Entries = providers.SortedSet(append(names, dir.Entries...))
		r.Spec = dir
	}
	return ds
}

// makes reports whether a resource is a file that makes this directory.
func makes(r *plan.Resource, dir string) bool {
	f, ok := r.Spec.(File)
	return ok && f.Parents && path.Dir(f.Path) == dir
}

// replaced refuses resources in the directory of an exclusive archive, because the next version
// of the archive would remove them.
func replaced(whole map[object]*plan.Resource, rs []*plan.Resource) (ds diag.List) {
	if len(whole) == 0 {
		return nil
	}
	for _, r := range rs {
		for p := placeOf(r.Spec).ID; strings.HasPrefix(p, "/") && p != "/"; {
			p = path.Dir(p)
			if a := whole[object{r.Lane, p}]; a != nil && a != r {
				ds = append(ds, diag.Errorf(r.Source, "File inside an exclusive archive directory",
					"%s is in %s on %s, which belongs to %s (exclusive = true): the next version of the archive replaces everything there. Put it elsewhere, or remove exclusive.", r.Addr, p, r.Lane, a.Addr)...)
				break
			}
		}
	}
	return ds
}

// tools returns the packages that a host needs to fetch and unpack something, by their names in
// Debian and Red Hat.
func tools(s plan.Spec) (names []string) {
	fetch := []string{"curl", "wget", "ca-certificates"}
	switch s := s.(type) {
	case Download:
		return fetch
	case Archive:
		name := s.URL
		if names = fetch; s.Source != nil {
			name, names = s.Source.Local, nil
		}
		switch path.Ext(name) {
		case ".zip":
			return append(names, "unzip")
		case ".xz":
			return append(names, "xz-utils", "xz")
		case ".bz2":
			return append(names, "bzip2")
		}
	}
	return names
}

// belongs adds the paths of r to the entries of the exclusive directories around it. The
// contents of an archive aren't known, so they can't be told from undeclared files.
func belongs(made map[object]*plan.Resource, r *plan.Resource, entries map[*plan.Resource][]string) diag.List {
	if a, ok := r.Spec.(Archive); ok {
		if dir := made[object{r.Lane, a.Dir}]; dir != nil && dir.Spec.(Directory).RemoveUnknown {
			return diag.Errorf(dir.Source, "Archive in an exclusive directory",
				"%s is unpacked into %s on %s, but remove_unknown would remove its files. Remove remove_unknown, or unpack it into another directory.", r.Addr, a.Dir, r.Lane)
		}
	}
	c := r.Spec.Claim()
	for _, p := range slices.AppendSeq([]string{c.ID}, maps.Values(c.Data)) {
		for strings.HasPrefix(p, "/") && p != "/" {
			entry := p
			p = path.Dir(p)
			if dir := made[object{r.Lane, p}]; dir != nil && dir.Spec.(Directory).Exclusive {
				entries[dir] = append(entries[dir], strings.TrimPrefix(entry[len(dir.Spec.(Directory).Path):], "/"))
			}
		}
	}
	return nil
}
