package cluster

import (
	"cmp"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

// checkQuorum checks a quorum against the number of masters.
func checkQuorum(q providers.Attr[int], masters int) diag.List {
	want := rolling.Quorum(masters)
	if !q.Set || q.V == want || masters == 0 {
		return nil
	}
	var why string
	if q.V < want {
		why = fmt.Sprintf("with %d, %s that can't reach each other would both write the log, and the registry would be lost", q.V, groups(masters, q.V))
	} else if q.V > masters {
		why = fmt.Sprintf("with %d, no master could ever be elected", q.V)
	} else {
		why = fmt.Sprintf("with %d, the cluster would stop after the loss of %s, although it could tolerate %d", q.V, providers.Count(masters-q.V+1, "master"), masters-want)
	}
	return diag.Errorf(q.At, "Quorum doesn't match the number of masters",
		"%s need%s a quorum of %d: %s.\n\nSet quorum = %d, or remove it: the default is right.",
		diag.Capitalize(providers.Count(masters, "master")), map[bool]string{true: "s"}[masters == 1], want, why, want)
}

// groups says how a set of masters can split into two that both have quorum q.
func groups(n, q int) string {
	if q <= 1 {
		return "two masters"
	}
	return fmt.Sprintf("two groups of %d masters", min(q, n/2))
}

// Node is one daemon of the cluster.
type Node struct {
	Host     *providers.Host
	IP       string // address that it listens on
	Hostname string // name that it announces
	Port     int
}

// Reached returns where others connect to the daemon: the address that its flags advertise, which
// is also how masters know an agent, or the one it listens on.
func (n Node) Reached(f settings.Flags) (ip, port string) {
	return cmp.Or(f["advertise_ip"].Value, n.IP), cmp.Or(f["advertise_port"].Value, strconv.Itoa(n.Port))
}

// Aliases returns the addresses and names of the agents by their hosts. Frameworks know hosts only by these.
func (c *Cluster) Aliases() map[string][]string {
	aliases := map[string][]string{}
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			aliases[n.Host.Name] = []string{n.IP, n.Hostname}
		}
	}
	return aliases
}

func pick(hosts providers.Attr[providers.Hosts], in *providers.Instance, b *Block, port int, what string) ([]Node, diag.List) {
	var ds diag.List
	var out []Node
	seen := map[string]bool{}
	for _, name := range hosts.V {
		h := in.World.Hosts[name]
		switch {
		case h == nil:
			ds = append(ds, diag.Errorf(hosts.At, "Unknown host", "There is no host %q.", name)...)
			continue
		case seen[name]:
			ds = append(ds, diag.Errorf(hosts.At, "Host named twice", "%s is listed twice among %s.", name, what)...)
			continue
		}
		seen[name] = true
		address, at := h.Internal(), hosts.At
		if a, ok := b.Addresses.V[name]; ok {
			address, at = a, b.Addresses.Item(name)
		}
		ip, named, err := in.World.IPv4(address)
		if err != nil {
			ds = append(ds, diag.Errorf(at, "No address to listen on",
				"Mesos needs an IPv4 address to listen on, but %s has none: %v. Declare one in its host block: private_address = \"10.0.0.1\".", name, err)...)
		}
		n := Node{Host: h, IP: ip, Hostname: ip, Port: port}
		if named {
			n.Hostname = address
		}
		if s, ok := b.Hostnames.V[name]; ok {
			n.Hostname = s
		}
		out = append(out, n)
	}
	if len(hosts.V) == 0 && what == "masters" {
		ds = append(ds, diag.Errorf(hosts.At, "No hosts", "A cluster needs at least one master, but hosts is empty.")...)
	}
	return out, ds
}

// checkRoles refuses hosts with two roles and agents in two groups.
func checkRoles(b *Block, masters map[string]bool) diag.List {
	var ds diag.List
	group := map[string]string{}
	for i := range b.Agents {
		a := &b.Agents[i]
		for _, h := range a.Hosts.V {
			if masters[h] && !b.Colocated.V {
				ds = append(ds, diag.Errorf(a.Hosts.At, "Host in two roles",
					"%s is a master and an agent of group %q. Tasks would compete with the master for memory and could stop the whole cluster. Use another host, or set allow_colocated = true if you accept that, for example in a trial.", h, a.Group)...)
			}
			if other, dup := group[h]; dup && other != a.Group {
				ds = append(ds, diag.Errorf(a.Hosts.At, "Host in two groups of agents",
					"%s is in the groups %q and %q, but a host runs only one agent. Remove it from one of them.", h, other, a.Group)...)
			}
			group[h] = a.Group
		}
	}
	if n := len(masters); n > 0 && n%2 == 0 {
		ds = append(ds, diag.Warnf(b.Masters.Hosts.At, "Even number of masters",
			"%s need a quorum of %d and tolerate %s, the same as %s. Use an odd number.%s",
			diag.Capitalize(providers.Count(n, "master")), rolling.Quorum(n),
			providers.Count(n-rolling.Quorum(n), "failure"), providers.Count(n-1, "master"),
			map[bool]string{true: " A new cluster of two masters is rejected, " +
				"because two can't form a quorum."}[n == 2])...)
	}
	return ds
}

func port(a providers.Attr[int], def int) (int, diag.List) {
	if a.Set && (a.V < 1 || a.V > 65535) {
		return def, diag.Errorf(a.At, "Not a port", "Ports go from 1 to 65535; this is %d.", a.V)
	}
	return a.Or(def), nil
}

// absolute checks a path that is written to files which a shell reads.
func absolute(a providers.Attr[string]) diag.List {
	if a.Set && (!plainPath(a.V) || strings.ContainsAny(a.V, " \n\t$`\\'\";&|<>()*?#")) {
		return diag.Errorf(a.At, "Path is not absolute", "The path must be absolute, without \"..\", spaces or characters that are special to a shell; this is %q.", a.V)
	}
	return nil
}

// plainPath reports whether p is absolute and has no parts such as "..".
func plainPath(p string) bool { return path.IsAbs(p) && path.Clean(p) == p }
