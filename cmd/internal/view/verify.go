package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// Verified is the result of a task on one agent. Facts are what it reported about its environment,
// in the order in which they are shown.
type Verified struct {
	Host, State, Reason, Message string
	Passed                       bool
	Started, Took                time.Duration
	Facts                        [][2]string
	Output                       string // what it printed besides
}

func (v Verified) object() map[string]any {
	facts := map[string]string{}
	for _, f := range v.Facts {
		facts[f[0]] = f[1]
	}
	return map[string]any{"type": "verified", "host": v.Host, "passed": v.Passed, "state": v.State,
		"reason": v.Reason, "message": v.Message,
		"seconds_to_run": v.Started.Seconds(), "seconds": v.Took.Seconds(), "report": facts, "output": v.Output}
}

// Verifications shows a verdict and the result on each agent, then what the tasks reported. The diagnostics name the
// agents that took no task.
func Verifications(s *Stream, list []Verified, ds diag.List, asJSON bool) {
	var rows []gridRow
	var details []string
	hosts, passed := map[string][]string{}, 0
	for _, v := range list {
		if asJSON {
			s.object(v.object())
			continue
		}
		row := gridRow{[]string{v.Host, joined(": ", "did not pass", v.Message)}, red}
		if v.Passed {
			row, passed = gridRow{cells: []string{v.Host, "ran in " + seconds(v.Started)}}, passed+1
		}
		rows = append(rows, row)
		if text := s.reported(v); text != "" {
			if hosts[text] == nil {
				details = append(details, text)
			}
			hosts[text] = append(hosts[text], v.Host)
		}
	}
	if rows == nil {
		return
	}
	agents := map[string]bool{}
	for _, v := range list {
		agents[v.Host] = true
	}
	for _, d := range ds {
		agents[d.Host] = true
	}
	delete(agents, "")
	colour := green
	if passed < len(agents) {
		colour = red
	}
	verdict := s.paint(colour, fmt.Sprintf("The task passed on %d of %s.", passed, plural(len(agents), "agent")))
	for i, text := range details {
		details[i] = "On " + someOf(hosts[text], 8) + ":\n" + text
	}
	s.Print(joined("\n", verdict+"\n", s.grid([]string{"AGENT", "RESULT"}, rows), strings.Join(details, "")))
}

// reported returns the output of a task and the facts about its environment.
func (s *Stream) reported(v Verified) (text string) {
	for line := range strings.Lines(v.Output) {
		text += "  | " + oneLine(line) + "\n"
	}
	var facts []string
	for _, f := range v.Facts {
		facts = append(facts, f[0]+" "+f[1])
	}
	if facts != nil {
		text += s.paragraph(strings.Join(facts, ", "), "  ")
	}
	return text
}
