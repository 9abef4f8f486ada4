package conformance

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/steps"
)

// rolledBack checks that a rollback of a stage brings back the files and packages from before it,
// also when it is killed at any operation and run again. A rollback may refuse, or say that it is
// incomplete.
func (s *scenario) rolledBack(d *plan.Desired, after Hosts) {
	s.t.Helper()
	from, o := &scenario{t: s.t, hosts: after, back: true}, plan.Options{Rollback: true}
	hosts := from.copies()
	p, ds := planner.Make(context.Background(), d, hosts, o)
	if len(ds) > 0 || p.Last == nil || !s.began(p.Last, after) {
		return
	}
	s.quiet(Render(p), p)
	if _, ds := apply.Walk(context.Background(), p, hosts, apply.Options{}); ds.HasErrors() {
		s.t.Errorf("the rollback fails: %v\n%s", ds, Render(p))
		return
	}
	for n, h := range hosts {
		if diff := differences(s.hosts[n].restorable(), h.restorable()); diff != "" {
			s.t.Errorf("after the rollback, %s is not as before the stage:\n%s\n%s", n, diff, Render(p))
		}
	}
	from.killed(d, hosts, o)
}

// began reports whether the stage that led to these hosts began a rollout.
func (s *scenario) began(last *planfile.LastRollout, after Hosts) bool {
	lane := last.Hosts[0]
	return len(after[lane].Done) > len(s.hosts[lane].Done)
}

// incidental matches the lines of State that a killed rollback may leave otherwise: clusterform's
// own notes, and directories that were made as parents.
var incidental = regexp.MustCompile(`(?m)^. (/var/lib/clusterform/|\S+ directory 755 root:root).*\n`)

// restorable describes what a rollback restores of a host.
func (h *Host) restorable() string {
	var b strings.Builder
	for p, n := range h.Files {
		if n.Kind != steps.Dir && !strings.HasPrefix(p, "/var/lib/clusterform/") && !strings.HasPrefix(p, "/run/") {
			fmt.Fprintf(&b, "%s %s %o %s:%s %s%s\n", p, n.Kind, n.Mode, n.Owner, n.Group, n.digest(), n.Target)
		}
	}
	for name, p := range h.Packages {
		fmt.Fprintf(&b, "package %s %s held=%v\n", name, p.Version, p.Held)
	}
	return b.String()
}
