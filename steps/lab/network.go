package lab

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// route is one line of the machine's routing table.
type route struct {
	Prefix netip.Prefix
	Device string
}

func checkNetwork(s Spec) diag.List {
	if !s.Network.IsValid() {
		return nil
	}
	if !s.Network.Addr().Is4() || s.Network.Bits() > 28 || s.Network.Bits() < 8 || s.Network.Masked() != s.Network {
		return fail("Unusable lab network", "%s must be an IPv4 range from /8 to /28, written with its first address, as in 10.77.0.0/16.", s.Network)
	}
	return nil
}

// gateway is the machine's own address in the lab's network.
func gateway(network netip.Prefix) netip.Addr { return network.Masked().Addr().Next() }

// broadcast is the last address of a network.
func broadcast(network netip.Prefix) netip.Addr {
	b := network.Masked().Addr().As4()
	for i := network.Bits(); i < 32; i++ {
		b[i/8] |= 1 << (7 - i%8)
	}
	return netip.AddrFrom4(b)
}

// allocate gives every wanted host that is not among the existing ones an
// address. Addresses that were asked for are taken first, so that the result
// does not depend on the order of the hosts; the others follow upwards from the
// eleventh address, which leaves room for a user's own.
func allocate(network netip.Prefix, existing []Host, wanted []HostSpec) (map[string]netip.Addr, diag.List) {
	var ds diag.List
	out := map[string]netip.Addr{}
	owner := map[netip.Addr]string{gateway(network): "the machine itself"}
	for _, h := range existing {
		out[h.Name] = h.Address
		owner[h.Address] = fmt.Sprintf("host %q", h.Name)
	}
	for _, w := range wanted {
		if !w.Address.IsValid() || w.Movable && !network.Contains(w.Address) {
			continue
		}
		if have, ok := out[w.Name]; ok {
			if have != w.Address {
				ds = append(ds, failHost(w.Name, "Address of a running host", "Host %q runs at %s and cannot be moved to %s. Take the lab down first, or keep the address.", w.Name, have, w.Address)...)
			}
			continue
		}
		switch who, taken := owner[w.Address]; {
		case !network.Contains(w.Address) || w.Address == network.Masked().Addr() || w.Address == broadcast(network):
			ds = append(ds, failHost(w.Name, "Address outside the lab's network", "Host %q wants %s, which is not a host address of %s. Correct the address or choose the network that contains it.", w.Name, w.Address, network)...)
		case taken:
			ds = append(ds, failHost(w.Name, "Address used twice", "Host %q wants %s, which belongs to %s.", w.Name, w.Address, who)...)
		default:
			out[w.Name], owner[w.Address] = w.Address, fmt.Sprintf("host %q", w.Name)
		}
	}
	next := network.Masked().Addr()
	for range 11 {
		next = next.Next()
	}
	wrapped := false
	for _, w := range wanted {
		if _, ok := out[w.Name]; ok || w.Address.IsValid() && !w.Movable {
			continue
		}
		for owner[next] != "" || !network.Contains(next) || next == broadcast(network) {
			if !network.Contains(next) || next == broadcast(network) {
				if wrapped {
					return nil, append(ds, fail("Lab network too small", "%s has no address left for host %q. Choose a wider network.", network, w.Name)...)
				}
				wrapped, next = true, gateway(network)
			}
			next = next.Next()
		}
		out[w.Name], owner[next] = next, fmt.Sprintf("host %q", w.Name)
	}
	return out, ds
}

// chooseNetwork returns the network asked for, or the first candidate, that
// overlaps no route, no name server and no other lab.
func chooseNetwork(asked netip.Prefix, routes []route, servers []netip.Addr, own string) (netip.Prefix, diag.List) {
	clash := func(p netip.Prefix) string {
		for _, r := range routes {
			if r.Device != own && r.Prefix.Bits() > 0 && r.Prefix.Overlaps(p) {
				return fmt.Sprintf("the route to %s through %s", r.Prefix, r.Device)
			}
		}
		for _, a := range servers {
			if p.Contains(a) {
				return fmt.Sprintf("the name server %s", a)
			}
		}
		return ""
	}
	if asked.IsValid() {
		if why := clash(asked); why != "" {
			return asked, fail("Lab network clashes", "%s overlaps %s of this machine; hosts of the lab or that network would become unreachable. Choose another range, or leave it out to have a free one chosen.", asked, why)
		}
		return asked, nil
	}
	for i := 77; i < 100; i++ {
		p := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i), 0, 0}), 16)
		if clash(p) == "" {
			return p, nil
		}
	}
	return netip.Prefix{}, fail("No free network", "All of 10.77.0.0/16 to 10.99.0.0/16 overlap routes of this machine. Name a free private range.")
}

// machineRoutes reads the IPv4 routes of every table.
func machineRoutes(ctx context.Context) ([]route, error) {
	out, err := run(ctx, 10*time.Second, "", "ip", "-4", "-json", "route", "show", "table", "all")
	if err != nil {
		return nil, err
	}
	return parseRoutes([]byte(out))
}

// parseRoutes reads the JSON of iproute2: dst is "default", an address or a
// prefix. Local and broadcast entries are of no interest.
func parseRoutes(data []byte) ([]route, error) {
	var raw []struct {
		Type, Dst, Dev string
	}
	if err := json.Unmarshal(data, &raw); err != nil {
		return nil, fmt.Errorf("reading the output of ip route: %w", err)
	}
	var out []route
	for _, r := range raw {
		if r.Type == "local" || r.Type == "broadcast" || r.Type == "multicast" {
			continue
		}
		p, err := netip.ParsePrefix(r.Dst)
		if err != nil {
			a, err := netip.ParseAddr(r.Dst)
			if err != nil {
				p = netip.PrefixFrom(netip.IPv4Unspecified(), 0)
			} else {
				p = netip.PrefixFrom(a, 32)
			}
		}
		out = append(out, route{p, r.Dev})
	}
	return out, nil
}

// uplinkMTU is the packet size of the machine's default route, which the lab's
// links must not exceed: servers outside would answer with packets that a
// narrower uplink drops.
func uplinkMTU(routes []route) int {
	for _, r := range routes {
		if r.Prefix.Bits() != 0 || r.Device == "" {
			continue
		}
		data, err := os.ReadFile("/sys/class/net/" + r.Device + "/mtu")
		if err != nil {
			continue
		}
		if n, err := strconv.Atoi(strings.TrimSpace(string(data))); err == nil && n >= 576 && n < 1500 {
			return n
		}
	}
	return 1500
}

// resolvConf returns the resolver file the hosts get and its name servers. A
// resolver that listens on the machine's loopback cannot be reached from a host;
// systemd-resolved keeps the list of real ones in a file of its own.
func resolvConf(read func(string) ([]byte, error)) (string, []netip.Addr) {
	for _, file := range []string{"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"} {
		data, err := read(file)
		if err != nil {
			continue
		}
		var kept strings.Builder
		var servers []netip.Addr
		lines := bufio.NewScanner(strings.NewReader(string(data)))
		for lines.Scan() {
			f := strings.Fields(lines.Text())
			if len(f) < 2 || strings.HasPrefix(f[0], "#") || strings.HasPrefix(f[0], ";") {
				continue
			}
			if f[0] == "nameserver" {
				a, err := netip.ParseAddr(f[1])
				if err != nil || a.IsLoopback() || !a.Is4() {
					continue
				}
				servers = append(servers, a)
			}
			fmt.Fprintln(&kept, strings.Join(f, " "))
		}
		if len(servers) > 0 {
			return kept.String(), servers
		}
	}
	return "", nil
}
