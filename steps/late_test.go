package steps

import (
	"testing"
	"time"
)

// TestLateOutput tells a command whose time was up from one that ends with the same
// status by itself.
func TestLateOutput(t *testing.T) {
	t.Parallel()
	eachShell(t, func(t *testing.T, sh []string) {
		slow, own, quick := Output{Script: "echo begun; sleep 60", Timeout: time.Second}, Output{Script: "exit 124"}, Output{Script: "echo done"}
		got := ask(t, sh, slow, own, quick).Facts
		if f, _ := slow.In(got); !f.Late || string(f.Stdout) != "begun\n" {
			t.Errorf("a slow command: %+v", f)
		}
		if f, _ := own.In(got); f.Late || f.Status != 124 {
			t.Errorf("a command that ends with 124: %+v", f)
		}
		if f, _ := quick.In(got); f.Late || f.Status != 0 || string(f.Stdout) != "done\n" {
			t.Errorf("a quick command: %+v", f)
		}
	})
}

func TestLimitOutputs(t *testing.T) {
	t.Parallel()
	eachShell(t, func(t *testing.T, sh []string) {
		var m Message
		m.LimitOutputs(time.Second)
		slow, patient := Output{Script: "sleep 20"}, Output{Script: "sleep 2", Timeout: time.Minute}
		got := askVars(t, sh, m.Vars, nil, "", slow, patient).Facts
		if f, _ := slow.In(got); !f.TimedOut() {
			t.Errorf("a command with the default limit: %+v", f)
		}
		if f, _ := patient.In(got); f.TimedOut() {
			t.Errorf("a command with its own limit: %+v", f)
		}
	})
}
