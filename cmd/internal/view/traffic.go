package view

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Traffic is what the client of a test saw on one way to an app.
type Traffic struct {
	App string `json:"app"`
	Via string `json:"via"`
	// Unannounced counts those of the Failed requests that the plan doesn't explain.
	Requests    int `json:"requests"`
	Failed      int `json:"failed"`
	Unannounced int `json:"unannounced"`
	// Gap is the longest time between two good answers with failures between them.
	Gap    float64 `json:"longest_gap_seconds"`
	Reason string  `json:"last_failure,omitempty"`
	// Announced are the kinds of the plan's effects on it.
	Announced []string `json:"announced,omitempty"`
	// Silent says that it didn't answer before the run either.
	Silent bool `json:"silent_before,omitempty"`
	// Usual is the error status that it answered before the run, and that therefore isn't a failure.
	Usual int `json:"status_before,omitempty"`
}

// traffic shows the requests of a run beside what its plan announced; "" without a client.
func (r TestResult) traffic(s *Stream) string {
	if r.Traffic != nil && len(r.Traffic) == 0 {
		return r.planned(s) + "No app has a route or a task with a port, so the client asked nothing.\n"
	}
	return r.planned(s) + s.grid(trafficHeaders, trafficRows(r.Traffic)) + trafficRemarks(r.Traffic)
}

// planned shows the edits and the effects of a run's plans.
func (r TestResult) planned(s *Stream) string {
	var b strings.Builder
	for _, block := range s.condensed(r.Edits) {
		s.block(&b, block)
	}
	if p := r.Plan; p != nil && p.Changes() {
		fmt.Fprintf(&b, "Plan: %d to add, %d to change, %d to destroy.\n", p.Add, p.Change, p.Remove)
	} else if p != nil {
		b.WriteString("The plan changes nothing on these hosts.\n")
	}
	for _, line := range r.Remarks {
		b.WriteString(oneLine(line) + "\n")
	}
	return b.String()
}

var trafficHeaders = []string{"APP", "ASKED AT", "REQUESTS", "FAILED", "LONGEST GAP", "PLAN ANNOUNCED"}

func trafficRows(traffic []Traffic) (rows []gridRow) {
	for _, t := range traffic {
		gap, st := "-", style("")
		if t.Failed > 0 {
			gap = seconds(time.Duration(t.Gap * float64(time.Second)))
		}
		if t.Unannounced > 0 {
			st = red
		}
		rows = append(rows, gridRow{[]string{t.App, t.Via, fmt.Sprint(t.Requests), fmt.Sprint(t.Failed), gap,
			cmp.Or(strings.Join(t.Announced, ", "), "nothing")}, st})
	}
	return rows
}

func trafficRemarks(traffic []Traffic) (text string) {
	for _, t := range traffic {
		switch {
		case t.Silent:
			text += fmt.Sprintf("%s didn't answer at %s before this run, so it isn't judged there.\n", t.App, t.Via)
		case t.Unannounced > 0:
			text += fmt.Sprintf("%s failed at %s without notice: %s.\n", t.App, t.Via, oneLine(t.Reason))
		case t.Usual != 0:
			text += fmt.Sprintf("%s answered %d at %s before this run, so that isn't a failure there.\n",
				t.App, t.Usual, t.Via)
		}
	}
	return text
}
