package kubernetes

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps/kube"
)

func manifestWith(want kube.Object) object {
	o := object{ref: want.Ref(), text: secret.New(want.JSON()), block: new([]object)}
	*o.block = []object{o}
	return o
}

func TestOldPodsStayUnlessNewOnesNeedTheirPlace(t *testing.T) {
	old := deployment(t, "old", "", "")
	old.Set("status.availableReplicas", 1.0)
	for pod, want := range map[string]bool{
		"containers: [{ports: [{containerPort: 80}]}]":       true,
		"containers: [{ports: [{hostPort: 80}]}]":            false,
		"volumes: [{persistentVolumeClaim: {claimName: a}}]": false,
		"hostNetwork: true":                                  false,
	} {
		next := manifestWith(deployment(t, "new", "", pod))
		f := plan.Facts{next.preview().Key(): map[kube.Ref]kube.DryRun{next.ref: {}}}
		if got := next.Retains(manifestWith(old).Claim(), f); got != want {
			t.Errorf("%s: the old pods stay: %v", pod, got)
		}
		p := prospect{&plan.Inquiry{Known: map[string]plan.Facts{"": f}}, ""}
		heir := planned{transition: changing(nil, next.declared()), block: next.block}
		if got := p.downtime(old, heir); (got == nil) != want {
			t.Errorf("%s: the plan says %v", pod, got)
		}
	}
}

func TestRedirectionToPodsThatHaveYetToStart(t *testing.T) {
	running := deployment(t, "web", "v: a", "containers: [{ports: [{name: http, containerPort: 80}]}]")
	running.Set("status.availableReplicas", 1.0)
	next := manifestWith(deployment(t, "web", "v: b", "containers: [{ports: [{containerPort: 81}]}]"))
	service := func(name, selector, ports string) kube.Object {
		return stored(t, serviceKind, name, "", "selector: {"+selector+"}, ports: ["+ports+"]")
	}
	ingress := func(to string) kube.Object {
		return stored(t, ingressKind, "site", "", "defaultBackend: {service: {name: "+to+"}}")
	}
	web := service("web", "app: web", "{port: 80}")
	live := objects{running, web, service("a", "v: a", ""), service("b", "v: b", "")}
	for name, c := range map[string]struct {
		before, after kube.Object
		consents      int
	}{
		"future labels":   {web, service("web", "v: b", "{port: 80}"), 1},
		"common labels":   {service("web", "v: a", "{port: 80}"), web, 0},
		"future port":     {web, service("web", "app: web", "{port: 80, targetPort: 81}"), 1},
		"further port":    {web, service("web", "app: web", "{port: 80}, {port: 81}"), 0},
		"nothing served":  {service("web", "v: c", ""), service("web", "v: b", ""), 0},
		"future back end": {ingress("a"), ingress("b"), 1},
		"ready back end":  {ingress("a"), ingress("web"), 0},
	} {
		if got := consents(live, plan.Planned{}, redirection{c.before, c.after, next.block}); len(got) != c.consents {
			t.Errorf("%s: %q", name, summary(got))
		}
	}
}

func TestFinishedJobThatWasTakenOverIsReplaced(t *testing.T) {
	for finished, want := range map[string]int{"True": 0, "False": 1} {
		job := stored(t, jobKind, "a", "labels: {"+OwnerLabel+": us}", "template: {spec: {}}")
		job.Make("metadata.annotations")[originAnnotation] = originFound
		job.Add("status.conditions", map[string]any{"type": "Complete", "status": finished})
		change := manifestWith(job).replacement(kube.DryRun{Live: job}, "immutable", plan.Input{})
		if got := plan.Unannounced(nil, change.Effects); len(got) != want {
			t.Errorf("finished: %s: %q", finished, summary(got))
		}
	}
}

func TestDeletionsWaitForJobs(t *testing.T) {
	job := manifestWith(stored(t, jobKind, "migrate", "", "template: {spec: {}}"))
	f := plan.Facts{job.preview().Key(): map[kube.Ref]kube.DryRun{job.ref: {}}}
	for kind, want := range map[string]bool{configKind: true, serviceKind: true, jobKind: false} {
		if got := job.Retains(manifestWith(stored(t, kind, "old", "", "")).Claim(), f); got != want {
			t.Errorf("the %s stays: %v", kind, got)
		}
	}
}

func TestRenamedRouteNeedsNoAdmissionYet(t *testing.T) {
	next := stored(t, routeKind, "new", "", "host: a.test")
	o := manifestWith(next)
	o.clusters = declaring(next)
	for host, want := range map[string]bool{"a.test": true, "b.test": false} {
		old := WithOrigin(stored(t, routeKind, "old", "", "host: "+host), nil)
		Stamp(old, "us")
		f := plan.Facts{o.list().Key(): kube.Objects{Lane: "two", ByLabel: map[string][]kube.Object{"": {old, next}}}}
		if got := o.inheritsHost(f, next); got != want {
			t.Errorf("beside a Route for %s: %v", host, got)
		}
		invalid := next.Clone()
		invalid.Add("status.ingress", fromJSON(t, `{"host": "a.test",
			"conditions": [{"type": "Admitted", "status": "False", "reason": "ExtendedValidationFailed"}]}`))
		if o.inheritsHost(f, invalid) {
			t.Error("an invalid Route replaces a working one")
		}
		old.Make("metadata.annotations")["helm.sh/resource-policy"] = "keep"
		if o.inheritsHost(f, next) {
			t.Error("a Route waits for the host of one that stays")
		}
	}
}

func TestSuccessorLosesIgnoredReplicas(t *testing.T) {
	old, next := deployment(t, "old", "", ""), deployment(t, "new", "", "")
	old.Set("spec.replicas", 4.0)
	next.Set("spec.replicas", 0.0)
	for path, want := range map[string]int{"spec.replicas": 1, "spec.paused": 0} {
		heir := planned{transition: changing(nil, next), block: &[]object{{ignored: []string{path}}}}
		if got := heir.fewerPods(old); len(got) != want {
			t.Errorf("with %s ignored: %v", path, got)
		}
	}
}
