package kubernetes

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// silent returns an inquiry into a cluster that answers nothing.
func silent() *plan.Inquiry { return &plan.Inquiry{Name: "us", Missing: map[string][]plan.Query{}} }

func wantConsent(t *testing.T, want string, effects []plan.Effect) {
	t.Helper()
	if got := summary(effects); !strings.Contains(got, want) {
		t.Errorf("want %q in %q", want, got)
	}
}

func TestUnreadObjectsNeedConsent(t *testing.T) {
	p := prospect{silent(), "k"}
	ingressTo := func(service string) kube.Object {
		return stored(t, ingressKind, "web", "", "defaultBackend: {service: {name: "+service+"}}")
	}
	wantConsent(t, "(access)", ingressChange{before: ingressTo("web"), after: ingressTo("admin")}.rerouted(p))

	policy := stored(t, policyKind, "deny", "", "podSelector: {}")
	wantConsent(t, "NetworkPolicy shop/deny (access)", p.policyChange(changing(policy, nil)))

	set := stored(t, statefulKind, "db", "", "persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}")
	wantConsent(t, "unknown claims of the StatefulSet shop/db (data-loss)", scaling{set, set}.Effects(p.q, "k"))

	definitionWith := func(field string) kube.Object {
		return stored(t, "apiextensions.k8s.io/CustomResourceDefinition", "queues", "", "names: {kind: Queue}, "+
			"versions: [{name: v1, storage: true, schema: {openAPIV3Schema: {properties: {"+field+": {}}}}}]")
	}
	wantConsent(t, "of the kind Queue (data-loss)", p.pruned(changing(definitionWith("a"), definitionWith("b"))))
}

func TestVolumesNeedConsent(t *testing.T) {
	volume := func(phase, policy string) kube.Object {
		o := stored(t, volumeKind, "disk", "", "claimRef: {namespace: shop, name: data}")
		o.Set(reclaimPolicy, policy)
		o.Set("status.phase", phase)
		return o
	}
	around := surroundingsOf(silent(), "k", "shop")
	wantConsent(t, "PersistentVolumeClaim shop/data (in-use)", around.volume(volume("Bound", "Retain")))
	wantConsent(t, "disk (data-loss)", reclaimed(volume("Released", "Retain"), volume("Released", "Delete")))
}

func TestObjectsOfOthersNeedConsent(t *testing.T) {
	ownedBy := func(owner string) kube.Object {
		o := stored(t, configKind, "conf", "labels: {"+OwnerLabel+": '"+owner+"'}", "")
		o.Make("metadata.annotations")[ledgerAnnotation] = "elsewhere"
		return o
	}
	ours, theirs, handMade := ownedBy("us"), ownedBy("them"), ownedBy("")
	wantConsent(t, "conf (takeover)", declaring().Namesake(ours))

	namespace := deletion{live: stored(t, namespaceKind, "shop", "", "")}
	wantConsent(t, "conf (in-use)", namespace.casualty(surroundingsOf(silent(), "k", "shop"), theirs, theirs))

	o := object{clusters: declaring(), ref: ours.Ref(), owner: "us", text: secret.New(ours.JSON())}
	o.block = &[]object{o}
	wantConsent(t, "conf (in-use)", o.replacement(kube.DryRun{Live: ours}, "immutable", plan.Input{}).Effects)
	wantConsent(t, "conf (takeover)", o.replacement(kube.DryRun{Live: handMade}, "immutable", plan.Input{}).Effects)

	listed := plan.Facts{o.list().Key(): kube.Objects{ByName: map[string]kube.Object{"conf": theirs}}}
	if c := o.Diff(plan.Input{Facts: listed}); !c.Unsafe() {
		t.Errorf("the change of another configuration's object is %+v", c)
	}
}

func TestFieldsOfOthersNeedConsent(t *testing.T) {
	edited := func(kind, fields, spec string) kube.Object {
		o := stored(t, kind, "a", "labels: {"+OwnerLabel+": us}", spec)
		o.Add("metadata.managedFields", stored(t, kind, "a", "", "manager: kubectl, fieldsV1: {"+fields+"}")["spec"])
		return o
	}
	long := edited(ingressKind, `"f:spec": {"f:rules": {}}`, "rules: [{host: a}, {host: b}]")
	short := stored(t, ingressKind, "a", "", "rules: [{host: a}]")
	wantConsent(t, "items in spec.rules of the Ingress shop/a (drops)", changing(long, short).overwrites())
	wantConsent(t, "shop/a (drops)", Pruned(kube.DryRun{Live: long, Unpruned: long, Merged: short}))

	filled := edited(secretKind, `"f:data": {"f:key": {}}`, "")
	filled.Set("data.key", "Yg==")
	placeholder := stored(t, secretKind, "a", "", "")
	placeholder.Set("data.key", "YQ==")
	wantConsent(t, "Secret shop/a (data-loss)", changing(filled, placeholder).overwrites())

	confined := edited(podKind, `"f:spec": {"f:securityContext": {}}`, "securityContext: {runAsUser: 7}")
	successor := stored(t, podKind, "b", "", "")
	wantConsent(t, "Pod shop/a (access)", planned{transition: changing(nil, successor)}.lacks(confined))
}

func TestNamespaceKeepsWhatMustStay(t *testing.T) {
	namespace := stored(t, namespaceKind, "shop", "", "")
	set := stored(t, statefulKind, "db", "", "volumeClaimTemplates: [{metadata: {name: data}}]")
	if c := remove(declaring(set), namespace, plan.Facts{}); c.Unsafe() {
		t.Errorf("an object in another cluster keeps the namespace: %s", c.Problem())
	}
	same := declaring()
	same.of("one").Declare(&providers.Instance{Addr: "manifest.db"}, set, "db")
	if c := remove(same, namespace, plan.Facts{}); !strings.Contains(c.Problem(), "would also delete manifest.db") {
		t.Errorf("the removal around a declared object is %+v", c)
	}

	q := silent()
	sets := kube.List{Kind: set.Ref().Kind, Namespace: "shop", Optional: true}
	q.Known = map[string]plan.Facts{"k": {sets.Key(): kube.Objects{ByName: map[string]kube.Object{"db": set}}}}
	q.Ended = map[plan.Ident]bool{{Kind: objectKind, ID: set.UID()}: true}
	claim := stored(t, claimKind, "data-db-0", "", "")
	around := surroundingsOf(q, "k", "shop")
	wantConsent(t, "data-db-0 (data-loss)", deletion{live: namespace}.casualty(around, claim, claim))
}

// finderFunc makes a part of a finder one of its own.
type finderFunc func(prospect) []plan.Effect

func (f finderFunc) Effects(q *plan.Inquiry, lane string) []plan.Effect { return f(prospect{q, lane}) }

func TestMentionedObjectNeedsConsent(t *testing.T) {
	around := objects{stored(t, "example.com/Database", "db", "", "secretName: login")}
	mentions := finderFunc(func(p prospect) []plan.Effect {
		return p.mentioned(stored(t, secretKind, "login", "", ""), around)
	})
	wantConsent(t, "breaks the Database shop/db (in-use)", consents(around, plan.Planned{}, mentions))
}

func TestAnotherProtocolNeedsConsent(t *testing.T) {
	service := func(ports string) kube.Object {
		return stored(t, serviceKind, "dns", "", "type: NodePort, ports: ["+ports+"]")
	}
	old := service("{port: 53, protocol: TCP}")
	wantConsent(t, "53/UDP of the Service shop/dns (access)", widened(old, service("{port: 53, protocol: UDP}")))
	if got := widened(old, service("{port: 53}")); got != nil {
		t.Errorf("the default protocol %s", summary(got))
	}
}

func TestObjectOfAToolNeedsConsent(t *testing.T) {
	released := stored(t, configKind, "conf", "annotations: {meta.helm.sh/release-name: shop}", "")
	wantConsent(t, "takes over the ConfigMap shop/conf (takeover)", Takeover(released, ""))
	wantConsent(t, "takes over the ConfigMap shop/conf ()", Takeover(stored(t, configKind, "conf", "", ""), ""))
}

func TestHarmlessEffectsAreNamed(t *testing.T) {
	site := func(host string) kube.Object {
		return stored(t, ingressKind, "site", "",
			"rules: [{host: "+host+", http: {paths: [{backend: {service: {name: web}}}]}}]")
	}
	wantConsent(t, "closes http://a.test/ ()", ingressChange{site("a.test"), site("b.test")}.closed())

	db := deployment(t, "db", "", "volumes: [{name: v, hostPath: {path: /srv/db}}], "+
		"containers: [{name: c, volumeMounts: [{name: v, mountPath: /data}]}]")
	wantConsent(t, "leaves behind the data in /srv/db ()", hostData(db))

	set := func(class string) kube.Object {
		return stored(t, statefulKind, "db", "",
			"volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: "+class+"}}]")
	}
	wantConsent(t, "keeps the size and class of the claims data-db-* ()", unchangedClaims(set("slow"), set("fast")))
}

func TestOnlySilenceMakesAnEffectAssumed(t *testing.T) {
	old, next := deployment(t, "db", "", ""), deployment(t, "db", "tier: front", "")
	list := kube.List{Kind: services, Namespace: "shop"}
	for want, f := range map[string]plan.Facts{
		noAnswer:  {},
		"timeout": {list.Key(): kube.Objects{Unread: true, Silence: "timeout"}},
		"":        {list.Key(): kube.Objects{Unread: true}},
	} {
		q := silent()
		q.Known = map[string]plan.Facts{"k": f}
		if got := (prospect{q, "k"}).joined(changing(old, next)); len(got) != 1 || got[0].Unread != want {
			t.Errorf("got %+v, want one effect with the reason %q", got, want)
		}
	}
}
