package workloads

import (
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// The fields and values are from dry runs of Kubernetes 1.34.
func TestTerms(t *testing.T) {
	for _, c := range []struct{ field, value, want string }{
		{"command", `["/bin/sh","-c","serve --fast"]`, "command = serve --fast"},
		{"args", `["serve","-v"]`, `command = ["serve","-v"]`},
		{"metadata.annotations.team", "a", "labels.team = a"},
		{"ports[http].containerPort", "80", "port[http].container = 80"},
		{"livenessProbe.failureThreshold", "5", "health.failures = 5"},
		{"readinessProbe.failureThreshold", "5", "kubernetes.readiness.failures = 5"},
		{"startupProbe.httpGet.scheme", "HTTP", "health.tls = false"},
		{"schedule", "0 2 * * *", "schedule.cron = 0 2 * * *"},
		{"suspend", "true", "schedule.enabled = false"},
	} {
		term, known := providers.First(terms, func(x app.Term) bool { return x.Field.MatchString(c.field) })
		if !known {
			t.Errorf("%s has no term", c.field)
			continue
		}
		if term.Unit != nil {
			c.value = term.Unit(c.value)
		}
		if got := term.Field.ReplaceAllString(c.field, term.Attribute) + " = " + c.value; got != c.want {
			t.Errorf("%s becomes %s, not %s", c.field, got, c.want)
		}
	}
}
