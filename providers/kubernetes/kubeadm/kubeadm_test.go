package kubeadm

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

var addresses = map[string]string{"k1": "10.0.0.1", "k2": "10.0.0.2", "k3": "10.0.0.3", "k4": "10.0.0.4",
	"w1": "10.0.0.11", "w2": "10.0.0.12", "far": "10.0.1.1"}

// testProviders have Block under a name, and store its cluster.
func testProviders(c **Cluster, name string) []providers.Provider {
	expand := func(in *providers.Instance, b *Block) (x providers.Expansion, ds diag.List) {
		*c, x, ds = b.Expand(in)
		return x, ds
	}
	return []providers.Provider{linux.Provider(), {Blocks: []providers.Block{providers.Define(name, "", false, expand)}}}
}

// evaluate takes the lines of a block. Names of hosts need no prefix.
func evaluate(t *testing.T, lines string) (c *Cluster, d *plan.Desired, ds diag.List) {
	all := testProviders(&c, "k")
	lines = strings.NewReplacer("[k", "[host.k", "[w", "[host.w", ", k", ", host.k", ", w", ", host.w",
		", far", ", host.far", ";", "\n").Replace(lines)
	res, ds := conformance.Evaluate(t, t.TempDir(), all, addresses, "k \"main\" {\n"+lines+"\n}\n")
	return c, res.Desired, ds
}

func TestMistakes(t *testing.T) {
	const valid = `version = "1.34.3"; control_planes = [k1]; `
	for lines, want := range map[string]string{
		`control_planes = [k1]; version = "1.34"`:                  "Set version",
		`control_planes = [k1]; version = "1.30.1"`:                "oldest supported version is 1.31",
		valid + `workers = [w1, far]`:                              "both k1 and far would get 10.244.1.0/24",
		valid + `service_subnet = "10.0.0.0/16"`:                   "The address of k1 is in 10.0.0.0/16",
		valid + `pod_subnet = "10.96.0.0/16"`:                      "addresses in common",
		valid + `pod_subnet = "10.244.0.1/16"`:                     "must be an IPv4 network",
		valid + `endpoint = "k8s.example.com"`:                     "a host and a port",
		valid + `mtu = 14`:                                         "from 576 to 9216",
		valid + `network = "none"; mtu = 1400`:                     "only to the network",
		valid + `network = "calico"`:                               `"bridge" or "none"`,
		valid + `labels = { w1 = { a = "b" } }`:                    "neither in control_planes nor in workers",
		valid + `labels = { k1 = { a = "b c" } }`:                  "doesn't accept a=b c",
		valid + `programs = "nowhere"`:                             "must have kubeadm",
		valid + `image_repository = "https://example.com"`:         "without https://",
		valid + `kubeadm { cluster = { kubernetesVersion = 1 } }`:  "Remove kubernetesVersion here, and set version",
		valid + `containerd { cri = { cni = { bin_dir = "/" } } }`: "cni must be a text",
	} {
		if _, _, ds := evaluate(t, lines); !ds.HasErrors() || !strings.Contains(fmt.Sprint(ds[0].Detail), want) {
			t.Errorf("%s: want %q, got %v", lines, want, ds)
		}
	}
	c, _, ds := evaluate(t, valid+`workers = [w1, far]; pod_subnet = "172.16.0.0/12"`)
	if got := c.subnetOf(c.Nodes[2]).String(); ds != nil || got != "172.17.1.0/24" {
		t.Errorf("10.0.1.1 gets %s: %v", got, ds)
	}
}

// world answers the queries of this package for a cluster that runs.
type world struct {
	conformance.Hosts
	facts map[string]plan.Facts
}

type lane struct {
	plan.Lane
	facts plan.Facts
}

func (w world) Open(ctx context.Context, name string) (plan.Lane, error) {
	l, err := w.Hosts.Open(ctx, name)
	return lane{l, w.facts[name]}, err
}

func (l lane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	r, err := l.Lane.Read(ctx, qs)
	for _, q := range qs {
		if _, runs := q.(steps.Output); runs {
			r.Facts[q.Key()] = steps.OutputFact{Status: 1}
		}
	}
	maps.Copy(r.Facts, l.facts)
	return r, err
}

func file(text string) steps.FileFact {
	return steps.FileFact{Kind: steps.Regular, Content: []byte(text)}
}

func printed(text string) steps.OutputFact { return steps.OutputFact{Stdout: []byte(text)} }

func running(t *testing.T, lines string) world {
	c, _, _ := evaluate(t, lines)
	w := world{conformance.Hosts{}, map[string]plan.Facts{}}
	for name := range addresses {
		w.Hosts[name] = conformance.NewHost()
		w.facts[name] = plan.Facts{}
		for _, p := range []string{"kubeadm", "kubelet", "kubectl", "containerd", "iptables"} {
			w.Hosts[name].Offers[p] = []string{"1.35.0", "1.34.3", "1.33.4", "1.33.5"}
		}
	}
	members, _ := json.Marshal(fields{"members": providers.Map(c.Nodes[:len(c.ControlPlanes)], func(n Node) voter {
		return voter{Name: n.Host, PeerURLs: []string{"https://" + n.Address + ":2380"}}
	})})
	for _, n := range c.Nodes {
		f := plan.Facts{recordFile.Key(): file(indented(member{c, n}.record())), kubeletFile.Key(): file(""),
			caFile.Key(): file("authority"), editedFiles.Key(): printed(""),
			ownNode.Key(): printed(`{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}`)}
		if w.facts[n.Host] = f; n.ControlPlane {
			f[etcdHealth.Key()], f[serverReady.Key()] = printed(`{"health":"true"}`), printed("ok")
			f[ownNode.Key()] = printed(`{"metadata": {"labels": {"` + planeLabel + `": ""}}, "spec": {"taints": ` +
				`[{"key": "` + planeLabel + `"}]}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}`)
			f[etcdMembers.Key()] = printed(string(members))
			f[podsTable.Key()] = printed("shop/web-5d-x|w1|ReplicaSet|web-5d|True\nshop/log-x|w1|DaemonSet|log|True\n")
			f[volumesList.Key()] = printed("{}")
			for _, other := range c.Nodes {
				f[podsOn(other).Key()] = printed("{}")
			}
			f[appsTable.Key()] = printed("shop/web|Deployment|1|1|\n")
		}
	}
	return w
}

func leftCordoned(w world) {
	w.facts["k1"][nodesTable.Key()] = printed("/w1||True|\n/w2|true|True|true\n")
	w.facts["w2"][ownNode.Key()] = printed(`{"metadata": {"annotations": {"` + cordonMark + `": "true"}}, ` +
		`"spec": {"unschedulable": true}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}`)
}

func TestPlans(t *testing.T) {
	const three = `control_planes = [k1, k2, k3]; workers = [w1, w2]; `
	const old, next = `version = "1.33.4"; `, `version = "1.34.3"; `
	const endpoint = `endpoint = "api:6443"; ` // unpacking the balancer for each host would take most of the time
	const joins = `control_planes = [k1, k2, k3]; workers = [w1, w2, k4]; ` + old
	survey := member{}.survey()
	sick := func(host string) func(world) { return func(w world) { delete(w.facts[host], etcdHealth.Key()) } }
	on := func(host string, q plan.Query, fact any) func(world) {
		return func(w world) { w.facts[host][q.Key()] = fact }
	}
	for name, c := range map[string]struct {
		lines string
		edit  func(world)
		limit string
		want  string // in an error, or else in the operations and notes
		fails bool
	}{
		"an upgrade begins with a snapshot": {lines: three + next, want: "k1: save a snapshot of etcd, drain k1, " +
			"upgrade the cluster\nk2: save a snapshot of etcd, drain k2, upgrade the node\n"},
		"an app of one pod is restarted first": {lines: three + next, want: "restarted on other nodes: shop/web"},
		"a patch drains workers":               {lines: three + `version = "1.33.5"`, want: "w1: drain w1, upgrade the node"},
		"labels change after a drain": {lines: three + `version = "1.33.5"; labels = { w1 = { a = "b" } }`,
			want: "label w1, wait for the node to be ready, uncordon w1"},
		"a patch leaves the others": {lines: three + `version = "1.33.5"`, want: "k3: save a snapshot of etcd, upgrade"},
		"a patch leaves a pod without a controller": {lines: three + `version = "1.33.5"`,
			edit: on("k1", podsTable, printed("shop/debug|w1|||True\n")), want: "w1: upgrade the node"},
		"a drain ends the pod of a Job": {lines: three + next, want: "fail unless they have retries left: shop/dump",
			edit: on("k1", podsTable, printed("shop/dump-1|w1|Job|dump|True\n"))},
		"a renewal was interrupted": {lines: three + old, edit: on("k2", renewalMark, file("")),
			want: "k2: save a snapshot of etcd, renew the certificates"},
		"a minor version is skipped": {lines: three + `version = "1.35.0"`, want: "can't skip", fails: true},
		"a downgrade": {lines: three + `version = "1.32.9"`,
			want: "can't go back", fails: true},
		"an upgrade with a sick member": {lines: three + next, edit: sick("k3"), want: "k3 isn't", fails: true},
		"a worker before the control planes": {lines: three + next, limit: "w1",
			want: "control planes first", fails: true},
		"the second control plane first": {lines: three + next, limit: "k2",
			want: "before the others", fails: true},
		"a restart with a sick member": {lines: three + old + `kubeadm { kubelet = { maxPods = 9 } }`, edit: sick("k3"),
			limit: "k1", want: "2 of 3 members of etcd are healthy", fails: true},
		"a control plane joins during an upgrade": {lines: strings.Replace(three, "k3", "k3, k4", 1) + next,
			want: "adds none", fails: true},
		"a new control plane is first": {lines: strings.Replace(three, "[k1", "[k4, k1", 1) + old, want: "k4: join the"},
		"all control planes are new": {lines: `control_planes = [k4]; workers = [w1]; ` + old,
			want: "still in the previous one: k1, k2", fails: true},
		"a worker becomes a control plane": {lines: `control_planes = [k1, k2, k3, w1]; ` + old,
			want: "role of a node can't change", fails: true},
		"the network changes": {lines: three + old + `network = "none"`, want: "network is fixed", fails: true},
		"somebody else's node": {lines: three + old, edit: on("w1", recordFile, steps.FileFact{Kind: steps.Absent}),
			want: "clusterform didn't install", fails: true},
		"the data of another kubelet": {lines: joins,
			edit: on("k4", survey, printed("foreign /var/lib/kubelet/pods/a")),
			want: "didn't install: /var/lib/kubelet/pods/a", fails: true},
		"a busy port": {lines: joins, edit: on("k4", survey, printed("port 280A")),
			want: "port 10250", fails: true},
		"a worker beside another etcd": {lines: joins, edit: on("k4", survey, printed("port 094B")), want: "k4: join"},
		"another machine has the name": {lines: joins, edit: on("k1", addressesTable, printed("/k4|10.0.9.9|True")),
			want: "takes over the Node k4", fails: true},
		"the volumes are unknown": {lines: three + next, edit: on("k1", volumesList, printed("{")),
			want: "-allow=data-loss", fails: true},
		"an edited file": {lines: three + next, edit: on("w1", editedFiles, printed("/var/lib/kubelet/config.yaml\n")),
			want: "drops the edits of /var/lib/kubelet/config.yaml", fails: true},
		"the edits are unknown": {lines: three + next, edit: on("k2", editedFiles, steps.OutputFact{Late: true}),
			want: "k2: a query timed out", fails: true},
		"a node of another cluster": {lines: three + old, edit: on("w1", caFile, file("other")),
			want: "another cluster than k1", fails: true},
		"the other worker is cordoned": {lines: three + next, want: "allow_kills", fails: true,
			edit: on("k1", nodesTable, printed("/w1||True|\n/w2|true|True|\n"))},
		"a killed run has cordoned the other worker": {lines: three + next, edit: leftCordoned,
			want: "restarted on other nodes: shop/web"},
		"that worker stays cordoned": {lines: three + old + `kubeadm { kubelet = { maxPods = 9 } }`,
			edit: leftCordoned, limit: "k1 k2 k3 w1", want: "available workers", fails: true},
		"both workers may be down": {lines: three + next + `rollout { max_unavailable = 2 }`, edit: leftCordoned,
			want: "allow_kills", fails: true},
		"a pod has no controller": {lines: three + next, edit: on("k1", podsTable, printed("shop/debug|w2|||True\n")),
			want: "allow_kills", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := running(t, endpoint+three+old)
			if c.edit != nil {
				c.edit(w)
			}
			_, d, _ := evaluate(t, endpoint+c.lines)
			p, ds := planner.Make(t.Context(), d, w, plan.Options{Limit: strings.Fields(c.limit)})
			var said []string
			for _, it := range p.Items {
				switch it.Spec.(type) {
				case member, attributes, upgrade:
					ops := providers.Map(it.Change.Ops, plan.Operation.Describe)
					said = append(append(said, it.Lane+": "+strings.Join(ops, ", ")), it.Change.Notes...)
				}
			}
			if slices.Sort(said); c.fails {
				said = providers.Map(ds, func(d diag.Diagnostic) string { return d.Detail })
			}
			said = slices.DeleteFunc(said, func(line string) bool { return strings.HasSuffix(line, ": ") })
			if text := strings.Join(said, "\n"); ds.HasErrors() != c.fails || !strings.Contains(text, c.want) {
				t.Errorf("want %q in:\n%s\n%v", c.want, text, ds)
			}
		})
	}
}

func TestRevisionGrowsWithEachRestore(t *testing.T) {
	now, seen := time.Date(2027, 1, 10, 8, 0, 0, 0, time.UTC), uint64(0)
	restore := func(what string, last uint64) {
		t.Helper()
		revision := last + uint64(revisionBump(now, last))
		if revision <= seen {
			t.Errorf("%s starts at the revision %d, and clients have seen %d", what, revision, seen)
		}
		now, seen = now.Add(time.Minute), revision+60_000
	}
	restore("the first restore", 153)
	restore("the same backup again", 153)
	restore("a backup of the restored cluster", seen)
	restore("the first backup after that", 153)
	now = now.AddDate(-1, 0, 0)
	restore("a restore with a wrong clock", seen-1000)
}

func TestBackupKnowsTheRevision(t *testing.T) {
	c, _, _ := evaluate(t, `version = "1.34.3"; control_planes = [k1]; endpoint = "api:6443"`)
	f := plan.Facts{etcdHealth.Key(): printed(`{"health":"true"}`),
		etcdStatus.Key(): printed(`{"header":{"member_id":"10276657743932975437","revision":"153"},"raftIndex":"4"}`)}
	if got := (member{c, c.Nodes[0]}).store().Read(f); got.Last != 153 {
		t.Errorf("%+v", got)
	}
}

func TestRestoreRejectsPendingSettings(t *testing.T) {
	c, _, _ := evaluate(t, `version = "1.34.3"; control_planes = [k1]; endpoint = "api:6443"`)
	m := member{c, c.Nodes[0]}
	for version, refused := range map[string]bool{m.record().Version: false, "1.33.4": true} {
		r := m.record()
		r.Version = version
		f := plan.Facts{recordFile.Key(): file(indented(r)), kubeletFile.Key(): file("")}
		if why := m.store().Rejects(f, ""); (why != "") != refused {
			t.Errorf("version %s: %q", version, why)
		}
	}
}

// The Node object is still ready when a restarted kubelet can't reach the API server.
func TestGateWaitsForTheRestartedKubelet(t *testing.T) {
	const lines = `control_planes = [k1]; workers = [w1]; version = "1.33.4"`
	c, _, _ := evaluate(t, lines)
	f := running(t, lines).facts["w1"]
	f[ownNode.Key()] = printed(`{"status": {"nodeInfo": {"kubeletVersion": "v1.33.4"}, ` +
		`"conditions": [{"type": "Ready", "status": "True"}]}}`)
	f[ownKubelet.Key()] = steps.ServiceFact{Active: "active", StartedAt: time.Date(2026, 1, 1, 10, 0, 5, 0, time.UTC)}
	n, _ := c.Node("w1")
	for renewed, want := range map[string]bool{"10:00:01.123456": false, "10:00:06.123456": true} {
		f[ownLease.Key()] = printed(`{"spec": {"renewTime": "2026-01-01T` + renewed + `Z"}}`)
		if ok, why := (member{c, n}).healthy().Until(f); ok != want {
			t.Errorf("renewed at %s: %v, %s", renewed, ok, why)
		}
	}
}
