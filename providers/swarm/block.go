package swarm

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/rolling"
)

// Provider returns the provider of the swarm block.
func Provider() providers.Provider {
	b := providers.Define("swarm", "A swarm of Docker engines", false, expand).
		Exporting(map[string]string{"name": "the label"}).Recognised(recognise)
	dissolve := func(c plan.Orphan) plan.Spec { return departure{Restore(c), c.Claim, true} }
	return providers.Provider{Name: "swarm", Blocks: []providers.Block{b}, Settle: settle,
		Orphans: map[string]func(plan.Orphan) plan.Spec{nodeClaim: dissolve, managerClaim: dissolve}}
}

type block struct {
	Managers  providers.Attr[providers.Hosts]      `cf:"managers,required" doc:"the hosts that manage the swarm: one, three or five. They also run tasks, unless they are drained"`
	Workers   providers.Attr[providers.Hosts]      `cf:"workers" doc:"the hosts that only run tasks"`
	Drained   providers.Attr[providers.Hosts]      `cf:"drained" doc:"managers and workers that must not run tasks"`
	Labels    providers.Attr[providers.HostLabels] `cf:"labels" doc:"labels of nodes by host, such as { w1 = { disk = \"ssd\" } }. Labels set by other tools are kept"`
	Addresses providers.Attr[map[string]string]    `cf:"addresses" doc:"IP addresses that nodes advertise, by host; default: the host's private_address"`
	Pool      providers.Attr[providers.StringList] `cf:"address_pool" doc:"ranges from which overlay networks get their subnets; fixed when the swarm is created; default: 10.0.0.0/8, or a free private range if a node is in that"`
	Subnet    providers.Attr[int]                  `cf:"subnet_size" doc:"prefix length of these subnets; fixed when the swarm is created; default: 24"`
	Autolock  providers.Attr[bool]                 `cf:"autolock" doc:"encrypt the managers' keys, so that a restarted manager needs the unlock key; default: the swarm's current setting"`
	UnlockKey providers.Attr[secret.Text]          `cf:"unlock_key" doc:"output of docker swarm unlock-key; needed only if no other manager can provide the key"`
	Force     providers.Attr[bool]                 `cf:"force_new_cluster" doc:"if the quorum is lost, make the one host in managers the only manager. This is irreversible"`
	BaseImage providers.Attr[string]               `cf:"base_image,reads" reaches:"registry" doc:"image for the apps that have none, such as \"debian:12\""`

	Docker   *engineBlock   `cf:"docker,block" doc:"the engines of the nodes; default: the package docker.io"`
	Networks []networkBlock `cf:"network,block" doc:"an overlay network"`
	Secrets  []secretBlock  `cf:"secret,block" doc:"a secret for services"`
	Configs  []configBlock  `cf:"config,block" doc:"a configuration file for services"`
	Relay    *relayBlock    `cf:"relay,block" doc:"the server on each node that tells proxies the ports of tasks"`
	Rollout  *rolloutBlock  `cf:"rollout,block" doc:"how many workers change at a time, and how nodes are drained. Managers always change one by one"`
}

type engineBlock struct {
	docker.Settings
	Range  diag.Range                    `cf:",range"`
	Source providers.Attr[providers.Ref] `cf:"source" doc:"package_source of the package; default: the hosts' own repositories"`
	Shared providers.Attr[providers.Ref] `cf:"engine,loose" doc:"a docker block that declares the engines, instead of the settings here"`
}

type networkBlock struct {
	Name       string                 `cf:",label"`
	Range      diag.Range             `cf:",range"`
	Subnet     providers.Attr[string] `cf:"subnet" doc:"such as 10.20.0.0/24; default: one from address_pool"`
	Encrypted  providers.Attr[bool]   `cf:"encrypted" doc:"encrypt the traffic between nodes with IPsec"`
	Attachable providers.Attr[bool]   `cf:"attachable" doc:"standalone containers (docker run) may join the network"`
	Internal   providers.Attr[bool]   `cf:"internal" doc:"the network has no external connectivity"`
}

type secretBlock struct {
	Name  string                      `cf:",label"`
	Range diag.Range                  `cf:",range"`
	Value providers.Attr[secret.Text] `cf:"value,required" doc:"the content, less than 500 kB"`
}

type configBlock struct {
	Name    string                 `cf:",label"`
	Range   diag.Range             `cf:",range"`
	Content providers.Attr[string] `cf:"content,required" doc:"the content, less than 500 kB"`
}

type relayBlock struct {
	Port  providers.Attr[int]         `cf:"port" doc:"TCP port of the relay; default: 2378"`
	Token providers.Attr[secret.Text] `cf:"token" doc:"secret that proxies must send; default: proxies are admitted by their addresses"`
}

type rolloutBlock struct {
	rolling.Block
	DrainTimeout providers.Attr[providers.Duration] `cf:"drain_timeout" doc:"how long the tasks of a node may take to run elsewhere; default: 10m"`
	AllowKills   providers.Attr[bool]               `cf:"allow_kills" doc:"stop services whose tasks can't run on any other node, instead of rejecting the plan"`
}

// rules are the settings of a block that its resources share.
type rules struct {
	addresses    map[string]string // as declared
	pool         []string
	subnetSize   int
	autolock     providers.Attr[bool]
	unlockKey    secret.Text
	force        bool
	drainTimeout time.Duration
	mayKill      bool
}

const defaultDrainTimeout = 10 * time.Minute

// reader checks a block, and collects its mistakes.
type reader struct {
	*block
	in *providers.Instance
	ds diag.List
}

func (r *reader) errorf(at diag.Range, summary, format string, args ...any) {
	r.ds = append(r.ds, diag.Errorf(at, summary, format, args...)...)
}

func expand(in *providers.Instance, b *block) (providers.Expansion, diag.List) {
	r := &reader{block: b, in: in}
	s := &Swarm{Name: string(in.Addr), Owner: in.World.Name, Managers: b.Managers.V, Ready: string(in.Addr) + ".ready"}
	s.BaseImage = b.BaseImage.V
	b.Rollout, b.Docker = cmp.Or(b.Rollout, &rolloutBlock{}), cmp.Or(b.Docker, &engineBlock{})
	workers := r.nodes(s)
	r.rules(s)
	r.objects(s)
	engine := r.engine(s)
	policy, ds := b.Rollout.Policy(in.World, workers, "worker")
	x := providers.Expansion{Handle: s, Exports: map[string]cty.Value{"name": cty.StringVal(in.Label)}}
	x.Aliases = map[string][]string{}
	for _, n := range s.Nodes {
		x.Aliases[n.Name] = []string{n.Address}
	}
	if ds = append(r.ds, ds...); !ds.HasErrors() {
		s.socket = engine.API()
		s.describe(in, &x, engine, policy)
	}
	return x, ds
}

// nodes reads the managers and workers, and returns the hosts of the workers.
func (r *reader) nodes(s *Swarm) (workers []*providers.Host) {
	managers, ds := daemon.Hosts(r.in, r.Managers, "A swarm", "node")
	if r.ds = append(r.ds, ds...); len(r.Workers.V) > 0 {
		workers, ds = daemon.Hosts(r.in, r.Workers, "A swarm", "node")
		r.ds = append(r.ds, ds...)
	}
	for i, h := range slices.Concat(managers, workers) {
		n := Node{Name: h.Name, Address: r.address(h), Manager: i < len(managers), Labels: r.Labels.V[h.Name],
			Drained: slices.Contains(r.Drained.V, h.Name)}
		if !n.Manager && slices.Contains(managers, h) {
			r.errorf(r.Workers.At, "Host named twice", "%s is a manager, and managers run tasks too. "+
				"Remove it from workers.", h.Name)
		}
		s.Nodes = append(s.Nodes, n)
	}
	known := func(host string, at diag.Range) {
		if _, ok := s.node(host); !ok {
			names := slices.Concat(r.Managers.V, r.Workers.V)
			r.errorf(at, "Not a node", "%q is neither in managers nor in workers.%s",
				host, diag.DidYouMean(host, names))
		}
	}
	for _, host := range r.Drained.V {
		known(host, r.Drained.At)
	}
	for _, host := range slices.Sorted(maps.Keys(r.Addresses.V)) {
		known(host, r.Addresses.Item(host))
	}
	for _, host := range slices.Sorted(maps.Keys(r.Labels.V)) {
		known(host, r.Labels.Item(host))
		if _, set := r.Labels.V[host][hostLabel]; set {
			r.errorf(r.Labels.Item(host), "Reserved label", "clusterform sets %s itself. Remove it.", hostLabel)
		}
	}
	if n := len(managers); n > 0 && n%2 == 0 {
		r.ds = append(r.ds, diag.Warnf(r.Managers.At, "Even number of managers",
			"%d managers need a quorum of %d, so they tolerate no more losses than %d do. Use an odd number.",
			n, rolling.Quorum(n), n-1)...)
	}
	return workers
}

// address returns the IP address that a host advertises: the engine accepts no names.
func (r *reader) address(h *providers.Host) string {
	address, set := r.Addresses.V[h.Name]
	if _, err := netip.ParseAddr(address); set && err != nil {
		r.errorf(r.Addresses.Item(h.Name), "Not an IP address", "A node must advertise an IP address, not %q.", address)
	}
	if _, err := netip.ParseAddr(h.Internal()); set || err == nil {
		return cmp.Or(address, h.Internal())
	}
	address, _, err := r.in.World.IPv4(h.Internal())
	if err != nil {
		r.errorf(h.Range, "Address of a node is unknown", "A node must advertise an IP address, but %s. "+
			"Set addresses = { %s = \"…\" } in %s.", err, h.Name, r.in.Addr)
	}
	return address
}

func (r *reader) rules(s *Swarm) {
	s.rules = rules{addresses: r.Addresses.V, pool: r.Pool.V, subnetSize: r.Subnet.V, autolock: r.Autolock,
		unlockKey: r.UnlockKey.V, force: r.Force.V, mayKill: r.Rollout.AllowKills.V,
		drainTimeout: cmp.Or(r.Rollout.DrainTimeout.V.Duration, defaultDrainTimeout)}
	relay := cmp.Or(r.Relay, &relayBlock{})
	if s.RelayPort, s.RelayToken = relay.Port.Or(2378), relay.Token.V; s.RelayPort < 1 || s.RelayPort > 65535 {
		r.errorf(relay.Port.At, "Not a port", "port must be from 1 to 65535; it is %d.", s.RelayPort)
	}
	size := r.Subnet.Or(24)
	if size < 1 || size > 29 {
		r.errorf(r.Subnet.At, "Invalid subnet size", "subnet_size must be from 1 to 29; it is %d.", size)
	}
	if r.Subnet.Set && len(r.Pool.V) == 0 {
		r.errorf(r.Subnet.At, "Subnet size without a pool", "subnet_size has no effect alone. Set address_pool too.")
	}
	for _, text := range r.Pool.V {
		if p, ok := r.prefix(text, r.Pool.At); ok && p.Bits() > size {
			r.errorf(r.Pool.At, "Address pool is too small", "%s has no room for a subnet of /%d. "+
				"Use a larger range, or set subnet_size.", text, size)
		}
	}
	if r.UnlockKey.Set && !strings.HasPrefix(r.UnlockKey.V.Reveal(), "SWMKEY-") {
		r.errorf(r.UnlockKey.At, "Not an unlock key", "An unlock key starts with SWMKEY-. "+
			"To print it, run on a manager: docker swarm unlock-key")
	}
	if r.Force.V && len(r.Managers.V) != 1 {
		r.errorf(r.Force.At, "Recovery needs one manager", "force_new_cluster keeps the state of one manager and "+
			"discards the others. List only that host in managers. After the recovery, remove force_new_cluster.")
	}
}

func (r *reader) prefix(text string, at diag.Range) (netip.Prefix, bool) {
	p, err := netip.ParsePrefix(text)
	ok := err == nil && p.Addr().Is4() && p == p.Masked()
	if !ok {
		r.errorf(at, "Not a range of addresses", "Write an IPv4 network, such as \"10.20.0.0/16\"; this is %q.", text)
	}
	return p, ok
}

// objectName leaves room for a number within the 64 characters that the engine accepts.
var objectName = lazy.Compile(`^[A-Za-z0-9]([A-Za-z0-9_.-]{0,54}[A-Za-z0-9])?$`)

// maxData is the limit of secrets, and before Docker 23 also that of configs.
const maxData = 500 << 10

func (r *reader) objects(s *Swarm) {
	add := func(o object, at diag.Range) {
		o.swarm, o.digests = s, new(sync.Map)
		switch size := len(o.value.Reveal()); {
		case !objectName.MatchString(o.name):
			r.errorf(at, "Invalid name", "The name of a %s has up to 56 letters, digits, hyphens, underscores and "+
				"dots, and starts and ends with a letter or digit; this is %q.", o.kind, o.name)
		case slices.Contains(s.Declared(o.kind), o.name):
			r.errorf(at, "Duplicate block", "This swarm already has a %s %q.", o.kind, o.name)
		case o.kind == Network && slices.Contains([]string{"ingress", "bridge", "host", "none"}, o.name):
			r.errorf(at, "Invalid name", "Docker has its own network %q. Choose another name.", o.name)
		case o.kind != Network && (size == 0 || size >= maxData):
			r.errorf(at, "Invalid size", "A %s must not be empty, and must be smaller than 500 kB.", o.kind)
		}
		s.objects = append(s.objects, o)
	}
	for _, b := range r.Networks {
		spec := objectSpec{Driver: "overlay", Attachable: b.Attachable.V, Internal: b.Internal.V}
		if b.Encrypted.V {
			spec.Options = map[string]string{"encrypted": ""}
		}
		if b.Subnet.Set {
			r.prefix(b.Subnet.V, b.Subnet.At)
			spec.IPAM.Config = []subnet{{b.Subnet.V}}
		}
		add(object{kind: Network, name: b.Name, network: spec}, b.Range)
	}
	for _, b := range r.Secrets {
		add(object{kind: Secret, name: b.Name, value: b.Value.V}, b.Range)
	}
	for _, b := range r.Configs {
		add(object{kind: Config, name: b.Name, value: secret.New(b.Content.V)}, b.Range)
	}
}

// engine returns the engine that the block declares or refers to; nil after an error.
func (r *reader) engine(s *Swarm) (e *docker.Engine) {
	var ds diag.List
	switch d := r.Docker; {
	case !d.Shared.Set:
		e, ds = d.EngineFrom(r.in, d.Source)
	case !d.IsZero() || d.Source.Set:
		r.errorf(d.Shared.At, "Engine is declared twice",
			"%s has the settings of the engine. Move the other settings there.", d.Shared.V.ID)
	default:
		e, ds = docker.Find(r.in, d.Shared, slices.Concat(s.Managers, r.Workers.V))
	}
	if r.ds = append(r.ds, ds...); e != nil && e.LiveRestore {
		r.errorf(r.Docker.Range, "Engine with live-restore", "An engine with live-restore can't be in a swarm. "+
			"Remove live-restore from daemon.")
	}
	return e
}

// node returns the declared node of a host.
func (s *Swarm) node(host string) (Node, bool) {
	if i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Name == host }); i >= 0 {
		return s.Nodes[i], true
	}
	return Node{Name: host}, false
}
