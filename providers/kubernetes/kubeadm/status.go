package kubeadm

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
)

var _ plan.StatusReporter = member{}

func (m member) StatusQueries() []plan.Query { return queries(m.ControlPlane) }

// Status reports one node, and the certificates of a control plane.
func (m member) Status(in plan.Input) []plan.Report {
	own := stateOf(in.Facts)
	node, _ := own.node()
	version := node.Text("status.nodeInfo.kubeletVersion")
	r := plan.Report{Kind: "Kubernetes node", Facts: []plan.ReportField{{Name: roleKey, Value: m.role(), Text: m.role()},
		{Name: "version", Value: version, Text: version}}}
	found := func(problem, remedy string) {
		r.Findings = append(r.Findings, plan.Finding{Problem: problem, Remedy: remedy})
	}
	const apply, journal = "Run clusterform apply.", "See journalctl -u kubelet on the host."
	switch cordoned, byUs := own.cordoned(); {
	case !own.joined:
		found(own.unready(), apply)
	case own.deleted():
		found("somebody deleted its Node object", apply)
	case m.ControlPlane && own.unhealthy() != "":
		found(own.unhealthy(), "Its logs are in /var/log/containers on the host. etcd needs a majority of the "+
			"control planes.")
	case own.unready() != "":
		found(own.unready(), journal)
	case cordoned && byUs:
		r.Findings = []plan.Finding{{Problem: "a run has left it cordoned", Remedy: apply, OutOfService: true}}
	case cordoned:
		found("somebody has cordoned it", "When it may run pods again: kubectl uncordon "+m.name())
	}
	if admin, _ := m.admin(in.Lanes); admin == m.Host {
		for _, v := range own.voters() {
			if !slices.ContainsFunc(m.Nodes, func(n Node) bool { return n.ControlPlane && v.isAt(n.Address) }) {
				found("etcd has the member "+v.Name+", which isn't in control_planes",
					"Run clusterform apply; with -forget if that host is gone permanently.")
			}
		}
	}
	out := []plan.Report{r}
	if chain := own.certificates(serverFile); chain != nil {
		out = slices.Concat(out, linux.CertificateStatus(serverFile.Path, chain, in.Facts, renewal(chain[0]), apply),
			linux.CertificateStatus(caFile.Path, own.certificates(caFile), in.Facts, 12*linux.Renewal,
				"kubeadm can't renew its CA. Rotate it by hand, or move the apps to a new cluster."))
	}
	return out
}
