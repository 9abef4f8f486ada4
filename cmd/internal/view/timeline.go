package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/rollout"
)

// timeline writes which hosts change in which step, and how many members keep serving. Steps that
// disturb no group are shown together.
func (s *Stream) timeline(b *strings.Builder, p *planfile.Outline, o PlanOptions) {
	rows := timelineRows(p.Timeline, o.Expand)
	if len(rows) == 0 || o.Drift {
		return
	}
	head := "  each step starts when the previous one is done and healthy"
	if d := waits(p.Timeline); d > 0 {
		head += "; its waits take " + seconds(d) + " at least"
	}
	b.WriteString("\n" + s.paint(bold, "Rollout") + s.paint(dim, head) + "\n")
	var w [3]int
	for _, r := range rows {
		for i := range w {
			w[i] = max(w[i], min(40, runewidth.StringWidth(r.cols[i])))
		}
	}
	for _, r := range rows {
		line := fmt.Sprintf("  %s  %s  %s  ", pad(r.cols[0], w[0]), pad(r.cols[1], w[1]), pad(r.cols[2], w[2]))
		st := dim
		if r.tight {
			st = yellow
		}
		b.WriteString(strings.TrimRight(line+s.paint(st, r.rest), " ") + "\n")
	}
	s.appCosts(b, p.Groups, o.Expand)
	if o.Expand {
		s.picture(b, p)
	}
}

// appCosts writes the worst moment of each app that loses tasks. Apps that stay within their
// budgets come last, and only the first of them are listed unless all is set.
func (s *Stream) appCosts(b *strings.Builder, groups []rollout.Start, all bool) {
	const most = 10
	var hurt, fine []rollout.AppCost
	width := 0
	for _, g := range groups {
		for _, a := range g.Apps {
			if width = max(width, min(40, runewidth.StringWidth(a.Name))); a.Why != "" {
				hurt = append(hurt, a)
			} else {
				fine = append(fine, a)
			}
		}
	}
	if len(hurt)+len(fine) == 0 {
		return
	}
	b.WriteString("\n" + s.paint(bold, "Apps") + s.paint(dim, "  at their worst moment during the rollout") + "\n")
	for _, a := range hurt {
		b.WriteString("  " + pad(a.Name, width) + "  " + s.paint(yellow, appText(a)) + "\n")
	}
	for i, a := range fine {
		if i == most && !all {
			b.WriteString(s.paint(dim, fmt.Sprintf("  and %d more within their budgets", len(fine)-most)) + "\n")
			break
		}
		b.WriteString("  " + pad(a.Name, width) + "  " + s.paint(dim, appText(a)) + "\n")
	}
}

func appText(a rollout.AppCost) string {
	text := fmt.Sprintf("%d of %d serve", a.Least, a.Wanted)
	switch {
	case a.Least == 0:
		return text + ": downtime, because " + a.Why
	case a.Why != "":
		return text + ", because " + a.Why
	}
	return text
}

// waits is how long a rollout takes at least.
func waits(steps []rollout.Step) time.Duration {
	total := 0.0
	for _, t := range steps {
		total += t.Seconds
	}
	return ofSeconds(total)
}

type timelineRow struct {
	cols  [3]string // step, group, hosts
	rest  string
	tight bool // one more failure would stop the group
}

func timelineRows(steps []rollout.Step, all bool) (rows []timelineRow) {
	if !slices.ContainsFunc(steps, func(t rollout.Step) bool { return len(t.Groups) > 0 }) {
		return nil
	}
	for run := range RunsOf(steps, undisturbed) {
		n := itoa(run[0].N)
		if len(run) > 1 {
			n += "-" + itoa(run[len(run)-1].N)
		}
		if len(run[0].Groups) == 0 {
			rows = append(rows, timelineRow{cols: [3]string{n, "other changes", hostList(lanesOf(run), all)}})
		}
		for _, g := range run[0].Groups {
			r := timelineRow{cols: [3]string{n, g.Group, hostList(g.Working, all)}}
			r.rest, r.tight = stepText(g)
			rows, n = append(rows, r), ""
		}
	}
	return rows
}

// undisturbed reports whether two steps do nothing to a group, so that they are shown together.
func undisturbed(a, b rollout.Step) bool { return len(a.Groups)+len(b.Groups) == 0 }

func lanesOf(steps []rollout.Step) (lanes []string) {
	for _, t := range steps {
		lanes = append(lanes, t.Lanes...)
	}
	slices.Sort(lanes)
	return slices.Compact(lanes)
}

// stepText is what a step means for a group: who is down, what that leaves, what
// it costs tasks, and how long it takes at least.
func stepText(g rollout.GroupStep) (text string, tight bool) {
	var parts []string
	if g.Pause > 0 {
		parts = append(parts, "after a pause of "+seconds(ofSeconds(g.Pause)))
	}
	switch {
	case g.Serving == 0 && len(g.Down) == 0:
		parts = append(parts, "not serving yet")
	case len(g.Down) == 0:
		parts = append(parts, fmt.Sprintf("none goes down; %d of %d serve", g.Serving, g.Size))
	default:
		text := fmt.Sprintf("%s down; %d of %d serve", someOf(g.Down, 4), g.Serving, g.Size)
		if g.Need > 0 {
			text += fmt.Sprintf(", %s %d, margin %d", g.What, g.Need, g.Margin())
			tight = g.Margin() <= 0
		}
		parts = append(parts, text)
	}
	return strings.Join(append(parts, stepCosts(g)...), "; "), tight
}

// stepCosts are what a step costs tasks and other programs, and the least time it takes.
func stepCosts(g rollout.GroupStep) []string {
	var parts []string
	if g.Drains > 0 {
		parts = append(parts, "drains "+plural(g.Drains, "task"))
	}
	if g.Kills > 0 {
		parts = append(parts, "kills "+plural(g.Kills, "task"))
	}
	if len(g.Restarts) > 0 {
		parts = append(parts, "restarts "+strings.Join(g.Restarts, ", "))
	}
	if g.Seconds > 0 {
		parts = append(parts, "at least "+seconds(ofSeconds(g.Seconds)))
	}
	return parts
}

func ofSeconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// picture draws each member of each group over the steps, a column for each step
// in which something is done for a group.
func (s *Stream) picture(b *strings.Builder, p *planfile.Outline) {
	if len(p.Groups) == 0 {
		return
	}
	steps := slices.DeleteFunc(slices.Clone(p.Timeline), func(t rollout.Step) bool { return len(t.Groups) == 0 })
	rolled := map[string]bool{}
	for _, t := range steps {
		for _, g := range t.Groups {
			rolled[g.Group] = true
		}
	}
	groups := slices.DeleteFunc(slices.Clone(p.Groups), func(g rollout.Start) bool { return !rolled[g.Group] })
	name := len("step")
	for _, g := range groups {
		for _, m := range g.Members {
			name = max(name, min(40, runewidth.StringWidth(m)))
		}
	}
	room := len(steps)
	if w := s.width(); w > 0 {
		room = min(room, max(20, w-name-6))
	}
	b.WriteString("\n" + s.paint(bold, "Members during the steps") + s.paint(dim, "  . serves  # worked on and down  + worked on and up  - does not serve") + "\n")
	for from := 0; from < len(steps); from += room {
		to := min(len(steps), from+room)
		var head strings.Builder
		for _, t := range steps[from:to] {
			head.WriteByte(byte('0' + t.N%10))
		}
		if from > 0 {
			b.WriteString("\n")
		}
		b.WriteString(s.paint(dim, "    "+pad("step", name)+"  "+head.String()+fmt.Sprintf("  (%d to %d)", steps[from].N, steps[to-1].N)) + "\n")
		for _, g := range groups {
			b.WriteString("  " + g.Group + "\n")
			lines := memberLines(g, steps)
			for i, m := range g.Members {
				b.WriteString(strings.TrimRight("    "+pad(m, name)+"  "+string(lines[i][from:to]), " ") + "\n")
			}
		}
	}
}

// memberLines has a line for each member of a group, a sign for each step.
func memberLines(g rollout.Start, steps []rollout.Step) [][]byte {
	serving, gone := map[string]bool{}, map[string]bool{}
	for _, m := range g.Serving {
		serving[m] = true
	}
	lines := make([][]byte, len(g.Members))
	for _, t := range steps {
		var at rollout.GroupStep
		if i := slices.IndexFunc(t.Groups, func(x rollout.GroupStep) bool { return x.Group == g.Group }); i >= 0 {
			at = t.Groups[i]
		}
		working := map[string]bool{}
		for _, m := range at.Working {
			working[m] = true
		}
		for _, m := range at.Down {
			serving[m] = false
		}
		for i, m := range g.Members {
			sign := byte('-')
			switch {
			case gone[m]:
				sign = ' '
			case working[m] && serving[m]:
				sign = '+'
			case working[m]:
				sign = '#'
			case serving[m]:
				sign = '.'
			}
			lines[i] = append(lines[i], sign)
		}
		for _, m := range at.Up {
			serving[m] = true
		}
		for _, m := range at.Gone {
			gone[m] = true
		}
	}
	return lines
}

// jsonStep is a step of a rollout as the JSON view writes it.
type jsonStep struct {
	rollout.Step
	Groups []jsonGroupStep `json:"groups,omitempty"`
}

// jsonGroupStep adds the margin, which is computed if a bound is known.
type jsonGroupStep struct {
	rollout.GroupStep
	Margin *int `json:"margin,omitempty"`
}

func stepOf(t rollout.Step) jsonStep {
	out := jsonStep{Step: t}
	for _, g := range t.Groups {
		j := jsonGroupStep{GroupStep: g}
		if g.Need > 0 {
			j.Margin = new(g.Margin())
		}
		out.Groups = append(out.Groups, j)
	}
	return out
}
