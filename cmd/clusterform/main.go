// Command clusterform turns HCL files into running Apache Mesos platforms.
//
// It wires the process to package cli and ends with its exit code; the one path
// through the program starts at cli.Main.
package main

import (
	"context"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"syscall"

	"github.com/clusterform/clusterform/cmd/internal/cli"
	"github.com/clusterform/clusterform/cmd/internal/run"
)

//go:generate go run ../internal/generate

func main() {
	if os.Getenv("GOGC") == "" {
		cli.CollectRarely()
	}
	// A pager that is closed early must not end a run in the middle of its hosts.
	signal.Ignore(syscall.SIGPIPE)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	os.Exit(cli.Main(context.Background(), cli.World{
		Args:    os.Args[1:],
		Stdin:   os.Stdin,
		Stdout:  os.Stdout,
		Stderr:  os.Stderr,
		Environ: os.Environ(),
		Signals: signals,
		Hosts:   run.SSH,
		Lookup: func(ctx context.Context, name string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip4", name)
		},
	}))
}
