// Command program is the one program that clusterform installs on hosts. It keeps the servers of a
// proxy up to date, and has the subcommands that platforms need on their hosts.
//
// Package onhost embeds it. It must import only the standard library, and packages of this
// project that do the same. The exceptions are a reader for xz, and a library for DNS.
package main

import (
	"context"
	"errors"
	"log"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/balancer"
	"github.com/clusterform/clusterform/providers/onhost/program/internal/follower"
	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/program/internal/kubernetes"
	"github.com/clusterform/clusterform/providers/onhost/program/internal/marathon"
	"github.com/clusterform/clusterform/providers/onhost/program/internal/sandbox"
	"github.com/clusterform/clusterform/providers/onhost/program/internal/swarm"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// sources has the platforms, by app.Feed.Kind.
var sources = map[string]func(feed.Access) (feed.Source, error){
	feed.Marathon:   marathon.New,
	feed.Swarm:      swarm.New,
	feed.Kubernetes: kubernetes.New,
}

var commands = map[string]func(args []string) error{
	"follow":  follow,
	"reach":   reach,
	"relay":   swarm.Serve,
	"probe":   swarm.Probe,
	"fetch":   sandbox.Start,
	"fetched": func([]string) error { return sandbox.Filled(os.DirFS("/proc"), os.Args[0]) },
	"balance": balancer.Serve,
	"check":   func([]string) error { return follower.Check(table.StatusPath) },
}

func main() {
	log.SetFlags(0) // the journal adds the time
	if len(os.Args) < 2 || commands[os.Args[1]] == nil {
		log.Fatalf("usage: %s COMMAND, one of %q", os.Args[0], slices.Sorted(maps.Keys(commands)))
	}
	if err := commands[os.Args[1]](os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

// follow takes a directory that replaces / in all its paths, or no argument.
func follow(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	return follower.Run(ctx, options(append(args, "")[0]))
}

// reach takes a platform, an app, and the indexes of its ports.
func reach(args []string) error {
	if len(args) < 3 {
		return errors.New("usage: reach PLATFORM APP INDEX [INDEX ...]")
	}
	var ports []table.Backend
	for _, word := range args[2:] {
		index, err := strconv.Atoi(word)
		if err != nil {
			return err
		}
		ports = append(ports, table.Backend{Platform: args[0], App: args[1], Index: index})
	}
	ctx, cancel := context.WithTimeout(context.Background(), table.ReachTimeout)
	defer cancel()
	return follower.Reach(ctx, options(""), ports)
}

func options(root string) follower.Options {
	return follower.Options{ConfigDir: root + table.ConfigDir, StateDir: root + table.StateDir,
		StatusPath: root + table.StatusPath, Master: haproxy.Master(root + table.MasterPath),
		HAProxy: "/usr/sbin/haproxy", Sources: sources, Log: log.Default()}
}
