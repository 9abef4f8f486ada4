package workloads

import (
	"fmt"
	"path"
	"slices"
	"strings"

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
	return w.hostsFor(q, lane, templateOf(w.definition().Objects[0]))
}

// hostsFor returns the declared hosts that are nodes, and admit a pod.
func (w workload) hostsFor(q *plan.Inquiry, lane string, pod object) (hosts []string) {
	f, _ := q.Ask(lane, allNodes)
	nodes, _ := allNodes.In(f)
	key := fmt.Sprint("names of hosts ", len(w.hosts)) // a workload whose block is gone knows none
	byName := q.Once(key, func() map[string]string { return hostsByName(w.hosts, q.Hosts) })
	for _, node := range nodes.All() {
		name, _ := providers.First(namesOf(node), func(name string) bool { return byName[name] != "" })
		if slices.Contains(q.Hosts, byName[name]) && kubernetes.Admits(node, pod) {
			hosts = append(hosts, byName[name])
		}
	}
	return hosts
}

// hostsByName maps names and addresses to hosts. A host's own name wins over that of another host's daemon.
func hostsByName(hosts map[string]*providers.Host, reachable []string) map[string]string {
	byName := map[string]string{}
	for _, h := range hosts {
		for _, name := range h.Names() {
			byName[name] = max(byName[name], h.Name)
		}
	}
	for _, name := range reachable {
		byName[strings.ToLower(name)] = name
	}
	return byName
}

// namesOf returns the names and addresses of a node.
func namesOf(node object) []string {
	addresses := providers.Map(node.Items("status.addresses"), func(a object) string { return a.Text("address") })
	return append([]string{node.Label(hostnameLabel), node.Name()}, addresses...)
}

func (w workload) needsPaths() bool { return len(w.expected)+len(w.fetched) > 0 }

// missingPaths finds the paths of a new workload that its nodes lack. For a volume, the container runtime makes an
// empty directory there, and the pod starts. Without a fetched file, the pod waits forever.
type missingPaths struct {
	workload workload
	pod      object
	replaces bool // another workload, which has the files
}

var pathIsMissing = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When:      "A new app or job mounts or fetches a path that one of its nodes lacks.",
	Unless:    "None unless it replaces another one, or is the second side of a move.",
	Unchecked: "nodes that aren't declared hosts"}

// Effects implements plan.Guard. It reads only the nodes that are declared hosts.
func (m missingPaths) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	hosts := m.workload.hostsFor(q, lane, m.pod)
	for _, source := range slices.Concat(m.workload.expected, m.workload.fetched) {
		lacking := providers.Filter(hosts, func(host string) bool { return lacks(q, host, source) })
		e := pathIsMissing.On("the mount of "+source,
			"the path is missing on "+diag.Listed(lacking, 5)+", where a pod gets an empty directory",
			"First put the files on these nodes, or add constraints that exclude them.")
		if slices.Contains(m.workload.fetched, source) {
			e.Object = "the fetch of " + source
			e.Detail = "the file is missing on " + diag.Listed(lacking, 5) + ", where no pod can start"
		}
		if !m.replaces && !app.IsSecondSide(q, m.workload.claim) {
			e = e.Waived()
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
	f, _ := q.Ask(host, ask)
	have, read := ask.In(f)
	return read && have.Error == "" && have.Kind == steps.Absent && !app.ChangesPath(q, host, source)
}
