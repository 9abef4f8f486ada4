package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

const (
	// tick is how often the live region is redrawn.
	tick = 200 * time.Millisecond
	// patience is after how long a line says what is being waited for.
	patience = 10 * time.Second
	// liveRows bounds the live region; the rest of the hosts is counted.
	liveRows = 8
)

// progress follows the events of a run. It prints a line for each thing that ends, and on a
// terminal shows what is going on in a live region. Without a live region, it prints the logs of builds, and
// reports long operations every 10 seconds. After the overview of a plan, its rows or steps stand for the lines.
type progress struct {
	out, err *Stream
	now      func() time.Time
	stop     func() // the clock

	mu       sync.Mutex
	start    time.Time
	lanes    map[string]*laneProgress
	order    *liveOrder // may be nil
	log      *orderLog  // instead of order, without a terminal
	reading  bool
	read     int
	total    int
	counts   counts
	finished int
	all      int
}

type laneProgress struct {
	lane    string
	what    string // address being worked on
	open    int    // resources of the batch that have not ended
	op      string // "step 2 of 5: restart mesos-master"
	waiting string
	line    string    // last line that this operation printed
	since   time.Time // this resource was started
	said    time.Time // something was last said about it
}

func newProgress(out, err *Stream, now func() time.Time) *progress {
	p := &progress{out: out, err: err, now: now, lanes: map[string]*laneProgress{}, start: now()}
	p.stop = Every(tick, p.redraw)
	return p
}

func (p *progress) close() {
	p.stop()
	p.rest()
}

// rest clears the live region between two phases and returns what was counted
// since the start.
func (p *progress) rest() (counts, time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lanes = map[string]*laneProgress{}
	p.reading = false
	p.out.Live(nil)
	p.err.Live(nil)
	p.order, p.log = nil, nil
	return p.counts, p.now().Sub(p.start)
}

// follow shows the next apply along the order of its plan.
func (p *progress) follow(outline *planfile.Outline) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out.TTY {
		p.order = newLiveOrder(p.out, outline)
	} else {
		p.log = newOrderLog(outline)
	}
}

// end leaves the rows and steps of an apply on the screen that have no line yet.
func (p *progress) end(early bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.order.running() && early {
		p.out.PrintLive(p.order.leftOver(), nil)
	}
	if p.log != nil {
		if lines := p.log.leftOver(); lines != "" {
			p.out.Println(lines)
		}
	}
	p.order, p.log = nil, nil
}

// Event shows one event.
func (h *Human) Event(e plan.Event) { h.progress.show(e) }

// show processes an event, and writes its line and the updated live region in one piece.
func (p *progress) show(e plan.Event) {
	line := p.event(e)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.order != nil {
		line = p.order.event(e, line, p.now())
	} else if p.log != nil {
		if line = p.log.event(e, line, p.now()); e.Type == plan.ApplyStart && !p.log.begun {
			p.log.begun = true
			p.out.Print("\n")
		}
	}
	if line == "" {
		return
	}
	p.out.PrintLive(line+"\n", p.region(p.slowest(), p.now()))
}

// event takes an event in and returns the line that stays, if any.
func (p *progress) event(e plan.Event) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.counts.event(e)
	if e.Total > 0 {
		p.finished, p.all = e.Done, e.Total
	}
	now := p.now()
	switch e.Type {
	case plan.ReadStart:
		p.reading = true
		p.total++
		p.lane(e.Lane, now)
	case plan.ReadDone:
		p.read++
		delete(p.lanes, e.Lane)
	case plan.LaneLost:
		p.read++
		delete(p.lanes, e.Lane)
		if !p.reading {
			return p.line(red, "!", fmt.Sprintf("%s: lost: %s", e.Lane, oneLine(e.Line)))
		}
	case plan.ApplyStart:
		p.reading = false
		l := p.lane(e.Lane, now)
		if l.open++; l.open == 1 {
			*l = laneProgress{lane: e.Lane, what: string(e.Addr), open: 1, since: now, said: now}
		}
	case plan.ApplyLine:
		if e.Warning {
			return p.line(yellow, "!", fmt.Sprintf("%s: %s", e.Addr, oneLine(e.Line)))
		}
		l := p.lane(e.Lane, now)
		l.at(e)
		l.waiting = ""
		if e.Log && !p.out.TTY {
			l.said = now
			return fmt.Sprintf("%s: %s", e.Addr, oneLine(e.Line))
		}
		if e.Line != "" {
			l.line = oneLine(e.Line)
		}
	case plan.Waiting:
		if e.Op == "" {
			delete(p.lanes, e.Lane)
			break
		}
		l := p.lane(e.Lane, now)
		if e.Addr == "" && l.what == "" {
			l.what = "locked"
		}
		l.at(e)
		l.waiting = oneLine(e.Op) + reason(e.Line)
		l.op = ""
	case plan.ApplyDone:
		p.ended(e.Lane)
		if e.Action == plan.Wait {
			return p.line(dim, ">", fmt.Sprintf("%s on %s: passed%s", e.Addr, e.Lane, took(e.Elapsed)))
		}
		return p.line(actionStyle(e.Action), e.Action.Symbol(), fmt.Sprintf("%s on %s%s", e.Addr, e.Lane, took(e.Elapsed)))
	case plan.ApplyError:
		p.ended(e.Lane)
		return p.line(red, "!", fmt.Sprintf("%s on %s failed%s%s", e.Addr, e.Lane, took(e.Elapsed), reason(e.Line)))
	case plan.PuttingBack:
		return p.line(yellow, "<", oneLine(e.Line))
	case plan.PauseStart:
		l := p.lane(e.Lane, now)
		l.what, l.since, l.said = "pause of "+seconds(e.Elapsed), now, now
		return p.line(dim, "·", fmt.Sprintf("%s: a pause of %s before its next batch", e.Lane, seconds(e.Elapsed)))
	case plan.PauseDone:
		delete(p.lanes, e.Lane)
	case plan.Stopping:
		return p.line(yellow, "!", "Stopping: waiting for running steps to finish. Press ^C again to abort.")
	}
	return ""
}

// at notes which operation of which resource is being carried out.
func (l *laneProgress) at(e plan.Event) {
	what, op := cmp.Or(string(e.Addr), l.what), opText(e)
	if what != l.what || op != l.op {
		l.line = ""
	}
	l.what, l.op = what, op
}

// ended takes one resource off a lane's batch.
func (p *progress) ended(lane string) {
	if l := p.lanes[lane]; l != nil {
		if l.open--; l.open <= 0 {
			delete(p.lanes, lane)
		}
	}
}

func reason(line string) string {
	if line = oneLine(line); line != "" {
		return ": " + line
	}
	return ""
}

func took(d time.Duration) string {
	if d < 100*time.Millisecond {
		return ""
	}
	return " (" + seconds(d) + ")"
}

func (p *progress) line(st style, sign, text string) string {
	count := ""
	if p.all > 0 && p.log == nil { // the log of steps counts no resources
		count = p.out.paint(dim, fmt.Sprintf("%*d/%d ", len(itoa(p.all)), p.finished, p.all))
	}
	return count + p.out.paint(st, pad(sign, 3)) + " " + text
}

func (p *progress) lane(name string, now time.Time) *laneProgress {
	l := p.lanes[name]
	if l == nil {
		l = &laneProgress{lane: name, since: now, said: now}
		p.lanes[name] = l
	}
	return l
}

func opText(e plan.Event) string {
	if e.OpTotal > 1 {
		return fmt.Sprintf("step %d of %d: %s", e.OpN, e.OpTotal, e.Op)
	}
	return e.Op
}

// redraw shows what is going on now.
func (p *progress) redraw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	ls := p.slowest()
	to := p.out
	if p.reading {
		to = p.err
	}
	if to.TTY {
		to.Live(p.region(ls, now))
		return
	}
	for _, l := range ls {
		if now.Sub(l.said) < patience {
			continue
		}
		if l.said = now; p.log != nil && !p.reading {
			to.Println("... " + p.log.laneText(*l, now))
		} else {
			to.Println("... " + l.text(now, p.reading))
		}
	}
}

// slowest are the busy hosts, the longest running first: the run waits for them.
func (p *progress) slowest() []*laneProgress {
	return slices.SortedFunc(maps.Values(p.lanes), func(a, b *laneProgress) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.lane, b.lane))
	})
}

func (p *progress) region(ls []*laneProgress, now time.Time) []string {
	if p.order.running() && !p.reading {
		return p.order.region(ls, now)
	}
	var rows []string
	if p.reading {
		rows = append(rows, fmt.Sprintf("Reading hosts: %d of %d done (%s)", p.read, p.total, seconds(now.Sub(p.start))))
	}
	for i, l := range ls {
		if p.reading && now.Sub(l.since) < 2*time.Second {
			continue
		}
		if len(rows) == liveRows {
			rows = append(rows, fmt.Sprintf("... and %s more", plural(len(ls)-i, "host")))
			break
		}
		rows = append(rows, "... "+l.text(now, p.reading))
	}
	return rows
}

func (l *laneProgress) text(now time.Time, reading bool) string {
	var parts []string
	if l.what != "" {
		parts = append(parts, l.what)
	}
	if l.op != "" {
		parts = append(parts, l.op)
	}
	if l.open > 1 && l.op == "" {
		parts = append(parts, "and "+itoa(l.open-1)+" more")
	}
	if reading {
		parts = append(parts, "being read")
	}
	text := l.lane + ": " + strings.Join(parts, ", ") + " (" + seconds(now.Sub(l.since)) + ")"
	switch {
	case l.waiting != "":
		text += ", waiting for " + l.waiting
	case l.line != "":
		text += ": " + l.line
	}
	return text
}
