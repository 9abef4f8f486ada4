package view

import (
	"cmp"
	"io"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
)

// Run is what a command that works on hosts says to its reader. There are two
// forms: Human and JSON.
type Run interface {
	// Diagnostics shows a list, sorted; calling it twice shows two lists.
	Diagnostics(diag.List)
	// Event shows progress. It is a plan.Sink.
	Event(plan.Event)
	Plan(*planfile.Outline, PlanOptions)
	// Say tells people something in passing; programs get it as a log line.
	Say(text string)
	// Applied ends the progress of a walk and counts what it did.
	Applied(Applied)
	Outputs([]eval.Output)
	// Images says what images are after they were built.
	Images([]Image)
	// Close ends the view; nothing is shown after it.
	Close()
}

// Silent is a view that shows nothing.
func Silent(src Sources) Run { return NewHuman(NewStream(io.Discard), NewStream(io.Discard), src) }

// Applied is the result of a walk. Its changes are counted from the events.
type Applied struct {
	Destroy  bool
	Rollback bool
	// Maintenance is plan.Options.Maintenance.
	Maintenance string
	Failed      bool
	// Stopped says that the user asked to stop and the rest was not started.
	Stopped bool
	// Later says that further passes remain.
	Later bool
}

func (a Applied) operation() string {
	switch {
	case a.Rollback:
		return "rollback"
	case a.Destroy:
		return "destroy"
	}
	return cmp.Or(a.Maintenance, "apply")
}

// counts are the results of a walk, by action.
type counts struct {
	added, changed, removed, forgotten, failed, skipped int
	hosts                                               map[string]bool
}

func (c *counts) event(e plan.Event) {
	if e.Key == "" {
		return
	}
	switch e.Type {
	case plan.ApplyError:
		c.failed++
	case plan.Skipped:
		c.skipped++
	case plan.ApplyDone:
		switch e.Action {
		case plan.Create:
			c.added++
		case plan.Update:
			c.changed++
		case plan.Replace:
			c.added++
			c.removed++
		case plan.Delete:
			c.removed++
		case plan.Forget:
			c.forgotten++
		default:
			return
		}
		if c.hosts == nil {
			c.hosts = map[string]bool{}
		}
		if !e.NotAHost {
			c.hosts[e.Lane] = true
		}
	}
}
