package kubernetes

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

func listening(t *testing.T, name, number string) kube.Object {
	return deployment(t, "web", "", "containers: [{ports: [{name: "+name+", containerPort: "+number+"}]}]")
}

func TestPortChangesUnderAPolicy(t *testing.T) {
	old := listening(t, "http", "80")
	for _, c := range []struct{ admitted, name, number, want string }{
		{"http", "web", "80", "closes the port 80 of the Deployment shop/web (in-use)"},
		{"80", "http", "81", "closes the port 81 of the Deployment shop/web (in-use)"},
		{"81", "http", "81", "exposes the port 81 of the Deployment shop/web (access)"},
		{"http", "http", "81", ""},
		{"80", "web", "80", ""},
		{"80, endPort: 90", "web", "81", ""},
	} {
		policy := stored(t, policyKind, "theirs", "", "podSelector: {}, ingress: [{ports: [{port: "+c.admitted+"}]}]")
		got := consents(objects{old, policy}, plan.Planned{}, changing(old, listening(t, c.name, c.number)))
		if summary(got) != c.want {
			t.Errorf("%+v: got %q", c, summary(got))
		}
	}
}

func TestRouteLosesItsPortNumber(t *testing.T) {
	route := func(target string) kube.Object {
		return stored(t, routeKind, "shop", "", "host: a.test, to: {name: front}, port: {targetPort: "+target+"}")
	}
	service := func(target string) kube.Object {
		return stored(t, serviceKind, "front", "", "selector: {app: web}, ports: [{port: 8, targetPort: "+target+"}]")
	}
	live := objects{route("80"), service("http"), listening(t, "http", "80")}
	ofRoute, ofPods := changing(live[0], route("81")), changing(live[2], listening(t, "http", "81"))
	const closes = "closes http://a.test/ (in-use)"
	wantConsent(t, closes, consents(live, plan.Planned{}, ofRoute))
	wantConsent(t, closes, consents(live, plan.Planned{}, ofPods))
	wantConsent(t, closes,
		consents(objects{live[0], service("80")}, plan.Planned{}, changing(service("80"), service("81"))))
	for name, got := range map[string][]plan.Effect{
		"both change": consents(live, plan.Planned{}, ofRoute, ofPods),
		"same number": consents(live, plan.Planned{}, changing(live[1], service("80"))),
	} {
		if len(got) > 0 {
			t.Errorf("%s: %s", name, summary(got))
		}
	}
}
