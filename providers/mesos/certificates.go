package mesos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/libprocess"
	"github.com/clusterform/clusterform/steps"
)

// Daemons verify a certificate only when they connect. So a cluster runs on after it has expired,
// and a bad one shows only when the leader changes.

// guardCertificate refuses the start of a daemon that couldn't talk to its peers.
func (c *deployment) guardCertificate(ro role, svc *plan.Resource) {
	if !c.TLS.On {
		return
	}
	asks, lookup := c.askTLS(), c.askNames(ro)
	if lookup.Script != "" {
		asks = append(asks, lookup)
	}
	svc.Refuse(func(lanes map[string]plan.Facts) *plan.Refusal {
		f := lanes[svc.Lane]
		declared := c.declaredTLS(ro.Daemons, f)
		former, differs := c.formerTLS(ro.Daemons, f)
		if declared.Downgrades() && (!differs || sameCertificate(former, declared)) {
			return nil // they fall back to plain connections, as on the way to enabled = false
		}
		if c.TLS.Signed() {
			return c.refuseSigned(former, declared)
		}
		why := declared.Rejects(declared.Chain)
		// A new host may get its names in the same run.
		if unit, _ := (steps.Service{Name: ro.Service}).In(f); differs && unit.Running() {
			why = cmp.Or(why, missingName(declared, lookup, f))
		}
		if why != "" {
			return plan.Unsafef("The daemons would reject the certificate of the tls block: %s. "+
				"They couldn't connect to each other. Correct certificate or ca.", why)
		}
		return c.splitByAuthority(former, declared, lanes)
	}, asks...)
}

// refuseSigned refuses a change to signed_by if nothing tells the changed daemons to trust the others.
func (c *deployment) refuseSigned(former, declared libprocess.TLS) *plan.Refusal {
	if former.Chain == nil || former.Authorities != nil || !declared.Verifies() || c.block.SSL.CA.Set {
		return nil
	}
	return plan.Unsafe("Restarted daemons would reject the old certificate of their peers. Set ca in the tls block " +
		"to the old CA, or to the old certificate if it is self-signed. Remove ca after this change.")
}

func sameCertificate(a, b libprocess.TLS) bool {
	return len(a.Chain) > 0 && len(b.Chain) > 0 && a.Chain[0].Equal(b.Chain[0])
}

// namesText prints each address, and the name that a daemon gets for it: the address itself if it has none.
const namesText = `command -v getent >/dev/null || exit 0
for ip in %s; do set -- $(getent hosts "$ip"); echo "$ip ${2:-$ip}"; done`

// askNames looks up the masters that a daemon verifies by name. Its script is empty if there are none.
func (c *deployment) askNames(ro role) (q steps.Output) {
	declared := c.declaredTLS(ro.Daemons, nil)
	var addresses []string
	for _, n := range c.Masters.Nodes {
		if ip, _ := n.Reached(c.Masters.Flags); n != ro.node && declared.LooksUp(ip) {
			addresses = append(addresses, steps.Quote(ip))
		}
	}
	if len(addresses) > 0 && !c.installations[ro.node.Host.Name].InImage() {
		q.Script = fmt.Sprintf(namesText, strings.Join(addresses, " "))
	}
	return q
}

func missingName(t libprocess.TLS, lookup steps.Output, f plan.Facts) string {
	answer, _ := lookup.In(f)
	for line := range strings.Lines(string(answer.Stdout)) {
		if ip, name, _ := strings.Cut(strings.TrimSpace(line), " "); !t.HasName(name) {
			return fmt.Sprintf("it has neither the addresses of all hosts, nor the DNS name %q, "+
				"which this host finds for the master at %s", name, ip)
		}
	}
	return ""
}

// splitByAuthority refuses a change after which changed and unchanged daemons would reject each other. It lets one go
// on that has begun, and one that replaces a rejected certificate.
func (c *deployment) splitByAuthority(former, declared libprocess.TLS, lanes map[string]plan.Facts) *plan.Refusal {
	begun := func(n cluster.Node) bool {
		_, differs := c.formerTLS(&c.Masters.Daemons, lanes[n.Host.Name])
		return !differs && lanes[n.Host.Name] != nil
	}
	why := former.Rejects(declared.Chain)
	if why == "" || former.Downgrades() || lapsed(former) || slices.ContainsFunc(c.Masters.Nodes, begun) {
		return nil
	}
	return plan.Unsafef("Daemons that haven't restarted yet would reject the new certificate: %s. "+
		"Change the other settings of the tls block first, with both the old and the new CA in ca, "+
		"and apply. Then replace the certificate.", why)
}

// lapsed reports whether a daemon rejects its own certificate, and so each new connection to an unchanged peer.
func lapsed(t libprocess.TLS) bool { return !t.Downgrades() && t.Rejects(t.Chain) != "" }

// cutOff reports whether a daemon that has yet to change rejects the declared certificate too, as after the end of its
// authority. No order of restarts keeps it connected.
func (c *deployment) cutOff(d *cluster.Daemons, f plan.Facts) bool {
	former, _ := c.formerTLS(d, f)
	return lapsed(former) && former.Rejects(c.declaredTLS(d, f).Chain) != ""
}

func (c *deployment) agentCutOff(n cluster.Node) func(plan.Facts) bool {
	if !c.TLS.On {
		return nil
	}
	return func(f plan.Facts) bool {
		g, found := providers.First(c.Groups, func(g *cluster.Group) bool { return slices.Contains(g.Nodes, n) })
		return found && c.cutOff(&g.Daemons, f)
	}
}

// lapsedAgents reports whether any agent can't start tasks until it changes, and whether it can't even register.
func (c *deployment) lapsedAgents(lanes map[string]plan.Facts) (found, cutOff bool) {
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			if former, _ := c.formerTLS(&g.Daemons, lanes[n.Host.Name]); lapsed(former) {
				return true, c.cutOff(&g.Daemons, lanes[n.Host.Name])
			}
		}
	}
	return false, false
}

// unverified is the first pass of a new certificate, if the changed daemons would reject the old one.
var unverified = switched{
	title: "new certificate, not verified yet",
	why: "Daemons that restart would reject the old certificate of the others. " +
		"This pass gives all of them the new one, and verifies none. The next one drains each agent, " +
		"because its executors still have the old certificate.",
	needed: func(c *deployment, o observed) bool {
		return slices.ContainsFunc(slices.Concat(o.masters, o.agents), func(s seen) bool {
			d := &c.Masters.Daemons
			if s.g != nil {
				d = &s.g.Daemons
			}
			former, differs := c.formerTLS(d, s.f)
			if !differs {
				return false
			}
			declared := c.declaredTLS(d, s.f)
			return !declared.Downgrades() && declared.Rejects(former.Chain) != "" &&
				declared.Rejects(declared.Chain) == "" && former.Rejects(declared.Chain) == ""
		})
	},
	first:  func(_ *deployment, b *cluster.Block, _ observed) *cluster.Block { return b.Unverified() },
	follow: func(*deployment, observed) string { return "have a valid certificate" },
}

// peerRejects says why the master on the host of these facts rejects the certificate that came with an answer.
func (c *deployment) peerRejects(answer steps.HTTPFact, f plan.Facts) string {
	peer, differs := c.formerTLS(&c.Masters.Daemons, f)
	if !differs {
		peer = c.declaredTLS(&c.Masters.Daemons, f)
	}
	if peer.Downgrades() {
		return ""
	}
	return peer.Rejects(linux.Certificates([]byte(answer.Certificates)))
}
