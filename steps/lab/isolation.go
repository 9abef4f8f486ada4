package lab

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strconv"
)

// Isolation keeps the hosts of a lab from connecting to this machine, and to anything beyond it. They still reach each
// other, and the name servers.
type Isolation struct {
	Reachable []Destination `json:"reachable,omitempty"`
	// Connections to the Diverted addresses arrive at Target, a server on the lab's gateway.
	Diverted []netip.AddrPort `json:"diverted,omitempty"`
	Target   netip.AddrPort   `json:"target"`
}

// Destination is a network, or one port of its machines.
type Destination struct {
	Network netip.Prefix `json:"network"`
	Port    uint16       `json:"port,omitempty"` // of TCP and UDP; 0 means all
}

// matches returns the arguments of iptables that select its packets, for each rule that it takes.
func (d Destination) matches() (out [][]string) {
	if d.Port == 0 {
		return [][]string{{"-d", d.Network.String()}}
	}
	for _, protocol := range []string{"tcp", "udp"} {
		out = append(out, []string{"-d", d.Network.String(), "-p", protocol, "--dport", strconv.Itoa(int(d.Port))})
	}
	return out
}

// Isolate cuts a running lab off, or changes what it can reach. It stays isolated until it is taken down.
func Isolate(ctx context.Context, s *State, to Isolation) error {
	_, servers := resolvConf(os.ReadFile)
	for _, server := range servers {
		to.Reachable = append(to.Reachable, Destination{netip.PrefixFrom(server, 32), 53})
	}
	before := rules(s)
	s.Isolation = &to
	if err := errors.Join(s.save(), ensureRules(ctx, s)); err != nil {
		return err
	}
	for _, old := range before {
		stays := slices.ContainsFunc(rules(s), func(r rule) bool { return reflect.DeepEqual(r, old) })
		if stays || old.iptables(ctx, "-C") != nil {
			continue
		}
		if err := old.iptables(ctx, "-D"); err != nil {
			return err
		}
	}
	return nil
}

// rules returns the refusals first: later rules are inserted above earlier ones.
func (i *Isolation) rules(bridge string) (out []rule) {
	add := func(table, chain string, spec ...string) {
		out = append(out, rule{table, chain, append([]string{"-i", bridge}, spec...)})
	}
	for _, chain := range []string{"INPUT", "FORWARD"} {
		add("filter", chain, "-j", "REJECT")
		// The kernel limits the rate of the first rule's answers, so clients would wait.
		add("filter", chain, "-p", "tcp", "-j", "REJECT", "--reject-with", "tcp-reset")
		add("filter", chain, acceptAnswers...)
		for _, d := range i.Reachable {
			for _, match := range d.matches() {
				add("filter", chain, append(match, "-j", "ACCEPT")...)
			}
		}
	}
	add("filter", "FORWARD", "-o", bridge, "-j", "ACCEPT")
	tcpTo := func(to netip.AddrPort, action ...string) []string {
		port := strconv.Itoa(int(to.Port()))
		return append([]string{"-d", to.Addr().String(), "-p", "tcp", "--dport", port}, action...)
	}
	add("filter", "INPUT", tcpTo(i.Target, "-j", "ACCEPT")...)
	for _, to := range i.Diverted {
		add("nat", "PREROUTING", tcpTo(to, "-j", "DNAT", "--to-destination", i.Target.String())...)
	}
	return out
}
