package run

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// written is a workload whose tasks have logs, by their host and stream. The host "lost" doesn't answer.
type written struct {
	app.Workload
	logs map[string]string
}

func (w written) Logs(_ app.Ask, tasks []app.Instance, stream string,
	last int) (func() ([]app.LogChunk, error), error) {
	var chunks []app.LogChunk
	for _, t := range tasks {
		if t.Host == "lost" {
			return nil, errors.New("no answer")
		}
		if text := w.logs[t.Host+" "+stream]; text != "" {
			chunks = append(chunks, app.LogChunk{Task: t, Text: []byte(text[max(0, len(text)-last):])})
		}
	}
	return func() (unread []app.LogChunk, _ error) {
		unread, chunks = chunks, nil
		return unread, nil
	}, nil
}

// readOnce returns the texts of the lines, and the details of the diagnostics.
func readOnce(t *testing.T, w written, r LogRequest, hosts ...string) (lines, details string) {
	logs := &taskLogs{w: w, request: r, window: &logWindow{since: r.Since, lines: r.Lines},
		host: func(name string) string { return name }, selects: func(string) bool { return true }}
	ds := logs.add(providers.Map(hosts, func(host string) app.Instance { return app.Instance{ID: host, Host: host} }))
	read, more := logs.next(t.Context(), true)
	ds = slices.Concat(ds, more, logs.window.warnings())
	return strings.Join(providers.Map(merged(read), func(l view.LogLine) string { return l.Text }), "|"),
		strings.Join(providers.Map(ds, func(d diag.Diagnostic) string { return d.Detail }), "|")
}

func TestLogsOfTasks(t *testing.T) {
	const one, two, three = "2026-03-01 09:00:01 one", "2026-03-01T10:00:02+01:00 two", "2026-03-01 09:00:03,5 three"
	timed := map[string]string{"a1 stdout": one + "\n  at Main\n" + three + "\n", "a2 stderr": two}
	since := time.Date(2026, 3, 1, 9, 0, 2, 0, time.UTC)
	options := func(stream string, bytes int) app.LogOptions { return app.LogOptions{Stream: stream, Bytes: bytes} }
	for _, c := range []struct {
		name          string
		logs          map[string]string
		request       LogRequest
		hosts         string
		lines, detail string
	}{
		{"merged by time", timed, LogRequest{LogOptions: options("", 999)}, "a1 a2",
			one + "|  at Main|" + two + "|" + three, ""},
		{"since", timed, LogRequest{LogOptions: options("", 999), Since: since}, "a1 a2", two + "|" + three, ""},
		{"since, shortened", timed, LogRequest{LogOptions: options("", 999), Since: since.Add(-time.Hour), Lines: 1},
			"a1",
			three, "Earlier lines of a1 on a1 are left out"},
		{"since, without times", map[string]string{"a1 stdout": "x\n"},
			LogRequest{LogOptions: options("", 999), Since: since}, "a1", "x", "-since doesn't apply to a1 on a1"},
		{"no part of a line", map[string]string{"a1 stdout": "key=secret\nok\n"},
			LogRequest{LogOptions: options(app.Stdout, 7)}, "a1", "ok", ""},
		{"a line that just fits", map[string]string{"a1 stdout": "key=secret\nok\n"},
			LogRequest{LogOptions: options(app.Stdout, 3)}, "a1", "ok", ""},
		{"a lost host", timed, LogRequest{LogOptions: options("", 999)}, "a2 lost", two, "No answer"},
		{"only stderr has lines", timed, LogRequest{LogOptions: options(app.Stdout, 99)}, "a2", "", "Add -stderr"},
		{"only stdout has lines", timed, LogRequest{LogOptions: options(app.Stderr, 99)}, "a1", "",
			"Leave out -stderr"},
		{"no lines", nil, LogRequest{LogOptions: options(app.Stdout, 99)}, "a1", "", ""},
	} {
		lines, details := readOnce(t, written{logs: c.logs}, c.request, strings.Fields(c.hosts)...)
		if lines != c.lines || !strings.Contains(details, c.detail) || c.detail == "" && details != "" {
			t.Errorf("%s: got %q, with %q", c.name, lines, details)
		}
	}
}

func TestTimesInLines(t *testing.T) {
	now := time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	for line, want := range map[string]string{
		`{"level":"info","ts":"2027-01-05T10:00:00.25Z"}`:                       "2027-01-05T10:00:00.25Z",
		"[2027-01-05 10:00:00,148] INFO  started":                               "2027-01-05T10:00:00.148Z",
		"2027-01-05T11:00:00+0100 m1 docker[1]: up":                             "2027-01-05T10:00:00Z",
		"2027/01/05 10:00:00 [error] 7#7: open() failed":                        "2027-01-05T10:00:00Z",
		"I20270105 10:00:00.551431  3369 replica.cpp:695] learned":              "2027-01-05T10:00:00.551431Z",
		"W1231 23:59:00.000001  3369 slave.cpp:1] last year":                    "2026-12-31T23:59:00.000001Z",
		`10.0.0.1 - - [05/Jan/2027:05:00:00 -0500] "GET / HTTP/1.1" 200`:        "2027-01-05T10:00:00Z",
		`10.0.0.1 - - [05/Jan/2027 10:00:00] "GET / HTTP/1.1" 200 -`:            "2027-01-05T10:00:00Z",
		"1:M 05 Jan 2027 10:00:00.613 * Ready to accept connections":            "2027-01-05T10:00:00.613Z",
		"Jan  5 10:00:00 m1 mesos-master[1]: elected":                           "2027-01-05T10:00:00Z",
		"order 2027-13-45 99:00:00":                                             "0001-01-01T00:00:00Z",
		strings.Repeat("x", stampsWithin) + " due at 2027-01-05 10:00:00 today": "0001-01-01T00:00:00Z",
	} {
		if got := timeIn(line, now).UTC().Format(time.RFC3339Nano); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
