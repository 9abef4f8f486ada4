package kubernetes

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

type objects = []kube.Object

// changing returns a transition whose dry run equals its declaration.
func changing(before, after kube.Object) transition { return transition{before, after, after} }

// consents returns the effects that need consent, in a plan of some finders on a cluster with some objects.
func consents(live objects, change plan.Planned, finders ...plan.Guard) []plan.Effect {
	change.Resource = &plan.Resource{Addr: "manifest.a", Lane: "k"}
	var transitions Transitions
	for _, finder := range finders {
		if t, is := finder.(Transition); is {
			transitions = append(transitions, t)
		}
	}
	change.Change.Transition = transitions
	return plan.Unannounced(nil, effectsIn(live, plan.Inquiry{Planned: []plan.Planned{change}}, finders...))
}

// effectsIn returns what finders find on the cluster k, which has some objects.
func effectsIn(live objects, given plan.Inquiry, finders ...plan.Guard) (effects []plan.Effect) {
	f := plan.Facts{}
	maps.Copy(f, given.Known["k"])
	for {
		q := given
		q.Name, q.Known, q.Missing = "us", map[string]plan.Facts{"k": f}, map[string][]plan.Query{}
		effects = nil
		for _, finder := range finders {
			effects = append(effects, finder.Effects(&q, "k")...)
		}
		if q.Missing["k"] == nil {
			return effects
		}
		for _, missing := range q.Missing["k"] {
			f[missing.Key()] = listOf(live, missing.(kube.List))
		}
	}
}

func listOf(live objects, list kube.List) kube.Objects {
	found := kube.Objects{ByName: map[string]kube.Object{}, ByLabel: map[string]objects{}}
	label, value, _ := strings.Cut(list.Labels, "=")
	for _, o := range live {
		inScope := list.Namespace == kube.Everywhere || list.Namespace == namespaceOf(o)
		if kindOf(o) == list.Kind.InGroup() && inScope && o.Label(label) == value {
			found.ByName[o.Name()] = o
			found.ByLabel[""] = append(found.ByLabel[""], o)
		}
	}
	return found
}

func summary(effects []plan.Effect) string {
	withConsent := func(e plan.Effect) string { return e.Name() + " (" + e.Needs + ")" }
	return strings.Join(providers.Map(effects, withConsent), ", ")
}

func deployment(t *testing.T, name, labels, pod string) kube.Object {
	return stored(t, "apps/Deployment", name, "", fmt.Sprintf("replicas: 1, selector: {matchLabels: {app: %s}}, "+
		"template: {metadata: {labels: {app: %[1]s, %s}}, spec: {%s}}", name, labels, pod))
}

// TestEveryReference renames the target of each kind of reference, or gives it other labels.
func TestEveryReference(t *testing.T) {
	const (
		rbac     = rbacGroup + "/"
		selector = "{matchLabels: {app: old}}"
		service  = "service: {name: old, namespace: shop}"
	)
	covered := map[string]bool{}
	for _, c := range []struct{ from, fields, to string }{
		{ingressKind, "spec: {defaultBackend: {service: {name: old}}}", serviceKind},
		{ingressKind, "spec: {tls: [{secretName: old}]}", secretKind},
		{ingressKind, "spec: {ingressClassName: old}", ingressClassKind},
		{routeKind, "spec: {to: {name: old}}", serviceKind},
		{routeKind, "spec: {tls: {externalCertificate: {name: old}}}", secretKind},
		{"gateway.networking.k8s.io/HTTPRoute", "spec: {rules: [{backendRefs: [{name: old}]}]}", serviceKind},
		{serviceKind, "spec: {selector: {app: old}}", podKind},
		{podKind, "spec: {volumes: [{secret: {secretName: old}}]}", secretKind},
		{podKind, "spec: {containers: [{envFrom: [{configMapRef: {name: old}}]}]}", configKind},
		{podKind, "spec: {serviceAccountName: old}", accountKind},
		{podKind, "spec: {volumes: [{persistentVolumeClaim: {claimName: old}}]}", claimKind},
		{podKind, "spec: {priorityClassName: old}", priorityKind},
		{statefulKind, "spec: {serviceName: old}", serviceKind},
		{statefulKind, "spec: {replicas: 1, volumeClaimTemplates: [{metadata: {name: data}}]}", claimKind},
		{accountKind, "imagePullSecrets: [{name: old}]", secretKind},
		{"autoscaling/HorizontalPodAutoscaler",
			"spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: old}}", podKind},
		{"policy/PodDisruptionBudget", "spec: {selector: " + selector + "}", podKind},
		{policyKind, "spec: {ingress: [{from: [{podSelector: " + selector + "}]}]}", podKind},
		{policyKind, "spec: {egress: [{to: [{namespaceSelector: " + selector + "}]}]}", namespaceKind},
		{"admissionregistration.k8s.io/MutatingWebhookConfiguration", "webhooks: [{clientConfig: {" + service + "}}]",
			serviceKind},
		{"apiregistration.k8s.io/APIService", "spec: {" + service + "}", serviceKind},
		{rbac + "RoleBinding", "roleRef: {kind: Role, name: old}", rbac + "Role"},
		{rbac + "ClusterRoleBinding", "roleRef: {kind: ClusterRole, name: old}", rbac + "ClusterRole"},
		{rbac + "RoleBinding", "subjects: [{kind: ServiceAccount, name: old}]", accountKind},
	} {
		referrer := stored(t, c.from, "theirs", "", "")
		for name, value := range one(t, "{apiVersion: v1, kind: A, metadata: {name: a}, "+c.fields+"}") {
			if !slices.Contains([]string{"apiVersion", "kind", "metadata"}, name) {
				referrer[name] = value
			}
		}
		target := func(name string) kube.Object {
			if c.to == podKind {
				return deployment(t, name, "", "")
			} else if c.from == statefulKind && c.to == claimKind && name == "old" {
				name = "data-theirs-0"
			}
			return stored(t, c.to, name, "labels: {app: "+name+"}", "")
		}
		rename := func(old string) []plan.Effect {
			return consents(objects{referrer, target(old)}, plan.Planned{}, changing(target(old), nil),
				changing(nil, target("new")))
		}
		got := rename("old")
		if len(got) != 1 || got[0].Needs != plan.AllowInUse || !strings.Contains(got[0].String(), referrer.Title()) {
			t.Errorf("%s to %s: %v", c.from, c.to, got)
		}
		if got := rename("unused"); len(got) > 0 {
			t.Errorf("%s to another %s: %v", c.from, c.to, got)
		}
		covered[c.from+" "+c.to] = true
	}
	for _, r := range references {
		for _, to := range r.to {
			if !slices.ContainsFunc(r.from, func(from kube.Kind) bool { return covered[from.InGroup()+" "+to] }) {
				t.Errorf("no case has a reference from %s to %s", r.from[0].Name, to)
			}
		}
	}
}

func TestMountPointsKeepTheirData(t *testing.T) {
	const (
		claim     = "persistentVolumeClaim: {claimName: rows}"
		host      = "hostPath: {path: /srv/db}"
		onN1      = "nodeSelector: {kubernetes.io/hostname: n1}, "
		rows      = "leaves behind the PersistentVolumeClaim shop/rows (data-loss)"
		directory = "leaves behind the data in /srv/db (data-loss)"
	)
	pod := func(volume string) string {
		return "volumes: [{name: v, " + volume + "}], containers: [{name: c, image: db, volumeMounts: [{name: v, " +
			"mountPath: /data}]}]"
	}
	node := func(name string) kube.Object {
		o := stored(t, "/Node", name, "labels: {kubernetes.io/hostname: "+name+"}", "")
		delete(o.Part("metadata"), "namespace")
		return o
	}
	running := stored(t, podKind, "db-1",
		"labels: {app: db}, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet}]", "nodeName: n1")
	cluster := objects{node("n1"), node("n2"), running}
	edit := func(pairs ...string) *strings.Replacer { return strings.NewReplacer(pairs...) }
	image := edit("image: db", "image: db:2")
	for name, c := range map[string]struct {
		pod    string
		edit   *strings.Replacer
		around objects
		want   string
	}{
		"a new image":        {pod(claim), image, nil, ""},
		"other names":        {pod(claim), edit("name: v", "name: w", "name: c", "name: d"), nil, ""},
		"read-only":          {pod(claim), edit("/data", "/data, readOnly: true"), nil, ""},
		"scratch space":      {pod(claim), edit(claim, "emptyDir: {}"), nil, rows},
		"from scratch space": {pod("emptyDir: {}"), edit("emptyDir: {}", claim), nil, ""},
		"other settings":     {pod("configMap: {name: a}"), edit("name: a", "name: b"), nil, ""},
		"another claim":      {pod(claim), edit("rows", "other"), nil, rows},
		"a subPath":          {pod(claim), edit("/data", "/data, subPath: a"), nil, rows},
		"another path":       {pod(claim), edit("/data", "/db"), nil, rows},
		"no mount":           {pod(claim), edit("{name: v, mountPath: /data}", ""), nil, rows},
		"a volume inside": {pod(claim), edit("/data}", "/data}, {name: w, mountPath: /data/db}", "volumes: [",
			"volumes: [{name: w, emptyDir: {}}, "), nil, rows},
		"settings inside": {pod(claim), edit("/data}", "/data}, {name: w, mountPath: /data/conf}", "volumes: [",
			"volumes: [{name: w, secret: {}}, "), nil, ""},
		"a helper ends": {strings.Replace(pod(claim), "containers: [",
			"containers: [{name: b, volumeMounts: [{name: v, mountPath: /b}]}, ", 1),
			edit("{name: b, volumeMounts: [{name: v, mountPath: /b}]}, ", ""), nil, ""},
		"an unknown type": {pod("novelty: {id: a}"), edit("id: a", "id: b"), nil,
			"leaves behind the novelty volume " + plan.Hash([]byte(`{"id":"a"}`))[:8] + " (data-loss)"},
		"another directory": {onN1 + pod(host), edit("/srv/db", "/srv/new"), cluster, directory},
		"the same directory": {onN1 + pod(host), edit("/srv/db", "/srv", "/data", "/data, subPath: db"),
			cluster, ""},
		"other logs":               {pod("hostPath: {path: /var/log/a}"), edit("log/a", "log/b"), cluster, ""},
		"a socket":                 {pod("hostPath: {path: /run/a}"), edit("/run/a", "/run/b"), cluster, ""},
		"pinned":                   {onN1 + pod(host), image, cluster, ""},
		"pinned, unknown nodes":    {onN1 + pod(host), image, objects{running}, ""},
		"pinned at last":           {pod(host), edit("volumes:", onN1+"volumes:"), objects{running}, ""},
		"pinned to another":        {pod(host), edit("volumes:", "nodeName: n2, volumes:"), objects{running}, directory},
		"not pinned":               {pod(host), image, cluster, directory},
		"not pinned, one node":     {pod(host), image, objects{node("n1"), running}, ""},
		"not pinned, blind":        {pod(host), image, objects{running}, directory},
		"no longer pinned":         {onN1 + pod(host), edit(onN1, ""), cluster[:2], directory},
		"another node":             {onN1 + pod(host), edit("n1", "n2"), cluster, directory},
		"another node, no pods":    {onN1 + pod(host), edit("n1", "n2"), cluster[:2], directory},
		"another node, none known": {onN1 + pod(host), edit("n1", "n2"), nil, directory},
	} {
		old, next := deployment(t, "db", "", c.pod), deployment(t, "db", "", c.edit.Replace(c.pod))
		if got := summary(consents(c.around, plan.Planned{}, changing(old, next))); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
		next.Set("metadata.name", "successor")
		if got := summary(consents(c.around, plan.Planned{}, changing(old, nil), changing(nil, next))); got != c.want {
			t.Errorf("%s, renamed: %q", name, got)
		}
	}

	job := func(constraints, metadata string) kube.Object {
		return stored(t, "batch/CronJob", "dump", metadata,
			"jobTemplate: {spec: {template: {spec: {"+constraints+pod(host)+"}}}}")
	}
	for metadata, want := range map[string]string{"": directory, "annotations: {clusterform.movable: /srv/db/}": ""} {
		change := changing(job(onN1, ""), job("nodeName: n2, ", metadata))
		if got := summary(consents(cluster, plan.Planned{}, change)); got != want {
			t.Errorf("a job with %q: %q", metadata, got)
		}
	}

	shared := stored(t, claimKind, "rows", "", "accessModes: [ReadWriteMany]")
	for _, c := range []struct {
		pod    string
		around objects
		shares bool
	}{
		{onN1 + pod(host), cluster, true}, {pod(host), cluster, false}, {pod(claim), nil, true},
		{pod(claim), objects{shared}, false},
	} {
		one, two := deployment(t, "db", "", c.pod), deployment(t, "db", "", c.pod)
		two.Set("spec.replicas", 2.0)
		if got := consents(c.around, plan.Planned{}, Scaling(one, two)...); (len(got) > 0) != c.shares {
			t.Errorf("a second pod with %s: %v", c.pod, got)
		}
	}
}

func TestAccessOnlyWidensWithConsent(t *testing.T) {
	const (
		balancer  = "type: LoadBalancer, "
		nodePorts = "opens the node ports of the Service shop/db (access)"
		both      = "opens the load balancer of the Service shop/db (access), " + nodePorts
		login     = "annotations: {a.io/auth-url: sso}"
		networks  = "annotations: {haproxy.router.openshift.io/ip_allowlist: 10.0.0.0/8}"
		exposed   = "exposes http://a.test/ (access)"
		isolated  = "closes the pods of the Deployment shop/db (in-use)"
	)
	service := func(name, spec string) kube.Object {
		return stored(t, serviceKind, name, "labels: {clusterform.owner: us}",
			spec+"selector: {app: db}, ports: [{port: 1}]")
	}
	ingress := func(name, metadata, host, path string) kube.Object {
		return stored(t, ingressKind, name, metadata, fmt.Sprintf(
			"rules: [{host: %s, http: {paths: [{path: %s, backend: {service: {name: db}}}]}}]", host, path))
	}
	route := func(metadata, spec string) kube.Object {
		return stored(t, routeKind, "route", metadata, "host: a.test, to: {name: db}, "+spec)
	}
	policy := func(selector, rules string) kube.Object {
		return stored(t, policyKind, "p", "", "podSelector: {matchLabels: {"+selector+"}}, ingress: ["+rules+"]")
	}
	db, front := deployment(t, "db", "", ""), deployment(t, "db", "tier: front", "")
	back := deployment(t, "db", "tier: back", "")
	theirs := stored(t, serviceKind, "web", "", "selector: {tier: front}")
	twoPorts := service("db", balancer)
	twoPorts.Add("spec.ports", kube.Object{"port": 2.0})
	guarded := ingress("site", login, "a.test", "/")
	type plans = []plan.Guard
	for name, c := range map[string]struct {
		live    objects
		changes plans
		want    string
	}{
		"node ports":      {nil, plans{changing(service("db", ""), service("db", "type: NodePort, "))}, nodePorts},
		"a load balancer": {nil, plans{changing(service("db", ""), service("db", balancer))}, both},
		"fewer ways":      {nil, plans{changing(service("db", balancer), service("db", "type: NodePort, "))}, ""},
		"an external IP": {nil, plans{changing(service("db", ""), service("db", "externalIPs: [192.0.2.7], "))},
			"opens 192.0.2.7 of the Service shop/db (access)"},
		"another port": {nil, plans{changing(service("db", balancer), twoPorts)},
			"opens the port 2 of the Service shop/db (access)"},
		"the node's network": {nil, plans{changing(db, deployment(t, "db", "", "hostNetwork: true"))},
			"opens the host ports of the Deployment shop/db (access)"},
		"a new app":             {nil, plans{changing(nil, db), changing(nil, service("db", balancer))}, ""},
		"a way to running pods": {objects{db}, plans{changing(nil, service("db", balancer))}, both},
		"a second way": {objects{db, service("a", balancer)},
			plans{changing(nil, service("db", balancer))}, ""},
		"a public successor": {nil, plans{changing(service("a", ""), nil), changing(nil, service("db", balancer))},
			both},
		"a new policy":          {objects{db}, plans{changing(nil, policy("app: db", ""))}, isolated},
		"a policy for new pods": {nil, plans{changing(nil, policy("app: db", "")), changing(nil, db)}, ""},
		"a policy for others":   {objects{db}, plans{changing(nil, policy("app: web", ""))}, ""},
		"a second policy": {objects{db, stored(t, policyKind, "deny", "", "")},
			plans{changing(nil, policy("app: db", "{}"))}, "exposes the pods of the Deployment shop/db (access)"},
		"a grant goes": {objects{db, stored(t, policyKind, "deny", "", ""), policy("", "{}")},
			plans{changing(policy("", "{}"), nil)}, isolated},
		"labels of a policy": {objects{db, policy("tier: front", "")}, plans{changing(db, front)}, isolated},
		"a policy follows new labels": {objects{back, policy("tier: back", "")},
			plans{changing(back, front), changing(policy("tier: back", ""), policy("tier: front", ""))},
			"exposes the pods of the Deployment shop/db (access)"},
		"a new policy follows new labels": {objects{back, policy("tier: back", "")},
			plans{changing(back, front), changing(policy("tier: back", ""), nil),
				changing(nil, stored(t, policyKind, "new", "", "podSelector: {matchLabels: {tier: front}}"))}, ""},
		"labels of their Service": {objects{db, theirs}, plans{changing(db, front)},
			"opens the pods of the Deployment shop/db to the clients of the Service shop/web (access)"},
		"new pods in their Service": {objects{theirs}, plans{changing(nil, front)},
			"opens the pods of the Deployment shop/db to the clients of the Service shop/web (access)"},
		"a successor in their Service": {objects{theirs, front},
			plans{changing(front, nil), changing(nil, deployment(t, "pg", "tier: front", ""))}, ""},
		"a path below a login": {objects{guarded}, plans{changing(nil, ingress("b", "", "a.test", "/admin"))},
			"exposes http://a.test/admin (access)"},
		"a host beside a login": {objects{guarded}, plans{changing(nil, ingress("b", "", "b.test", "/"))},
			"exposes http://b.test/ (access)"},
		"a host with the login":      {objects{guarded}, plans{changing(nil, ingress("b", login, "b.test", "/"))}, ""},
		"a Route loses its networks": {nil, plans{changing(route(networks, ""), route("", ""))}, exposed},
		"a Route admits HTTP": {nil, plans{changing(route("", "tls: {termination: edge}"),
			route("", "tls: {termination: edge, insecureEdgeTerminationPolicy: Allow}"))}, exposed},
		"a Route ignores the login": {nil, plans{changing(guarded, nil), changing(nil, route(login, ""))}, exposed},
		"a host of an open app": {objects{guarded, ingress("open", "", "c.test", "/")},
			plans{changing(nil, ingress("b", "", "b.test", "/"))}, ""},
	} {
		if got := summary(consents(c.live, plan.Planned{}, c.changes...)); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
	for _, c := range []struct {
		ingress      kube.Object
		moves, needs bool
	}{{guarded, true, true}, {guarded, false, false}, {ingress("site", "", "a.test", "/"), true, false}} {
		if got := consents(nil, plan.Planned{Replaced: c.moves}, changing(c.ingress, nil)); (len(got) > 0) != c.needs {
			t.Errorf("an Ingress goes with its app, which moves: %v: %v", c.moves, got)
		}
	}
}
