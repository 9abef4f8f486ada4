package run

import (
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan/lazy"
)

// stamps are the times that programs write into their logs. The pattern's groups, joined by spaces, have the layout.
// A time without a zone counts as UTC.
var stamps = []struct {
	pattern *lazy.Regexp
	layout  string
}{
	// ISO 8601, as logback, log4j and most JSON logs have it
	{lazy.Compile(`(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:[.,]\d+)?) ?([+-]\d{4})\b`), "2006-01-02 15:04:05 -0700"},
	{lazy.Compile(`(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:[.,]\d+)?) ?([+-]\d\d:\d\d)`), "2006-01-02 15:04:05 -07:00"},
	{lazy.Compile(`(\d{4})[-/](\d\d)[-/](\d\d)[T ](\d\d:\d\d:\d\d(?:[.,]\d+)?)`), "2006 01 02 15:04:05"},
	// glog, with and without the year
	{lazy.Compile(`^[IWEF](\d{8}) (\d\d:\d\d:\d\d\.\d+)`), "20060102 15:04:05"},
	{lazy.Compile(`^[IWEF](\d{4}) (\d\d:\d\d:\d\d\.\d+)`), "0102 15:04:05"},
	// the Common Log Format, and that of Python's http.server
	{lazy.Compile(`\[(\d\d/\w{3}/\d{4}):(\d\d:\d\d:\d\d) ([+-]\d{4})\]`), "02/Jan/2006 15:04:05 -0700"},
	{lazy.Compile(`\[(\d\d/\w{3}/\d{4})[: ](\d\d:\d\d:\d\d(?:\.\d+)?)\]`), "02/Jan/2006 15:04:05"},
	// Redis, and syslog (RFC 3164)
	{lazy.Compile(`\b(\d\d \w{3} \d{4}) (\d\d:\d\d:\d\d(?:\.\d+)?)`), "02 Jan 2006 15:04:05"},
	{lazy.Compile(`^(\w{3}) +(\d\d?) (\d\d:\d\d:\d\d)`), "Jan 2 15:04:05"},
}

// stampsWithin is how far into a line its time may end. A later one is rather a part of its message.
const stampsWithin = 100

// timeIn returns the time of a line, zero if it has none. One without a year is in the year up to now.
func timeIn(line string, now time.Time) time.Time {
	for _, s := range stamps {
		m := s.pattern.FindStringSubmatch(line[:min(len(line), stampsWithin)])
		if m == nil {
			continue
		}
		t, err := time.Parse(s.layout, strings.Join(m[1:], " "))
		if err != nil {
			continue
		}
		if t.Year() > 0 {
			return t
		}
		if t = t.AddDate(now.Year(), 0, 0); t.After(now.AddDate(0, 0, 1)) {
			t = t.AddDate(-1, 0, 0)
		}
		return t
	}
	return time.Time{}
}

// logFile turns the text of one log into lines. A line without a time has that of the line before it.
type logFile struct {
	view.LogLine        // the last one
	begun        string // a line without its end
	// cut says that reading began within a line. That line is dropped: a part of a secret wouldn't be recognised.
	cut bool
}

func (f *logFile) lines(text string) (list []view.LogLine) {
	whole := strings.Split(f.begun+text, "\n")
	whole, f.begun = whole[:len(whole)-1], whole[len(whole)-1]
	if f.cut && len(whole) > 0 {
		whole, f.cut = whole[1:], false
	}
	now := time.Now()
	for _, f.Text = range whole {
		if t := timeIn(f.Text, now); !t.IsZero() {
			f.Time = t
		}
		list = append(list, f.LogLine)
	}
	return list
}

// rest returns a last line that has no end.
func (f *logFile) rest() []view.LogLine {
	if f.begun == "" {
		return nil
	}
	return f.lines("\n")
}

// logWindow selects the lines of the first reading, and says what it couldn't do as asked.
type logWindow struct {
	since time.Time // may be zero
	lines int       // 0 for all
	// short and untimed name the logs that begin after since, and those without times.
	short, untimed []string
}

// of returns the selected lines of one log. cut says that the log has earlier ones.
func (w *logWindow) of(lines []view.LogLine, cut bool) []view.LogLine {
	if len(lines) == 0 {
		return nil
	}
	name := lines[0].Origin() + " on " + lines[0].Host
	if first := slices.IndexFunc(lines, w.covers); !w.since.IsZero() && lines[len(lines)-1].Time.IsZero() {
		w.untimed = append(w.untimed, name)
	} else if first < 0 {
		return nil
	} else if first > 0 {
		lines, cut = lines[first:], false
	}
	if w.lines > 0 && len(lines) > w.lines {
		lines, cut = lines[len(lines)-w.lines:], true
	}
	if cut && !w.since.IsZero() {
		w.short = append(w.short, name)
	}
	return lines
}

func (w *logWindow) covers(l view.LogLine) bool { return !l.Time.Before(w.since) }

// merged sorts lines by their times, and keeps the order of each log.
func merged(logs [][]view.LogLine) []view.LogLine {
	type timed struct {
		at time.Time
		view.LogLine
	}
	var all []timed
	for _, log := range logs {
		var latest time.Time
		for _, line := range log {
			if line.Time.After(latest) {
				latest = line.Time
			}
			all = append(all, timed{latest, line})
		}
	}
	slices.SortStableFunc(all, func(a, b timed) int { return a.at.Compare(b.at) })
	lines := make([]view.LogLine, len(all))
	for i, x := range all {
		lines[i] = x.LogLine
	}
	return lines
}
