package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
)

const manyApps = `
clusterform { name = "bench" }

kubernetes "main" { context = %q }

app "bench" {
  count     = %d
  platform  = kubernetes.main
  image     = "bench:1"
  instances = 0
  port "http" {}
}
`

// kubernetes compares a plan without changes with kubectl diff of the exported apps. They have no pods, so the cluster
// needs no nodes.
func kubernetes(ctx context.Context, args []string) (err error) {
	flags := newFlags("kubernetes")
	name := flags.String("context", "", "context of a throw-away cluster in the kubeconfig")
	apps, runs := flags.Int("apps", 500, "number of apps"), flags.Int("runs", 3, "runs of each; the median counts")
	if err := flags.Parse(args); err != nil || *name == "" {
		return errors.Join(err, errors.New("-context must name a cluster in which the apps may be created"))
	}
	path, err := os.MkdirTemp("", "clusterform-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(path)
	dir, err := workDir(ctx, path, "")
	if err == nil {
		err = dir.Write("main.cf.hcl", fmt.Sprintf(manyApps, *name, *apps))
	}
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, succeeded(dir.Run(context.WithoutCancel(ctx), "destroy", "-auto-approve")))
	}()
	applied, exported := dir.Run(ctx, "apply", "-auto-approve"), dir.Run(ctx, "app", "export", "-to=kubernetes")
	if err := errors.Join(succeeded(applied), succeeded(exported), dir.Write("all.yaml", exported.Stdout)); err != nil {
		return err
	}
	times, err := measure(ctx, *runs,
		contender{name: "plan", run: func(ctx context.Context) error {
			return succeeded(dir.Run(ctx, "plan", "-detailed-exitcode"))
		}},
		contender{name: "kubectl diff", run: func(ctx context.Context) error {
			cmd := exec.CommandContext(ctx, "kubectl", "diff", "--context="+*name, "--server-side", "--force-conflicts",
				"--filename="+path+"/all.yaml")
			if out, err := cmd.CombinedOutput(); err != nil && cmd.ProcessState.ExitCode() != 1 { // 1 is a difference
				return fmt.Errorf("kubectl diff: %w\n%s", err, out)
			}
			return nil
		}})
	if err == nil {
		verdict("kubectl diff / plan", ratio(times[1], times[0]), 5, false)
	}
	return err
}
