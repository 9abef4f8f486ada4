package follower

import (
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

func TestErrorsAreCountedByTask(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.task("a"), r.task("b")
	r.platforms["old"].set(appOf("/web", a, b))
	r.follow()
	r.route(web(to("old", "/web", 100)))
	r.serves("a", "b")
	b.sick.Store(true)
	var failing []table.Answers
	r.until("the status has the errors", func() bool {
		r.ask("GET http://web/")
		failing = r.status().Routes[0].Failing
		return len(failing) > 0 && failing[0].Errors >= 10
	})
	if len(failing) != 2 || failing[1].Task != b.Listener.Addr().String() || failing[1].Errors != failing[0].Errors {
		t.Errorf("got %+v", failing)
	}
}

func TestFailureBecomesUsualOnlyAfterLong(t *testing.T) {
	route, began := tally{usual: table.Counts{Requests: 1000}}, time.Now()
	errors := table.Counts{Requests: 50, Errors: 50}
	for _, after := range []time.Duration{0, time.Minute, becomesUsual} {
		if route.learn(errors, nil, began.Add(after)); route.usual.Errors > 0 {
			t.Fatalf("it is usual after %s", after)
		}
	}
	if route.learn(errors, nil, began.Add(becomesUsual+time.Second)); route.usual.Errors != 50 {
		t.Errorf("usual is %+v", route.usual)
	}
}
