package main

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// cost is what a command needs on the workstation.
type cost struct {
	command       string
	ms, megabytes float64
}

// platform compares the commands that only read on a simulated platform and on a tenth of it.
func platform(ctx context.Context, args []string) error {
	flags := newFlags("platform")
	agents := flags.Int("agents", 1000, "number of agents; there are twice as many apps")
	if err := flags.Parse(args); err != nil {
		return err
	}
	small, err := platformCosts(ctx, *agents/10)
	if err != nil {
		return err
	}
	large, err := platformCosts(ctx, *agents)
	if err != nil {
		return err
	}
	for i, c := range large {
		fmt.Printf("\n%-44s %8.2f s of CPU time, %.0f MB\n", c.command, c.ms/1000, c.megabytes)
		verdict("time, against a tenth", c.ms/small[i].ms, 11, true)
		verdict("memory, against a tenth", c.megabytes/small[i].megabytes, 11, true)
		if c.command == "plan" {
			verdict("seconds of CPU time", c.ms/1000, 3, true)
			verdict("MB", c.megabytes, 400, true)
		}
	}
	return nil
}

// costLine is a line that TestPlatform logs.
var costLine = regexp.MustCompile(`cost of (\S+): (\d+) ms, (\d+) MB`)

func platformCosts(ctx context.Context, agents int) (costs []cost, err error) {
	cmd := exec.CommandContext(ctx, "go", "test", "./acceptance/histories", "-v", "-count=1", "-timeout=1h",
		"-run=^TestPlatform$", "-agents", strconv.Itoa(agents))
	if cmd.Dir, err = harness.Root(); err != nil {
		return nil, err
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("go test: %w\n%s", err, out)
	}
	for _, m := range costLine.FindAllStringSubmatch(string(out), -1) {
		ms, _ := strconv.ParseFloat(m[2], 64) // the pattern takes only digits
		megabytes, _ := strconv.ParseFloat(m[3], 64)
		costs = append(costs, cost{m[1], ms, megabytes})
	}
	if costs == nil {
		return nil, fmt.Errorf("no figures in the output of go test:\n%s", out)
	}
	return costs, nil
}
