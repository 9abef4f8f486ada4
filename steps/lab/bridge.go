package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const ipLimit = 20 * time.Second

// rule is one iptables rule: table, chain, and what follows.
type rule struct {
	table, chain string
	spec         []string
}

// iptables checks (-C), inserts (-I) or deletes (-D) the rule.
func (r rule) iptables(ctx context.Context, command string) error {
	args := append([]string{"-w", "20", "-t", r.table, command, r.chain}, r.spec...)
	_, err := run(ctx, ipLimit, "", "iptables", args...)
	return err
}

// rules let the hosts out through the machine's own address, and only answers
// and each other's packets in. Each names the bridge, by which they are found.
// Each goes to the top of its chain, because Docker and firewalls end these with a drop.
func rules(s *State) []rule {
	b := s.Bridge
	out := []rule{
		{"filter", "FORWARD", []string{"-i", b, "-j", "ACCEPT"}},
		{"filter", "INPUT", []string{"-i", b, "-j", "ACCEPT"}},
	}
	if s.Isolation != nil {
		out = s.Isolation.rules(b)
	}
	return append(out,
		rule{"nat", "POSTROUTING", []string{"-s", s.Network.String(), "!", "-o", b, "-j", "MASQUERADE"}},
		rule{"filter", "FORWARD", append([]string{"-o", b}, acceptAnswers...)})
}

var acceptAnswers = []string{"-m", "conntrack", "--ctstate", "RELATED,ESTABLISHED", "-j", "ACCEPT"}

func ensureRules(ctx context.Context, s *State) error {
	for _, r := range rules(s) {
		if r.iptables(ctx, "-C") == nil {
			continue
		}
		if err := r.iptables(ctx, "-I"); err != nil {
			return err
		}
	}
	return nil
}

// ensureBridge makes the lab's network on the machine.
func ensureBridge(ctx context.Context, s *State) error {
	if _, err := os.Stat(filepath.Join("/sys/class/net", s.Bridge)); os.IsNotExist(err) {
		if _, err := run(ctx, ipLimit, "", "ip", "link", "add", s.Bridge, "address", hardwareAddress(s.Name, -1), "type", "bridge"); err != nil {
			return err
		}
	}
	// The rules are for IPv4. With IPv6, hosts would reach this machine at a link-local address.
	err := os.WriteFile(filepath.Join("/proc/sys/net/ipv6/conf", s.Bridge, "disable_ipv6"), []byte("1"), 0o644)
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	batch := fmt.Sprintf("address replace %s/%d dev %s\nlink set %s address %s mtu %d up\n%s\n", s.Gateway, s.Network.Bits(), s.Bridge, s.Bridge, hardwareAddress(s.Name, -1), s.MTU, ownRoute(s, s.Bridge, s.Gateway))
	if _, err := run(ctx, ipLimit, batch, "ip", "-batch", "-"); err != nil {
		return err
	}
	return ensureRules(ctx, s)
}

// ownRoute is the command that restores the route to the lab's network. The kernel only adds
// this route together with an address.
func ownRoute(s *State, device string, address netip.Addr) string {
	return fmt.Sprintf("route replace %s dev %s proto kernel scope link src %s", s.Network, device, address)
}

// firewallRules lists the arguments of iptables, from the table on, of every
// rule that names a bridge, as iptables-save writes them.
func firewallRules(ctx context.Context, bridge string) ([][]string, error) {
	out, err := run(ctx, ipLimit, "", "iptables-save")
	if err != nil {
		return nil, err
	}
	return parseRules(out, bridge), nil
}

func parseRules(saved, bridge string) [][]string {
	var found [][]string
	table := ""
	for line := range strings.SplitSeq(saved, "\n") {
		if t, ok := strings.CutPrefix(line, "*"); ok {
			table = strings.TrimSpace(t)
		}
		f := strings.Fields(line)
		if len(f) < 3 || f[0] != "-A" {
			continue
		}
		if slices.Contains(f, bridge) {
			found = append(found, append([]string{"-t", table}, f...))
		}
	}
	return found
}

func removeRules(ctx context.Context, bridge string) error {
	found, err := firewallRules(ctx, bridge)
	if err != nil {
		return err
	}
	var errs []error
	for _, r := range found {
		r[2] = "-D"
		_, err := run(ctx, ipLimit, "", "iptables", append([]string{"-w", "20"}, r...)...)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// labLinks lists the machine's links that carry a lab's prefix, the bridge last.
func labLinks(lab string) ([]string, error) {
	entries, err := os.ReadDir("/sys/class/net")
	if err != nil {
		return nil, err
	}
	var out []string
	bridge := false
	for _, e := range entries {
		switch name := e.Name(); {
		case name == bridgeName(lab):
			bridge = true
		case strings.HasPrefix(name, linkPrefix(lab)+"-"):
			out = append(out, name)
		}
	}
	if bridge {
		out = append(out, bridgeName(lab))
	}
	return out, nil
}

func removeLinks(ctx context.Context, lab string) error {
	links, err := labLinks(lab)
	if err != nil || len(links) == 0 {
		return err
	}
	var batch strings.Builder
	for _, l := range links {
		fmt.Fprintf(&batch, "link delete %s\n", l)
	}
	// -force: a link may vanish with its namespace in between.
	_, err = run(ctx, time.Minute, batch.String(), "ip", "-force", "-batch", "-")
	if left, e := labLinks(lab); e == nil && len(left) == 0 {
		return nil
	}
	return err
}
