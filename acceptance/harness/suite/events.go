//go:build acceptance

package suite

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// Event is one line of -json output.
type Event struct {
	Type    string    `json:"type"`
	Message string    `json:"@message"`
	Time    time.Time `json:"@timestamp"`
	Change  struct {
		Resource Resource `json:"resource"`
		Action   string   `json:"action"`
	} `json:"change"`
	Hook struct {
		Resource  Resource `json:"resource"`
		Action    string   `json:"action"`
		Operation string   `json:"operation"`
		Line      string   `json:"line"`
	} `json:"hook"`
	Diagnostic struct {
		Severity, Summary, Detail, Kind, Host string
	} `json:"diagnostic"`
	Changes struct {
		Add, Change, Remove int
	} `json:"changes"`
}

// Resource names a resource on a host.
type Resource struct {
	Addr string `json:"addr"`
	Host string `json:"host"`
}

func (r Resource) String() string { return r.Addr + " on " + r.Host }

// Events parses the output of a run with -json.
func Events(t *testing.T, text string) []Event {
	t.Helper()
	var out []Event
	for l := range strings.Lines(text) {
		var e Event
		if err := json.Unmarshal([]byte(l), &e); err != nil {
			t.Fatalf("not a JSON line: %v: %s", err, l)
		}
		out = append(out, e)
	}
	return out
}

// FollowApply runs apply and passes its events to see as they come.
func FollowApply(t *testing.T, d harness.Dir, see func(Event, *os.Process)) (text string, code int) {
	t.Helper()
	return Follow(t, d, see, "apply", "-auto-approve", "-json")
}

// Follow is applied for any command that writes the same lines.
func Follow(t *testing.T, d harness.Dir, see func(Event, *os.Process), args ...string) (text string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := d.Command(ctx, args...)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	in := bufio.NewScanner(out)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		text += in.Text() + "\n"
		var e Event
		if json.Unmarshal(in.Bytes(), &e) == nil {
			see(e, cmd.Process)
		}
	}
	cmd.Wait()
	return text, cmd.ProcessState.ExitCode()
}
