package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// cost is what a command needs on the workstation.
type cost struct {
	command       string
	ms, megabytes float64
}

// platform compares the commands that only read on a simulated platform and on a tenth of it. The two sizes run in
// turn, because the speed of a machine changes during the minutes that the large one takes to record.
func platform(ctx context.Context, args []string) error {
	flags := newFlags("platform")
	agents := flags.Int("agents", 1000, "number of agents; there are twice as many apps")
	runs := flags.Int("runs", 5, "runs of each; the median counts")
	if err := flags.Parse(args); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "clusterform-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	sizes := []int{*agents, *agents / 10}
	measured := make([][][]cost, len(sizes))
	for range max(*runs, 1) {
		for i, size := range sizes {
			costs, err := platformCosts(ctx, filepath.Join(dir, strconv.Itoa(size)), size)
			if err != nil {
				return err
			}
			measured[i] = append(measured[i], costs)
		}
	}
	large, small := medianCosts(measured[0]), medianCosts(measured[1])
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

// medianCosts returns, for each command, the run with the median time.
func medianCosts(runs [][]cost) (medians []cost) {
	for i := range runs[0] {
		slices.SortFunc(runs, func(a, b []cost) int { return cmp.Compare(a[i].ms, b[i].ms) })
		medians = append(medians, runs[len(runs)/2][i])
	}
	return medians
}

// costLine is a line that TestPlatform logs.
var costLine = regexp.MustCompile(`cost of (\S+): (\d+) ms, (\d+) MB`)

// platformCosts runs each command once. The first call for a directory records the answers of the hosts there.
func platformCosts(ctx context.Context, dir string, agents int) (costs []cost, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "./acceptance/histories", "-v", "-count=1", "-timeout=1h",
		"-run=^TestPlatform$", "-agents", strconv.Itoa(agents), "-platform", dir)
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
