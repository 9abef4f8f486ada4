package kube

import "slices"

// Matches reports whether the labels of an object meet the matchLabels and matchExpressions of a selector.
// Comparisons of numbers count as met.
func (o Object) Matches(selector Object) bool {
	labels := o.Part("metadata.labels")
	for key, value := range selector.Part("matchLabels") {
		if labels[key] == nil || o.Label(key) != value {
			return false
		}
	}
	for _, rule := range selector.Items("matchExpressions") {
		key := rule.Text("key")
		values, _ := rule["values"].([]any)
		exists := labels[key] != nil
		listed := exists && slices.Contains(values, any(o.Label(key)))
		fails := map[string]bool{"In": !listed, "NotIn": listed, "Exists": !exists, "DoesNotExist": exists}
		if fails[rule.Text("operator")] {
			return false
		}
	}
	return true
}

// NodeTerms returns the required node affinity of a pod. A node must meet one of its terms.
func (o Object) NodeTerms() []Object {
	return o.Items("spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms")
}

// SelectsNode reports whether a node meets the node selector and the required node affinity of a pod.
func (o Object) SelectsNode(node Object) bool {
	fields := Object{"metadata": Object{"labels": Object{"metadata.name": node.Name()}}}
	terms := o.NodeTerms()
	return node.Matches(Object{"matchLabels": o.Get("spec.nodeSelector")}) &&
		(len(terms) == 0 || slices.ContainsFunc(terms, func(term Object) bool {
			return node.Matches(term) && fields.Matches(Object{"matchExpressions": term["matchFields"]})
		}))
}
