package report

import (
	"cmp"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// Harm ranks findings. A lower one comes first.
type Harm int

const (
	LostData Harm = iota
	Work
	// ByHand is a difference that needs a step which no report can see.
	ByHand
	Difference
)

// HarmOf returns the rank of a finding.
func HarmOf(f app.Finding) Harm {
	switch {
	case f.Loss:
		return LostData
	case f.Fit == app.Impossible:
		return Work
	case f.Advice.ByHand:
		return ByHand
	}
	return Difference
}

// Task has the findings with one advice, or without any those with one reason.
type Task struct {
	Number int  // from 1
	Harm   Harm // of its worst finding
	Advice string
	// Cases are in the order of the apps and jobs.
	Cases []Case
}

// Case is a finding of an app or a job.
type Case struct {
	Addr plan.Addr
	app.Finding
}

// Workloads returns the number of apps and jobs that it concerns.
func (t Task) Workloads() int {
	return len(providers.SortedSet(providers.Map(t.Cases, func(c Case) string { return string(c.Addr) })))
}

// TaskKey is the same for all findings of a task.
func TaskKey(f app.Finding) string { return cmp.Or(f.Advice.Text, f.Says) }

// Tasks groups the findings: by their harm, and within that the task for the most apps first.
func (r Report) Tasks() (all []Task) {
	index := map[string]int{}
	for _, o := range r.Outlooks {
		for _, f := range o.Findings {
			key := TaskKey(f)
			if _, seen := index[key]; !seen {
				index[key], all = len(all), append(all, Task{Harm: Difference, Advice: f.Advice.Text})
			}
			t := &all[index[key]]
			t.Harm, t.Cases = min(t.Harm, HarmOf(f)), append(t.Cases, Case{o.Addr, f})
		}
	}
	slices.SortStableFunc(all, func(a, b Task) int {
		if a.Harm != b.Harm {
			return cmp.Compare(a.Harm, b.Harm)
		}
		return b.Workloads() - a.Workloads()
	})
	for i := range all {
		all[i].Number = i + 1
	}
	return all
}
