package linux

import (
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

var declaredPathGoes = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A removed path is still declared, as a user's `home` or through a link such as `/lib`."}

// stillDeclared finds declared things that go with a removed path. The planner spares those that it sees
// by their paths, but it knows neither the homes of users nor links on the way, such as /lib.
type stillDeclared struct {
	path string
	tree bool // it goes with its contents
}

func (s stillDeclared) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	if q.Destroy || q.Rollback {
		return nil
	}
	lose := func(p, why string) {
		remedy := "Keep the earlier path, or apply a second time to make it anew."
		if s.tree {
			remedy = "Keep the earlier block, or move the data away first."
		}
		effects = append(effects, declaredPathGoes.On(p, why, remedy))
	}
	for _, r := range q.DeclaredOn(lane) {
		if u, is := r.Spec.(User); is && !u.Absent && inside(u.Home, s.path) {
			lose(u.Home, "it is the home of "+string(r.Addr))
		}
	}
	candidates := providers.Filter(declaredPaths(q, lane), func(p string) bool {
		return !inside(p, s.path) && (s.tree || path.Base(p) == path.Base(s.path))
	})
	if len(candidates) == 0 {
		return effects
	}
	ask := s.aliases(candidates)
	f, _ := q.Ask(lane, ask)
	found, read := ask.In(f)
	if !read || found.Late {
		lose(s.path, "it is unknown whether a block declares it by another path")
	}
	for p := range strings.Lines(found.String()) {
		lose(strings.TrimSuffix(p, "\n"), "it is still declared, and a link leads it to "+s.path)
	}
	return effects
}

// aliases asks which paths are at or below the removed one, once the links to their directories are followed.
func (s stillDeclared) aliases(paths []string) steps.Output {
	return steps.Output{Script: `at() { cd -P "${1%/*}/" 2>/dev/null && real=${PWD%/}/${1##*/}/; }
at ` + steps.Quote(s.path) + ` || exit 0
removed=$real
for p in ` + strings.Join(providers.Map(paths, steps.Quote), " ") + `; do
  if at "$p"; then case $real in "$removed"*) printf '%s\n' "$p" ;; esac; fi
done`}
}
