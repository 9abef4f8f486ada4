package kube

import "testing"

// managed returns an object in which a manager owns one field of the spec.
func managed(kind Kind, spec Object, manager, field string) Object {
	o := Ref{Kind: kind, Name: "a"}.New()
	o["spec"] = spec
	o.Add("metadata.managedFields", Object{"manager": manager,
		"fieldsV1": Object{"f:spec": Object{"f:" + field: Object{}}}})
	return o.Clone()
}

func TestRederived(t *testing.T) {
	pod, policy := Kind{"v1", "Pod"}, Kind{"networking.k8s.io/v1", "NetworkPolicy"}
	account := func(name string) Object { return Object{accountName: name, accountAlias: name} }
	types := Object{"policyTypes": []any{"Ingress"}}
	for name, c := range map[string]struct{ live, declared, sent Object }{
		"removed name":   {managed(pod, account("a"), Manager, accountName), Object{}, account("")},
		"removed alias":  {managed(pod, account("a"), Manager, accountAlias), Object{}, account("")},
		"changed alias":  {managed(pod, account("a"), Manager, accountAlias), Object{accountAlias: "b"}, account("b")},
		"their account":  {managed(pod, account("a"), "kubectl-set", accountName), Object{}, Object{}},
		"custom kind":    {managed(Kind{"a.test/v1", "Pod"}, account("a"), Manager, accountName), Object{}, Object{}},
		"default types":  {managed(policy, types, Manager, "ingress"), Object{}, Object{"policyTypes": []any{}}},
		"declared types": {managed(policy, types, Manager, "ingress"), types, types},
		"their types":    {managed(policy, types, "kubectl-edit", "policyTypes"), Object{}, Object{}},
	} {
		want := c.live.Ref().New()
		want["spec"] = c.declared
		if got := Rederived(want, c.live).Part("spec").JSON(); got != c.sent.JSON() {
			t.Errorf("%s: sends %s, want %s", name, got, c.sent.JSON())
		}
	}
	if got := managed(pod, account("a"), "helm", accountName).withoutFormerFields(); len(got.Part("spec")) > 0 {
		t.Errorf("the preview of a takeover keeps the account: %s", got.JSON())
	}
}

func TestRulesEndWithTheirAggregation(t *testing.T) {
	role := Ref{Kind: Kind{"rbac.authorization.k8s.io/v1", "ClusterRole"}, Name: "a"}
	for manager, emptied := range map[string]bool{Manager: true, "kubectl-edit": false} {
		live, want := role.New(), role.New()
		live.Add("metadata.managedFields",
			Object{"manager": manager, "fieldsV1": Object{"f:aggregationRule": Object{}}})
		if got := Rederived(want, live); (got["rules"] != nil) != emptied {
			t.Errorf("%s: sends %s", manager, got.JSON())
		}
		want["aggregationRule"] = Object{}
		if got := Rederived(want, live); got["rules"] != nil {
			t.Errorf("%s: empties a role that still aggregates", manager)
		}
	}
}

func TestServiceStaysHeadless(t *testing.T) {
	for name, c := range map[string]struct {
		manager, ip string
		declared    Object
		stays       bool
	}{
		"removed":          {Manager, "None", Object{}, true},
		"emptied":          {Manager, "None", Object{"clusterIP": ""}, true},
		"takeover":         {"helm", "None", Object{}, true},
		"declared":         {Manager, "None", Object{"clusterIP": "None"}, false},
		"declared as list": {Manager, "None", Object{"clusterIPs": []any{"None"}}, false},
		"their field":      {"kubectl-create", "None", Object{}, false},
		"fixed address":    {Manager, "10.0.0.1", Object{}, false},
	} {
		live := managed(Kind{"v1", "Service"}, Object{"clusterIP": c.ip}, c.manager, "clusterIP")
		want := live.Ref().New()
		want["spec"] = c.declared
		if got := staysHeadless(want, DryRun{Live: live, Merged: live}); got != c.stays {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
