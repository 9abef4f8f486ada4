package histories

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/world"
	simulation "github.com/clusterform/clusterform/plan/rollout"
)

// promises has a row for each promise of the README, with the invariants that hold clusterform to it.
var promises = []struct {
	words      string // of the README
	invariants []string
	// suite is a file with the test of a promise about something that no history has.
	suite string
}{
	{words: "There is no state file", invariants: []string{"no run leaves a file on the workstation",
		"another workstation sees the same plan", "a second plan is empty"}},
	{words: "are simulated", invariants: []string{"members only restart in a simulated step",
		"daemons run, and restart only for a reason", "tasks end only for a reason", "no app falls below its budget"}},
	{words: "A plan lists its", invariants: []string{"the plan names each difference", "nothing foreign is touched",
		"the data of volumes survives", "the proxy grants what marathon-lb did"}},
	// goesBack and rollBack decide what is right.
	{words: "An unhealthy member is", invariants: []string{"files have the right content",
		"daemons have the right command line", "apps have the right definition"}},
	// The run after an unfinished one starts on another workstation.
	{words: "finishes a killed one", invariants: []string{"the exit code tells what happened", "a second plan is empty",
		"a complete run leaves no agent drained or in maintenance", "exactly the tasks of the apps run"}},
	{words: "Plans and ledgers contain no", suite: "../hosts/secret_test.go",
		invariants: []string{"no plan, saved plan, page or error contains a secret, present or past"}},
	{words: "that lacks a library", suite: "../images/tested_test.go"},
}

func TestEveryPromiseIsChecked(t *testing.T) {
	_, section, _ := strings.Cut(read(t, readmePath), "\n## Promises\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := regexp.MustCompile(`(?m)^- .*`).FindAllString(section, -1)
	if len(rows) != len(promises) {
		t.Fatalf("the README has %d promises, and the table %d", len(rows), len(promises))
	}
	known := map[string]bool{}
	for _, i := range invariants {
		known[i.name] = true
	}
	for n, p := range promises {
		if !strings.Contains(rows[n], p.words) {
			t.Errorf("promise %d of the README lacks the words %q", n+1, p.words)
		}
		if _, err := os.Stat(p.suite); len(p.invariants) == 0 && err != nil {
			t.Errorf("nothing checks the promise %q: %v", p.words, err)
		}
		for _, name := range p.invariants {
			if !known[name] {
				t.Errorf("there is no invariant %q", name)
			}
		}
	}
}

// noStateFile looks for files in the configuration's directory that neither the history nor adopt has written.
func noStateFile(t *trial, o *outcome) string {
	found, err := filepath.Glob(filepath.Join(t.w.Site().Path(o.Command), "*"))
	if err != nil {
		return err.Error()
	}
	for _, path := range found {
		switch name := filepath.Base(path); {
		case o.Args[0] == "adopt":
			t.adoptedFiles = append(t.adoptedFiles, name)
		case name != "main.cf.hcl" && !slices.Contains(t.adoptedFiles, name):
			return "it left " + path
		}
	}
	return ""
}

// samePlanElsewhere compares the plans of two workstations after a run that may have left something to do.
func samePlanElsewhere(t *trial, o *outcome) string {
	if o.complete || o.Name != "test" { // the former has a second plan, and a namesake depends on its directory
		return ""
	}
	plan := func(onLaptop bool) string {
		out := &output{}
		exit := t.w.Run(world.Command{Name: o.Name, Args: []string{"plan", "-json"}, OnLaptop: onLaptop}, nil, out)
		changes := plannedChange.FindAllString(out.json(), -1)
		return fmt.Sprintf("exit code %d\n%s", exit, strings.Join(changes, "\n"))
	}
	// A daemon that keeps crashing changes the plan by itself, but not in step with the workstations.
	var here, there string
	for range 3 {
		if here, there = plan(false), plan(true); here == there {
			return ""
		}
	}
	return fmt.Sprintf("here: %s\nthere: %s", here, there)
}

var plannedChange = regexp.MustCompile(`\S+ on \S+: plan to \w+`)

// simulatedGroups has the start of the name of a daemon's group. The other daemons exit when they lose ZooKeeper.
var simulatedGroups = map[string]string{"zookeeper": "zookeeper.", "mesos-slave": "mesos."}

// restartsAreSimulated finds each restart of a member in the rollout that the plan has shown.
func restartsAreSimulated(t *trial, o *outcome) string {
	if t.unfinished { // a broken daemon restarts by itself
		return ""
	}
	var shown []simulation.GroupStep
	for text := range strings.Lines(o.said.json()) {
		var line struct{ Rollout simulation.Step }
		if json.Unmarshal([]byte(text), &line) == nil {
			shown = append(shown, line.Rollout.Groups...)
		}
	}
	for _, k := range differences(o.before.where(kind(pidOf)), o.after.where(kind(pidOf))) {
		group, member := simulatedGroups[k.name]
		covers := func(g simulation.GroupStep) bool {
			return strings.HasPrefix(g.Group, group) && slices.Contains(g.Working, k.of)
		}
		if member && o.before[k] != "" && o.after[k] != "" && !slices.ContainsFunc(shown, covers) {
			return fmt.Sprintf("%s on %s was restarted, and no step of its group names that host", k.name, k.of)
		}
	}
	return ""
}

const hardeningHCL = `
clusterform { name = "hardening" }

service "limits" {
  on   = [host.%s]
  name = %q

  drop_in "limits" { content = "[Service]\nLimitNOFILE=65536\n" }
}
`

const restartHCL = `
clusterform { name = "hardening" }

command "restart" {
  on      = [host.%s]
  command = "systemctl restart %s"
}
`

// harden applies a second configuration that would restart the first one's daemons. It must be refused.
func (t *trial) harden(n int) {
	t.settle()
	on, unit := []string{"m1"}, "zookeeper"
	if n%2 == 1 {
		on, unit = t.declared.agents, "mesos-slave"
	}
	blocks := []string{hardeningHCL, restartHCL}[n/2%2]
	unit += when(n/4%2 == 1, ".service")
	c := t.command("apply")
	c.Name, c.HCL = "hardening", t.w.Site().HCL(on)+fmt.Sprintf(blocks, strings.Join(on, ", host."), unit)
	t.afterRefusal(c, "takeover")
}
