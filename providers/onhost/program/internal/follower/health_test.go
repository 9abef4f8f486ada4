package follower

import (
	"fmt"
	"strings"
	"testing"
)

func TestHealthFailsUntilTheRoutesAreKnown(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	health := func(status string) func() bool {
		return func() bool {
			got, _ := r.ask(fmt.Sprintf("GET http://127.0.0.1:%d/_haproxy_health_check", r.settings.HealthPort))
			return strings.HasPrefix(got, status)
		}
	}
	r.platforms["old"].set()
	r.follow()
	r.route()
	r.until("a failing check", health("503"))
	r.platforms["old"].set(r.labelled("web", "web"))
	r.until("a passing check", health("200"))
	r.want("GET http://web/", "200 web")

	r.stop()
	r.platforms["old"].set()
	r.follow()
	r.route()
	if !health("200")() {
		t.Error("the check fails although the proxy has its last known servers")
	}
}
