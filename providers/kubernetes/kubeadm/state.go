package kubeadm

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// record is what kubeadm last applied on a node. Hosts store it, and its absence marks a node that isn't ours.
type record struct {
	Name    string `json:"name"` // first, for the query ownNode
	Block   string `json:"block"`
	Version string `json:"version"`
	// Fixed has the settings that can't change while the host is a node, by their names in the block.
	Fixed   map[string]string `json:"fixed"`
	Cluster map[string]any    `json:"cluster,omitempty"` // on control planes
	Kubelet map[string]any    `json:"kubelet"`
}

const (
	roleKey    = "role"
	addressKey = "address"
	planeRole  = "control plane"
)

func (n Node) role() string {
	if n.ControlPlane {
		return planeRole
	}
	return "worker"
}

func (m member) record() record {
	r := record{Name: m.name(), Block: m.Cluster.Name, Version: m.version.String(), Kubelet: m.kubelet,
		Fixed: map[string]string{roleKey: m.role(), addressKey: m.Address, "name": m.name(), "endpoint": m.endpoint,
			"pod_subnet": m.pods.String(), "service_subnet": m.services.String(),
			"network": "none", "kube_proxy": kube.Object(m.proxy).JSON()}}
	if m.Bridged {
		r.Fixed["network"] = "bridge"
	}
	if m.ControlPlane {
		r.Cluster = m.cluster
	}
	return r
}

// The queries are the same on all hosts, because groups judge members by their facts alone. kubectl is also the
// client for etcd, whose own one is only in its image.
const (
	withPath = "PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin\n"
	kubectl  = withPath + "[ -e " + recordPath + " ] && kubectl --request-timeout=10s "
	asAdmin  = kubectl + "--kubeconfig=" + etc + "/admin.conf --cache-dir=/run/clusterform/kubectl "
	toEtcd   = kubectl + "--kubeconfig=/dev/null --server=https://127.0.0.1:2379 --certificate-authority=" + etc +
		"/pki/etcd/ca.crt --client-certificate=" + etc + "/pki/etcd/healthcheck-client.crt --client-key=" + etc +
		"/pki/etcd/healthcheck-client.key "
)

var (
	recordFile  = steps.File{Path: recordPath, Content: 1 << 20}
	joiningFile = steps.File{Path: etc + "/clusterform.joining"}
	kubeletFile = steps.File{Path: etc + "/kubelet.conf"}
	caFile      = steps.File{Path: etc + "/pki/ca.crt", Content: 64 << 10}
	ownNode     = ownObject("/api/v1/nodes")
	ownLease    = ownObject("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases")
	ownKubelet  = steps.Service{Name: "kubelet"}

	serverFile  = steps.File{Path: etc + "/pki/apiserver.crt", Content: 64 << 10}
	renewalMark = steps.File{Path: etc + "/clusterform.renewing"}
	serverReady = steps.Output{Script: asAdmin + "--server=https://127.0.0.1:" + apiPort + " get --raw /readyz"}
	etcdHealth  = steps.Output{Script: toEtcd + "get --raw /health"}
	etcdMembers = steps.Output{Script: toEtcd + "create --raw /v3/cluster/member/list -f /dev/null"}
	etcdStatus  = steps.Output{Script: toEtcd + "create --raw /v3/maintenance/status -f /dev/null"}
)

// ownObject asks the API server for the object of a collection that has the node's name.
func ownObject(collection string) steps.Output {
	return steps.Output{Script: kubectl + "--kubeconfig=" + kubeletFile.Path +
		` get --raw "` + collection + `/$(sed -n '2s/.*: "\(.*\)",$/\1/p' ` + recordPath + `)"`}
}

func queries(controlPlane bool) []plan.Query {
	qs := []plan.Query{recordFile, joiningFile, kubeletFile, caFile, ownNode}
	if controlPlane {
		qs = append(qs, serverFile, renewalMark, serverReady, etcdHealth, etcdMembers, steps.Clock{})
	}
	return qs
}

// state is what a host says of itself.
type state struct {
	record
	facts plan.Facts
	read  bool
	// joined: kubeadm has finished there. foreign: it was run by somebody else. begun: it may have left something.
	joined, foreign, begun bool
}

func stateOf(f plan.Facts) state {
	exists := func(q steps.File) bool { have, _ := q.In(f); return have.Kind == steps.Regular }
	file, read := recordFile.In(f)
	s := state{facts: f, read: read, begun: exists(recordFile) || exists(joiningFile)}
	recorded := json.Unmarshal(file.Content, &s.record) == nil
	s.joined = recorded && exists(kubeletFile)
	mark, _ := joiningFile.In(f)
	login, _ := kubeletFile.In(f)
	// Somebody may have run kubeadm by hand after an attempt that left its mark.
	attempted := exists(joiningFile) && login.ModTime.Sub(mark.ModTime) <= commandTimeout
	s.foreign = !recorded && !attempted && exists(kubeletFile)
	return s
}

func (s state) version() version { return parseVersion(s.Version) }

func (s state) isPlane() bool { return s.joined && s.Fixed[roleKey] == planeRole }

// estranged reports whether two hosts are nodes of different clusters.
func (s state) estranged(other state) bool {
	ours, _ := caFile.In(s.facts)
	theirs, _ := caFile.In(other.facts)
	return s.joined && other.joined && !bytes.Equal(ours.Content, theirs.Content)
}

// answer returns what a command printed, or why it failed.
func answer(f plan.Facts, q steps.Output) (text, why string) {
	got, asked := q.In(f)
	said := strings.TrimSpace(string(got.Stderr))
	switch {
	case !asked || got.Late || got.Status != 0 && said == "":
		return "", "no answer"
	case got.Status != 0:
		return "", fmt.Sprintf("%.200s", said[strings.LastIndexByte(said, '\n')+1:])
	}
	return got.String(), ""
}

// silence is why of answer if the command wasn't run or didn't end in time, otherwise "".
func silence(f plan.Facts, q steps.Output) string {
	if got, asked := q.In(f); !asked || got.Late {
		return "no answer"
	}
	return ""
}

// node returns the Node object, or nil and why it is unknown.
func (s state) node() (o kube.Object, why string) {
	text, why := answer(s.facts, ownNode)
	_ = json.Unmarshal([]byte(text), &o) // a failure has no text
	return o, why
}

// deleted reports whether somebody has deleted the Node object of a running node.
func (s state) deleted() bool {
	_, why := s.node()
	return s.joined && strings.Contains(why, "(NotFound)")
}

// cordonMark is the annotation of a node that clusterform has cordoned. Other cordons stay.
const cordonMark = "clusterform.cordoned"

func (s state) cordoned() (is, byUs bool) {
	o, _ := s.node()
	return o.Get("spec.unschedulable") == true, o.Annotation(cordonMark) != ""
}

// unready says why the node can't run pods, "" if it can. Without the bridge network, it may wait for another one.
func (s state) unready() string {
	o, why := s.node()
	ready := o.Condition("Ready")
	switch {
	case !s.joined:
		return "it isn't in the cluster"
	case o == nil:
		return "it can't read its Node object: " + why
	case ready["status"] == "True":
	case s.Fixed["network"] == "none" && strings.Contains(ready.Text("message"), "NetworkPluginNotReady"):
	default:
		return "it isn't ready: " + ready.Text("message")
	}
	return ""
}

// unheard says that the API server hasn't heard from the running kubelet. The Node object stays ready for most of a
// minute without one. A kubelet renews its lease every few seconds, with the time of its own host.
func (s state) unheard() string {
	var lease struct{ Spec struct{ RenewTime time.Time } }
	text, _ := answer(s.facts, ownLease)
	_ = json.Unmarshal([]byte(text), &lease) // a failure has no text
	kubelet, asked := ownKubelet.In(s.facts)
	switch renewed := lease.Spec.RenewTime; {
	case asked && !kubelet.Running():
		return "its kubelet isn't running"
	case !renewed.IsZero() && renewed.Before(kubelet.StartedAt):
		return "its kubelet hasn't reported to the API server since it started"
	}
	return ""
}

// unhealthy says why a control plane doesn't serve, "" if it does.
func (s state) unhealthy() string {
	if !s.hasQuorum() {
		text, why := answer(s.facts, etcdHealth)
		return "its etcd is unhealthy: " + why + text
	} else if _, why := answer(s.facts, serverReady); why != "" {
		return "its API server isn't ready: " + why
	}
	return ""
}

func (s state) hasQuorum() bool {
	text, _ := answer(s.facts, etcdHealth)
	return strings.Contains(text, `"health":"true"`)
}

// revision returns the last transaction of the host's etcd, 0 if it doesn't tell.
func (s state) revision() uint64 {
	var status struct {
		Header struct {
			Revision uint64 `json:",string"`
		}
	}
	text, _ := answer(s.facts, etcdStatus)
	_ = json.Unmarshal([]byte(text), &status) // a failure has no text
	return status.Header.Revision
}

// voter is a member of etcd. Its name is that of its node.
type voter struct {
	Name      string
	PeerURLs  []string
	IsLearner bool
}

func (v voter) isAt(address string) bool {
	return slices.Contains(v.PeerURLs, "https://"+address+":2380")
}

func (s state) voters() []voter {
	var list struct{ Members []voter }
	text, _ := answer(s.facts, etcdMembers)
	_ = json.Unmarshal([]byte(text), &list) // a failure has no text
	return providers.Filter(list.Members, func(v voter) bool { return !v.IsLearner })
}

func (s state) certificates(file steps.File) []*x509.Certificate {
	have, _ := file.In(s.facts)
	return linux.Certificates(have.Content)
}

// renewal is the last part of its life in which a certificate is renewed: two months of kubeadm's year.
func renewal(c *x509.Certificate) time.Duration { return c.NotAfter.Sub(c.NotBefore) / 6 }

// expiry returns the end of the API server's certificate if it must be renewed. kubeadm issues and renews all
// certificates of a control plane together.
func (s state) expiry() (end time.Time, due bool) {
	clock, _ := steps.Clock{}.In(s.facts)
	chain := s.certificates(serverFile)
	if len(chain) == 0 {
		return end, false
	}
	return chain[0].NotAfter, chain[0].NotAfter.Sub(clock.Now) < renewal(chain[0])
}

// admin returns the control plane that acts for other nodes: one that serves, if there is one. In a cluster that
// doesn't exist yet, it is the one that creates it.
func (c *Cluster) admin(lanes map[string]plan.Facts) (host string, s state) {
	host = c.ControlPlanes[0]
	for _, name := range c.ControlPlanes {
		switch have := stateOf(lanes[name]); {
		case have.isPlane() && have.unhealthy() == "":
			return name, have
		case have.isPlane() && !s.joined:
			host, s = name, have
		}
	}
	return host, s
}
