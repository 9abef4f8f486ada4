package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

func TestChangesBesideOtherTeams(t *testing.T) {
	const (
		rules = "rules: [{host: a.test, http: {paths: [{path: /, backend: {service: {name: web}}}]}}]"
		ours  = "labels: {clusterform.owner: us}"
		login = "annotations: {example.com/auth-url: sso}"
		mount = "volumes: [{persistentVolumeClaim: {claimName: rows}}]"
	)
	guarded := stored(t, ingressKind, "web", login, rules)
	open := stored(t, ingressKind, "site", ours, rules)
	service := stored(t, serviceKind, "web", "", "")
	web := stored(t, "apps/Deployment", "web", ours, "template: {metadata: {labels: {a: web}}, spec: {"+mount+"}}")
	site := stored(t, "apps/Deployment", "site", "", "")
	pod := stored(t, podKind, "web-1", "ownerReferences: [{uid: web, apiVersion: apps/v1, kind: Deployment}]", mount)
	claim := stored(t, claimKind, "rows", "", "")
	policy := stored(t, policyKind, "one", "", "podSelector: {matchLabels: {a: web}}")
	namespace := stored(t, namespaceKind, "a", "", "")
	annotated := func(text string) kube.Object { return stored(t, ingressKind, "site", "annotations: {"+text+"}", rules) }
	networks := func(list string) kube.Object { return annotated("a.io/whitelist-source-range: " + list) }
	selecting := func(spec string) transition {
		next := stored(t, serviceKind, "web", "", spec)
		return transition{stored(t, serviceKind, "web", "", "selector: {a: web}, ports: [{port: 80}]"), next, next}
	}
	for name, c := range map[string]struct {
		finder plan.Guard
		around objects
		want   string
	}{
		"a login goes":   {ingressChange{guarded, open}, nil, "exposes http://a.test/"},
		"a login comes":  {ingressChange{open, guarded}, nil, ""},
		"a novelty goes": {ingressChange{annotated("a.io/gate: sso"), open}, nil, "exposes http://a.test/"},
		"a ban ends": {ingressChange{annotated(`a.io/allow-http: "false"`), annotated(`a.io/allow-http: "true"`)}, nil,
			"exposes http://a.test/"},
		"a timeout goes":    {ingressChange{annotated(`a.io/proxy-read-timeout: "9"`), open}, nil, ""},
		"wider networks":    {ingressChange{networks("10.0.0.0/8"), networks("0.0.0.0/0")}, nil, "exposes http://a.test/"},
		"same networks":     {ingressChange{networks("10.0.0.0/8"), networks("10.0.0.0/8")}, nil, ""},
		"blind: an address": {ingressChange{nil, open}, nil, "takes over http://a.test/"},
		"a private scheme ends": {ingressChange{annotated("a.io/scheme: internal"), annotated("a.io/scheme: public")},
			nil, "exposes http://a.test/"},
		"blind: a back end": {declaring().Deletion(service), nil, "breaks unknown references to the Service shop/web"},
		"blind: a policy": {transition{web, site, site}, objects{web},
			"breaks unknown references to the Deployment shop/web, exposes the pods of the Deployment shop/site"},
		"no policy": {transition{web, site, site}, objects{web}, ""},
		"their address": {ingressChange{nil, open}, objects{guarded},
			"takes over http://a.test/, exposes http://a.test/"},
		"our address":        {ingressChange{nil, guarded}, objects{open}, ""},
		"renamed, no login":  {declaring(open).Deletion(guarded), nil, "exposes http://a.test/"},
		"renamed with login": {declaring(stored(t, ingressKind, "site", login, rules)).Deletion(guarded), nil, ""},
		"their back end":     {declaring().Deletion(service), objects{guarded}, "closes http://a.test/"},
		"a policy by name": {transition{web, site, site}, objects{web, policy},
			"exposes the pods of the Deployment shop/site"},
		"a policy for all": {transition{web, site, site}, objects{web, stored(t, policyKind, "all", "", "")}, ""},
		"a namespace loses a label": {
			transition{stored(t, namespaceKind, "a", "labels: {a: b}", ""), namespace, namespace},
			objects{stored(t, policyKind, "one", "",
				"ingress: [{from: [{namespaceSelector: {matchLabels: {a: b}}}]}]")},
			"breaks the NetworkPolicy shop/one"},
		"a claim in use": {declaring().Deletion(claim), objects{web, pod}, "breaks the Deployment shop/web"},
		"a claim of a set": {declaring().Deletion(stored(t, claimKind, "data-db-1", "", "")),
			objects{stored(t, statefulKind, "db", "", "replicas: 2, volumeClaimTemplates: [{metadata: {name: data}}]")},
			"breaks the StatefulSet shop/db"},
		"a claim out of use": {declaring().Deletion(claim), objects{site}, ""},
		"a selector without pods": {selecting("selector: {a: wbe}, ports: [{port: 80}]"), objects{web},
			"breaks the Service shop/web"},
		"a port's name without pods": {selecting("selector: {a: web}, ports: [{port: 80, targetPort: http}]"),
			objects{web}, "breaks the Service shop/web"},
		"a port by its number": {selecting("selector: {a: web}, ports: [{port: 80, targetPort: 8080}]"),
			objects{web}, ""},
	} {
		f := plan.Facts{kube.Contents{Namespace: "shop"}.Key(): kube.Inventory{Objects: c.around}}
		withoutReferrers(f, strings.HasPrefix(name, "blind"))
		for _, o := range c.around {
			f[kube.List{Kind: o.Ref().Kind, Namespace: "shop"}.Key()] = kube.Objects{
				ByName: map[string]kube.Object{o.Name(): o}, ByLabel: map[string]objects{"": {o}}}
		}
		q := &plan.Inquiry{Name: "us", Known: map[string]plan.Facts{"two": f}, Missing: map[string][]plan.Query{}}
		refused := plan.Unannounced(nil, c.finder.Effects(q, "two"))
		if got := strings.Join(providers.Map(refused, plan.Effect.Name), ", "); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestNamesakeWithAnotherLedger(t *testing.T) {
	first := declaring()
	first.of("two").Namespace = "team-a"
	live := first.WithLedger(stored(t, "/ConfigMap", "alerts", "labels: {clusterform.owner: ops}", ""), "two")
	if first.Namesake(live) != nil || declaring().Namesake(live) == nil {
		t.Error("only the configuration without that ledger takes the object over")
	}
}

func TestNewObjectInNamespaceIsUnannounced(t *testing.T) {
	namespace := kube.Object{"apiVersion": "v1", "kind": "Namespace",
		"metadata": map[string]any{"name": "shop", "uid": "shop"}}
	effects := func(contents ...kube.Object) []plan.Effect {
		f := plan.Facts{kube.Contents{Namespace: "shop"}.Key(): kube.Inventory{Objects: contents}}
		q := &plan.Inquiry{Name: "us", Known: map[string]plan.Facts{"two": f}, Missing: map[string][]plan.Query{}}
		return declaring().Deletion(namespace).Effects(q, "two")
	}
	old, added := stored(t, "/ConfigMap", "old", "", ""), stored(t, "/ConfigMap", "added", "", "")
	if got := plan.Unannounced(effects(old), effects(old, added)); len(got) != 1 || got[0].Object != added.Title() {
		t.Errorf("%v", got)
	}
}

// withoutReferrers answers the lists of all kinds that refer to others in the namespace shop.
func withoutReferrers(f plan.Facts, unread bool) {
	for _, r := range references {
		for _, kind := range r.from {
			f[kube.List{Kind: kind, Namespace: "shop"}.Key()] = kube.Objects{Unread: unread}
		}
	}
}

func TestPolicyAdmitsMore(t *testing.T) {
	const (
		from    = "ingress: [{from: [%s]}]"
		to      = "ingress: [{ports: [%s]}]"
		network = "ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8%s}}]}]"
	)
	pod := stored(t, podKind, "db", "", "")
	for _, c := range []struct{ format, narrow, wide string }{
		{"ingress: [%s]", "", "{}"},
		{"policyTypes: [%s]", "Ingress, Egress", "Ingress"},
		{from, "{podSelector: {matchLabels: {a: b}}}", "{podSelector: {}}"},
		{from, "{podSelector: {}}", "{namespaceSelector: {}}"},
		{from, "{namespaceSelector: {matchLabels: {a: b}}}", "{namespaceSelector: {}}"},
		{from, "{podSelector: {}}", "{podSelector: {}}, {ipBlock: {cidr: 10.0.0.0/8}}"},
		{network, ", except: [10.1.0.0/16]", ""},
		{to, "{port: 80}", "{port: 80, endPort: 90}"},
		{to, "{port: http}", "{protocol: TCP}"},
		{to, "{port: 53}", "{port: 53}, {port: 53, protocol: UDP}"},
	} {
		narrow := []kube.Object{stored(t, policyKind, "a", "", fmt.Sprintf(c.format, c.narrow))}
		wide := []kube.Object{stored(t, policyKind, "a", "", fmt.Sprintf(c.format, c.wide))}
		if exposedPods(narrow, wide, pod, pod) == nil || exposedPods(wide, narrow, pod, pod) != nil {
			t.Errorf("%q must admit more than %q", c.wide, c.narrow)
		}
	}
}

func TestSuccessorOfObjectThatStays(t *testing.T) {
	const balancer = "type: LoadBalancer, ports: [{port: 80}]"
	old := stored(t, serviceKind, "old", "", balancer+", loadBalancerSourceRanges: [10.0.0.0/8]")
	old = WithOrigin(old, old.Clone())
	for spec, want := range map[string]int{balancer: 1, "ports: [{port: 80}]": 0} {
		next := stored(t, serviceKind, "new", "", spec)
		removed := remove(declaring(), old, plan.Facts{})
		q := &plan.Inquiry{Planned: []plan.Planned{{Resource: &plan.Resource{Addr: "manifest.a"}, Change: removed},
			{Resource: &plan.Resource{Addr: "manifest.b"},
				Change: plan.Change{Transition: Transitions{TransitionTo(next, kube.DryRun{})}}}}}
		if got := removed.Guards[0].Effects(q, ""); removed.Action != plan.Forget || len(got) != want {
			t.Errorf("%s: %s, %v", spec, removed.Action, got)
		}
	}
}

func TestPodsCountForUnlistedReplicationControllers(t *testing.T) {
	pod := stored(t, podKind, "web-1", "ownerReferences: [{uid: web, apiVersion: v1, kind: ReplicationController}]",
		"volumes: [{secret: {secretName: login}}]")
	f := plan.Facts{}
	withoutReferrers(f, false)
	f[kube.List{Kind: replicationControllers, Namespace: "shop"}.Key()] = kube.Objects{Unread: true}
	f[kube.List{Kind: pods, Namespace: "shop"}.Key()] = kube.Objects{ByLabel: map[string]objects{"": {pod}}}
	p := prospect{&plan.Inquiry{Known: map[string]plan.Facts{"k": f}, Missing: map[string][]plan.Query{}}, "k"}
	for name, want := range map[string]string{"unused": "", "login": "breaks the Pod shop/web-1 (in-use)"} {
		if got := summary(p.broken(changing(stored(t, secretKind, name, "", ""), nil), nil)); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if all, read := workloads(p.now, "shop"); len(all) != 1 || !read {
		t.Errorf("workloads: %v, read: %v", all, read)
	}
}

func TestSwitchesOfAnIngress(t *testing.T) {
	const authority, mode = "a.io/auth-tls-secret: ca", ", a.io/auth-tls-verify-client: "
	annotated := func(text string) kube.Object { return stored(t, ingressKind, "a", "annotations: {"+text+"}", "") }
	for _, c := range []struct {
		before, after string
		loses         bool
	}{
		{`a.io/gate: "on"`, `a.io/gate: "off"`, true},
		{`a.io/gate: "True"`, `a.io/gate: "False"`, true},
		{authority, authority + mode + `"off"`, true},
		{authority, authority + mode + "optional", true},
		{authority, authority + mode + `"on"`, false},
		{authority + mode + "optional", authority + mode + "optional", false},
	} {
		if lost := lostProtections(annotated(c.before), annotated(c.after)); (len(lost) > 0) != c.loses {
			t.Errorf("%+v: %q", c, lost)
		}
	}
}

func TestAppThatLeavesHasNoSuccessorInAnotherBlock(t *testing.T) {
	const spec = "ports: [{port: 80}]"
	old, next := stored(t, serviceKind, "a", "", spec), stored(t, serviceKind, "b", "", spec)
	for leaves, want := range map[bool]int{false: 1, true: 0} {
		q := &plan.Inquiry{Planned: []plan.Planned{
			{Resource: &plan.Resource{Addr: "app.a"}, Replaced: leaves,
				Change: plan.Change{Transition: Transitions{deletion{live: old}}}},
			{Resource: &plan.Resource{Addr: "app.b"},
				Change: plan.Change{Transition: Transitions{TransitionTo(next, kube.DryRun{})}}}}}
		if got := (prospect{q, ""}).successors(old); len(got) != want {
			t.Errorf("it leaves: %v; its successors are %v", leaves, got)
		}
	}
}
