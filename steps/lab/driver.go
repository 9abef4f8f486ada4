package lab

import (
	"context"
	"slices"
	"time"
)

// driver is a way to run hosts. Names, addresses, keys, users and packages of a host don't
// depend on it, nor does the network up to the eth0 of the host's network namespace.
type driver interface {
	// String names the hosts for messages.
	String() string
	// tools are the commands that only this driver calls.
	tools() []string
	// base chooses what the hosts of a lab start from, and makes it if it is missing.
	base(ctx context.Context, spec Spec, s *State, note func(stage, detail string)) error
	// disk makes a host's file system with the host's own files, or completes it.
	disk(ctx context.Context, s *State, h Host, f furnishing) error
	// memoryLimit is for all processes of a host together; 0 means none.
	memoryLimit(h Host) int64
	// attach connects a host with the eth0 of its network namespace, and sets eth0 up.
	attach(ctx context.Context, s *State, h Host) error
	// command boots a host and ends when the host powers off. Exit status 133 means that it
	// must be booted again.
	command(s *State, h Host) []string
	// whole reports whether a host with these processes uses the files and the network that
	// the machine has for it.
	whole(s *State, h Host, pids []int) bool
	// bootTimeout is how long a host may take by default until its SSH server answers.
	bootTimeout() time.Duration
	// settle tells a host that runs about the other hosts, unless disk did.
	settle(ctx context.Context, s *State, h Host) error
}

// driver is the way a host runs.
func (s *State) driver(h Host) driver { return driverOf(s.VM || h.VM, s.Image) }

// drivers returns those of all hosts. The base of the last one suits the others too.
func (s Spec) drivers() []driver {
	if s.VM || !slices.ContainsFunc(s.Hosts, func(h HostSpec) bool { return h.VM }) {
		return []driver{driverOf(s.VM, s.Image)}
	}
	return []driver{containers{}, vms{}}
}

func driverOf(vm bool, image string) driver {
	switch {
	case image != "":
		return cloudImages{}
	case vm:
		return vms{}
	}
	return containers{}
}
