package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

var errStopped = errors.New("stopped by a signal")

// timeoutError is the cause when -timeout ended the run.
type timeoutError struct{ after time.Duration }

func (e *timeoutError) Error() string { return "-timeout of " + e.after.String() + " was reached" }

// Signals turns signals into what a run understands. Outside of a walk
// the first signal cancels: nothing is being changed. During a walk the first
// one closes the channel that stops new work, and the second cancels.
type Signals struct {
	mu      sync.Mutex
	walking chan struct{} // nil outside of a walk and after the first signal
	cancel  context.CancelCauseFunc
	done    chan struct{}
	wait    sync.WaitGroup
}

// Listen takes signals until Close; the context ends by them.
func Listen(ctx context.Context, signals <-chan os.Signal, say func(string)) (context.Context, *Signals) {
	ctx, cancel := context.WithCancelCause(ctx)
	i := &Signals{cancel: cancel, done: make(chan struct{})}
	i.wait.Go(func() {
		for {
			select {
			case <-i.done:
				return
			case <-signals:
				if i.stopWalk() {
					continue
				}
				say("\nInterrupted.")
				cancel(errStopped)
			}
		}
	})
	return ctx, i
}

// stopWalk asks a walk to stop, and reports false when there is none or it was
// asked before.
func (i *Signals) stopWalk() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.walking == nil {
		return false
	}
	close(i.walking)
	i.walking = nil
	return true
}

// Walk begins a walk; the channel is closed when the user asks to stop. end
// must be called when the walk is over.
func (i *Signals) Walk() (stop <-chan struct{}, end func()) {
	i.mu.Lock()
	defer i.mu.Unlock()
	ch := make(chan struct{})
	i.walking = ch
	return ch, func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.walking = nil
	}
}

// Close also ends the context.
func (i *Signals) Close() {
	close(i.done)
	i.wait.Wait()
	i.cancel(nil)
}

// WithTimeout bounds the whole run; 0 does not.
func WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if d <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, d, &timeoutError{d})
}

// Ended adds the reason if a run was cut short, because the errors that follow from it don't name
// it. A run that -timeout ended doesn't count as interrupted: nobody asked to stop.
func Ended(ctx context.Context, ds diag.List) diag.List {
	interrupted := func(d diag.Diagnostic) bool { return d.Kind == diag.Interrupted }
	var te *timeoutError
	switch cause := context.Cause(ctx); {
	case errors.As(cause, &te):
		return append(slices.DeleteFunc(slices.Clone(ds), interrupted), diag.Diagnostic{Summary: "Out of time",
			Detail: fmt.Sprintf("The run stopped after -timeout=%s. Run the same command again to continue.", te.after)})
	case errors.Is(cause, errStopped) && !slices.ContainsFunc(ds, interrupted):
		return append(ds, diag.Diagnostic{Kind: diag.Interrupted, Summary: "Interrupted",
			Detail: "The run was interrupted. Run the same command again to continue."})
	}
	return ds
}
