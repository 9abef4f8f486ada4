package configtest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
)

// client asks the apps of a configuration all the time, as their users do.
type client struct {
	watches []*watch
	stop    func()
}

const (
	// askEvery is the pause between two requests to one target. Many targets share mostPerSecond.
	askEvery      = 100 * time.Millisecond
	mostPerSecond = 200
	// firstAnswer is how long the client waits for a target to answer before the run begins.
	firstAnswer = 15 * time.Second
)

// deployed returns the index of the run whose configuration serves when a run begins, -1 if none does.
func (f *file) deployed(before int) int {
	now, previous := -1, -1
	for i, r := range f.Runs[:before] {
		switch {
		case len(r.Expected) > 0, f.versions.lacks(r), f.isOther(r):
		case r.Command == "apply":
			now, previous = i, now
		case r.Command == "rollback":
			now = previous
		case r.Command == "destroy":
			now, previous = -1, -1
		}
	}
	return now
}

// isOther reports whether a run is about a configuration that this one refers to.
func (f *file) isOther(r *config.TestRun) bool {
	return r.From.Text != "" && f.site.refersTo(f.versions.dirs[r.From.Text])
}

// startClient returns when each target has answered, or has had its time.
func (f *file) startClient(ctx context.Context, i int) (*client, diag.List) {
	if f.deployed(i) < 0 && slices.ContainsFunc(f.Runs[:i], f.versions.lacks) {
		return &client{stop: func() {}}, nil
	}
	if f.deployed(i) < 0 {
		return nil, within(f.Runs[i], diag.Errorf(f.Runs[i].Range, "Nothing to ask", "The client asks the apps "+
			"that an earlier run has applied, and there is no such run. Add one before this."))
	}
	o, _ := f.forRun(f.deployed(i))
	o.View = func(res *eval.Result) view.Run { return view.Silent(run.SourcesOf(res)) }
	s, ds := run.Open(ctx, o)
	if s == nil {
		return nil, ds
	}
	targets := targetsOf(ctx, s, f.slower(requestTimeout))
	// At the usual rate, the requests alone would overload slow hosts.
	every := max(f.slower(askEvery), time.Duration(len(targets))*time.Second/mostPerSecond)
	ctx, cancel := context.WithCancel(ctx)
	var begun, ended sync.WaitGroup
	c := &client{}
	for _, t := range targets {
		w := &watch{target: t}
		c.watches = append(c.watches, w)
		begun.Add(1)
		ended.Go(func() {
			w.begin(ctx, every, f.slower(firstAnswer))
			begun.Done()
			for ; ctx.Err() == nil; pause(ctx, every) {
				w.askOnce(ctx)
			}
		})
	}
	c.stop = func() {
		cancel()
		ended.Wait()
		s.Close()
	}
	begun.Wait()
	return c, nil
}

// watch counts the requests to one target.
type watch struct {
	target
	// usual is the status of its answer before the run. silent says that there was none.
	usual  int
	silent bool

	mu       sync.Mutex
	seen     view.Traffic
	failures []time.Time
	lastGood time.Time
	failing  bool
}

// noTask reports whether a proxy answers in place of the app.
func noTask(status int) bool {
	return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
}

func (w *watch) begin(ctx context.Context, every, patience time.Duration) {
	for deadline := time.Now().Add(patience); ; pause(ctx, every) {
		status, err := w.ask(ctx)
		w.usual, w.silent, w.lastGood = status, err != nil || noTask(status), time.Now()
		if !w.silent || time.Now().After(deadline) || ctx.Err() != nil {
			return
		}
	}
}

// judge returns why an answer is worse than that before the run. Many apps have no page for the request.
func (w *watch) judge(status int) error {
	usual := status == w.usual || w.silent && status < http.StatusInternalServerError
	if status < http.StatusBadRequest || status == http.StatusTooManyRequests || usual && !noTask(status) {
		return nil
	}
	return fmt.Errorf("status %d", status)
}

func (w *watch) askOnce(ctx context.Context) {
	status, err := w.ask(ctx)
	if ctx.Err() != nil {
		return
	}
	if err == nil {
		err = w.judge(status)
	} else if err == io.EOF {
		err = errClosed
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.Requests++
	if err != nil || w.failing {
		w.seen.Gap = max(w.seen.Gap, time.Since(w.lastGood).Round(time.Millisecond).Seconds())
	}
	if w.failing = err != nil; w.failing {
		w.seen.Failed++
		w.failures = append(w.failures, time.Now())
		w.seen.Reason = err.Error()
	} else {
		w.lastGood = time.Now()
	}
}

// report compares the requests so far with the effects that the plans of a configuration have shown. It is never nil.
func (c *client) report(effects []planfile.Impact, planned *eval.Result, steps *stepTimes) []view.Traffic {
	out := []view.Traffic{}
	for _, w := range c.watches {
		w.mu.Lock()
		t, failures := w.seen, slices.Clone(w.failures)
		w.mu.Unlock()
		t.App, t.Via, t.Silent = string(w.app.Addr), w.via, w.silent
		if !w.silent && w.usual >= http.StatusBadRequest {
			t.Usual = w.usual
		}
		excused := w.silent
		for _, x := range w.effectsAmong(effects, planned) {
			if !slices.Contains(t.Announced, string(x.Kind)) {
				t.Announced = append(t.Announced, string(x.Kind))
			}
			excused = excused || failsRequests[x.Kind]
		}
		for _, needed := range neededApps(w.app, planned) {
			isDown := func(x planfile.Impact) bool { return x.Kind == planfile.Downtime }
			if slices.ContainsFunc(target{app: needed}.effectsAmong(effects, planned), isDown) {
				t.Announced = append(t.Announced, fmt.Sprint("downtime of ", needed.Addr))
				failures = slices.DeleteFunc(failures, func(at time.Time) bool { return steps.covers(needed.Addr, at) })
			}
		}
		if !excused {
			t.Unannounced = len(failures)
		}
		out = append(out, t)
	}
	return out
}
