package linux

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
)

// A daemon reads its unit and the files of Service.Named only when it starts. If another block declares such a file for
// the member of a group, the file becomes a part of the member's step: it changes when the member's turn has come, the
// daemon restarts with it, and both are restored together.

// startFile is such a file with the service that reads it.
type startFile struct{ file, service *plan.Resource }

// joinMembers makes these files triggers of their services, and returns them by service. units has the declared unit
// files. A file that a third block puts before or after the whole rollout keeps that place.
func joinMembers(rs []*plan.Resource, units map[object][]*plan.Resource) map[*plan.Resource][]*plan.Resource {
	byGroup, readers := startFiles(rs, units)
	triggers := map[*plan.Resource][]*plan.Resource{}
	for _, group := range slices.Sorted(maps.Keys(byGroup)) {
		files := byGroup[group]
		untie(rs, files)
		ix := depend.New(rs)
		var members []int
		for n, r := range rs {
			if r.Group == group || slices.Contains(files[0].service.OtherGroups, r.Group) {
				members = append(members, n)
			}
		}
		after, before := ix.Edges.Reach(members...), ix.Edges.Reversed().Reach(members...)
		for _, x := range files {
			n := ix.Node[x.file.Key()]
			if after[n] {
				continue
			}
			triggers[x.service] = append(triggers[x.service], x.file)
			x.service.Triggers = union(x.service.Triggers, []string{x.file.Key()})
			if !before[n] && readers[x.file] == 1 {
				x.join()
			}
		}
	}
	return triggers
}

// startFiles returns them by the group of their service, and counts the services that read each.
func startFiles(rs []*plan.Resource,
	units map[object][]*plan.Resource) (map[string][]startFile, map[*plan.Resource]int) {
	loose := map[object]*plan.Resource{}
	for _, r := range rs {
		if f, isFile := r.Spec.(File); isFile && r.Group == "" && !r.Ungated {
			loose[object{r.Lane, f.Path}] = r
		}
	}
	byGroup, readers := map[string][]startFile{}, map[*plan.Resource]int{}
	for _, r := range rs {
		spec, starts := r.Spec.(Starter)
		if _, plain := r.Spec.(Service); !starts || plain || r.Group == "" || len(loose) == 0 {
			continue
		}
		var paths []string
		spec.Edit(func(s *Service) {
			paths = slices.Clone(s.Named)
			for _, unit := range units[object{r.Lane, s.Name}] {
				paths = append(paths, unit.Spec.(File).Path)
			}
		})
		for _, p := range paths {
			if file := loose[object{r.Lane, p}]; file != nil && !slices.Contains(r.Triggers, file.Key()) {
				byGroup[r.Group] = append(byGroup[r.Group], startFile{file, r})
				readers[file]++
			}
		}
	}
	return byGroup, readers
}

// untie removes the dependencies between the files and the whole block of their services, in either direction. The
// triggers order them on each host instead.
func untie(rs []*plan.Resource, files []startFile) {
	block, paths := files[0].service.Addr.Block(), map[string]bool{}
	barriers := map[string]bool{} // that have only these files
	for _, x := range files {
		paths[x.file.Spec.(File).Path] = true
		for _, name := range x.file.In {
			barriers[name] = true
		}
		x.file.Needs = without(x.file.Needs, func(name string) bool { return plan.Addr(name).Block() == block })
	}
	for _, r := range rs {
		if f, _ := r.Spec.(File); !paths[f.Path] {
			for _, name := range r.In {
				delete(barriers, name)
			}
		}
	}
	for _, r := range rs {
		if r.Addr.Block() == block {
			r.Needs = without(r.Needs, func(name string) bool { return barriers[name] })
		}
	}
}

func without(names []string, drop func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), drop)
}

// join adds the file to the member, after the package and the directories of the service.
func (x startFile) join() {
	x.file.Group, x.file.OtherGroups = x.service.Group, x.service.OtherGroups
	elsewhere := func(name string) bool { return !strings.HasSuffix(name, "@"+x.file.Lane) }
	x.file.Follows = union(x.file.Follows, without(x.service.Needs, elsewhere))
}

// ofMember is the service of a member with the files that joinMembers has found for it.
func (s Service) ofMember(r *plan.Resource, files []*plan.Resource) Service {
	s.Dropped = []string{plan.Removed(path.Dir(dropInPath(s.Name, "x")), r.Lane)}
	r.Triggers, r.RecordedTriggers = union(r.Triggers, s.Dropped), union(r.RecordedTriggers, s.Dropped)
	for _, f := range files {
		if _, isUnit := unitOf(f.Spec.(File).Path); isUnit {
			s.Unit = union(s.Unit, []string{f.Key()})
		}
	}
	return s
}
