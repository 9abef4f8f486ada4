//go:build acceptance

package suite

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// A phase is a part of a suite's time. What none of them has, such as builds and the suite's own checks, is "other".
type phase string

const (
	queued     phase = "queued"
	booting    phase = "booting"
	installing phase = "installing" // the first apply on a lab
	changing   phase = "changing"   // all further runs of clusterform
	removing   phase = "removing"
)

// clock adds up the phases of a suite and its subtests.
type clock struct {
	mu        sync.Mutex
	spent     map[phase]time.Duration
	emptyLabs int
}

// clocks has a *clock for each suite that runs.
var clocks sync.Map

func clockOf(t *testing.T) *clock {
	suite, _, _ := strings.Cut(t.Name(), "/")
	c, _ := clocks.LoadOrStore(suite, &clock{spent: map[phase]time.Duration{}})
	return c.(*clock)
}

// logPhases logs them at the end of a suite. The program progress shows that line.
func logPhases(t *testing.T) {
	c, began := clockOf(t), time.Now()
	t.Cleanup(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		var parts []string
		other := time.Since(began)
		for _, p := range []phase{queued, booting, installing, changing, removing} {
			parts = append(parts, fmt.Sprintf("%s %s", p, c.spent[p].Round(time.Second)))
			other -= c.spent[p]
		}
		t.Logf("phases: %s, other %s", strings.Join(parts, ", "), max(other, 0).Round(time.Second))
	})
}

// spend adds the time since began to a phase.
func spend(t *testing.T, p phase, began time.Time) {
	c := clockOf(t)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spent[p] += time.Since(began)
	if p == booting {
		c.emptyLabs++
	}
}

// phaseOf returns the phase of a run of clusterform.
func phaseOf(t *testing.T, args []string) phase {
	c := clockOf(t)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case slices.Contains(args, "destroy"):
		return removing
	case slices.Contains(args, "apply") && c.emptyLabs > 0:
		c.emptyLabs--
		return installing
	}
	return changing
}
