package apply_test

import (
	"testing"
	"testing/synctest"
	"time"

	. "github.com/clusterform/clusterform/plan/plantest"

	. "github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
)

// A run waits while a host finishes the work of a killed run, and says so; ^C ends the wait. It
// doesn't wait for a live run unless asked to.
func TestWaitForWhatIsFinished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWorld("a")
		a := w.Lanes["a"]
		d := Declare(NewThing("a", "x", "1"))
		walk := func(stop chan struct{}) (diag.List, []string) {
			var told []string
			_, ds := apply.Walk(t.Context(), MustMake(t, d, w, Options{}), w,
				apply.Options{Holder: Holder{Who: "me"}, Stop: stop, Events: func(e Event) {
					if e.Type == Waiting {
						told = append(told, e.Op)
					}
				}})
			return ds, told
		}
		a.Held, a.Finishes = &Holder{Who: "other", Run: "r0"}, "run it"
		stop := make(chan struct{})
		time.AfterFunc(time.Minute, func() { close(stop) })
		if ds, _ := walk(stop); len(ds) != 1 || ds[0].Kind != diag.Interrupted {
			t.Errorf("stopped: %v", ds)
		}
		time.AfterFunc(time.Hour, func() { a.Mutex.Lock(); defer a.Mutex.Unlock(); a.Held = nil })
		ds, told := walk(nil)
		if ds.HasErrors() || a.Values["x"] != "1" {
			t.Errorf("after the host was done: %v, %v", ds, a.Values)
		}
		if len(told) != 2 || told[0] != "the host to finish what a killed run started (run it)" || told[1] != "" {
			t.Errorf("told %q", told)
		}
		a.Held, a.Values["x"] = &Holder{Who: "other", Run: "r0"}, "2"
		time.AfterFunc(time.Minute, func() {
			a.Mutex.Lock()
			defer a.Mutex.Unlock()
			a.Held, a.Finishes = &Holder{}, ""
		})
		time.AfterFunc(time.Minute+time.Second, func() { a.Mutex.Lock(); defer a.Mutex.Unlock(); a.Held = nil })
		if ds, _ := walk(nil); ds.HasErrors() {
			t.Errorf("while the shell of the killed run ends: %v", ds)
		}
		a.Held, a.Finishes, a.Values["x"] = &Holder{Who: "other", Run: "r0"}, "", "2"
		if ds, _ := walk(nil); len(ds) != 1 || ds[0].Kind != diag.LockHeld {
			t.Errorf("a run that lives: %v", ds)
		}
	})
}
