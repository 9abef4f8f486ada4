// Command bench measures clusterform against OpenSSH, Ansible and Terraform
// doing the same, builds of images against buildctl, and prints ratios.
//
//	go run ./acceptance/bench hosts                   20 lab hosts, against ssh
//	go run ./acceptance/bench hosts -hosts 50 -ansible
//	go run ./acceptance/bench hosts -hosts 1 -delay 50ms   100 ms there and back
//	go run ./acceptance/bench hosts -hosts 1 -upload 200   a file of 200 MB, against scp
//	go run ./acceptance/bench hosts -hosts 5 -tree 1000    small files, against tar and rsync
//	go run ./acceptance/bench offline                 no hosts, against Terraform where it is installed
//	go run ./acceptance/bench platform                1,000 simulated agents and 2,000 apps, against a tenth
//	go run ./acceptance/bench images                  builds, against buildctl with the same graph
//	go run ./acceptance/bench kubernetes -context=C   500 apps on a throw-away cluster, against kubectl diff
//	go run ./acceptance/bench rollout                 agents restarted and drained, against the same by hand
//	go run ./acceptance/bench rollout -agents 20 -file   a file on serving agents, against the same without gates
//
// It is a program and not a test because a slow machine is no failure. What is
// compared is run in turn, and each figure is the median of several runs;
// docs/internals/speed.md holds the figures seen. Lab hosts need root.
//
// It imports the lab, the rig of images, the stand-in core, the harness and Mesos' messages only:
// clusterform is the built binary. The one exception is the graph that buildctl is handed, which is
// made of the same configuration by the same packages. Start reading at commands,
// then hosts.go, offline.go, images.go and rollout.go; what is compared is made in data.go.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/clusterform/clusterform/steps/lab"
)

var commands = map[string]func(ctx context.Context, args []string) error{
	"hosts":      hosts,
	"images":     imagesCommand,
	"offline":    offline,
	"platform":   platform,
	"kubernetes": kubernetes,
	"rollout":    rolloutCommand,
	"relay":      relay, // hosts starts it for -delay where the kernel cannot delay
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var run func(context.Context, []string) error
	if len(os.Args) > 1 {
		run = commands[os.Args[1]]
	}
	if run == nil {
		fmt.Fprintln(os.Stderr, "usage: bench hosts|offline|platform|images|rollout [flags]; -help after one of them lists its flags")
		os.Exit(2)
	}
	if err := run(ctx, os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func newFlags(name string) *flag.FlagSet {
	return flag.NewFlagSet("bench "+name, flag.ExitOnError)
}

func relay(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("relay takes the path of its description")
	}
	return lab.Relay(ctx, args[0])
}
