// Package debuglog records the connections, commands and requests of a run, with their times. The log travels in the
// context. Callers give it names, never bodies, headers, input or output. It imports nothing of the project.
package debuglog

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"
)

type key struct{}

type log struct {
	*slog.Logger
	spans atomic.Int64
}

// Into returns a context whose work is logged to w, one line for each event. redact gets every text.
func Into(ctx context.Context, w io.Writer, redact func(string) string) context.Context {
	replace := func(_ []string, a slog.Attr) slog.Attr {
		switch {
		case a.Key == slog.LevelKey:
			return slog.Attr{}
		case a.Key == slog.TimeKey:
			return slog.Time(a.Key, a.Value.Time().UTC())
		case a.Value.Kind() == slog.KindString, a.Value.Kind() == slog.KindAny:
			return slog.String(a.Key, redact(a.Value.String()))
		}
		return a
	}
	handler := slog.NewTextHandler(w, &slog.HandlerOptions{ReplaceAttr: replace})
	return context.WithValue(ctx, key{}, &log{Logger: slog.New(handler)})
}

// Enabled reports whether a context has a log.
func Enabled(ctx context.Context) bool { return ctx.Value(key{}) != nil }

// End logs the end of what Begin has logged. err may be nil.
type End func(err error, attrs ...any)

// Begin logs the start of some work, so that a log also shows what hangs. attrs are as in package slog.
func Begin(ctx context.Context, what string, attrs ...any) End {
	l, enabled := ctx.Value(key{}).(*log)
	if !enabled {
		return func(error, ...any) {}
	}
	span, began := l.With("id", l.spans.Add(1)).With(attrs...), time.Now()
	span.Info(what)
	return func(err error, attrs ...any) {
		if attrs = append(attrs, "took", time.Since(began).Round(10*time.Microsecond)); err != nil {
			attrs = append(attrs, "error", err)
		}
		span.Info(what+" ended", attrs...)
	}
}

// RoundTrip sends a request, and logs it without the credentials and the query of its URL.
func RoundTrip(t http.RoundTripper, req *http.Request, attrs ...any) (*http.Response, error) {
	u := req.URL
	attrs = append(attrs, "method", req.Method, "url", u.Scheme+"://"+u.Host+u.Path)
	end := Begin(req.Context(), "request", attrs...)
	res, err := t.RoundTrip(req)
	if err != nil {
		end(err)
	} else {
		end(nil, "status", res.StatusCode)
	}
	return res, err
}
