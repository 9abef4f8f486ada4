package linux

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A package that fresh lists don't have is refused. Images for clouds and containers are often
// made without lists, whose directory is fresh, too.
func TestPackageWithoutLists(t *testing.T) {
	p := Package{Name: "mesos"}
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	decide := func(have steps.PackageFact) plan.Change {
		f := plan.Facts{}
		for _, q := range p.Queries() {
			switch q := q.(type) {
			case steps.Package:
				f[q.Key()] = have
			case steps.System:
				f[q.Key()] = steps.SystemFact{Packages: "apt"}
			case steps.Clock:
				f[q.Key()] = steps.ClockFact{Now: now}
			case steps.File:
				f[q.Key()] = steps.FileFact{Kind: steps.Dir, ModTime: now.Add(-time.Hour)}
			}
		}
		return p.Diff(plan.Input{Facts: f})
	}
	if c := decide(steps.PackageFact{}); !strings.Contains(c.Problem(), "no package mesos") {
		t.Errorf("a package that nobody offers: %+v", c)
	}
	if c := decide(steps.PackageFact{NoLists: true}); c.Refusal != nil || c.Action != plan.Create {
		t.Errorf("a package on a host without lists: %+v", c)
	}
}
