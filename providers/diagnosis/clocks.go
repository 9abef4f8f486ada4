package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// clockSkew is how far clocks may be apart.
const clockSkew = 5 * time.Second

// clocks compares the clocks of all hosts with each other and with this machine's. The majority
// counts as right, so this machine's clock may be the wrong one. took is the time that reading the
// hosts took: each read its clock at some point between began and began+took.
func clocks(facts map[string]plan.Facts, began time.Time, took time.Duration) []plan.Report {
	names := slices.Sorted(maps.Keys(facts))
	ahead := []time.Duration{0} // of this machine's clock
	offset := map[string]time.Duration{}
	for _, name := range names {
		now, ok := steps.Clock{}.In(facts[name])
		if !ok {
			continue
		}
		d := now.Now.Sub(began)
		if d > 0 { // differences shorter than took can't be measured
			d = max(d-took, 0)
		}
		offset[name], ahead = d, append(ahead, d)
	}
	slices.Sort(ahead)
	right := time.Duration(0)
	if len(ahead) > 2 {
		right = ahead[len(ahead)/2]
	}
	var out []plan.Report
	tell := func(kind, name string, off time.Duration) {
		r := plan.Report{Kind: kind, Name: name, Host: name,
			Facts: []plan.ReportField{{Name: "clock_offset_seconds", Value: off.Seconds()}}}
		if off.Abs() > clockSkew {
			side := map[bool]string{true: "ahead", false: "behind"}[off > 0]
			r.Findings = []plan.Finding{{Problem: fmt.Sprintf("its clock is %s %s", off.Abs().Round(time.Second), side), Remedy: "Check its time synchronisation: timedatectl"}}
		}
		out = append(out, r)
	}
	for _, name := range names {
		if d, ok := offset[name]; ok {
			tell("host", name, d-right)
		}
	}
	if right.Abs() > clockSkew {
		tell("this machine", "", -right)
	}
	return out
}

// wrongClock is how far this machine's clock may differ from those of the hosts before a run goes by theirs. It is more
// than a plan takes.
const wrongClock = 15 * time.Minute

// ClockError returns how far the clocks of most hosts were ahead of this machine's, if that matters.
func ClockError(facts map[string]plan.Facts, read time.Time) time.Duration {
	var ahead []time.Duration
	for _, f := range facts {
		if now, asked := (steps.Clock{}).In(f); asked {
			ahead = append(ahead, now.Now.Sub(read))
		}
	}
	if slices.Sort(ahead); len(ahead) == 0 || ahead[len(ahead)/2].Abs() < wrongClock {
		return 0
	}
	return ahead[len(ahead)/2]
}
