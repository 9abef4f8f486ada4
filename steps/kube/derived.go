package kube

import (
	"slices"
	"strings"
)

// The server derives some fields from others, and stores them without a manager. An apply keeps their old values,
// which then override the declaration.

// The server copies each of these fields of a pod to the other one. The name wins over its deprecated alias.
const (
	accountName  = "serviceAccountName"
	accountAlias = "serviceAccount"
)

// Rederived returns a declaration with the values that replace the outdated derived fields of a live object.
func Rederived(want, live Object) Object {
	if live == nil {
		return want
	}
	want = want.Clone()
	rederiveAccount(want, live)
	rederivePolicyTypes(want, live)
	rederiveRules(want, live)
	return want
}

func rederiveAccount(want, live Object) {
	pod := want.Part(want.podSpecPath())
	if pod == nil || pod.Text(accountName) != "" {
		return
	}
	alias := pod.Text(accountAlias)
	changed := alias != "" && alias != live.Part(live.podSpecPath()).Text(accountName)
	removed := alias == "" && live.hasAccountOnlyFrom(func(entry Object) bool { return entry["manager"] == Manager })
	if changed || removed {
		pod[accountName], pod[accountAlias] = alias, alias
	}
}

func rederivePolicyTypes(want, live Object) {
	const path = "spec.policyTypes"
	if want.Ref().Kind.InGroup() != "networking.k8s.io/NetworkPolicy" || want.Get(path) != nil ||
		live.managersOf(path) != nil {
		return
	}
	// The server fills an empty list from the merged rules, which include those of other managers.
	want.Set(path, []any{})
}

// rederiveRules empties a ClusterRole that stops aggregating. The controller owns its rules and never removes them.
func rederiveRules(want, live Object) {
	if want.Ref().Kind.InGroup() != "rbac.authorization.k8s.io/ClusterRole" || want["aggregationRule"] != nil ||
		want["rules"] != nil {
		return
	}
	if managers := live.managersOf("aggregationRule"); len(managers) == 1 && managers[0]["manager"] == Manager {
		want["rules"] = []any{}
	}
}

// staysHeadless reports whether an apply removes clusterIP: None, and the server silently puts it back
// (kubernetes/kubernetes#129890).
func staysHeadless(want Object, d DryRun) bool {
	if want.Ref().Kind.InGroup() != "/Service" || want.headless() || !d.Merged.headless() {
		return false
	}
	managers := append(d.Live.managersOf("spec.clusterIP"), d.Live.managersOf("spec.clusterIPs")...)
	ours := func(entry Object) bool {
		return entry["manager"] == Manager || isFormer(entry) && d.Live.formerFields() != nil
	}
	return slices.ContainsFunc(managers, ours)
}

func (o Object) headless() bool {
	ips, _ := o.Get("spec.clusterIPs").([]any)
	return o.Text("spec.clusterIP") == "None" || slices.Contains(ips, "None")
}

// hasAccountOnlyFrom reports whether the chosen managers, and no others, have given its pods a service account.
func (o Object) hasAccountOnlyFrom(chosen func(entry Object) bool) bool {
	path := o.podSpecPath() + "."
	name := o.Text(path + accountName)
	managers := append(o.managersOf(path+accountName), o.managersOf(path+accountAlias)...)
	return name != "" && name != "default" && len(managers) > 0 && len(slices.DeleteFunc(managers, chosen)) == 0
}

// managersOf returns the entries of managedFields that own a field.
func (o Object) managersOf(path string) (entries []Object) {
	for _, entry := range o.Items("metadata.managedFields") {
		if entry.Get("fieldsV1.f:"+strings.ReplaceAll(path, ".", ".f:")) != nil {
			entries = append(entries, entry)
		}
	}
	return entries
}

// podSpecPath returns "" unless the object is of a built-in kind with pods.
func (o Object) podSpecPath() string {
	switch o.Ref().Kind.InGroup() {
	case "/Pod":
		return "spec"
	case "batch/CronJob":
		return "spec.jobTemplate.spec.template.spec"
	case "apps/Deployment", "apps/StatefulSet", "apps/DaemonSet", "apps/ReplicaSet", "batch/Job",
		"/ReplicationController":
		return "spec.template.spec"
	}
	return ""
}
