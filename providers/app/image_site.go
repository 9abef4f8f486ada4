package app

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Site is where the tasks of a workload may run, as far as the configuration declares it.
type Site struct {
	Hosts []string
	// LacksOCI names what pulls the image, if that can't read OCI's manifests.
	LacksOCI string
	// PullsFrom is set if it can't read Docker's present manifests either. It names the first version that can.
	PullsFrom string
}

// AnySite is the word in an image's allow that accepts any Site.
const AnySite = "platform"

// processors has the names in images for those of dpkg and uname that differ.
var processors = map[string]string{"x86_64": "amd64", "aarch64": "arm64", "ppc64el": "ppc64le", "i386": "386",
	"i686": "386", "armhf": "arm", "armel": "arm", "armv7l": "arm"}

// predecessors are the processors whose programs another one may also run.
var predecessors = map[string]string{"amd64": "386", "arm64": "arm"}

// guardSite refuses a change of the resource if the task's image block can't run at its site. It warns if no format
// would help there: agents that are declared elsewhere may be newer.
func (t *Task) guardSite(in *providers.Instance, r *plan.Resource) diag.List {
	block := cmp.Or(t.Image.V.block, blockOf(in.World.Handles, t.Image.V.Ref))
	image, built := in.World.Handles[block].(Built)
	w, sited := WorkloadOf(r).(Sited)
	if !built || !sited || image.Allows(AnySite) {
		return nil
	}
	r.Refuse(func(facts map[string]plan.Facts) *plan.Refusal { return w.Site().refuse(block, image, facts) })
	if site := w.Site(); site.PullsFrom != "" {
		return diag.Warnf(t.Image.At, "Agents can't pull the image", "%s can't pull %s in either format, so no task "+
			"would start. Use the Docker containerizer, or %s or later with format = \"docker\" in the image block.",
			diag.Capitalize(site.LacksOCI), block, site.PullsFrom)
	}
	return nil
}

// refuse accepts an image that one host may run, because constraints can keep the tasks there.
func (s Site) refuse(block string, image Built, facts map[string]plan.Facts) *plan.Refusal {
	if s.LacksOCI != "" && image.IsOCI() {
		return plan.Impossiblef("%s has OCI's format, which %s can't pull, so no task would start. "+
			"Set format = \"docker\" in the image block.", block, s.LacksOCI)
	}
	platforms := image.Platforms(facts)
	var needed []string
	for _, host := range s.Hosts {
		system, _ := steps.System{}.In(facts[host])
		processor := cmp.Or(processors[system.Arch], system.Arch)
		runs := func(platform string) bool {
			parts := strings.Split(platform, "/")
			return slices.Contains(parts, processor) || slices.Contains(parts, predecessors[processor])
		}
		if processor == "" || slices.ContainsFunc(platforms, runs) {
			return nil
		}
		needed = append(needed, `"linux/`+processor+`"`)
	}
	if platforms == nil || needed == nil {
		return nil
	}
	return plan.Impossiblef("%s is built for %s, which can't run on %s, so no task would start. Set platforms = [%s] "+
		"in the image block. If the hosts emulate that processor, or undeclared hosts have it, set allow = [%q] there.",
		block, strings.Join(platforms, " and "), diag.Listed(s.Hosts, 5),
		strings.Join(providers.SortedSet(needed), ", "), AnySite)
}
