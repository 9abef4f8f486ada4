package run

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// LogRequest says which logs to read.
type LogRequest struct {
	// Name is that of an app or a job. Without Block, it may also be a daemon, or hosts separated by commas.
	Block, Name string
	// LogOptions.Stream is "" for both streams.
	app.LogOptions
	Lines  int       // the most to show of each log at first; 0 for all of Bytes
	Since  time.Time // may be zero
	Limit  []string
	Daemon string // only this one of the hosts' daemons
	// Follow is the time between two readings; 0 reads once.
	Follow time.Duration
}

// logReader reads some logs.
type logReader interface {
	// next returns the new lines of each log. With last, these include lines without their end.
	next(ctx context.Context, last bool) ([][]view.LogLine, diag.List)
}

// Logs passes on the lines of logs, merged by time. With Follow, it continues until the context ends.
func (s *Session) Logs(ctx context.Context, r LogRequest, tell func([]view.LogLine)) diag.List {
	hosts, ds := s.selected(r.Limit)
	if ds != nil {
		return ds
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	window := &logWindow{since: r.Since, lines: r.Lines}
	reader, ds := s.openLogs(ctx, &r, hosts, window)
	for told := map[string]bool{}; !ds.HasErrors(); {
		logs, problems := reader.next(ctx, r.Follow == 0)
		if tell(merged(logs)); ctx.Err() != nil { // after ^C, a person has read enough
			return nil
		}
		if ds = slices.Concat(ds, problems, window.warnings()); r.Follow == 0 || len(logs) == 0 && ds.HasErrors() {
			break
		}
		for _, d := range ds { // a host that reboots doesn't end the command
			if d.Severity = diag.Warning; !told[d.Detail] {
				told[d.Detail] = true
				s.view.Diagnostics(diag.List{d})
			}
		}
		if ds = nil; !fleet.Sleep(ctx, r.Follow, nil) {
			return nil
		}
	}
	return ds
}

// openLogs finds what a request names. It stops following tasks that have ended.
func (s *Session) openLogs(ctx context.Context, r *LogRequest, selects func(string) bool,
	window *logWindow) (logReader, diag.List) {
	names := strings.Split(r.Name, ",")
	if len(names) == 1 || r.Block != "" {
		if res := s.findWorkload(ctx, r.Block, r.Name); res != nil && r.Daemon != "" {
			return nil, Problem("Flag needs a host", "%s isn't a host. Remove -daemon.", r.Name)
		} else if res != nil {
			return s.openTaskLogs(ctx, res, r, selects, window)
		}
	}
	if r.Block != "" {
		_, ds := s.named(ctx, r.Block, r.Name)
		return nil, ds
	}
	declared, wanted := daemonsOf(s.config), map[string][]string{}
	for _, name := range names {
		if host := s.declaredHost(name); host != "" {
			wanted[host] = declared[host]
			continue
		}
		hosts := daemonHosts(s.config, name)
		if len(hosts) == 0 {
			return nil, unknownSubject(s.config, name, slices.Concat(slices.Collect(maps.Values(declared))...)...)
		}
		for host, services := range hosts {
			wanted[host] = providers.SortedSet(slices.Concat(wanted[host], services))
		}
	}
	if r.Daemon != "" {
		if _, ds := hostsRunning(s.config, r.Daemon, slices.Sorted(maps.Keys(wanted))); ds != nil {
			return nil, ds
		}
		only := daemonHosts(s.config, r.Daemon)
		for host := range wanted {
			wanted[host] = only[host]
		}
	}
	maps.DeleteFunc(wanted, func(host string, services []string) bool { return !selects(host) || services == nil })
	if len(wanted) == 0 {
		return nil, Problem("No daemons", "The configuration declares no daemon on the selected hosts.")
	}
	return newDaemonLogs(s, wanted, *r, window), nil
}

// warnings returns those that are new.
func (w *logWindow) warnings() (ds diag.List) {
	if w.untimed != nil {
		ds = diag.Warnf(diag.Range{}, "Log has no times", "-since doesn't apply to %s: no line has a time, and the "+
			"platform keeps none.", diag.Listed(providers.SortedSet(w.untimed), 5))
	}
	if w.short != nil {
		ds = append(ds, diag.Warnf(diag.Range{}, "Log is shortened", "Earlier lines of %s are left out. "+
			"Raise -lines, or choose a later -since.", diag.Listed(providers.SortedSet(w.short), 5))...)
	}
	w.untimed, w.short = nil, nil
	return ds
}
