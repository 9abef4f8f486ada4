package lab

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/clusterform/clusterform/steps"
)

// sshConfig renders the file for ssh -F: one entry per host, keys checked.
func sshConfig(s *State) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Hosts of lab %q, written by clusterform lab up.\n# Other users of every host: %s (sudo without a password), %s (sudo with the password in %s).\n", s.Name, UserOps, UserOpsPassword, s.PasswordFile)
	for _, h := range s.Hosts {
		fmt.Fprintf(&b, "\nHost %s\n    HostName %s\n", h.Name, h.Address)
	}
	// First value wins, so that a user given on the command line or in an entry
	// above stands.
	var names, addresses []string
	for _, h := range s.Hosts {
		names, addresses = append(names, h.Name), append(addresses, h.Address.String())
	}
	fmt.Fprintf(&b, "\nHost %s\n", strings.Join(append(names, addresses...), " "))
	for _, line := range []string{"User root", "Port 22", "IdentityFile " + s.IdentityFile, "IdentitiesOnly yes",
		"UserKnownHostsFile " + s.KnownHosts, "GlobalKnownHostsFile /dev/null", "StrictHostKeyChecking yes"} {
		fmt.Fprintf(&b, "    %s\n", line)
	}
	return b.String()
}

// knownHosts renders the lines for a host's public keys ("type base64 comment").
func knownHosts(h Host, publicKeys []string) string {
	var b strings.Builder
	for _, k := range publicKeys {
		if f := strings.Fields(k); len(f) >= 2 {
			fmt.Fprintf(&b, "%s,%s %s %s\n", h.Name, h.Address, f[0], f[1])
		}
	}
	return b.String()
}

const (
	hostsBegin = "# begin of the lab's hosts"
	hostsEnd   = "# end of the lab's hosts"
)

// etcHosts puts the lab's hosts into a hosts file, in place of the block an
// earlier call left; what else is in the file stays. A host sees itself under
// its real address, as servers that register themselves need it.
func etcHosts(before string, hosts []Host) string {
	if before == "" {
		before = "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n"
	}
	var b strings.Builder
	skip := false
	for _, line := range strings.SplitAfter(before, "\n") {
		switch strings.TrimSpace(line) {
		case hostsBegin:
			skip = true
		case hostsEnd:
			skip = false
		default:
			if !skip {
				b.WriteString(line)
			}
		}
	}
	if s := b.String(); s != "" && !strings.HasSuffix(s, "\n") {
		b.WriteString("\n")
	}
	fmt.Fprintln(&b, hostsBegin)
	for _, h := range hosts {
		names := h.Name
		if short, _, ok := strings.Cut(h.Name, "."); ok {
			names += " " + short
		}
		fmt.Fprintf(&b, "%s %s\n", h.Address, names)
	}
	fmt.Fprintln(&b, hostsEnd)
	return b.String()
}

// runScript renders the supervisor of a host. It is a shell script, not a mode
// of a Go program, so that it needs nothing of the program that called Up: a
// test binary or one made by `go run` is gone when the host reboots.
func runScript(s *State, h Host, groups []string) string {
	quoted := make([]string, len(groups))
	for i, g := range groups {
		quoted[i] = steps.Quote(g)
	}
	args := s.driver(h).command(s, h)
	for i, a := range args {
		args[i] = steps.Quote(a)
	}
	return strings.NewReplacer("@NAME@", h.Name, "@GROUPS@", strings.Join(quoted, " "), "@BOOT@", strings.Join(args, " "),
		"@PID@", steps.Quote(filepath.Join(hostDir(s.Dir, h.Name), "supervisor.pid"))).Replace(`#!/bin/sh
# Supervises host @NAME@ of a clusterform lab: boots it again after a reboot,
# which systemd-nspawn reports as exit status 133, and ends when it powers off. A
# virtual machine reboots by itself.
# Descriptor 3 is a lock that says that this script runs: nobody else gets it.
set -u
trap '' HUP
enter() {
	for group in @GROUPS@; do
		mkdir -p "$group/$1" && echo 0 >"$group/$1/cgroup.procs"
	done
}
sweep() {
	for group in @GROUPS@; do
		find "$group" -mindepth 1 -depth -type d -path "$group/boot-*" -exec rmdir {} + 2>/dev/null
	done
}
enter sup
echo $$ >@PID@
boot=0
status=133
while [ "$status" = 133 ]; do
	sweep
	boot=$((boot + 1))
	( enter "boot-$boot"; exec @BOOT@ 3>&- )
	status=$?
done
sweep
rm -f @PID@
exit "$status"
`)
}
