package marathon

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// testApp has Marathon do its job once after a change: it starts a task, which is removed again. The test fails only on
// evidence against Marathon. A full cluster, or an authorizer that forbids the app, lets the rollout continue.
type testApp struct{ api steps.API }

const (
	testID = "/clusterform-test"
	// The task takes as little as the masters offer. It has no port, so no proxy serves it.
	testDefinition = `{"id":"` + testID + `","cmd":"exec sleep 3600","cpus":0.01,"mem":32,"portDefinitions":[],` +
		`"backoffSeconds":1,"backoffFactor":1}`
	testLimit = 30 * time.Second
)

// listedApp is an app as /v2/apps has it.
type listedApp struct {
	ID, User    string
	Container   *struct{}
	Roles       []string                         `json:"acceptedResourceRoles"`
	Running     int                              `json:"tasksRunning"`
	LastFailure *struct{ State, Message string } `json:"lastTaskFailure"`
}

// placedLikeTest reports whether the app shows that the test app should find an agent.
func (a listedApp) placedLikeTest() bool { return a.Running > 0 && len(a.Roles) == 0 }

// startedLikeTest reports whether the app shows that the test app's task should run.
func (a listedApp) startedLikeTest() bool { return a.Running > 0 && a.User == "" && a.Container == nil }

func (t testApp) apps() steps.Ask {
	const path = "/v2/apps?embed=apps.counts&embed=apps.lastTaskFailure"
	return steps.Ask{API: t.api, Path: path, Timeout: 20 * time.Second}
}

func (t testApp) queue() steps.Ask { return steps.Ask{API: t.api, Path: "/v2/queue"} }

func (t testApp) create() *steps.Ask {
	return &steps.Ask{API: t.api, Method: http.MethodPost, Path: "/v2/apps", Body: testDefinition,
		ContentType: "application/json"}
}

func (t testApp) delete() *steps.Ask {
	return &steps.Ask{API: t.api, Method: http.MethodDelete, Path: "/v2/apps" + testID + "?force=true"}
}

// read returns the test app, nil if there is none, and all others. An authorizer may hide them all.
func (t testApp) read(f plan.Facts) (test *listedApp, others []listedApp, answered bool) {
	list, err := t.apps().Decode[struct{ Apps []listedApp }](f)
	if err != nil {
		answer, _ := t.apps().In(f)
		return nil, nil, answer.Denied()
	}
	for _, app := range list.Apps {
		if app.ID == testID {
			test = &app
		} else {
			others = append(others, app)
		}
	}
	return test, others, true
}

// declined returns the reasons for which Marathon has declined its latest offers for the test app.
func (t testApp) declined(f plan.Facts) (reasons []string) {
	type answer struct {
		Queue []struct {
			App     struct{ ID string }
			Summary struct {
				Last []struct {
					Reason   string
					Declined int
				} `json:"rejectSummaryLastOffers"`
			} `json:"processedOffersSummary"`
		}
	}
	list, err := t.queue().Decode[answer](f)
	if err != nil {
		return nil
	}
	for _, entry := range list.Queue {
		for _, offers := range entry.Summary.Last {
			if entry.App.ID == testID && offers.Declined > 0 {
				reasons = append(reasons, offers.Reason)
			}
		}
	}
	return providers.SortedSet(reasons)
}

// ops begin with a removal, because a killed run may have left the app.
func (t testApp) ops() []plan.Operation {
	remove := steps.Call{What: "remove the test app " + testID, Watch: []plan.Query{t.apps()}, Next: t.remove,
		Timeout: testLimit}
	start := steps.Call{What: "start a task of the test app " + testID, Watch: []plan.Query{t.apps(), t.queue()},
		Next: t.start, Timeout: testLimit,
		Hint: "If the test itself doesn't suit this cluster, set task = false in the rollout block of the mesos block."}
	return []plan.Operation{remove, start, remove}
}

func (t testApp) remove(f plan.Facts, turn steps.Turn) steps.Move {
	switch test, _, answered := t.read(f); {
	case !answered:
		return steps.Move{State: "Marathon doesn't list its apps", Done: turn.Expired}
	case test != nil:
		return steps.Move{State: "Marathon still has it", Try: t.delete()}
	}
	return steps.Move{Done: true}
}

func (t testApp) start(f plan.Facts, turn steps.Turn) steps.Move {
	test, others, answered := t.read(f)
	inconclusive := func(state string) steps.Move { return steps.Move{State: state, Done: turn.Expired} }
	switch {
	case !answered:
		return steps.Move{State: "Marathon doesn't list its apps"}
	case !slices.ContainsFunc(others, listedApp.placedLikeTest):
		return steps.Move{Done: true}
	case test == nil:
		move := inconclusive("Marathon hasn't accepted the app")
		move.Try = t.create()
		return move
	case test.Running > 0, test.LastFailure != nil && !slices.ContainsFunc(others, listedApp.startedLikeTest):
		return steps.Move{Done: true}
	}
	fault := t.fault(*test, f)
	switch {
	case fault == "":
		return inconclusive("no offer has had room for it")
	case turn.Expired:
		return steps.Move{State: fault, Try: t.delete()}
	}
	return steps.Move{State: fault}
}

// fault says why the test app has no running task; "" if the cluster may just be full.
func (t testApp) fault(test listedApp, f plan.Facts) string {
	if failure := test.LastFailure; failure != nil {
		return "its task ended with " + failure.State + ": " + failure.Message
	}
	reasons := t.declined(f)
	lacksRoom := func(reason string) bool { return strings.HasPrefix(reason, "Insufficient") }
	if len(reasons) == 0 || slices.ContainsFunc(reasons, lacksRoom) {
		return ""
	}
	return "Marathon declines every offer: " + strings.Join(reasons, ", ")
}
