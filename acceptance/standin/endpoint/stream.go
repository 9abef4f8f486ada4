package endpoint

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// Outbox holds what waits for the reader of a stream, without limit, so that a slow reader holds
// up nobody. The zero value is empty.
type Outbox struct {
	mu     sync.Mutex
	queue  []byte
	closed bool
	wake   chan struct{} // of the newest reader
}

func (o *Outbox) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case o.wake <- struct{}{}:
	default: // nobody reads, or a wake-up is already pending
	}
	f()
}

// Send queues data.
func (o *Outbox) Send(data []byte) { o.change(func() { o.queue = append(o.queue, data...) }) }

// Line queues a value as a line of JSON.
func (o *Outbox) Line(v any) { o.Send(append(Encode(v), '\n')) }

// Clear drops what is queued.
func (o *Outbox) Clear() { o.change(func() { o.queue = nil }) }

// Close ends the stream after what is queued.
func (o *Outbox) Close() { o.change(func() { o.closed = true }) }

// Serve writes the stream until either side ends it, or until another reader takes over.
func (o *Outbox) Serve(w http.ResponseWriter, r *http.Request) {
	wake, flush := make(chan struct{}, 1), http.NewResponseController(w)
	o.change(func() { o.wake = wake })
	for {
		o.mu.Lock()
		if o.wake != wake {
			o.mu.Unlock()
			return
		}
		data, closed := o.queue, o.closed
		o.queue = nil
		o.mu.Unlock()
		_ = flush.SetWriteDeadline(time.Now().Add(10 * time.Second)) // a stuck reader counts as gone
		if _, err := w.Write(data); err != nil || flush.Flush() != nil || closed {
			return
		}
		select {
		case <-wake:
		case <-r.Context().Done():
			return
		}
	}
}

// Sleep waits, and reports whether ctx still goes on.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Ask sends a request to another double, and reads its answer into out unless that is nil.
func Ask(ctx context.Context, c *http.Client, method, url string, in, out any) error {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(Encode(in)))
	if err != nil {
		return err
	}
	resp, err := c.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	if out == nil {
		return nil
	}
	return json.NewDecoder(resp.Body).Decode(out)
}

// Decode reads the request of another double, or answers 400 and returns false.
func Decode(w http.ResponseWriter, r *http.Request, into any) bool {
	err := json.NewDecoder(r.Body).Decode(into)
	if err != nil {
		Text(w, http.StatusBadRequest, "%s", err)
	}
	return err == nil
}
