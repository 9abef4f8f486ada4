package app

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Consequences are what a change does beyond its deltas; see the same fields of plan.Change.
type Consequences struct {
	Effects []plan.Effect
	Finders []plan.EffectFinder
	Ends    []plan.End
	// IfKept take the place of all these if the workload stays, because it existed before clusterform.
	IfKept []plan.EffectFinder
}

func (x Consequences) addTo(c *plan.Change) {
	c.Effects = slices.Concat(c.Effects, x.Effects)
	c.Finders = slices.Concat(c.Finders, x.Finders)
	c.Ends = slices.Concat(c.Ends, x.Ends)
}

func removalOf(w Workload, f plan.Facts) (_ Consequences, found bool) {
	if composite, is := w.(Composite); is {
		return composite.Removal(f)
	}
	return Consequences{}, false
}

// ImageName returns the name of an image without its registry, its tag and its digest. Plans use it to recognise an app
// whose block has a new label.
func ImageName(image string) string {
	name, _, _ := strings.Cut(path.Base(image), "@")
	name, _, _ = strings.Cut(name, ":")
	return name
}
