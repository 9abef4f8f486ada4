package apps

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/mesos/workload"
)

func TestTestInstance(t *testing.T) {
	if describedApps(t, `{"id":"/web"}`, "")[0].Tested {
		t.Error("an app is copied although no block allows that")
	}
	def := testCopy(object{"id": "/web", "cmd": "serve", "instances": 3.0,
		"labels":          object{"HAPROXY_GROUP": "external"},
		"portDefinitions": []any{object{"port": 10001.0, "labels": object{"VIP_0": "web:80"}}}}, "a1")
	const want = `{"cmd":"serve","constraints":[["hostname","CLUSTER","a1"]],"id":"/web-clusterform-test",` +
		`"instances":1,"portDefinitions":[{"port":0}]}`
	if got := strings.TrimSpace(string(definition.Encoded(def))); got != want {
		t.Errorf("the copy is %s", got)
	}
	const failed = `"lastTaskFailure":{"state":"TASK_FAILED","version":`
	for fields, want := range map[string][2]bool{ // waits, failed
		`"tasksRunning":1`: {true, false},
		`"tasksRunning":1,"tasksHealthy":1,` + failed + `"1"}`: {},
		failed + `"2","message":"docker pull web"}`:            {},
		failed + `"2"}`: {false, true},
	} {
		now, err := parse([]byte(`{"id":"/web","version":"2","healthChecks":[{}],` + fields + `}`))
		var fails bool
		x := trial{Platform: Platform{Handle: handle("1.10.26"), seen: &Marathons{}},
			Trial: workload.Trial{Fail: func(string, string) { fails = true }}, waiting: map[string]time.Time{}}
		if waits := x.judge("/web", now, nil) != ""; err != nil || [2]bool{waits, fails} != want {
			t.Errorf("%s: it waits: %t, it fails: %t; %v", fields, waits, fails, err)
		}
	}
}

// statuses answers with the next one for an address; the last one repeats.
type statuses map[string][]int

func (s statuses) RoundTrip(q *http.Request) (*http.Response, error) {
	list := s[q.URL.Host]
	s[q.URL.Host] = list[min(1, len(list)-1):]
	return &http.Response{StatusCode: list[0], Body: http.NoBody}, nil
}

func TestTestInstanceAnswersLikeTheApp(t *testing.T) {
	for name, c := range map[string]struct {
		copy, serving []int
		fails         bool
	}{
		"both work":               {[]int{200}, []int{200}, false},
		"neither has the page":    {[]int{404}, []int{404}, false},
		"the app fails too":       {[]int{500}, []int{200, 200, 500}, false},
		"the copy warms up":       {[]int{503, 503, 200}, []int{200}, false},
		"only the copy fails":     {[]int{500}, []int{404}, true},
		"the copy lacks its page": {[]int{404}, []int{200}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := pair{"/web", reach.Server{Address: "a1:1", Site: "web"}, reach.Server{Address: "a2:1", Site: "web"}}
			if why := p.differs(t.Context(), statuses{"a1:1": c.copy, "a2:1": c.serving}); (why != "") != c.fails {
				t.Errorf("%s: %q", name, why)
			}
		})
	}
}
