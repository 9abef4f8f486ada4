// Package providers is the contract between the language and the systems it
// describes: a provider names its block kinds, says with a tagged Go struct what
// each may contain, and turns an evaluated block into resources. The explicit
// list of all providers is in registry/.
//
// A spec that can tell how it is doing, or that depends on more than its host shows, implements
// plan.StatusReporter, or have plan.ChecksOf: status and doctor ask it without knowing it.
//
// It knows go-cty values but no HCL syntax and performs no I/O on hosts. It must
// not import hcl/..., cmd or steps/ssh. Start reading at Block.
package providers

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// Provider is one system: its block kinds and the removal of what they own.
type Provider struct {
	Name   string
	Blocks []Block
	// Orphans makes, by claim kind, the spec that removes something owned
	// whose block is gone.
	// A key may also be a plan.Leaving.Part, which wins over the kind.
	Orphans map[string]func(plan.Orphan) plan.Spec
	// Back makes the spec that restores what a rollout replaced; nil for a provider that leaves
	// that to another.
	Back func(plan.Snapshot) plan.Spec
	// Disturbs is plan.Desired.Disturbs; nil for a provider that leaves that to another.
	Disturbs func(*plan.Inquiry, plan.Planned, plan.Claim) bool
	// Effects gets all resources, and returns what finds the effects of several changes together; may be nil.
	Effects func([]*plan.Resource) plan.JointEffects
	// Settle gets all resources of a configuration once, to relate those that don't refer to
	// each other, for example by their paths; nil for a provider that doesn't need this.
	Settle func([]*plan.Resource) diag.List
	// Sequences gets the settled resources, and returns the passes of changes that concern several
	// blocks. The Block of such a sequence is a barrier that it adds to its resources. May be nil.
	Sequences func([]*plan.Resource) []*plan.Sequence
	// Reach returns the hosts on which the provider keeps ledgers for things that refer to the
	// block with this handle; may be nil.
	Reach func(handle any) []string
}

// Block is one kind of block.
type Block struct {
	Type string // file, mesos, ...
	Doc  string // one sentence
	// Hosts says that the block takes the meta-argument on.
	Hosts bool
	// Exports explains the attributes that others may refer to besides those of the schema:
	// each that an Expansion has in its Exports or Deferred.
	Exports map[string]string
	// New returns a pointer to a zero struct whose `cf` tags are the schema.
	New func() any
	// Expand turns one instance of the block into resources. v is what New
	// returned, filled in.
	Expand func(in *Instance, v any) (Expansion, diag.List)
	// Recognise finds such blocks on hosts that run already; nil for a kind that can't be
	// told from what is there.
	Recognise *Recognise
}

// Define makes a Block from a typed expand function.
func Define[T any](typ, doc string, hosts bool, expand func(*Instance, *T) (Expansion, diag.List)) Block {
	return Block{
		Type: typ, Doc: doc, Hosts: hosts,
		New:    func() any { return new(T) },
		Expand: func(in *Instance, v any) (Expansion, diag.List) { return expand(in, v.(*T)) },
	}
}

// Exporting explains what a block exports.
func (b Block) Exporting(explained map[string]string) Block {
	b.Exports = explained
	return b
}

// Recognised says how the block is found on hosts.
func (b Block) Recognised(r *Recognise) Block {
	b.Recognise = r
	return b
}

// Instance is one evaluated block: after for_each, count and modules.
type Instance struct {
	Addr   plan.Addr // module.x.file.motd["m1"]
	Block  plan.Addr // without the instance key
	Type   string
	Label  string
	Range  diag.Range // of the block's header
	Within string     // mesos "prod"
	On     []*Host    // evaluated on, in declaration order; nil when not given, empty when no host is meant
	// Body is as evaluated, for what the struct does not carry. It is valid
	// until Expand returns: instances of a block share it.
	Body   Body
	Schema *Schema
	World  *World
}

// Resource starts a resource of this instance: address, source and barriers are
// filled in. sub is "" or a suffix such as file["/etc/mesos/zk"].
func (in *Instance) Resource(sub, lane string, spec plan.Spec) *plan.Resource {
	a := in.Addr
	if sub != "" {
		a += plan.Addr("." + sub)
	}
	return &plan.Resource{Addr: a, Lane: lane, Source: in.Range, Within: in.Within, Spec: spec}
}

// World is what an instance may know besides its own block.
type World struct {
	Name    string // of the configuration
	Dir     string // of the module the block stands in, for relative paths
	Hosts   map[string]*Host
	Secrets *secret.Set
	// Secret is the one of the configuration, if it names one. Seeds replace those of blocks. See Key for both.
	Secret secret.Text
	Seeds  map[plan.Addr]string
	// LacksSecret says that the block belongs to another configuration, whose secret this one doesn't have.
	LacksSecret bool
	// Disposable says that throw-away hosts stand in for the declared ones.
	Disposable bool
	// Handles are the Expansion.Handle of instances expanded so far, by
	// address; everything a block refers to is among them.
	Handles map[string]any
	// Lookup gives the IPv4 address of a host's name; nil knows none.
	Lookup func(name string) (netip.Addr, error)
	// Digest gives the digest that the tag of an image has in its registry; nil asks nobody.
	Digest func(image string) (string, error)
}

// Packer is the handle of a block that takes the files of a directory, such as the context of a build.
type Packer interface {
	// LeaveOut is called at the end of the evaluation, with the files that the run reads secrets from.
	LeaveOut(files []string)
}

// IPv4 is the IPv4 address of a host that is declared with that address or with a name;
// named says which.
func (w *World) IPv4(address string) (ip string, named bool, err error) {
	a, err := netip.ParseAddr(address)
	switch {
	case err == nil && a.Unmap().Is4():
		return address, false, nil
	case err == nil:
		return "", false, fmt.Errorf("%s is an IPv6 address", address)
	case w.Lookup == nil:
		return "", true, fmt.Errorf("the address of %s is unknown", address)
	}
	if a, err = w.Lookup(address); err != nil {
		return "", true, err
	}
	return a.String(), true, nil
}

// Host is a declared host: also a lane.
type Host struct {
	Name    string
	Addr    plan.Addr // of the block: host.m["m1"]
	Address string
	// Private is the address in the cluster's own network, "" if none is declared; see Internal.
	Private string
	Labels  map[string]string
	Range   diag.Range
	SSH     SSH // host block over the ssh block it follows
	Value   cty.Value
	// From is the variable whose from block gave the host; "" for none.
	From string
	// External hosts belong to another configuration. Dir is where the relative paths of SSH start;
	// "" means the directory of this configuration.
	External bool
	Dir      string
	// Aliases are from Expansion.Aliases. They are complete only after the evaluation.
	Aliases []string
}

// Names returns all names and addresses under which the host is known, in lower case. Those of its daemons come first.
func (h *Host) Names() []string {
	return Map(slices.Concat(h.Aliases, slices.Compact([]string{h.Internal(), h.Address}), []string{h.Name}),
		strings.ToLower)
}

// Internal returns the address that the host's daemons announce and listen on.
func (h *Host) Internal() string { return cmp.Or(h.Private, h.Address) }

// Is reports whether the host is known under a name or an address.
func (h *Host) Is(name string) bool {
	return name != "" && slices.Contains(h.Names(), strings.ToLower(name))
}

// IP returns the address that other hosts see, "" if the configuration doesn't tell.
func (h *Host) IP() string {
	ip, _ := First(h.Names(), func(name string) bool {
		_, err := netip.ParseAddr(name)
		return err == nil
	})
	return ip
}

// SSH are the connection settings of an ssh block, or of a host block over it.
type SSH struct {
	Port           Attr[int]         `cf:"port" doc:"TCP port of the SSH server"`
	User           Attr[string]      `cf:"user" doc:"user to log in as"`
	Identity       Attr[StringList]  `cf:"identity" doc:"private key files; a .pub file selects the key of the agent"`
	IdentitiesOnly Attr[bool]        `cf:"identities_only" doc:"offer no other keys than these"`
	Certificate    Attr[string]      `cf:"certificate" doc:"user certificate file"`
	Password       Attr[secret.Text] `cf:"password" doc:"password to log in with"`
	Passphrase     Attr[secret.Text] `cf:"passphrase" doc:"passphrase of the private key"`
	Sudo           Attr[bool]        `cf:"sudo" doc:"become root through sudo"`
	SudoUser       Attr[string]      `cf:"sudo_user" doc:"become this user instead of root"`
	SudoPassword   Attr[secret.Text] `cf:"sudo_password" doc:"password that sudo asks for"`
	ProxyJump      Attr[string]      `cf:"proxy_jump" doc:"jump hosts, as in ssh_config; none for none"`
	KnownHosts     Attr[StringList]  `cf:"known_hosts" doc:"known_hosts files"`
	HostKeyCheck   Attr[string]      `cf:"host_key_check" doc:"yes (default) or accept-new"`
	ConfigFile     Attr[string]      `cf:"config_file" doc:"ssh_config file instead of the user's own"`
	ConnectTimeout Attr[Duration]    `cf:"connect_timeout" doc:"how long to wait for a host to accept a connection; it then has as long, and at least 20s, to let the user in"`
	KeepAlive      Attr[Duration]    `cf:"keep_alive" doc:"interval of keep-alives"`
}

// Expansion is what a block becomes.
type Expansion struct {
	Resources []*plan.Resource
	Groups    []*plan.Group
	// Reporters become plan.Desired.Reporters.
	Reporters []*plan.Resource
	// Sequence, when not nil, says which passes come before the declared state
	// in a running system.
	Sequence *plan.Sequence
	// Exports are the attributes other blocks may refer to, besides those
	// of the block itself. Each must be known, or listed in Deferred.
	Exports map[string]cty.Value
	// Deferred are attributes known only after hosts were read: usable in
	// outputs.
	Deferred map[string]Deferred
	// Handle is Go data for blocks that refer to this one. Together with errors it lets these
	// blocks be checked too: nothing else of the expansion is used then but its attributes.
	Handle any
	// Logins are those with which operators use the block's servers.
	Logins []Login
	// Aliases has, by host, the names and addresses under which the daemons of the block are known.
	Aliases map[string][]string
	// API, when not nil, makes the block a lane that has its address as a name; see plan.Desired.APIs.
	API any
	// Gone makes what cleans up after a host that was forgotten; may be nil.
	Gone func(host string, ref plan.MemberRef) []*plan.Resource
	// Orphan makes the removal of something that this block once owned, or that
	// is being destroyed, with what the block knows now: addresses, credentials.
	// It is asked before Provider.Orphans and returns nil for what is not its
	// own.
	Orphan func(plan.Orphan) plan.Spec
	// Interleaved are the addresses of blocks that change host by host together with this one. Its resources don't wait
	// for all of such a block, but name the parts that they need.
	Interleaved []string
}

// Deferred is an attribute that is read from a host.
type Deferred struct {
	Type cty.Type
	// Lanes are tried in order until Value says that it is known.
	Lanes   []string
	Queries func(lane string) []plan.Query
	Value   func(lane string, f plan.Facts) (cty.Value, bool)
}
