package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps/lab"
)

// imaginary is a test that only plans, for which clusterform imagines new hosts.
const imaginary = `variables {
  masters       = { %s }
  agents        = { %s }
  mesos_version = %q
  mesos_deb     = "mesos.deb"
}

run "plans the cluster for imaginary hosts" { command = plan }
`

// preview shows the plan of the cluster without any hosts, and what the full run needs.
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
	d := harness.Dir{Binary: program, Path: filepath.Join(dir, cluster)}
	if err := q.writeImaginary(d); err != nil {
		return err
	}
	q.say("The plan of examples/quickstart, for %d imaginary hosts", len(q.hosts()))
	plan := d.Command(ctx, "test", "-verbose")
	plan.Stdout, plan.Stderr = os.Stdout, os.Stderr
	if err := plan.Run(); err != nil {
		return fmt.Errorf("clusterform test: %w", err)
	}

	q.say("Nothing was applied: these hosts don't exist.")
	for _, d := range obstacles {
		fmt.Printf("%s. %s\n\n", d.Summary, strings.TrimSuffix(d.Detail, " "+lab.Instead))
	}
	fmt.Println("The full run needs root on Debian or Ubuntu; a virtual machine is enough. There, run:")
	fmt.Println(`    sudo env "PATH=$PATH" go run ./acceptance/quickstart`)
	return nil
}

// writeImaginary copies the example of the cluster, and replaces its test.
func (q *quickstart) writeImaginary(d harness.Dir) error {
	addresses := map[byte]string{}
	for i, h := range q.hosts() {
		addresses[h.Name[0]] += fmt.Sprintf(`%s = "192.0.2.%d", `, h.Name, i+1)
	}
	version := cmp.Or(q.mesos.Version, withDocker)
	return errors.Join(
		os.CopyFS(d.Path, os.DirFS(filepath.Join(q.source, "examples", cluster))),
		d.Write("main.cftest.hcl", fmt.Sprintf(imaginary, addresses['m'], addresses['a'], version)),
		standin.WriteEmptyDeb(version, filepath.Join(d.Path, "mesos.deb")))
}
