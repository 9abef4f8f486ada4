package ssh

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Calls that write items of a list are made as one, in the order of their dependencies. A call
// that doesn't get done fails without the others, and a refused one doesn't keep the others
// from succeeding.
func TestCallsTogether(t *testing.T) {
	t.Parallel()
	h := open(t, lanes(t, startSSHD(t, "").target(), Options{}))
	for name, c := range map[string]struct {
		want   map[string]string // by item; d comes after a
		failed string
		sent   []string
	}{
		"all well": {map[string]string{"a": "1", "b": "1", "c": "1", "d": "1"}, "",
			[]string{"a=1 b=1 c=1", "d=1"}},
		"two never get done": {map[string]string{"a": "1", "b": "stuck", "c": "stuck", "d": "1"}, "b c",
			[]string{"a=1 b=stuck c=stuck", "release", "d=1"}},
		"the first is refused": {map[string]string{"a": "bad", "b": "1", "c": "1", "d": "1"}, "a",
			[]string{"a=bad b=1 c=1", "a=bad", "b=1", "c=1"}},
		"the last is refused": {map[string]string{"a": "1", "b": "1", "c": "bad", "d": "1"}, "c",
			[]string{"a=1 b=1 c=bad", "a=1", "b=1", "c=bad", "d=1"}},
	} {
		t.Run(name, func(t *testing.T) {
			var mu sync.Mutex
			var sent []string
			have := map[string]string{}
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				if r.Method == http.MethodGet {
					_ = json.NewEncoder(w).Encode(have)
					return
				}
				var list []struct{ ID, V string }
				body, _ := io.ReadAll(r.Body)
				if json.Unmarshal(body, &list) != nil {
					sent = append(sent, string(body))
					return
				}
				var items []string
				for _, i := range list {
					items = append(items, i.ID+"="+i.V)
				}
				if sent = append(sent, strings.Join(items, " ")); strings.Contains(sent[len(sent)-1], "bad") {
					w.WriteHeader(http.StatusUnprocessableEntity)
					return
				}
				for _, i := range list {
					have[i.ID] = i.V
				}
			}))
			t.Cleanup(s.Close)
			api := steps.API{Servers: []steps.Server{{URL: s.URL}}}
			read := steps.Ask{API: api, Path: "/items"}
			put := func(id, v string) steps.Ask {
				return steps.Ask{API: api, Method: http.MethodPut, Path: "/items", Body: fmt.Sprintf(`[{"id":%q,"v":%q}]`, id, v)}
			}
			b := plan.Batch{}
			for _, id := range []string{"a", "b", "c", "d"} {
				value := func(f plan.Facts) string {
					var now map[string]string
					a, _ := read.In(f)
					_ = json.Unmarshal(a.Body, &now)
					return now[id]
				}
				write := func(v string) steps.Next {
					done := func(f plan.Facts) (bool, string) {
						return value(f) == v && v != "stuck", "it has " + value(f)
					}
					return steps.Ensure(done, put(id, v).Always)
				}
				call := steps.Call{What: "write " + id, Watch: []plan.Query{read}, Timeout: time.Second,
					Merge: steps.Merge{Key: "items", Limit: 4}}
				call.Next = func(f plan.Facts, t steps.Turn) steps.Move {
					if t.Expired {
						return steps.Move{Try: &steps.Ask{API: api, Method: http.MethodDelete, Path: "/items",
							Body: "release"}}
					}
					return write(c.want[id])(f, t)
				}
				b.Steps = append(b.Steps, plan.Step{Key: id, Ops: []plan.Operation{call}})
			}
			b.Steps[3].After = []int{0}
			out, err := h.Run(testContext(t), b, func(plan.Progress) {})
			if err != nil {
				t.Fatal(err)
			}
			var failed []string
			for i, o := range out {
				if o.Err != nil {
					failed = append(failed, b.Steps[i].Key)
				}
			}
			if got := strings.Join(failed, " "); got != c.failed {
				t.Errorf("failed: %q, want %q", got, c.failed)
			}
			if !slices.Equal(sent, c.sent) {
				t.Errorf("sent %q, want %q", sent, c.sent)
			}
			if c.want["a"] == "bad" && !out[3].Skipped {
				t.Errorf("%+v comes after one that has failed", out[3])
			}
		})
	}
}

// Calls without a request are waited for together. What continues them is sent as one request:
// here, nothing else helps.
func TestCallsWithoutRequest(t *testing.T) {
	t.Parallel()
	var done atomic.Bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if string(body) == `["a","b","c"]` {
			done.Store(true)
		}
		fmt.Fprint(w, done.Load())
	}))
	t.Cleanup(s.Close)
	api := steps.API{Servers: []steps.Server{{URL: s.URL}}}
	read := steps.Ask{API: api, Path: "/items"}
	b := plan.Batch{}
	for _, id := range []string{"a", "b", "c"} {
		call := steps.Call{What: "finish " + id, Watch: []plan.Query{read}, Timeout: 10 * time.Second,
			Merge: steps.Merge{Key: "items", Limit: 4}}
		call.Next = func(f plan.Facts, _ steps.Turn) steps.Move {
			a, _ := read.In(f)
			put := steps.Ask{API: api, Method: http.MethodPut, Path: "/items", Body: fmt.Sprintf("[%q]", id)}
			return steps.Move{Done: string(a.Body) == "true", Try: &put}
		}
		b.Steps = append(b.Steps, plan.Step{Key: id, Ops: []plan.Operation{call}})
	}
	out, err := open(t, lanes(t, startSSHD(t, "").target(), Options{})).Run(testContext(t), b, func(plan.Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	for i, o := range out {
		if o.Err != nil {
			t.Errorf("%s: %v", b.Steps[i].Key, o.Err)
		}
	}
}
