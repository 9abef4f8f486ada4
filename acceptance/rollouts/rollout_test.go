//go:build acceptance

package rollouts

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
)

// TestAcceptanceRollouts changes a cluster of three masters and six agents that
// runs tasks, one change after the other, and compares each with its plan.
func TestAcceptanceRollouts(t *testing.T) {
	suite.InTurn(t)
	masters := []string{"m1", "m2", "m3"}
	agents := []string{"a1", "a2", "a3", "a4", "a5", "a6"}
	s := suite.NewLab(t, "accroll", suite.JavaBase, append(append(slices.Clone(masters), agents...), "a7", "m4", "m5")...)
	f := newFleet(t, s, "1.8.1", masters, agents)
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.use(8, true)
	step := func(name string, run func(t *testing.T)) {
		t.Run(name, func(t *testing.T) {
			defer func(was fleet) {
				if f.t = was.t; t.Skipped() {
					*f = was
				}
			}(*f)
			f.t = t
			run(t)
			f.wantInService()
		})
		if t.Failed() {
			t.FailNow()
		}
	}

	// The short form leaves these to TestAcceptanceRollout and to the cases in memory.
	longStep := func(name string, run func(t *testing.T)) {
		if sample.Long() {
			step(name, run)
		}
	}

	step("upgrade over maintenance windows", func(t *testing.T) {
		mesostest.PackageOf(f.t, "1.10.0")
		// Somebody else has maintenance windows for a machine without an agent and for one with
		// an agent. The rollout must keep them.
		others := fmt.Sprintf(`{"windows":[{"machine_ids":[{"hostname":"other.example","ip":"192.0.2.7"}],"unavailability":{"start":{"nanoseconds":1900000000000000000},"duration":{"nanoseconds":3600000000000}}},`+
			`{"machine_ids":[{"hostname":"%[1]s","ip":"%[1]s"}],"unavailability":{"start":{"nanoseconds":1900000000000000000}}}]}`, suite.Address(t, s, "a6"))
		f.post("/maintenance/schedule", others)
		suite.Eventually(t, "the framework moves its tasks away from a6", func() bool { return f.tasks.On()[suite.Address(t, s, "a6")] == 0 })
		f.settled()
		was, usual := f.ids(), f.rollout
		f.version, f.rollout = "1.10.0", usual+"\n    drain = \"always\""
		f.roll("1.8 to 1.10")
		f.rollout = usual
		f.sameIDs("1.8 to 1.10", was)
		f.wantSchedule(others)
		f.post("/maintenance/schedule", `{"windows":[]}`)
	})

	longStep("upgrade", func(t *testing.T) {
		was := f.ids()
		f.version = "1.11.0"
		r := f.roll("1.10 to 1.11")
		f.sameIDs("1.10 to 1.11", was)
		if len(r.moves()) == 0 {
			t.Error("no task is said to move")
		}
		for _, h := range append(slices.Clone(masters), agents...) {
			suite.Want(t, suite.On(t, s, h, "dpkg-query -W -f '${Version}' mesos"), `^1\.11\.0`)
		}
	})

	longStep("isolators", func(t *testing.T) {
		was := f.ids()
		f.isolators = `"posix/cpu", "posix/mem", "disk/du"`
		f.roll("isolators")
		f.sameIDs("isolators", was)
	})

	longStep("attributes", func(t *testing.T) {
		was := f.ids()
		f.rack = "r2"
		r := f.roll("attributes")
		f.sameIDs("attributes", was, agents...)
		for _, c := range r.changes {
			if strings.Contains(c.Resource.Addr, ".service") && c.Action != "replace" {
				t.Errorf("%s is planned as %s", c.Resource, c.Action)
			}
		}
	})

	longStep("restart in place", func(t *testing.T) {
		f.tasks.IgnoreWindows()
		was, processes := f.ids(), f.processes(agents...)
		f.rollout = "    max_unavailable = \"50%\"\n    drain = \"needed\""
		f.flags = `executor_registration_timeout = "4mins"`
		r := f.roll("restart")
		f.sameIDs("restart", was)
		if now := f.processes(agents...); now != processes {
			t.Errorf("tasks did not go on:\n%sbecame\n%s", processes, now)
		}
		if len(r.records) > 0 || len(r.moves()) > 0 {
			t.Errorf("tasks were disturbed: %v, announced %v", r.records, r.moves())
		}
	})

	longStep("a host goes and another comes", func(t *testing.T) {
		was := f.ids()
		goes, most := "", 0
		for h, n := range f.tasks.On() {
			if n > most {
				goes, most = f.name(h), n
			}
		}
		f.agents = append(slices.DeleteFunc(slices.Clone(agents), func(h string) bool { return h == goes }), "a7")
		r := f.roll("replacement")
		f.sameIDs("replacement", was)
		if r.moves()[goes] != most {
			t.Errorf("%s leaves with %d tasks, and the plan moves %v", goes, most, r.moves())
		}
		suite.Want(t, suite.On(t, s, goes, "ls -d /etc/mesos-slave 2>&1; pgrep -x sleep || :; dpkg-query -W -f '${Status}' mesos 2>/dev/null || :"), "^ls: [^\n]*\n(unknown ok not-installed)?$")
	})

	step("masters grow and shrink", func(t *testing.T) {
		f.masters = []string{"m1", "m2", "m3", "m4", "m5"}
		f.roll("three to five")
		mesostest.Leader(t, s, f.masters...)
		f.quorum("3")
		f.masters = masters
		f.roll("five to three")
		mesostest.Leader(t, s, f.masters...)
		f.quorum("2")
	})
}

// quorum fails unless all masters run with this quorum.
func (f *fleet) quorum(want string) {
	f.t.Helper()
	for _, h := range f.masters {
		var v struct{ Flags struct{ Quorum string } }
		if err := mesostest.GetJSON("http://"+suite.Address(f.t, f.lab, h)+":5050/flags", &v); err != nil || v.Flags.Quorum != want {
			f.t.Errorf("%s runs with quorum %q, want %s: %v", h, v.Flags.Quorum, want, err)
		}
	}
}

// post sends a request to the leading master without clusterform.
func (f *fleet) post(path, body string) {
	f.t.Helper()
	url := "http://" + suite.Address(f.t, f.lab, mesostest.Leader(f.t, f.lab, f.masters...)) + ":5050" + path
	c := http.Client{Timeout: 5 * time.Second}
	r, err := c.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		f.t.Fatal(err)
	}
	defer r.Body.Close()
	if b, _ := io.ReadAll(r.Body); r.StatusCode/100 != 2 {
		f.t.Fatalf("%s %s: %s %s", path, body, r.Status, b)
	}
}
