package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps/lab"
)

// preview shows the plan of the example without any hosts, and what the full run needs.
func (q *quickstart) preview(ctx context.Context, obstacles diag.List) error {
	q.say("No lab hosts can be made here, so this run only shows a plan.")
	for _, d := range obstacles {
		fmt.Printf("%s.\n", d.Summary)
	}
	dir, err := os.MkdirTemp("", "clusterform-quickstart-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	q.say("Building clusterform. The first time, that takes a few minutes.")
	program, err := harness.Build(ctx, q.source, dir, "GOGC=400")
	if err != nil {
		return err
	}
	q.say("clusterform plan -imaginary, in examples/quickstart")
	plan := exec.CommandContext(ctx, program, "plan", "-imaginary")
	plan.Dir = filepath.Join(q.source, "examples", "quickstart")
	plan.Stdout, plan.Stderr = os.Stdout, os.Stderr
	if err := plan.Run(); err != nil {
		return fmt.Errorf("clusterform plan: %w", err)
	}

	q.say("Nothing was applied: these hosts don't exist.")
	for _, d := range obstacles {
		fmt.Printf("%s. %s\n\n", d.Summary, strings.TrimSuffix(d.Detail, " "+lab.Instead))
	}
	fmt.Println("The full run needs root on Debian or Ubuntu; a virtual machine is enough. There, run:")
	fmt.Println(`    sudo env "PATH=$PATH" go run ./acceptance/quickstart`)
	return nil
}
