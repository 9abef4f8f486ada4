// Package lab makes real Linux hosts on one Linux machine and removes them
// again without a trace. A host is a systemd-nspawn container with its own
// systemd, network namespace, address on a private bridge, OpenSSH server and
// package manager; to whoever reaches it over SSH it is an ordinary server.
//
// The package owns everything it puts on the machine: one directory per lab,
// the cache of base file systems, bridge, addresses, firewall rules, mounts,
// control groups and the few kernel settings it raises. Every name it uses on
// the machine is derived from the lab's name (names.go), so that Down finds
// what a run killed half-way left behind, with or without a state file.
//
// It must import neither steps/ssh nor anything of plan, providers or hcl
// besides the leaf plan/diag: the lab has to work when the thing under test
// does not. What the user can fix comes back as a diag.List, what failed as a
// wrapped error.
//
// Start reading at Up in up.go, then Down in down.go. Up creates things in the order in which
// it names them. Each step compares every part of what it creates with the machine, and sets or
// recreates the parts that differ, so Up can be repeated. If one part exists, the next one may
// still be missing, since a run may be killed between any two. intact in processes.go tells
// whether only a boot can repair a host, and the same file finds running processes.
package lab
