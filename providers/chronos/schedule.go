package chronos

import (
	"errors"
	"fmt"
	"strconv"
	"time"
	_ "time/tzdata" // workstations and pipelines may have none

	"github.com/clusterform/clusterform/plan/lazy"
)

// schedule is R[n]/START/PERIOD. Chronos rewrites n and START with each run.
type schedule struct {
	repeats string    // "" for no end
	start   time.Time // zero for the moment at which the job was sent
	period  period
	zone    string // "" if the offset of START counts
}

// period has the parts of an ISO 8601 duration that differ in length.
type period struct {
	months, days int
	exact        time.Duration
}

var (
	scheduleText = lazy.Compile(`^R(\d*)/([^/]*)/(P.*)$`)
	periodText   = lazy.Compile(`^P(?:(\d{1,6})Y)?(?:(\d{1,6})M)?(?:(\d{1,6})W)?(?:(\d{1,6})D)?` +
		`(?:T(?:(\d{1,6})H)?(?:(\d{1,7})M)?(?:(\d{1,9})S)?)?$`)
	// Months and days may have one digit.
	startLayouts = []string{"2006-1-2T15:04:05Z07:00", "2006-1-2T15:04:05Z0700", "2006-1-2T15:04Z07:00",
		"2006-1-2T15:04:05", "2006-1-2T15:04", "2006-1-2"}
)

func parsePeriod(text string) (p period, ok bool) {
	m := periodText.FindStringSubmatch(text)
	if m == nil {
		return p, false
	}
	part := func(i int) int { n, _ := strconv.Atoi(m[i]); return n } // 0 if it is missing
	return period{months: 12*part(1) + part(2), days: 7*part(3) + part(4),
		exact: time.Duration(3600*part(5)+60*part(6)+part(7)) * time.Second}, true
}

// scheduleOf reads that of a job. Its errors, like those of cron, are reasons for people.
func scheduleOf(def object) (s schedule, err error) {
	unreadable := errors.New("it isn't of the form R/2020-03-01T02:30:00Z/P1D")
	m := scheduleText.FindStringSubmatch(text(def["schedule"]))
	if m == nil {
		return s, unreadable
	}
	s = schedule{repeats: m[1], zone: text(def["scheduleTimeZone"])}
	for _, layout := range startLayouts {
		if t, err := time.Parse(layout, m[2]); err == nil {
			s.start = t
		}
	}
	var ok bool
	if s.period, ok = parsePeriod(m[3]); !ok || s.start.IsZero() && m[2] != "" {
		return s, unreadable
	}
	if s.zone == "" || s.start.IsZero() {
		return s, nil
	}
	zone, err := time.LoadLocation(s.zone)
	if err != nil || s.zone == "Local" {
		return s, errors.New("scheduleTimeZone isn't an IANA time zone, so Chronos may use GMT")
	}
	t := s.start // the zone replaces the offset, and keeps the time of day
	s.start = time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone)
	return s, nil
}

const day, week = 24 * time.Hour, 7 * 24 * time.Hour

// cron returns the same times for cron, and their zone.
func (s schedule) cron() (line, zone string, _ error) {
	p, t := s.period, s.start.UTC()
	every := time.Duration(p.days)*day + p.exact
	// Days and months keep the local time when summer time begins; hours don't.
	if zone = "UTC"; s.zone != "" && p.months+p.days > 0 {
		t, zone = s.start, s.zone
	}
	switch {
	case s.repeats != "":
		return "", "", errors.New("it ends after a number of runs")
	case t.IsZero():
		return "", "", errors.New("without a start, its times depend on when it was sent; adopt reads them")
	case t.Second() != 0:
		return "", "", errors.New("its runs don't start at a full minute")
	case p.months > 0 && every == 0 && 12%p.months == 0:
		if t.Day() > 28 || s.start.Day() > 28 || t.Month() != s.start.Month() {
			return "", "", errors.New("not every month has its day")
		}
		months := stepped(int(t.Month())-1, p.months, 12, 1)
		return fmt.Sprintf("%d %d %d %s *", t.Minute(), t.Hour(), t.Day(), months), zone, nil
	case p.months > 0, every == 0, zone != "UTC" && p.exact > 0:
	case every%time.Minute == 0 && time.Hour%every == 0:
		return stepped(t.Minute(), int(every/time.Minute), 60, 0) + " * * * *", zone, nil
	case every%time.Hour == 0 && day%every == 0:
		return fmt.Sprintf("%d %s * * *", t.Minute(), stepped(t.Hour(), int(every/time.Hour), 24, 0)), zone, nil
	case every == week:
		return fmt.Sprintf("%d %d * * %d", t.Minute(), t.Hour(), t.Weekday()), zone, nil
	}
	return "", "", errors.New("its period isn't a week, and doesn't divide an hour, a day or a year evenly")
}

// stepped returns the field for every step-th of count values, one of which is at. The field counts from first.
func stepped(at, step, count, first int) string {
	switch step {
	case 1:
		return "*"
	case count:
		return strconv.Itoa(first + at)
	}
	return fmt.Sprintf("%d-%d/%d", first+at%step, first+count-1, step)
}

// phaseOf returns what stays the same of a schedule while Chronos rewrites it.
func phaseOf(def object) string {
	if s, err := scheduleOf(def); err == nil {
		if line, zone, err := s.cron(); err == nil {
			return line + " " + zone
		}
		return fmt.Sprint(s.period, s.repeats == "")
	}
	return text(def["schedule"])
}
