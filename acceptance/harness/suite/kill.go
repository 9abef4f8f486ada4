//go:build acceptance

package suite

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// Killed is how an apply that was to be killed ended.
type Killed struct {
	Events []string         // type and kind of resource of each
	Last   Event            // the last event
	Begun  map[string]Batch // the last operation that began, by host
	Over   bool             // it ended before it was killed
	Code   int
	Text   string
}

// Batch are operations that began together: a host works on several files at once, and reports
// them in one line.
type Batch struct {
	at         time.Time
	Operations []string
}

// batchWindow is shorter than the pause of a pausing shell between operations: what begins within it
// began together.
const batchWindow = 20 * time.Millisecond

// KillPoint is a moment of a run: some time after an event, or after its start when
// event is 0.
type KillPoint struct {
	Event int // counted from 1
	After time.Duration
	// Of, when not nil, says which events count.
	Of func(Event) bool
}

func (w KillPoint) String() string {
	return fmt.Sprintf("%s after event %d", w.After.Round(time.Millisecond), w.Event)
}

// ApplyAndKill runs apply and kills it -9.
func ApplyAndKill(t *testing.T, d harness.Dir, at KillPoint) Killed {
	t.Helper()
	return RunAndKill(t, d, at, "apply")
}

// RunAndKill is ApplyAndKill for any command that changes hosts.
func RunAndKill(t *testing.T, d harness.Dir, at KillPoint, command string, more ...string) Killed {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	cmd := d.Command(ctx, append([]string{command, "-auto-approve", "-json", "-lock-timeout=60s"}, more...)...)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Error(err)
		return Killed{Over: true, Code: -1}
	}
	if err := cmd.Start(); err != nil {
		t.Error(err)
		return Killed{Over: true, Code: -1}
	}
	if at.Event == 0 {
		defer time.AfterFunc(at.After, func() { cmd.Process.Kill() }).Stop()
	}
	r := Killed{Begun: map[string]Batch{}}
	count := 0
	in := bufio.NewScanner(out)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		r.Text += in.Text() + "\n"
		var e Event
		if json.Unmarshal(in.Bytes(), &e) != nil || e.Hook.Resource.Addr == "" {
			continue
		}
		r.Events = append(r.Events, e.Type+" "+KindOf(e.Hook.Resource.Addr))
		r.Last = e
		if o := Operation(e); o != "" {
			last := r.Begun[e.Hook.Resource.Host]
			if time.Since(last.at) > batchWindow {
				last = Batch{}
			}
			r.Begun[e.Hook.Resource.Host] = Batch{time.Now(), append(last.Operations, o)}
		}
		if at.Of != nil && !at.Of(e) {
			continue
		}
		if count++; count == at.Event && at.After == 0 {
			cmd.Process.Kill()
		} else if count == at.Event {
			defer time.AfterFunc(at.After, func() { cmd.Process.Kill() }).Stop()
		}
	}
	cmd.Wait()
	r.Code = cmd.ProcessState.ExitCode()
	r.Over = r.Code >= 0
	return r
}

// KeepSample reduces the operations at which runs are killed to those of harness.Sample.
func KeepSample(t *testing.T, operations map[string]bool) {
	t.Helper()
	keep := harness.Sample(t, slices.Sorted(maps.Keys(operations)))
	maps.DeleteFunc(operations, func(o string, _ bool) bool { return !slices.Contains(keep, o) })
}

// Operation returns the operation that an event is about, or "". Operations of both agents
// count as the same. The progress of an upload isn't an operation: each run reports other numbers.
func Operation(e Event) string {
	if e.Hook.Operation == "" || strings.HasPrefix(e.Hook.Operation, "upload of ") {
		return ""
	}
	return strings.NewReplacer("a1", "a", "a2", "a").Replace(e.Hook.Resource.Addr) + ": " + e.Hook.Operation
}

// KindOf returns the kind in the address of a resource.
func KindOf(addr string) string { k, _, _ := strings.Cut(addr, "."); return k }

// SlowHCL is a configuration with two commands: the first takes this many seconds, and the second
// depends on it.
func SlowHCL(seconds int) string {
	return fmt.Sprintf(`command "first" {
  on      = host.h1
  command = "echo begun >>/tmp/first.begun; sleep %d; echo a word; echo done >>/tmp/first"
  creates = "/tmp/first"
}

command "second" {
  on         = host.h1
  command    = "echo done >>/tmp/second"
  creates    = "/tmp/second"
  depends_on = [command.first]
}
`, seconds)
}

// StartSlow starts an apply and waits until its first command runs.
func StartSlow(t *testing.T, s *lab.State, d harness.Dir, args ...string) *Running {
	t.Helper()
	On(t, s, "h1", "rm -f /tmp/first /tmp/first.begun /tmp/second")
	r := Start(t, d, args...)
	for limit := time.Now().Add(20 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		if On(t, s, "h1", "cat /tmp/first.begun 2>/dev/null || :") != "" {
			return r
		}
		if time.Now().After(limit) {
			t.Fatalf("the command did not begin: %s", r.Wait())
		}
	}
}
