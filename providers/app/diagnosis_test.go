package app

import (
	"io"
	"slices"
	"testing"
	"time"
)

func TestKeepsFailing(t *testing.T) {
	now := time.Now()
	ago := func(seconds int) time.Time { return now.Add(-time.Duration(seconds) * time.Second) }
	for _, c := range []struct {
		name     string
		lives    [][2]int // of the failed tasks, in seconds ago
		youngest int
		want     bool
	}{
		{"one failure", [][2]int{{900, 5}}, 4, false},
		{"its replacement fails too", [][2]int{{900, 40}, {39, 9}}, 8, true},
		{"two tasks fail together", [][2]int{{900, 10}, {900, 9}}, 8, false},
		{"a slow leak", [][2]int{{3400, 2200}, {2199, 1000}}, 999, true},
		{"the new task outlives the failed ones", [][2]int{{900, 140}, {139, 109}}, 108, false},
		{"old tasks serve after a failed deployment", [][2]int{{21, 20}, {11, 10}}, 900, false},
	} {
		d := diagnosis{Now: now, seen: Observation{Started: ago(c.youngest)}}
		for _, life := range c.lives {
			d.seen.Failures = append(d.seen.Failures, Failure{Started: ago(life[0]), Ended: ago(life[1])})
		}
		if got := d.keepsFailing(); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestTasksOnALostHostAreUnknown(t *testing.T) {
	d := diagnosis{app: observed{hosts: []string{"10.0.0.21", "a2"}}, state: State{Exists: true, Instances: 2},
		Hosts: map[string]string{"10.0.0.21": "a1"}, Lost: map[string]error{"a1": io.EOF}}
	r := d.report(false)
	if r.Serves || r.Fact("ready").Value != 1 || !slices.Equal(r.Findings[0].Lacks, []string{HostService("a1")}) {
		t.Errorf("got %+v", r)
	}
}

// observed is an app with a ready task on each of some hosts.
type observed struct {
	App
	hosts []string
}

func (a observed) Observe(Observer) (Observation, error) {
	return Observation{Ready: len(a.hosts), Hosts: a.hosts}, nil
}
