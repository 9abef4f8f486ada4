package view

import (
	"fmt"
	"slices"
	"time"
)

// An estimate comes from the hosts that have finished the same row in this run, or from the waits that the plan knows.
// One row says nothing about another, and neither does one change outside of groups about the next.

// noticeable is the least time that is worth an estimate. A host may also be this late without being stuck.
const noticeable = 5 * time.Second

// timeText says how long the apply has taken, and what is known about the rest.
func (o *liveOrder) timeText(now time.Time) string {
	text := seconds(now.Sub(o.began)) + " so far"
	rows := o.unfinished()
	if o.stopped || slices.ContainsFunc(rows, func(r *orderRow) bool { return r.failed > 0 }) {
		return text
	}
	var about, least time.Duration
	var longest *orderRow
	complete := true
	for _, r := range rows { // rows may overlap, so their times don't add up
		left, known := r.estimate(now)
		if complete = complete && known; left > about {
			about, longest = left, r
		}
		if !known {
			least = max(least, r.leastLeft(now))
		}
	}
	switch {
	case about >= noticeable && complete:
		return text + ", about " + rounded(about) + " left"
	case about >= noticeable && about >= least:
		return text + ", about " + rounded(about) + " left for row " + itoa(longest.N)
	case least >= noticeable:
		return text + ", at least " + seconds(least.Truncate(time.Second)) + " left"
	}
	return text
}

// leastLeft is what remains of the pauses and waits of a row, if all its time so far went into them.
func (r *orderRow) leastLeft(now time.Time) time.Duration {
	if r.began.IsZero() {
		return ofSeconds(r.Seconds)
	}
	return ofSeconds(r.Seconds) - now.Sub(r.began)
}

// estimate returns how long a row will still take if its hosts take as long as the finished ones. It doesn't know
// before the first has finished, nor while one takes far longer than any of them.
func (r *orderRow) estimate(now time.Time) (left time.Duration, known bool) {
	if r.AtOnce == 0 || r.done == 0 {
		return 0, false
	}
	var sum, slowest time.Duration
	var rest []*member
	for _, m := range r.members {
		if m.isDone() {
			sum, slowest = sum+m.worked, max(slowest, m.worked)
		} else {
			rest = append(rest, m)
		}
	}
	mean := sum / time.Duration(r.done)
	for batch := range slices.Chunk(rest, r.AtOnce) {
		var longest time.Duration
		for _, m := range batch {
			if m.busy(now) > 2*slowest+noticeable {
				return 0, false
			}
			longest = max(longest, mean-m.busy(now))
		}
		left += longest + r.pause
	}
	// Of the pause before the first of these batches, only what hasn't passed is left.
	left += max(0, r.pausedUntil.Sub(now)) - r.pause
	return max(left, r.leastLeft(now)), true
}

// rounded words an estimate no more exactly than it is.
func rounded(d time.Duration) string {
	if d = d.Round(noticeable); d < 90*time.Second {
		return fmt.Sprintf("%d s", int(d.Seconds()))
	}
	if d = d.Round(time.Minute); d < time.Hour {
		return fmt.Sprintf("%d min", int(d.Minutes()))
	}
	return seconds(d.Round(5 * time.Minute))
}
