package take

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan/codec"
)

// This file tells the user of a shrink block what it risks, and what would do better.

// advice comments on the outcome of the default block.
func (s *subtraction) advice(o *Outcome, used []*node) (lines []string) {
	if slices.ContainsFunc(s.all, func(n *node) bool { return s.isCompiler(n) && s.gone[n] != "" }) {
		lines = append(lines, "The compiler is removed. Modules that compile code while they run, or that look for "+
			"libraries with gcc or ld, fail without it. If the app has such a module, add gcc to keep.")
	}
	const little, much = 20, 5 // divisors of the size
	if saved := o.Original.Size - o.Small.Size; saved < o.Original.Size/little {
		lines = append(lines, "The block saves nearly nothing. A take block copies only what the app needs, and "+
			"image shrink -used-only writes one.")
	}
	switch all, added := s.spare(used); {
	case added > o.Small.Size/much:
		lines = append(lines, fmt.Sprintf("The app isn't seen to use %s of packages that a slim base lacks. To leave "+
			"them out, copy the app to a second stage with a slim base.", codec.Size(added)))
	case all > o.Small.Size/much:
		lines = append(lines, fmt.Sprintf("The app isn't seen to use %s of packages. A take block leaves them out.",
			codec.Size(all)))
	}
	return lines
}

// spare returns the size of the packages that stay without a use, and of those among them that a slim base lacks.
func (s *subtraction) spare(used []*node) (all, added int64) {
	inUse := s.where(func(p *pkg) bool { return s.pinned[p] != "" || p.isConda() })
	for _, n := range used {
		if p := s.owner[n]; p != nil {
			inUse = append(inUse, p)
		}
	}
	needed, inBase := reachable(inUse, s.dependenciesOf), reachable(s.where((*pkg).isBase), s.dependenciesOf)
	for n, p := range s.owner {
		if _, isNeeded := needed[p]; isNeeded || s.gone[n] != "" {
			continue
		}
		all += n.bytes()
		if _, isInBase := inBase[p]; !isInBase {
			added += n.bytes()
		}
	}
	return all, added
}

func (v *inventory) dependenciesOf(p *pkg) []*pkg { return v.depends[p] }

// warnOfBrokenPackages reports a package that was installed by name, and depends on one that loses a program or a
// library to a path in remove.
func (s *subtraction) warnOfBrokenPackages() {
	lost := map[*pkg]*node{}
	for _, n := range s.all {
		p := s.owner[n]
		if p == nil || s.goes(p) || s.gone[n] != byRequest || lost[p] != nil {
			continue
		}
		if isCommand(n) || matches(libraryNames, n.path) || matches(perlPackages, p.name) && !isManual(n) {
			lost[p] = n
		}
	}
	if len(lost) == 0 {
		return
	}
	for _, user := range s.packages.packages {
		if user.automatic || user.isBase() || user.isVital() || s.goes(user) || lost[user] != nil {
			continue
		}
		needs := reachable([]*pkg{user}, s.dependenciesOf)
		isBroken := func(p *pkg) bool { return needs[p] != nil && lost[p] != nil }
		if i := slices.IndexFunc(s.packages.packages, isBroken); i >= 0 {
			p := s.packages.packages[i]
			s.warnf(s.Remove.At, "Package needs a removed file", "%s stays and depends on %s, but remove covers "+
				"its file %s. Delete that entry, or add %s to remove.", user.name, p.name, lost[p].path, user.name)
		}
	}
}
