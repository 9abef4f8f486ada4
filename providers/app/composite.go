package app

import (
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Ending is what the removal of a Composite does.
type Ending struct {
	plan.Consequences
	// IfKept take their place if the workload stays, because it existed before clusterform.
	IfKept []plan.Guard
}

func removalOf(w Workload, f plan.Facts) (_ Ending, found bool) {
	if composite, is := w.(Composite); is {
		return composite.Removal(f)
	}
	return Ending{}, false
}

// ImageName returns the name of an image without its registry, its tag and its digest. Plans use it to recognise an app
// whose block has a new label.
func ImageName(image string) string {
	name, _, _ := strings.Cut(path.Base(image), "@")
	name, _, _ = strings.Cut(name, ":")
	return name
}
