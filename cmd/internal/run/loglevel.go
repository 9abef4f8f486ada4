package run

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/steps"
)

// LogLevel is a log level to set for a limited time. The zero value changes nothing.
type LogLevel struct {
	Level int
	For   time.Duration
}

// LogLevels returns the log levels of the daemons on these hosts, or on all hosts, after raising
// them if asked to. service limits it to one service; "" means masters and agents.
func (s *Session) LogLevels(ctx context.Context, hosts []string, service string, to LogLevel) ([]view.LogLevel, diag.List) {
	ask := mesos.Endpoint.LogLevelIs
	if to.For > 0 {
		ask = func(e mesos.Endpoint) steps.HTTP { return e.LogLevel(to.Level, to.For) }
	}
	byHost, asked := map[string][]mesos.Endpoint{}, map[string][]plan.Query{}
	for _, e := range mesos.Endpoints(s.Config().Desired.Resources) {
		if (len(hosts) == 0 || slices.Contains(hosts, e.Host)) && (service == "" || service == e.Service) {
			byHost[e.Host], asked[e.Host] = append(byHost[e.Host], e), append(asked[e.Host], ask(e))
		}
	}
	if len(asked) == 0 {
		return nil, Problem("No such daemons", "No mesos block has masters or agents on these hosts.")
	}
	facts, errs := s.Read(ctx, asked)
	var list []view.LogLevel
	var ds diag.List
	for _, host := range slices.Sorted(maps.Keys(asked)) {
		if errs[host] != nil {
			ds = append(ds, HostProblem(host, errs[host]))
			continue
		}
		for _, e := range byHost[host] {
			f, _ := ask(e).In(facts[host])
			level, err := e.LogLevelAnswer(f)
			if err != nil {
				ds = append(ds, HostProblem(host, err))
				continue
			}
			if to.For > 0 {
				level = fmt.Sprintf("level %d for %s", to.Level, to.For)
			}
			list = append(list, view.LogLevel{Host: host, Service: e.Service, Level: level})
		}
	}
	return list, Ended(ctx, ds)
}
