package services

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

// Apps put two copies of the follower on the nodes: the probe and the relay.
const (
	probePath   = onhost.Dir + "/probe"
	probeInside = "/.clusterform/follower"

	relayName    = "clusterform-relay"
	relayPath    = onhost.Dir + "/relay"
	relayClients = "/etc/" + relayName
)

// Of returns the provider of the swarm block, changed so that m knows the declared swarms, and so that
// their nodes get the probe. The probe is a part of the swarm's block, because a new node needs it before
// tasks move there.
func (m *Swarms) Of(p providers.Provider) providers.Provider {
	p.Blocks = slices.Clone(p.Blocks)
	for i, b := range p.Blocks {
		p.Blocks[i].Expand = func(in *providers.Instance, v any) (providers.Expansion, diag.List) {
			x, ds := b.Expand(in, v)
			if s, ok := x.Handle.(*swarm.Swarm); ok {
				m.handles.Store(s.Name, s)
				m.probed.Delete(s.Name) // its apps are evaluated after it
				for _, n := range s.Nodes {
					r := in.Resource(fmt.Sprintf("probe[%q]", n.Name), n.Name, probe{probeFile, Platform{s, m}})
					r.Words.Explain = explainProbe
					x.Resources = append(x.Resources, r)
				}
			}
			return x, ds
		}
	}
	p.Orphans = maps.Clone(p.Orphans)
	p.Orphans[probeKind] = func(c plan.Orphan) plan.Spec {
		// Adopted apps stay, so an adopted probe must. A probe that was claimed before any app needed it
		// also counts as adopted.
		file := probeFile.Claim()
		file.Adopted = c.Adopted
		return linux.Provider().Orphans[file.Kind](plan.Orphan{Claim: file})
	}
	return p
}

const probeKind = "swarm-probe"

var probeFile = onhost.File{Path: probePath}

// probe is the program for health checks on a node. It is installed when the first app needs it, and
// then stays with the node: running tasks and earlier versions of apps may still mount it.
type probe struct {
	onhost.File
	Platform
}

func explainProbe(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	edit := plan.Delta{Field: "probe", After: "clusterform's program for health checks"}
	return []plan.Edit{{Delta: edit, Public: true}}, d.Field == "content"
}

// needed is known when all apps are evaluated.
func (p probe) needed() bool { _, is := p.shared.probed.Load(p.swarm.Name); return is }

func (p probe) Digest() string { return fmt.Sprint(p.File.Digest(), p.needed()) }

// Installs implements steps.ProgramInstaller.
func (p probe) Installs() *programs.Source {
	if !p.needed() {
		return nil
	}
	return p.File.Installs()
}

func (p probe) Claim() plan.Claim { return plan.Claim{Kind: probeKind, ID: p.Path} }

func (p probe) Diff(in plan.Input) plan.Change {
	if !p.needed() {
		return plan.NoChange()
	}
	c := p.File.Diff(in)
	if c.Action == plan.Create { // its claim is older than the need, so it may never have existed
		c.Why = []string{"the health check of an app needs it"}
	}
	return c
}

// Note implements plan.Reverter.
func (probe) Note(plan.Input) map[string]string { return nil }

// Return implements plan.Reverter. An app that has moved here outlasts a rollback, and can't start without the probe.
func (p probe) Return(plan.Snapshot) plan.Spec { return keptProbe{p} }

type keptProbe struct{ probe }

func (keptProbe) Diff(plan.Input) plan.Change { return plan.NoChange() }

// relayUnit stops with the engine, which it would otherwise start again through its socket.
const relayUnit = `# Written by clusterform.
[Unit]
Description=Endpoints of Swarm services for proxies
After=docker.service
PartOf=docker.service
StartLimitIntervalSec=0

[Service]
ExecStart=%s relay :%d %q %s
Restart=always
RestartSec=1
NoNewPrivileges=yes
CapabilityBoundingSet=

[Install]
WantedBy=multi-user.target docker.service
`

// Feed implements app.AppPlatform. All proxies share the relays, and each has a file that admits it.
func (p Platform) Feed(in *providers.Instance) (out app.Feed, ds diag.List) {
	s := p.swarm
	out.Kind = feed.Swarm
	nodes := *in
	nodes.On = nil
	nodes.Addr += plan.Addr(fmt.Sprintf(".relay[%q]", s.Name))
	nodes.Block = nodes.Addr
	var client relay.Client
	if s.RelayToken.IsSet() {
		out.API.Authorization = steps.Bearer(s.RelayToken)
		client.Authorization = out.API.Authorization.Reveal()
	}
	for _, h := range in.On {
		s.Proxies = append(s.Proxies, h.Name)
		client.Addresses = append(client.Addresses, h.Address, h.Internal())
		if at := slices.IndexFunc(s.Nodes, func(n swarm.Node) bool { return n.Name == h.Name }); at >= 0 {
			client.Addresses = append(client.Addresses, s.Nodes[at].Address)
		}
	}
	client.Addresses = providers.SortedSet(client.Addresses)
	admission := linux.File{Path: fmt.Sprintf("%s/%.12s.json", relayClients, plan.Hash([]byte(string(in.Addr)))),
		Secret: secret.New(codec.JSON(client) + "\n"), Parents: true}
	for _, n := range s.Nodes {
		nodes.On = append(nodes.On, in.World.Hosts[n.Name])
		if n.Manager {
			url := "http://" + net.JoinHostPort(n.Address, strconv.Itoa(s.RelayPort))
			out.API.Servers = append(out.API.Servers, steps.Server{URL: url})
		}
		out.Resources = append(out.Resources, nodes.Resource("client", n.Name, admission))
	}
	key := "relay of " + s.Name
	if in.World.Handles[key] != nil {
		return out, nil
	}
	in.World.Handles[key] = true
	managers := nodes
	managers.On = nodes.On[:len(s.Managers)]
	ds = p.addRelays(&out, &managers, nil)
	if len(s.Nodes) == len(s.Managers) {
		return out, ds
	}
	// No worker's relay stands in for another, so they must not slow down the maintenance of workers.
	workers := nodes
	workers.On = nodes.On[len(s.Managers):]
	workers.Addr += ".workers"
	workers.Block = workers.Addr
	atOnce := &rolling.Block{MaxUnavailable: providers.Attr[string]{V: "100%", Set: true}}
	return out, append(ds, p.addRelays(&out, &workers, atOnce)...)
}

// addRelays adds a group of relays to a feed.
func (p Platform) addRelays(to *app.Feed, in *providers.Instance, rollout *rolling.Block) diag.List {
	s := p.swarm
	unit := fmt.Appendf(nil, relayUnit, relayPath, s.RelayPort, s.API().Servers[0].Socket.Path, relayClients)
	x, ds := daemon.Roll(in, relayName, rollout, func(d *daemon.Daemon) {
		d.Reads(d.Add("program", onhost.File{Path: relayPath}).Key(), relayPath)
		d.Unit(linux.File{Path: "/etc/systemd/system/" + relayName + ".service", Content: unit})
		d.Service.Check = daemon.Check{Address: fmt.Sprint("127.0.0.1:", s.RelayPort)}
		d.Run("service")
	})
	to.Resources = append(to.Resources, x.Resources...)
	to.Groups = append(to.Groups, x.Groups...)
	return ds
}
