package metronome

import (
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/marathon"
)

// Simulate starts a leading Metronome inside a test; see marathon.Simulated.
func Simulate(version string, in marathon.Surroundings) (marathon.Simulated, error) {
	args, err := arguments(in.Environ)
	if err != nil {
		return marathon.Simulated{}, err
	}
	return marathon.Simulate(daemon.Build{Version: "1.7.202"}, args, in, func(m *marathon.Marathon) marathon.Guest {
		return &Metronome{Marathon: m, version: version, jobs: map[string]*Job{}, timers: map[string]*time.Timer{}}
	})
}
