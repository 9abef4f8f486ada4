package kubernetes

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/kube"
)

// No table can have the references of all kinds. So a deleted object also counts as used where a field names it by the
// API conventions of Kubernetes ("Object references"), and a Service where a setting has its name in DNS.

// addOnGroups end in k8s.io, although they aren't built in.
var addOnGroups = []string{"gateway.networking.k8s.io", "snapshot.storage.k8s.io"}

// isCustom reports whether a definition adds the kind to Kubernetes.
func isCustom(kind kube.Kind) bool {
	group := kind.Group()
	return strings.Contains(group, ".") && !strings.HasSuffix(group, ".k8s.io") || slices.Contains(addOnGroups, group)
}

var mentionBreaks = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A custom resource, a workload or an Ingress [names](kubernetes.md#references) a deleted " +
		"object in a field or an annotation, or a variable, a command or a ConfigMap has a deleted Service as a " +
		"host.",
	Unchecked: "kinds that the login can't list, and other namespaces"}

// mentioned returns the objects that stay, and name a deleted one. around has the kinds to look at.
func (p prospect) mentioned(gone kube.Object, around []kube.Object) (effects []plan.Effect) {
	returns := func(next planned) bool {
		sameScope := namespaceOf(gone) == "" || namespaceOf(gone) == namespaceOf(next.after)
		return sameScope && identityOf(next.after.Ref()) == identityOf(gone.Ref()) && p.reaches(next.lane)
	}
	if kindOf(gone) == namespaceKind || podOf(gone) != nil || slices.ContainsFunc(p.transitions(), returns) {
		return nil
	}
	rows := providers.Filter(references, func(r reference) bool { return slices.Contains(r.to, kindOf(gone)) })
	byName := func(k kube.Kind) bool {
		return isCustom(k) && !slices.ContainsFunc(rows, func(r reference) bool { return r.starts(k) }) ||
			len(rows) == 0 && (isWorkload(k) || k == ingresses)
	}
	byHost := func(k kube.Kind) bool {
		return kindOf(gone) == serviceKind && (isWorkload(k) || k.InGroup() == configKind)
	}
	var from []kube.Kind
	for _, o := range around {
		if kind := o.Ref().Kind; (byName(kind) || byHost(kind)) && !slices.Contains(from, kind) {
			from = append(from, kind)
		}
	}
	users, _ := p.referrers(reference{from: from}, namespaceOf(gone)) // the login has listed these kinds
	host := hostPattern(gone)
	for _, o := range users {
		var places []string
		if kind := o.Ref().Kind; byName(kind) {
			fields := kube.Object{"spec": o["spec"], "annotations": o.Get("metadata.annotations")}
			places = fieldsNaming(gone, "", fields)
		} else {
			places = settingsMatching(o, host)
		}
		if len(places) > 0 {
			effects = append(effects, mentionBreaks.On(o.Title(),
				fmt.Sprintf("it names %s in %s", gone.Title(), slices.Min(places)),
				"Keep what it refers to, or change that "+o.Text("kind")+" first."))
		}
	}
	return effects
}

// referenceSuffix matches what follows the kind in a path such as tls.secretRef.name.
var referenceSuffix = lazy.Compile(`s*((key)?refs?)?(\.?names?)?$`)

// fieldsNaming returns the paths in a value that have the name of an object, and its kind in or beside them.
func fieldsNaming(target kube.Object, path string, value any) (paths []string) {
	if strings.HasSuffix(strings.ToLower(path), "labels") {
		return nil
	}
	fields := kube.AsObject(value)
	if other := fields.Text("namespace"); other != "" && other != cmp.Or(namespaceOf(target), other) {
		return nil
	}
	if fields["kind"] != nil && fields["name"] == target.Name() {
		if fields["kind"] != target["kind"] {
			return nil
		}
		return []string{path}
	}
	for name, field := range fields {
		paths = append(paths, fieldsNaming(target, strings.TrimPrefix(path+"."+name, "."), field)...)
	}
	items, _ := value.([]any)
	for _, item := range items {
		paths = append(paths, fieldsNaming(target, path, item)...)
	}
	stem := func(s string) string {
		return referenceSuffix.ReplaceAllString(strings.ToLower(strings.ReplaceAll(s, "-", "")), "")
	}
	text, _ := value.(string)
	if listsName(text, target) && strings.HasSuffix(stem(path), stem(target.Text("kind"))) {
		paths = append(paths, path)
	}
	return paths
}

// listsName also knows the form in which Traefik's annotations name its objects.
func listsName(text string, o kube.Object) bool {
	forms := []string{o.Name(), namespaceOf(o) + "/" + o.Name(), namespaceOf(o) + "-" + o.Name() + "@kubernetescrd"}
	return slices.ContainsFunc(strings.Split(text, ","), func(item string) bool {
		return slices.Contains(forms, strings.TrimSpace(item))
	})
}

// hostPattern matches the name of a Service where it is a host: in a URL, after a key such as DB_HOST, before one of
// its ports, or before its namespace.
func hostPattern(service kube.Object) *regexp.Regexp {
	name := regexp.QuoteMeta(service.Name())
	tails := []string{`\.` + namespaceOf(service) + `(\.svc[\w.]*)?`}
	for _, p := range service.Items("spec.ports") {
		tails = append(tails, fmt.Sprint(":", p.Int("port")))
	}
	return regexp.MustCompile(fmt.Sprintf(`((://|@|(?i:host|hostname|addr|address|server)["']?[=: ]+["']?)%s|`+
		`(^|[^\w-])%[1]s(%s))(:\d+)?($|[^\w.:@-])`, name, strings.Join(tails, "|")))
}

// settingsMatching names the variables and commands of a workload, or the keys of a ConfigMap, that match a pattern.
func settingsMatching(o kube.Object, pattern *regexp.Regexp) (places []string) {
	check := func(place, text string) {
		if pattern.MatchString(text) {
			places = append(places, place)
		}
	}
	for name, value := range o.Part("data") {
		check(key(name), fmt.Sprint(name, "=", value))
	}
	for _, c := range containers(podOf(o)) {
		check("its command", strings.Join(append(texts(c["command"]), texts(c["args"])...), " "))
		for _, variable := range c.Items("env") {
			check("the variable "+variable.Text("name"), variable.Text("name")+"="+variable.Text("value"))
		}
	}
	return places
}
