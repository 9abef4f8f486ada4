package kube

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// hitch is how a server fails the first request with a method.
type hitch struct {
	method  string
	status  int // 0 breaks the connection
	message string
	stored  bool // the request takes effect anyway
}

// server returns a handler that keeps one object.
func (h hitch) server() http.HandlerFunc {
	var mu sync.Mutex
	var object []byte
	failed := false
	return func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		fails := !failed && r.Method == h.method
		failed = failed || fails
		if r.Method == http.MethodPost && (!fails || h.stored) {
			object, _ = io.ReadAll(r.Body) // the test notices a loss
		}
		switch {
		case fails && h.status == 0:
			panic(http.ErrAbortHandler)
		case fails:
			http.Error(w, Object{"message": h.message}.JSON(), h.status)
		case object == nil:
			http.NotFound(w, r)
		default:
			fmt.Fprint(w, string(object))
		}
	}
}

const etcdTimeout = "etcdserver: request timed out"

func TestLockIsTakenAfterAnOutage(t *testing.T) {
	for _, c := range []struct {
		name  string
		hitch hitch
		taken bool
	}{
		{"the read times out", hitch{http.MethodGet, 500, etcdTimeout, false}, true},
		{"the write times out", hitch{http.MethodPost, 500, etcdTimeout, false}, true},
		{"the write times out and is stored", hitch{http.MethodPost, 500, etcdTimeout, true}, true},
		{"the answer is lost", hitch{http.MethodPost, 0, "", true}, true},
		{"the server restarts", hitch{http.MethodPost, 503, "shutting down", false}, true},
		{"the write is forbidden", hitch{http.MethodPost, 403, "forbidden", false}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := servedLane(t, "k", c.hitch.server())
			err := l.Lock(t.Context(), plan.Holder{Run: "a"}, nil)
			if taken := l.lease != nil; taken != c.taken || (err == nil) != c.taken {
				t.Errorf("taken is %v, want %v; error: %v", taken, c.taken, err)
			}
		})
	}
}

func TestTwoBlocksCannotShareALock(t *testing.T) {
	server, holder := hitch{}.server(), plan.Holder{Run: "a"}
	if err := servedLane(t, "first", server).Lock(t.Context(), holder, nil); err != nil {
		t.Fatal(err)
	}
	err := servedLane(t, "second", server).Lock(t.Context(), holder, nil)
	if err == nil || !strings.Contains(err.Error(), "another block") {
		t.Errorf("the second block got %v", err)
	}
}

func TestTimeoutIsNoRefusal(t *testing.T) {
	for h, lost := range map[hitch]bool{
		{http.MethodPost, 500, etcdTimeout, false}:              true,
		{http.MethodPost, 504, "Timeout", false}:                true,
		{http.MethodPost, 500, "failed calling webhook", false}: false,
	} {
		f, err := servedLane(t, "k", h.server()).Send(t.Context(), steps.Ask{Method: h.method, Path: "/a"})
		if err != nil || (f.Error == h.message) != lost {
			t.Errorf("%s: got the status %d and the errors %q, %v", h.message, f.Status, f.Error, err)
		}
	}
}
