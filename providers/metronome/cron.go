package metronome

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // workstations and pipelines may have none

	"github.com/hashicorp/cronexpr"

	"github.com/clusterform/clusterform/plan/lazy"
)

// cron is when a schedule runs, as Metronome understands it (CronSpec.scala, cron-utils 9.0.0):
// unlike in a crontab, the day of month and the day of week must both match.
type cron struct {
	normal         string // equal for schedules with the same meaning
	days, weekdays *cronexpr.Expression
	ends           bool // it names years
}

var (
	cronNames = map[string]int{"SUN": 0, "MON": 1, "TUE": 2, "WED": 3, "THU": 4, "FRI": 5, "SAT": 6,
		"JAN": 1, "FEB": 2, "MAR": 3, "APR": 4, "MAY": 5, "JUN": 6, "JUL": 7, "AUG": 8, "SEP": 9, "OCT": 10, "NOV": 11, "DEC": 12}
	cronName  = lazy.Compile(`\b[A-Z]{3}\b`)
	cronZeros = lazy.Compile(`\b0+(\d)`)
	cronEvery = lazy.Compile(`\*/1\b`) // answers have * instead
	// cronSunday matches 7 where 0 means the same: not as a step, and not at the end of 0-7.
	cronSunday = lazy.Compile(`(^|,|[1-6]-)7`)
	// cronEntry is an entry of any field; those for days have more.
	cronEntry    = lazy.Compile(`^(\*(/\d+)?|\d+(-\d+)?(/\d+)?)$`)
	cronMonthDay = lazy.Compile(`^\d+W$`)
	cronWeekday  = lazy.Compile(`^(\*(/\d+)?|[0-7]|([0-7])-([0-7])(/[1-7])?|[0-7]#[1-5])$`)
)

const (
	monthDay = 2
	month    = 3
	weekday  = 4
	year     = 5
)

var cronFields = []string{"minute", "hour", "day of month", "month", "day of week", "year"}

func parseCron(text string) (c cron, err error) {
	f := strings.Fields(strings.ToUpper(text))
	if len(f) != 5 && len(f) != 6 {
		return c, fmt.Errorf("must have five fields (minute, hour, day of month, month, day of week), such as \"0 2 * * *\"; this has %d", len(f))
	}
	for _, i := range []int{month, weekday} {
		f[i] = cronName.ReplaceAllStringFunc(f[i], func(name string) string {
			if n, ok := cronNames[name]; ok {
				return strconv.Itoa(n)
			}
			return name
		})
	}
	library := slices.Clone(f)
	for i := range f {
		f[i] = cronEvery.ReplaceAllString(cronZeros.ReplaceAllString(f[i], "$1"), "*")
		var entries []string
		for entry := range strings.SplitSeq(f[i], ",") {
			known := cronEntry.MatchString(entry)
			switch {
			case i == monthDay && (f[i] == "L" || cronMonthDay.MatchString(entry)):
				known = true
			case i == weekday:
				known = cronWeekday.MatchString(entry)
				entries = append(entries, weekdays(entry)...)
			}
			if !known || i != weekday && backwards(entry) {
				return c, fmt.Errorf("has the invalid %s %q", cronFields[i], entry)
			}
		}
		if library[i] = f[i]; i == weekday {
			library[i] = strings.Join(entries, ",")
		}
	}
	if c.days, err = cronexpr.Parse(with(library, weekday)); err == nil {
		c.weekdays, err = cronexpr.Parse(with(library, monthDay))
	}
	if err != nil {
		return c, fmt.Errorf("is invalid: %w", err)
	}
	if err := nearestWeekdays(f[monthDay], f[month]); err != nil {
		return c, err
	}
	c.ends = len(f) > year && f[year] != "*"
	f[weekday] = cronSunday.ReplaceAllString(strings.ReplaceAll(f[weekday], "7-7", "0-0"), "${1}0")
	if c.normal = strings.Join(f, " "); len(c.next(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), 1)) == 0 {
		return c, errors.New("names a day that doesn't exist in these months")
	}
	return c, nil
}

// breaksList is what a schedule without a next run does: Metronome stores it, and then fails to
// compute nextRunAt for every answer that has it (CronSpec.scala).
const breaksList = "Metronome would then fail to list any of its jobs"

// nearestWeekdays refuses an entry such as 31W if one of the months lacks that day: cron-utils
// throws an exception there instead of skipping the month.
func nearestWeekdays(days, months string) error {
	firsts, err := cronexpr.Parse("0 0 1 " + months + " *")
	if err != nil {
		return fmt.Errorf("is invalid: %w", err)
	}
	for entry := range strings.SplitSeq(days, ",") {
		number, nearest := strings.CutSuffix(entry, "W")
		day, _ := strconv.Atoi(number)
		for _, first := range firsts.NextN(time.Date(2000, 12, 31, 0, 0, 0, 0, time.UTC), 12) {
			if nearest && day > first.AddDate(0, 1, -1).Day() {
				return fmt.Errorf("has %s, but %s can be shorter. %s. Use L for the last day, or name only months "+
					"that have this day", entry, first.Month(), breaksList)
			}
		}
	}
	return nil
}

// with returns the fields, one of them replaced by *.
func with(fields []string, open int) string {
	fields = slices.Clone(fields)
	fields[open] = "*"
	return strings.Join(fields, " ")
}

// backwards reports whether a range ends before it begins. Metronome accepts such a range, but
// uses only its first value.
func backwards(entry string) bool {
	from, to, isRange := strings.Cut(entry, "-")
	to, _, _ = strings.Cut(to, "/")
	a, _ := strconv.Atoi(from)
	b, _ := strconv.Atoi(to)
	return isRange && b < a
}

// weekdays returns the days of a range one by one; a range may go past Sunday. The library
// accepts 7 for Sunday only outside of ranges.
func weekdays(entry string) []string {
	m := cronWeekday.FindStringSubmatch(entry)
	if m == nil || m[3] == "" {
		return []string{entry}
	}
	from, _ := strconv.Atoi(m[3])
	to, _ := strconv.Atoi(m[4])
	step := 1
	if m[5] != "" {
		step, _ = strconv.Atoi(m[5][1:])
	}
	if to < from {
		to += 7
	}
	var out []string
	for d := from; d <= to; d += step {
		out = append(out, strconv.Itoa(d%7))
	}
	return out
}

// next are the first n runs after a time, in its time zone; fewer where there are no more.
func (c cron) next(t time.Time, n int) (out []time.Time) {
	for len(out) < n {
		day := c.days.Next(t)
		if day.IsZero() {
			break
		}
		both := c.weekdays.Next(day.Add(-time.Second))
		if both.IsZero() {
			break
		}
		if t = day; both.Equal(day) {
			out = append(out, day)
		} else {
			t = both.Add(-time.Second)
		}
	}
	return out
}
