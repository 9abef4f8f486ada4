package kubernetes

import (
	"testing"

	"github.com/clusterform/clusterform/steps/kube"
)

// editedByHand gives an object the managed fields of our apply, and of somebody's later edit.
func editedByHand(t *testing.T, o kube.Object, theirs string) kube.Object {
	o.Add("metadata.managedFields", fromJSON(t, `{"manager": "clusterform", "operation": "Apply", "fieldsV1": {}}`))
	o.Add("metadata.managedFields", fromJSON(t, `{"manager": "kubectl-edit", "fieldsV1": `+theirs+`}`))
	return o
}

func TestItemsThatOthersHaveAdded(t *testing.T) {
	ingress := func(name, rules string) kube.Object {
		o := stored(t, ingressKind, name, "", "rules: ["+rules+"]")
		Stamp(o, "us")
		return o
	}
	old := editedByHand(t, ingress("a", "{host: ours}, {host: theirs, http: {}}"), `{"f:spec": {"f:rules": {}}}`)
	for rules, lost := range map[string]bool{
		"{host: ours}": true, "{host: ours}, {host: new}": true, "{host: theirs}, {host: new}, {host: ours}": false,
	} {
		if got := (planned{transition: changing(nil, ingress("b", rules))}).lacks(old); (got != nil) != lost {
			t.Errorf("renamed, with %s: %v", rules, got)
		}
		if got := changing(old, ingress("a", rules)).overwrites(); (len(got) > 0) != lost {
			t.Errorf("updated to %s: %v", rules, got)
		}
	}
	declared := ingress("a", "{host: ours}")
	edited := editedByHand(t, declared.Clone(), `{"f:spec": {"f:rules": {}}}`)
	edited.Items("spec.rules")[0]["host"] = "other"
	if got := changing(edited, declared).overwrites(); len(got) > 0 {
		t.Errorf("restoring a declared item: %v", got)
	}
}

func TestSuccessorLacksARotatedValue(t *testing.T) {
	old := editedByHand(t, stored(t, secretKind, "a", "", ""), `{"f:data": {"f:key": {}}}`)
	old.Set("data.key", "Yg==")
	next := stored(t, secretKind, "b", "", "")
	next.Set("data.key", "YQ==")
	wantConsent(t, "data.key of the Secret shop/a (data-loss)", planned{transition: changing(nil, next)}.lacks(old))
}

func TestFieldThatKubectlKeepsNeedsConsent(t *testing.T) {
	const fields = `{"f:spec": {"f:externalIPs": {}}}`
	after := editedByHand(t, stored(t, serviceKind, "a", "", ""), fields)
	before := stored(t, serviceKind, "a", "", "")
	before.Add("metadata.managedFields",
		fromJSON(t, `{"manager": "clusterform", "operation": "Apply", "fieldsV1": `+fields+`}`))
	wantConsent(t, "keeps spec.externalIPs of the Service shop/a (drops)", changing(before, after).remnants())
}
