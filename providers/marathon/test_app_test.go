package marathon

import (
	"net/http"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// The test app fails a rollout only on evidence against Marathon, and is then removed.
func TestTestApp(t *testing.T) {
	const (
		plain    = `{"id":"/web","tasksRunning":1}`
		inDocker = `{"id":"/web","tasksRunning":1,"container":{"type":"DOCKER"}}`
		reserved = `{"id":"/web","tasksRunning":1,"acceptedResourceRoles":["*"]}`
		waiting  = `,{"id":"/clusterform-test"}`
		running  = `,{"id":"/clusterform-test","tasksRunning":1}`
		failed   = `,{"id":"/clusterform-test","lastTaskFailure":{"state":"TASK_FAILED","message":"no such user"}}`
		role     = `{"reason":"UnfulfilledRole","declined":2}`
	)
	for _, c := range []struct {
		name, apps, declined string
		done                 bool   // before the time is over
		method, fault        string // of its request before that; why it fails then
	}{
		{name: "no app runs", apps: `{"id":"/web"}`, done: true},
		{name: "all apps name their roles", apps: reserved, done: true},
		{name: "it isn't accepted", apps: plain, method: http.MethodPost},
		{name: "it runs", apps: plain + running, done: true},
		{name: "it fails", apps: plain + failed, fault: "TASK_FAILED: no such user"},
		{name: "it fails, and no app is like it", apps: inDocker + failed, done: true},
		{name: "no offers", apps: plain + waiting},
		{name: "no room", apps: plain + waiting, declined: role + `,{"reason":"InsufficientCpus","declined":1}`},
		{name: "all offers are declined", apps: inDocker + waiting,
			declined: role + `,{"reason":"InsufficientCpus","declined":0}`, fault: "every offer: UnfulfilledRole"},
	} {
		var app testApp
		queue := `{"queue":[{"app":{"id":"/clusterform-test"},"processedOffersSummary":{"rejectSummaryLastOffers":[` +
			c.declined + `]}}]}`
		f := plan.Facts{app.apps().Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"apps":[` + c.apps + `]}`)},
			app.queue().Key(): steps.HTTPFact{Status: 200, Body: []byte(queue)}}
		first, last := app.start(f, steps.Turn{}), app.start(f, steps.Turn{Expired: true})
		if first.Done != c.done || method(first) != c.method {
			t.Errorf("%s: the first turn is %+v", c.name, first)
		}
		removed := method(last) == http.MethodDelete
		if last.Done != (c.fault == "") || !last.Done && !(removed && strings.Contains(last.State, c.fault)) {
			t.Errorf("%s: the last turn is %+v", c.name, last)
		}
		if removal := app.remove(f, steps.Turn{}); removal.Done == strings.Contains(c.apps, testID) {
			t.Errorf("%s: the removal is %+v", c.name, removal)
		}
	}
}

func method(m steps.Move) string {
	if m.Try == nil {
		return ""
	}
	return m.Try.Method
}

func TestTestAppNeedsAnAnswer(t *testing.T) {
	var app testApp
	for status, passes := range map[int]bool{http.StatusServiceUnavailable: false, http.StatusForbidden: true} {
		f := plan.Facts{app.apps().Key(): steps.HTTPFact{Status: status}}
		if move := app.start(f, steps.Turn{Expired: true}); move.Done != passes {
			t.Errorf("after the status %d: %+v", status, move)
		}
	}
}
