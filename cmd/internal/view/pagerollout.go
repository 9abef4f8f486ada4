package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/rollout"
)

// pageStep is what one step does to one group, or a run of steps that do the same to
// other members.
type pageStep struct {
	N        shown
	Group    shown
	Hosts    shown
	Text     shown      // who is down, and what that costs
	Count    part       // how many members serve; nil for none
	Each     []pageStep // of a run
	same     string     // what a run has in common
	from, to int
	lanes    []string
	of       rollout.GroupStep
}

const (
	barWidth = 120
	// runs of at least so many steps are folded, in a timeline that is longer than a page.
	runSteps, longRollout = 4, 24
)

func (g *pager) rollout() part {
	var steps []pageStep
	for run := range RunsOf(g.p.Timeline, undisturbed) {
		t := run[0]
		if len(t.Groups) == 0 {
			to := run[len(run)-1].N
			steps = append(steps, pageStep{N: stepNumbers(t.N, to), from: t.N, to: to,
				Hosts: g.text(hostRanges(lanesOf(run))), Text: "no group is disturbed"})
		}
		for i, s := range t.Groups {
			step := g.step(t, s)
			if i > 0 {
				step.N = ""
			}
			if last := len(steps) - 1; last >= 0 && steps[last].goesOn(step) {
				steps[last].to, steps[last].N = step.to, stepNumbers(steps[last].from, step.to)
			} else if last >= 0 && len(t.Groups) == 1 && steps[last].staysDown(s) {
				steps[last] = g.joined(steps[last], t)
			} else {
				steps = append(steps, step)
			}
		}
	}
	if len(steps) > longRollout {
		steps = g.folded(steps)
	}
	least := waits(g.p.Timeline)
	return when(steps != nil, chapter("rollout", "Rollout",
		el("p", shown("Each step starts when the previous one is done and healthy."),
			when(least > 0, shown(" Its waits take at least "+seconds(least)+".")),
			shown(" The margin is how many more members may fail during the step.")), nl,
		el("ol", class("steps"), each(steps, func(s pageStep) part { return parts{nl, s.item()} }), nl)))
}

func (s pageStep) item() part {
	line := parts{span("n", s.N), sp,
		span("who", el("b", s.Hosts), sp, s.Text, when(s.Group != "", span("group", s.Group))),
		when(s.Count != nil, sp, s.Count)}
	if s.Each == nil {
		return el("li", line)
	}
	return el("li", el("details", el("summary", line), el("ol", each(s.Each, pageStep.item))))
}

// goesOn reports whether the next step does the same to the same members, alone.
func (s *pageStep) goesOn(next pageStep) bool {
	return next.N != "" && s.same != "" && s.same == next.same && s.to+1 == next.from && slices.Equal(s.lanes, next.lanes)
}

// staysDown reports whether the next step only works on members that this one has left down.
func (s *pageStep) staysDown(next rollout.GroupStep) bool {
	return s.N != "" && s.of.Group == next.Group && slices.Equal(s.of.Down, next.Working) && len(s.of.Up) == 0 &&
		len(next.Down) == 0
}

// joined adds the costs of such a step to the earlier one. In a row of their own, tasks would seem to move from a host
// that is already down.
func (g *pager) joined(s pageStep, t rollout.Step) pageStep {
	both, next := s.of, t.Groups[0]
	both.Up, both.Seconds = next.Up, both.Seconds+next.Seconds
	both.Drains, both.Kills = both.Drains+next.Drains, both.Kills+next.Kills
	both.Restarts = slices.Compact(slices.Sorted(slices.Values(slices.Concat(both.Restarts, next.Restarts))))
	out := g.step(t, both)
	out.from, out.N = s.from, stepNumbers(s.from, t.N)
	return out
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
	if out.of = s; len(s.Working) > listedHosts {
		out.Hosts += shown(fmt.Sprintf(" (%d hosts)", len(s.Working)))
	}
	var text []string
	switch {
	case s.Serving == 0 && len(s.Down) == 0:
		text = append(text, g.idleText(s.Group))
	case len(s.Down) == 0:
		text = append(text, "still serving")
	case len(s.Down) == len(s.Working):
		text = append(text, "down")
	default:
		text = append(text, hostRanges(s.Down)+" down")
	}
	if s.Drains > 0 {
		text = append(text, "moves "+plural(s.Drains, "task"))
	}
	s.Drains = 0 // which stepCosts would repeat
	text = append(text, stepCosts(s)...)
	if s.Pause > 0 {
		text = append(text, "begins after a pause of "+seconds(ofSeconds(s.Pause)))
	}
	out.Text = g.text(strings.Join(text, "; "))
	if s.Size > 0 && s.Serving+len(s.Down) > 0 {
		out.Count = g.serving(s)
	}
	return out
}

// idleText describes a step in which no member of a group serves, and none goes down.
func (g *pager) idleText(group string) string {
	if slices.ContainsFunc(g.p.Groups, func(s rollout.Start) bool { return s.Group == group && len(s.Serving) > 0 }) {
		return "still down"
	}
	return "not serving yet"
}

// serving draws how many members serve, and where the bound is.
func (g *pager) serving(s rollout.GroupStep) part {
	level := "low"
	switch {
	case s.Serving == 0:
		level = g.outageClass(s.Group)
	case s.Need == 0 || s.Serving == s.Size:
	case s.Margin() < 0 && len(s.Down) > 0:
		level = "high"
	case s.Margin() == 0:
		level = "medium"
	}
	height := attr{"height", "10"}
	bar := func(name string, width int) part { return el("rect", class(name), attr{"width", itoa(width)}, height) }
	return span("count "+level,
		el("svg", attr{"viewBox", "0 0 120 10"}, attr{"width", "120"}, height, attr{"aria-hidden", "true"},
			bar("all", barWidth), bar("up", min(barWidth, barWidth*s.Serving/s.Size)),
			when(s.Need > 0, el("path", attr{"d", "M" + itoa(barWidth*s.Need/s.Size) + " 0V10"}))),
		sp, el("span", number(s.Serving), shown(" of "), number(s.Size), shown(" serve")),
		when(s.Need > 0, sp, el("b", shown("margin "), number(s.Margin())), sp,
			span("need", number(s.Need), shown(" needed ("), g.text(s.What), shown(")"))))
}

// folded joins steps that follow each other and do the same to other members.
func (g *pager) folded(steps []pageStep) (out []pageStep) {
	for run := range RunsOf(steps, func(a, b pageStep) bool { return a.same != "" && a.same == b.same }) {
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
