package marathon

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// listener is one reader of the event stream. A slow reader misses events.
type listener struct {
	only   []string // event types; none means all
	events chan string
}

// emit tells all listeners of an event.
func (m *Marathon) emit(kind string, body info.Object) {
	if len(m.listeners) == 0 {
		return
	}
	body = append(body, info.Field{Name: "eventType", Value: kind}, info.Field{Name: "timestamp", Value: stamp(time.Now())})
	text := fmt.Sprintf("event: %s\r\ndata: %s\r\n\r\n", kind, endpoint.Encode(body))
	for _, l := range m.listeners {
		if len(l.only) == 0 || slices.Contains(l.only, kind) {
			select {
			case l.events <- text:
			default:
			}
		}
	}
}

// stream is /v2/events.
func (m *Marathon) stream(w http.ResponseWriter, r *http.Request) {
	l := &listener{only: r.URL.Query()["event_type"], events: make(chan string, m.flags.number("event_stream_max_outstanding_messages"))}
	w.Header().Set("Content-Type", "text/event-stream;charset=utf-8")
	w.Header().Set("Connection", "close")
	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	m.mu.Lock()
	m.listeners = append(m.listeners, l)
	m.emit("event_stream_attached", info.Object{{Name: "remoteAddress", Value: client}})
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.listeners = slices.DeleteFunc(m.listeners, func(o *listener) bool { return o == l })
	}()
	flush := http.NewResponseController(w)
	beat := time.NewTicker(10 * time.Second)
	defer beat.Stop()
	for {
		if flush.Flush() != nil {
			return
		}
		text := "\r\n"
		select {
		case text = <-l.events:
		case <-beat.C:
		case <-r.Context().Done():
			return
		}
		if _, err := w.Write([]byte(text)); err != nil {
			return
		}
	}
}
