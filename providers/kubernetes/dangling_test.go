package kubernetes

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

func TestEditsThatRedirect(t *testing.T) {
	edit := func(o kube.Object, from, to string) transition {
		return changing(o, fromJSON(t, strings.ReplaceAll(o.JSON(), from, to)))
	}
	ingress := func(name, metadata string) kube.Object {
		return stored(t, ingressKind, name, metadata, "tls: [{secretName: cert}], rules: [{host: "+name+".test, "+
			"http: {paths: [{path: /, backend: {service: {name: to-"+name+"}}}]}}]")
	}
	site := ingress("site", "")
	service := stored(t, serviceKind, "to-site", "",
		"selector: {app: web, tier: a}, ports: [{port: 1, targetPort: 80}]")
	web := deployment(t, "web", "tier: a", "containers: [{image: web, ports: [{containerPort: 80}]}]")
	job := stored(t, "batch/CronJob", "dump", "",
		"jobTemplate: {spec: {template: {spec: {volumes: [{secret: {secretName: first}}]}}}}")
	daemons := stored(t, "apps/DaemonSet", "edge", "", "template: {spec: {nodeSelector: {zone: east}}}")
	east := stored(t, "/Node", "a", "labels: {zone: east}", "")
	west := stored(t, "/Node", "b", "labels: {zone: west}", "")
	config := stored(t, configKind, "c", "", "")
	config.Set("data.first", "x")
	reader := deployment(t, "reader", "",
		"volumes: [{name: v, configMap: {name: c}}], containers: [{volumeMounts: [{name: v, subPath: first}]}]")
	binding := func(name string) kube.Object {
		o := stored(t, rbacGroup+"/RoleBinding", name, "", "")
		o.Add("subjects", kube.Object{"kind": "ServiceAccount", "name": "default"})
		return o
	}
	balancer := stored(t, serviceKind, "old", "", "type: LoadBalancer, ports: [{port: 1}]")
	balancer.Add("status.loadBalancer.ingress", kube.Object{"ip": "192.0.2.7"})
	renamed := func(spec string) transition {
		return changing(nil, stored(t, serviceKind, "new", "", "type: LoadBalancer, ports: [{port: 1}], "+spec))
	}
	space := stored(t, namespaceKind, "team", "labels: {"+enforceLabel+": baseline}", "")
	type plans = []plan.Guard
	// Each case has a plan or a cluster that differs in one point, and needs no consent.
	for want, c := range map[string]struct {
		changes, safeChanges plans
		live, safeLive       objects
	}{
		"breaks the Ingress shop/site (in-use)": {changes: plans{edit(site, "to-site", "other")},
			safeLive: objects{stored(t, serviceKind, "other", "", "")}},
		"breaks the Ingress shop/tls (in-use)": {changes: plans{edit(ingress("tls", ""), `"cert"`, `"b"`)},
			safeChanges: plans{edit(ingress("tls", "annotations: {cert-manager.io/issuer: a}"), `"cert"`, `"b"`)}},
		"breaks the CronJob shop/dump (in-use)": {changes: plans{edit(job, "first", "second")},
			safeChanges: plans{edit(job, "first", "second"),
				changing(nil, stored(t, "a.test/Vault", "second", "", ""))}},
		"breaks the Service shop/to-site (in-use)": {changes: plans{edit(service, ":80", ":81")}, live: objects{web},
			safeChanges: plans{edit(service, ":80", ":81"), edit(web, ":80", ":81")}},
		"exposes http://site.test/ (access)": {changes: plans{edit(site, "to-site", "to-admin")},
			live: objects{stored(t, serviceKind, "to-admin", "", ""),
				ingress("admin", "annotations: {a.io/auth-url: sso}")},
			safeLive: objects{stored(t, serviceKind, "to-admin", "", ""), ingress("admin", "")}},
		"opens the pods of the Deployment shop/db to the clients of the Service shop/to-site (access)": {
			changes:  plans{edit(service, `"app":"web",`, "")},
			live:     objects{web, deployment(t, "db", "tier: a", "containers: [{image: db}]")},
			safeLive: objects{web, deployment(t, "canary", "tier: a", "containers: [{image: 'web:2'}]")}},
		"stops the pods of the DaemonSet shop/edge (in-use)": {changes: plans{edit(daemons, "east", "west")},
			live: objects{east}, safeLive: objects{east, west}},
		"breaks the Deployment shop/reader (in-use)": {changes: plans{edit(config, "first", "second")},
			live:        objects{reader},
			safeChanges: plans{edit(config, "first", "second"), edit(reader, "first", "second")}},
		"breaks the Deployment shop/web (in-use)": {changes: plans{changing(binding("a"), nil)}, live: objects{web},
			safeLive: objects{web, binding("b")}},
		"closes 192.0.2.7 of the Service shop/old (access)": {changes: plans{changing(balancer, nil), renamed("")},
			safeChanges: plans{changing(balancer, nil), renamed("loadBalancerIP: 192.0.2.7")}},
		"exposes " + space.Title() + " (access)": {changes: plans{edit(space, "baseline", "privileged")},
			safeChanges: plans{edit(space, "baseline", "restricted")}},
	} {
		if got := summary(consents(c.live, plan.Planned{}, c.changes...)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if c.safeChanges != nil {
			c.changes = c.safeChanges
		} else {
			c.live = c.safeLive
		}
		if got := consents(c.live, plan.Planned{}, c.changes...); len(got) > 0 {
			t.Errorf("the safe form of %q: %v", want, got)
		}
	}
}

func TestFieldsThatNameAnObject(t *testing.T) {
	for _, c := range []struct {
		kind, spec string
		names      bool
	}{
		{secretKind, "tls: {secretName: a}", true},
		{secretKind, "passwordSecretKeyRef: {name: a, key: b}", true},
		{secretKind, "secrets: [b, a]", true},
		{secretKind, "sources: [{kind: Secret, name: a}]", true},
		{"storage.k8s.io/StorageClass", "storageClassName: a", true},
		{"a.test/ClusterIssuer", "a.test/cluster-issuer: a", true},
		{"a.test/Middleware", "router.middlewares: 'b, shop-a@kubernetescrd'", true},
		{secretKind, "secretRef: {name: a, namespace: other}", false},
		{secretKind, "secretRef: {name: b, key: a}", false},
		{secretKind, "sources: [{kind: ConfigMap, name: a}]", false},
		{serviceKind, "serviceAccountName: a", false},
		{serviceKind, "selector: {matchLabels: {service: a}}", false},
	} {
		got := fieldsNaming(stored(t, c.kind, "a", "", ""), "spec", stored(t, "a.test/User", "u", "", c.spec)["spec"])
		if (got != nil) != c.names {
			t.Errorf("%s in %s: %v", c.kind, c.spec, got)
		}
	}
	host := hostPattern(stored(t, serviceKind, "db", "", "ports: [{port: 5432}]"))
	for text, want := range map[string]bool{"URL=pg://u:p@db/x": true, "DB_HOST=db": true, "A=db:5432": true,
		"A=db.shop.svc.cluster.local": true, "NAME=db": false, "IMAGE=db:16": false, "A=http://db.example.com": false,
		"A=my-db:5432": false, "A=pg://db:secret@other/": false, "A=db.shop.example.com": false} {
		if host.MatchString(text) != want {
			t.Errorf("%s: %v", text, !want)
		}
	}
}

func TestMissingOwnerNeedsConsent(t *testing.T) {
	owned := stored(t, claimKind, "rows", "ownerReferences: [{apiVersion: a.test/v1, kind: Db, uid: orders}]", "")
	for _, before := range (objects{nil, stored(t, claimKind, "rows", "", "")}) {
		for uid, want := range map[string]string{
			"orders": "",
			"other":  "deletes the PersistentVolumeClaim shop/rows (data-loss)",
		} {
			live := objects{stored(t, "a.test/Db", uid, "", "")}
			if got := summary(consents(live, plan.Planned{}, changing(before, owned))); got != want {
				t.Errorf("beside %s: got %q, want %q", uid, got, want)
			}
		}
	}
}

func TestTokenNeedsItsAccount(t *testing.T) {
	account := stored(t, accountKind, "ci", "", "")
	token := stored(t, secretKind, "login", "annotations: {kubernetes.io/service-account.name: ci}", "")
	token["type"] = "kubernetes.io/service-account-token"
	if stageOf(token) <= stageOf(account) {
		t.Error("the token doesn't wait for its account")
	}
	if got := consents(nil, plan.Planned{}, changing(nil, token), changing(nil, account)); len(got) > 0 {
		t.Errorf("with a new account: %s", summary(got))
	}
	const want = "deletes the Secret shop/login (data-loss)"
	wantConsent(t, want, consents(nil, plan.Planned{}, changing(nil, token)))
	token.Make("metadata.annotations")["kubernetes.io/service-account.uid"] = "exported"
	wantConsent(t, want, consents(objects{account}, plan.Planned{}, changing(nil, token)))
}
