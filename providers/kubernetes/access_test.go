package kubernetes

import (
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
	pod := stored(t, podKind, "web-1", "ownerReferences: [{uid: web}]", mount)
	claim := stored(t, claimKind, "rows", "", "")
	policy := stored(t, policyKind, "one", "", "podSelector: {matchLabels: {a: web}}")
	annotated := func(text string) kube.Object { return stored(t, ingressKind, "site", "annotations: {"+text+"}", rules) }
	networks := func(list string) kube.Object { return annotated("a.io/whitelist-source-range: " + list) }
	type objects = []kube.Object
	for name, c := range map[string]struct {
		finder plan.EffectFinder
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
		"blind: a back end": {declaring().Deletion(service), nil, "closes the addresses of the Service shop/web"},
		"blind: a policy": {declaring().Isolation(web.Ref(), site), nil,
			"exposes the pods of the Deployment shop/site"},
		"no policy":          {declaring().Isolation(web.Ref(), site), objects{web}, ""},
		"their address":      {ingressChange{nil, open}, objects{guarded}, "takes over http://a.test/"},
		"our address":        {ingressChange{nil, guarded}, objects{open}, ""},
		"renamed, no login":  {declaring(open).Deletion(guarded), nil, "exposes http://a.test/"},
		"renamed with login": {declaring(stored(t, ingressKind, "site", login, rules)).Deletion(guarded), nil, ""},
		"their back end":     {declaring().Deletion(service), objects{guarded}, "closes http://a.test/"},
		"our back end":       {declaring().Deletion(service), objects{open}, ""},
		"a policy by name": {declaring().Isolation(web.Ref(), site), objects{web, policy},
			"exposes the pods of the Deployment shop/site"},
		"a policy for all": {declaring(stored(t, policyKind, "all", "", "")).Isolation(web.Ref(), site),
			objects{web, policy}, ""},
		"a claim in use": {declaring(web).Deletion(claim), objects{web, pod},
			"deletes a volume of the Deployment shop/web"},
		"a claim out of use": {declaring().Deletion(claim), objects{web, pod}, ""},
	} {
		f := plan.Facts{kube.Contents{Namespace: "shop"}.Key(): kube.Inventory{Objects: c.around}}
		for _, kind := range []string{"Ingress", "NetworkPolicy"} {
			f[networkingList(kind, "shop").Key()] = kube.Objects{Unread: strings.HasPrefix(name, "blind")}
		}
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
