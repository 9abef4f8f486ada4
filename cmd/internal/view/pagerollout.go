package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/rollout"
)

// pageRollout is the timeline of a page.
type pageRollout struct {
	Steps []pageStep
	Waits shown // how long it takes at least
}

// pageStep is what one step does to one group, or a run of steps that do the same to
// other members.
type pageStep struct {
	N        shown
	Group    shown
	Hosts    shown
	Text     shown // who is down, and what that costs
	Count    *pageCount
	Each     []pageStep // of a run
	same     string     // what a run has in common
	from, to int
	lanes    []string
}

// pageCount draws how many members serve.
type pageCount struct {
	Serving, Size, Need int
	What                shown
	Margin              int
	Class               string
	// Widths of the bar and where the bound is drawn, of barWidth.
	Bar, Mark int
}

const (
	barWidth = 120
	// runs of at least so many steps are folded, in a timeline that is longer than a page.
	runSteps, longRollout = 4, 24
)

func (g *pager) rollout() pageRollout {
	var out pageRollout
	if d := waits(g.p.Timeline); d > 0 {
		out.Waits = shown(seconds(d))
	}
	for i := 0; i < len(g.p.Timeline); i++ {
		t := g.p.Timeline[i]
		if len(t.Groups) > 0 {
			for i, s := range t.Groups {
				step := g.step(t, s)
				if i > 0 {
					step.N = ""
				}
				if last := len(out.Steps) - 1; last >= 0 && out.Steps[last].goesOn(step) {
					out.Steps[last].to = step.to
					out.Steps[last].N = stepNumbers(out.Steps[last].from, step.to)
					continue
				}
				out.Steps = append(out.Steps, step)
			}
			continue
		}
		first, lanes := t, map[string]bool{}
		for ; i < len(g.p.Timeline) && len(g.p.Timeline[i].Groups) == 0; i++ {
			t = g.p.Timeline[i]
			for _, l := range t.Lanes {
				lanes[l] = true
			}
		}
		i--
		out.Steps = append(out.Steps, pageStep{N: stepNumbers(first.N, t.N), from: first.N, to: t.N,
			Hosts: g.text(hostRanges(slices.Sorted(maps.Keys(lanes)))), Text: "no group is disturbed"})
	}
	if len(out.Steps) > longRollout {
		out.Steps = runs(out.Steps, g)
	}
	return out
}

// goesOn reports whether the next step does the same to the same members, alone.
func (s *pageStep) goesOn(next pageStep) bool {
	return next.N != "" && s.same != "" && s.same == next.same && s.to+1 == next.from && slices.Equal(s.lanes, next.lanes)
}

func stepNumbers(from, to int) shown {
	if from == to {
		return shown(itoa(from))
	}
	return shown(itoa(from) + " to " + itoa(to))
}

func (g *pager) step(t rollout.Step, s rollout.GroupStep) pageStep {
	out := pageStep{N: shown(itoa(t.N)), from: t.N, to: t.N, lanes: s.Working, Group: g.text(s.Group), Hosts: g.text(hostRanges(s.Working)),
		same: fmt.Sprint(s.Group, len(s.Working), len(s.Down), s.Serving, s.Need, s.Size, s.Drains, s.Kills, s.Pause,
			s.Seconds, s.Restarts, len(t.Groups) == 1)}
	if len(s.Working) > listedHosts {
		out.Hosts += shown(fmt.Sprintf(" (%d hosts)", len(s.Working)))
	}
	var text []string
	switch {
	case s.Serving == 0 && len(s.Down) == 0:
		text = append(text, "not serving yet")
	case len(s.Down) == 0:
		text = append(text, "none goes down")
	case len(s.Down) == len(s.Working):
		text = append(text, "down")
	default:
		text = append(text, hostRanges(s.Down)+" down")
	}
	text = append(text, stepCosts(s)...)
	if s.Pause > 0 {
		text = append(text, "begins after a pause of "+seconds(ofSeconds(s.Pause)))
	}
	out.Text = g.text(strings.Join(text, "; "))
	if s.Size > 0 && s.Serving+len(s.Down) > 0 {
		c := &pageCount{Serving: s.Serving, Size: s.Size, Need: s.Need, What: g.text(s.What), Margin: s.Margin(), Class: "low",
			Bar: min(barWidth, barWidth*s.Serving/s.Size), Mark: barWidth * s.Need / s.Size}
		switch {
		case s.Need == 0 || len(s.Down) == 0:
		case c.Margin < 0:
			c.Class = "high"
		case c.Margin == 0:
			c.Class = "medium"
		}
		out.Count = c
	}
	return out
}

// runs joins steps that follow each other and do the same to other members.
func runs(steps []pageStep, g *pager) []pageStep {
	var out []pageStep
	for from := 0; from < len(steps); {
		to := from + 1
		for to < len(steps) && steps[to].same != "" && steps[to].same == steps[from].same {
			to++
		}
		run := steps[from:to]
		from = to
		if len(run) < runSteps {
			out = append(out, run...)
			continue
		}
		all := run[0]
		all.Each, all.lanes = run, nil
		for _, s := range run {
			all.lanes = append(all.lanes, s.lanes...)
		}
		all.N, all.Hosts = stepNumbers(run[0].from, run[len(run)-1].to), g.text(hostRanges(all.lanes))
		all.Text = shown(fmt.Sprintf("%d steps, %s at a time: ", len(run), plural(len(run[0].lanes), "host"))) + run[0].Text
		out = append(out, all)
	}
	return out
}
