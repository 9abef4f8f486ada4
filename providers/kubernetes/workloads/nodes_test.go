package workloads

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

func listOf(o object) kube.Objects {
	return kube.Objects{ByName: map[string]object{o.Name(): o}, ByLabel: map[string][]object{"": {o}}}
}

func podWithHostPort(number int) object {
	return object{"spec": object{"containers": []object{{"ports": []object{{"hostPort": number}}}}}}.Clone()
}

func serviceWithNodePort(number int, protocol string) object {
	o := kube.Ref{Kind: service, Name: "web"}.New()
	o.Add("spec.ports", object{"nodePort": number, "protocol": protocol})
	return o.Clone()
}

func TestHostPortThatIsANodePortNeedsConsent(t *testing.T) {
	for _, c := range []struct {
		app, protocol string
		before, want  int
	}{{"db", "TCP", 0, 1}, {"db", "UDP", 0, 0}, {"db", "TCP", 31500, 0}, {"web", "TCP", 0, 0}} {
		f := plan.Facts{allServices.Key(): listOf(serviceWithNodePort(31500, c.protocol))}
		q := &plan.Inquiry{Known: map[string]plan.Facts{"k": f}, Missing: map[string][]plan.Query{}}
		got := newHostPorts{workload{name: c.app}, podWithHostPort(c.before), podWithHostPort(31500)}.Effects(q, "k")
		if len(got) != c.want || c.want > 0 && got[0].Needs != plan.AllowInUse {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestNewNodePortAvoidsDeclaredHostPorts(t *testing.T) {
	db := kube.Ref{Kind: deployment, Name: "db"}.New()
	db.Set("spec.template", podWithHostPort(31500))
	c := change{App: App{workload: workload{name: "web"}, cluster: new(kubernetes.Cluster)}}
	c.App.cluster.Declare(&providers.Instance{}, db, "")
	move := func(nodePort int, main object) steps.Move {
		live := kubernetes.WithOrigin(serviceWithNodePort(nodePort, "TCP"), nil)
		m, _ := c.avoidingHostPorts(view{main: main, found: map[kube.Kind]kube.Objects{service: listOf(live)}})
		return m
	}
	if move(31500, nil).Send == nil || move(31501, nil).Send != nil {
		t.Error("the Service of a new app must be deleted if, and only if, it has the port")
	}
	if m := move(31500, object{}); m.Send != nil || m.Fail != "" {
		t.Errorf("an unchanged Service of a running app: %+v", m)
	}
	c.Deltas = []plan.Delta{{Field: "Service.type", Before: "ClusterIP", After: "NodePort"}}
	if m := move(31500, object{}); m.Send != nil || m.Fail == "" {
		t.Errorf("a new node port of a running app: %+v", m)
	}
}

func TestMissingPathsOfNodes(t *testing.T) {
	volume := func(host, data string, readOnly bool) app.Volume {
		return app.Volume{Host: word{V: host, Set: true}, Data: word{V: data, Set: data != ""},
			ReadOnly: providers.Attr[bool]{V: readOnly}}
	}
	paths := expectedPaths([]app.Volume{volume("/srv/site", "", true), volume("/nfs", "shared", false),
		volume("/cache", "disposable", false), volume("/db", "copy", false), volume("/db/wal", "shared", false)})
	if !slices.Equal(paths, []string{"/srv/site", "/nfs"}) {
		t.Fatalf("expects %v", paths)
	}
	// The nodes of a cloud have other names than their hosts.
	node := kube.Ref{Name: "ip-10-0-0-5.internal"}.New()
	node.Add("status.addresses", object{"type": "InternalIP", "address": "10.0.0.5"})
	w := workload{expected: paths, hosts: map[string]*providers.Host{"w1": {Name: "w1", Address: "10.0.0.5"}}}
	q := &plan.Inquiry{Hosts: []string{"w1"}, Known: map[string]plan.Facts{
		"k": {allNodes.Key(): listOf(node)},
		"w1": {steps.File{Path: "/srv/site"}.Key(): steps.FileFact{Kind: steps.Absent},
			steps.File{Path: "/nfs"}.Key(): steps.FileFact{Kind: steps.Dir}}}}
	for replaces, needs := range map[bool]string{true: plan.AllowInUse, false: ""} {
		got := missingPaths{w, object{}, replaces}.Effects(q, "k")
		if len(got) != 1 || got[0].Object != "the mount of /srv/site" || got[0].Needs != needs {
			t.Errorf("replaces an app: %v: got %+v", replaces, got)
		}
	}
	w.expected, w.fetched = nil, paths
	got := missingPaths{w, object{}, true}.Effects(q, "k")
	if len(got) != 1 || got[0].Object != "the fetch of /srv/site" || got[0].Needs != plan.AllowInUse {
		t.Errorf("for fetched files, got %+v", got)
	}
}
