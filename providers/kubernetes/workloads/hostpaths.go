package workloads

import (
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
)

// expectedPaths returns the paths of a node whose files the app neither makes nor gets from a copy.
func expectedPaths(volumes []app.Volume) (paths []string) {
	for _, v := range app.ExpectedVolumes(volumes) {
		paths = append(paths, path.Clean(v.Host.V))
	}
	return paths
}

var _ app.Placer = App{}

// Hosts implements app.Placer.
func (w workload) Hosts(q *plan.Inquiry, lane string) []string {
	return hostsFor(q, lane, templateOf(w.definition().Objects[0]))
}

// hostsFor returns the declared hosts that are nodes, and admit a pod.
func hostsFor(q *plan.Inquiry, lane string, pod object) (hosts []string) {
	f, _ := q.Facts(lane, allNodes)
	nodes, _ := allNodes.In(f)
	for _, node := range nodes.All() {
		if host := node.Label(hostnameLabel); slices.Contains(q.Hosts, host) && kubernetes.Admits(node, pod) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// missingPaths finds the expected paths of a new workload that its nodes lack. The container runtime makes an empty
// directory there, and the pod starts.
type missingPaths struct {
	claim    string
	paths    []string
	pod      object
	replaces bool // another workload, which has the files
}

// Effects implements plan.EffectFinder. It reads only the nodes that are declared hosts.
func (m missingPaths) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	hosts := hostsFor(q, lane, m.pod)
	for _, source := range m.paths {
		lacking := providers.Filter(hosts, func(host string) bool { return lacks(q, host, source) })
		e := plan.Effect{Kind: plan.Breaks, Object: "the mount of " + source,
			Detail: "the path is missing on " + diag.Listed(lacking, 5) + ", where a pod gets an empty directory",
			Remedy: "First put the files on these nodes, or add constraints that exclude them."}
		if m.replaces || app.IsSecondSide(q, m.claim) {
			e.Needs = plan.AllowInUse
		}
		if len(lacking) > 0 {
			effects = append(effects, e)
		}
	}
	return effects
}

// lacks reports whether a path is missing on a host, and no change of the plan makes it.
func lacks(q *plan.Inquiry, host, source string) bool {
	ask := steps.File{Path: source}
	f, _ := q.Facts(host, ask)
	have, read := ask.In(f)
	return read && have.Error == "" && have.Kind == steps.Absent && !app.ChangesPath(q, host, source)
}
