package ssh

import (
	"context"
	"sync"

	"github.com/clusterform/clusterform/plan/debuglog"
	"github.com/clusterform/clusterform/steps"
)

// logged returns a Watch that also writes each item of a message to the debug log, and the function for its end.
func (h *lane) logged(ctx context.Context, doing string, m steps.Message, on *steps.Watch) (*steps.Watch, func(error)) {
	if !debuglog.Enabled(ctx) {
		return on, func(error) {}
	}
	endMessage := debuglog.Begin(ctx, "round trip", "host", h.name, "for", doing)
	var mu sync.Mutex
	endItem := func(error, ...any) {}
	var inner steps.Watch
	if on != nil {
		inner = *on
	}
	watch := steps.Watch{Line: inner.Line, Begin: func(item int) {
		mu.Lock()
		endItem(nil)
		endItem = debuglog.Begin(ctx, "command", "host", h.name, "name", m.Items[item].Name)
		mu.Unlock()
		if inner.Begin != nil {
			inner.Begin(item)
		}
	}}
	return &watch, func(err error) {
		mu.Lock()
		defer mu.Unlock()
		endItem(nil)
		endItem = func(error, ...any) {}
		endMessage(err)
	}
}
