package view

import (
	"fmt"
	"slices"
	"time"

	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

const (
	// liveTurns and liveHosts bound the live region while it shows an order; the rest is counted.
	liveTurns, liveHosts = 8, 4
	// stateWidth is the room for the state of a row, such as "999 of 1000 done"; leastName that for its names.
	stateWidth, leastName = 16, 6
)

// liveOrder follows an apply along the order of its plan. A row stays in the live region until it is done, and then
// becomes an ordinary line. estimate.go tells how long the rows will take.
type liveOrder struct {
	out     *Stream
	rows    []*orderRow
	members map[string]*member // by the key of each of their items
	began   time.Time          // zero until the first item starts
	stopped bool
}

// orderRow is a turn of the plan, or all changes outside of turns.
type orderRow struct {
	planfile.Turn
	members      []*member
	done, failed int       // members
	began, ended time.Time // zero until then
	// pause is what its group waits between batches, once it has done so.
	pause       time.Duration
	pausedUntil time.Time
}

// member is a host of a row. In a row without hosts, it is one change.
type member struct {
	row        *orderRow
	left, open int // items that haven't succeeded, and those of them that run
	failed     bool
	worked     time.Duration // before since
	since      time.Time     // some item has been running
}

func newLiveOrder(out *Stream, p *planfile.Outline) *liveOrder {
	o := &liveOrder{out: out, members: map[string]*member{}}
	for _, t := range p.Overview.Order {
		o.add(t, p.Items)
	}
	var rest planfile.Turn
	for n, it := range p.Items {
		if it.Action.IsChange() && o.members[plan.Key(it.Addr, it.Lane)] == nil {
			rest.Items, rest.Names = append(rest.Items, n), append(rest.Names, it.Addr.Block())
		}
	}
	if rest.Names = slices.Compact(slices.Sorted(slices.Values(rest.Names))); o.rows != nil {
		rest.Names = []string{"other changes"}
	}
	if rest.Items != nil {
		o.add(rest, p.Items)
	}
	return o
}

func (o *liveOrder) add(t planfile.Turn, items []planfile.OutlineItem) {
	r, byHost := &orderRow{Turn: t}, map[string]*member{}
	for _, n := range t.Items {
		it := items[n]
		m := byHost[it.Lane]
		if m == nil || len(t.Hosts) == 0 {
			m = &member{row: r}
			byHost[it.Lane], r.members = m, append(r.members, m)
		}
		m.left++
		o.members[plan.Key(it.Addr, it.Lane)] = m
	}
	o.rows = append(o.rows, r)
}

// running reports whether there is an order, and its apply has begun.
func (o *liveOrder) running() bool { return o != nil && !o.began.IsZero() }

// event takes an event in, and returns what stays on the screen instead of its line. Rows stand for the lines of
// successes and pauses.
func (o *liveOrder) event(e plan.Event, line string, now time.Time) string {
	switch m := o.members[e.Key]; {
	case e.Type == plan.Stopping:
		o.stopped = true
	case e.Type == plan.PauseStart && o.running():
		o.paused(e, now)
		return ""
	case m == nil && e.Action == plan.Wait && e.Type == plan.ApplyDone && o.running():
		return ""
	case m == nil:
	case e.Type == plan.ApplyStart:
		if !o.running() {
			o.began = now
			o.out.Print("\n")
		}
		m.start(now)
	case e.Type == plan.ApplyError:
		m.fail()
	case e.Type == plan.ApplyDone:
		if m.succeed(now); m.row.isDone() {
			m.row.ended = now
			return o.lasting(m.row)
		}
		return ""
	}
	return line
}

func (o *liveOrder) paused(e plan.Event, now time.Time) {
	for _, r := range o.rows {
		if slices.Contains(r.Names, e.Lane) {
			r.pause, r.pausedUntil = e.Elapsed, now.Add(e.Elapsed)
		}
	}
}

func (m *member) start(now time.Time) {
	if m.row.began.IsZero() {
		m.row.began = now
	}
	if m.open++; m.open == 1 {
		m.since = now
	}
}

func (m *member) succeed(now time.Time) {
	m.worked, m.since = m.busy(now), now
	m.open = max(0, m.open-1)
	if m.left--; m.isDone() {
		m.row.done++
	}
}

// fail also takes back a success: apply checks changed members again.
func (m *member) fail() {
	if m.isDone() {
		m.row.done--
	}
	if !m.failed {
		m.row.failed++
	}
	m.failed, m.open = true, 0
}

func (m *member) isDone() bool   { return m.left == 0 && !m.failed }
func (r *orderRow) isDone() bool { return r.done == len(r.members) }

// busy is how long its items have run, without the time in which it waited for its turn.
func (m *member) busy(now time.Time) time.Duration {
	if m.open == 0 {
		return m.worked
	}
	return m.worked + now.Sub(m.since)
}

func (o *liveOrder) unfinished() []*orderRow {
	return slices.DeleteFunc(slices.Clone(o.rows), (*orderRow).isDone)
}

// region returns the rows that aren't done, the hosts that are waited for longest, and the time.
func (o *liveOrder) region(lanes []*laneProgress, now time.Time) (lines []string) {
	headings, rows := o.headings(), o.unfinished()
	if len(rows) > liveTurns { // those that have begun must not be the ones that are left out
		rows = slices.Concat(slices.DeleteFunc(slices.Clone(rows), (*orderRow).waits),
			slices.DeleteFunc(rows, func(r *orderRow) bool { return !r.waits() }))
	}
	for _, r := range rows[:min(len(rows), liveTurns)] {
		lines = append(lines, headings[r]+r.state("waiting"))
	}
	if more := len(rows) - liveTurns; more > 0 {
		lines = append(lines, "     and "+plural(more, "more row"))
	}
	for _, l := range lanes[:min(len(lanes), liveHosts)] {
		lines = append(lines, "... "+o.laneText(*l, now))
	}
	if more := len(lanes) - liveHosts; more > 0 {
		lines = append(lines, "... and "+plural(more, "more host"))
	}
	return append(lines, o.timeText(now))
}

// laneText calls a member of a group by its block, and doesn't count resources. That leaves room for what it does.
func (o *liveOrder) laneText(l laneProgress, now time.Time) string {
	l.open = 1
	addr := plan.Addr(l.what)
	if m := o.members[plan.Key(addr, l.lane)]; m != nil && len(m.row.Hosts) > 0 {
		l.what = addr.Block()
	}
	return l.text(now, false)
}

func (r *orderRow) waits() bool { return r.began.IsZero() && r.done+r.failed == 0 }

// state says how far a row has come; idle is the word for one that hasn't begun.
func (r *orderRow) state(idle string) string {
	count := fmt.Sprintf("%d of %d done", r.done, len(r.members))
	switch {
	case r.waits():
		return idle
	case r.failed > 0:
		return fmt.Sprintf("%d failed, %s", r.failed, count)
	case !r.isDone():
		return count
	case r.began.IsZero():
		return "done"
	}
	return "done" + took(r.ended.Sub(r.began))
}

// lasting returns the line of a row that has ended.
func (o *liveOrder) lasting(r *orderRow) string {
	st := yellow
	if r.isDone() {
		st = green
	} else if r.failed > 0 {
		st = red
	}
	return o.headings()[r] + o.out.paint(st, r.state("not started"))
}

// leftOver returns the lines of the rows that an apply hasn't finished.
func (o *liveOrder) leftOver() (text string) {
	for _, r := range o.unfinished() {
		text += o.lasting(r) + "\n"
	}
	return text
}

// headings returns the number, the names and the hosts of each row, in columns. A narrow terminal loses the hosts, and
// then the ends of the names.
func (o *liveOrder) headings() map[*orderRow]string {
	const indent, gap = "  ", "  "
	var numbers, names, hosts int // widths
	for _, r := range o.rows {
		n, name, on := r.cells()
		numbers = max(numbers, len(n))
		names = max(names, runewidth.StringWidth(name))
		hosts = max(hosts, runewidth.StringWidth(on))
	}
	if width := o.out.width(); width > 0 {
		room := width - 1 - stateWidth - len(indent+gap+gap) - numbers
		if names+len(gap)+hosts > room {
			names, hosts = min(names, max(room, leastName)), 0
		}
	}
	out := map[*orderRow]string{}
	for _, r := range o.rows {
		n, name, on := r.cells()
		out[r] = indent + pad(n, numbers) + gap + pad(runewidth.Truncate(name, names, "…"), names) + gap
		if hosts > 0 {
			out[r] += pad(on, hosts) + gap
		}
	}
	return out
}

func (r *orderRow) cells() (number, names, hosts string) {
	if r.N > 0 {
		number = itoa(r.N)
	}
	return number, oneLine(someOf(r.Names, namedVariants)), oneLine(someOf(r.Hosts, namedVariants))
}
