package apps

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
)

var imageNotPulled = plan.Rule{Kind: plan.Breaks,
	When:      "A Docker app gets an image in OCI's format, which the Docker of an agent is too old to pull.",
	Unchecked: "agents of ClusterD, and images that no `image` block builds"}

// oldEngines finds the agents whose Docker can't pull the image of an app. It asks no host: constraints may keep
// the app away from them, so the effect needs no consent.
type oldEngines struct{ app App }

func (a App) pulledByMesos() bool {
	return isPod(a.def) || strings.EqualFold(text(member(a.def, "container")["type"]), "MESOS")
}

// Site implements app.Sited.
func (a App) Site() app.Site { return a.Tenant.Site(a.pulledByMesos()) }

// pullFinders returns the finders for an app that gets new tasks.
func (a App) pullFinders() []plan.Guard {
	if !a.oci || a.Mesos == nil || a.pulledByMesos() {
		return nil
	}
	return []plan.Guard{oldEngines{a}}
}

func (o oldEngines) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	need, cluster := minimum.OCIImages, o.app.Mesos.Name
	hosts := q.Once("old engines of "+cluster, func() []string {
		var hosts []string
		for _, r := range q.Declared {
			if s, _ := r.Spec.(daemon.Service); s.Worker == nil || s.Worker.Cluster != cluster {
				continue
			}
			if v := minimum.InstalledDocker(q.Known[r.Lane]); v != nil && !need.Met(v) {
				hosts = append(hosts, r.Lane)
			}
		}
		return hosts
	})
	if hosts == nil {
		return nil
	}
	detail := fmt.Sprintf("on %s, because Docker before %s can't pull an image in OCI's format; "+
		`set format = "docker" in the image block`, diag.Listed(hosts, 5), need.From)
	return []plan.Effect{imageNotPulled.On("new tasks of "+o.app.id, detail, need.Remedy)}
}
