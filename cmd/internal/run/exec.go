package run

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh"
)

// Limited returns the hosts that a limit selects; see plan.Options.Limit. Hosts of other
// configurations count only where this one declares something.
func (s *Session) Limited(limit []string) ([]string, diag.List) {
	var named []string
	for _, name := range limit {
		named = append(named, strings.TrimPrefix(name, "!"))
	}
	if ds := s.Unknown(named); ds != nil {
		return nil, ds
	}
	selects := depend.LimitOf(plan.Options{Limit: limit})
	hosts := slices.DeleteFunc(s.Config().Members(), func(host string) bool { return !selects.Has(host, plan.Claim{}) })
	if len(hosts) == 0 {
		return nil, Problem("No hosts", "No host of this configuration is selected. Check -limit and the host blocks.")
	}
	return hosts, nil
}

// selected is like Limited. Without a limit, it also selects hosts that aren't declared.
func (s *Session) selected(limit []string) (func(host string) bool, diag.List) {
	if len(limit) == 0 {
		return func(string) bool { return true }, nil
	}
	hosts, ds := s.Limited(limit)
	return func(host string) bool { return slices.Contains(hosts, host) }, ds
}

func (o *opened) executor() (executor, diag.List) {
	on, ok := o.lanes.Hosts.(executor)
	if !ok {
		return nil, Problem("No commands on hosts", "The hosts of this run can't run commands for a terminal.")
	}
	return on, nil
}

// Login runs a command line on a host as the user who logs in, or that user's shell for "". It
// returns the exit status.
func (s *Session) Login(ctx context.Context, host, line string, t ssh.Terminal) (int, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	on, ds := s.executor()
	if ds != nil {
		return 0, ds
	}
	t.Login = true
	status, err := on.Execute(ctx, host, line, t)
	if err != nil {
		ds = Ended(ctx, diag.List{HostProblem(host, err)})
	}
	return status, ds
}

// untilHangup runs its arguments, and ends their process group when its own input ends. Without a
// terminal, sshd leaves a command running when the connection closes.
const untilHangup = `exec 3<&0 </dev/null
{ read -r _ <&3; kill -TERM 0; } >/dev/null 2>&1 &
watcher=$!
(exec "$@") 3<&-
status=$?
kill "$watcher"
exit "$status"`

// RunOnHosts runs a command on hosts, so many at a time, as the user that applies changes there.
// It takes no lock. tell gets output and results as they come, from several goroutines.
func (s *Session) RunOnHosts(ctx context.Context, hosts, command []string, parallelism int,
	tell func(view.Row)) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	on, ds := s.executor()
	if ds != nil {
		return ds
	}
	var line strings.Builder
	line.WriteString("sh -c " + steps.Quote(untilHangup) + " sh")
	for _, word := range command {
		line.WriteString(" " + steps.Quote(word))
	}
	slots := make(chan struct{}, parallelism)
	statuses, errs := atOnce(hosts, func(host string) (int, error) {
		slots <- struct{}{}
		defer func() { <-slots }()
		if ctx.Err() != nil {
			return 0, context.Cause(ctx)
		}
		return s.runOnHost(ctx, on, host, line.String(), tell)
	})
	var failed []string
	for _, host := range slices.Sorted(maps.Keys(statuses)) {
		if statuses[host] != 0 {
			failed = append(failed, fmt.Sprintf("%s (exit status %d)", host, statuses[host]))
		}
	}
	if ctx.Err() != nil && len(errs) > 0 {
		ds = Ended(ctx, diag.List{{Kind: diag.Interrupted, Summary: "Interrupted"}})
		// Unlike an apply, a second run wouldn't continue this one.
		ds[0].Detail = "The command didn't finish on " + diag.Listed(slices.Sorted(maps.Keys(errs)), 20) + "."
	} else {
		ds = HostProblems(errs)
	}
	if failed != nil {
		ds = append(ds, Problem("Command failed", "The command failed on %d of %d hosts: %s.",
			len(failed), len(hosts), diag.Listed(failed, 20))...)
	}
	return ds
}

func (o *opened) runOnHost(ctx context.Context, on executor, host, line string, tell func(view.Row)) (int, error) {
	// Reading explains a failure of sudo, and asks for its password if it needs one.
	if _, errs := o.read(ctx, map[string][]plan.Query{host: nil}); errs[host] != nil {
		return 0, errs[host]
	}
	input, open := io.Pipe()
	defer open.Close()
	stdout := &lineWriter{line: view.ExecOutput{Host: host, Stream: "stdout"}, tell: tell}
	stderr := &lineWriter{line: view.ExecOutput{Host: host, Stream: "stderr"}, tell: tell}
	status, err := on.Execute(ctx, host, line, ssh.Terminal{In: input, Out: stdout, Err: stderr})
	stdout.flush()
	stderr.flush()
	if err == nil {
		tell(view.ExecResult{Host: host, Status: status})
	}
	return status, err
}

// lineWriter passes on whole lines, so that those of several hosts don't mix.
type lineWriter struct {
	line  view.ExecOutput
	tell  func(view.Row)
	begun []byte
}

// longestLine is the length at which a line is passed on without its end.
const longestLine = 1 << 20

func (w *lineWriter) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		if w.begun = append(w.begun, line...); line[len(line)-1] == '\n' || len(w.begun) >= longestLine {
			w.flush()
		}
	}
	return len(p), nil
}

func (w *lineWriter) flush() {
	if len(w.begun) > 0 {
		w.line.Text, w.begun = strings.TrimSuffix(string(w.begun), "\n"), w.begun[:0]
		w.tell(w.line)
	}
}
