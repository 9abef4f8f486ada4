// Package plan has the types that providers and lanes share: resources, changes, groups, lanes and
// options. Start reading at Resource. The packages below it do the work:
//
//	fleet     reads all lanes
//	depend    is the graph of resources
//	planner   compares, orders and proves
//	overview  sums a finished plan up for people
//	rollout   schedules the members of groups, for the proof and for the run
//	planfile  is a plan as data, shown or saved
//	apply     carries a plan out
//	ledger    is what clusterform stores on each host
//	plantest  has hosts in memory, for the tests of the others
//
// None of them knows SSH, HCL, BuildKit or any particular resource: queries, facts and operations
// are opaque values here, and lanes handle them.
package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// Addr is the address of something declared, as the user would name it:
// file.motd["m1"], mesos.prod.master["m2"].service["mesos-master"].
type Addr string

// Parts splits an address at its dots. Each part keeps the key of its instance, and dots within
// a key don't count.
func (a Addr) Parts() []string { return splitOutsideKeys(string(a), '.') }

func splitOutsideKeys(a string, separator byte) []string {
	var parts []string
	start, quoted, depth := 0, false, 0
	for i := 0; i < len(a); i++ {
		switch c := a[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[':
			depth++
		case c == ']':
			depth--
		case c == separator && depth == 0:
			parts = append(parts, a[start:i])
			start = i + 1
		}
	}
	return append(parts, a[start:])
}

// WithoutKey is a part of an address without the key of its instance.
func WithoutKey(part string) string {
	name, _, _ := strings.Cut(part, "[")
	return name
}

// Block is an address as the user wrote its block: the first two names, without keys,
// and the modules around them.
func (a Addr) Block() string { return WithoutKeys(a.blockParts()) }

// Instance is like Block, with the keys.
func (a Addr) Instance() Addr { return Addr(strings.Join(a.blockParts(), ".")) }

func (a Addr) blockParts() []string {
	now, _, _ := strings.Cut(string(a), " (was ") // see ledger.Formerly
	parts := Addr(now).Parts()
	n := 2
	for n < len(parts) && parts[n-2] == "module" {
		n += 2
	}
	return parts[:min(n, len(parts))]
}

// WithoutKeys joins parts of an address, each without the key of its instance.
func WithoutKeys(parts []string) string {
	var names []string
	for _, p := range parts {
		names = append(names, WithoutKey(p))
	}
	return strings.Join(names, ".")
}

// Query is one thing to be known about a lane. It is a value; the lane's
// implementation knows how to find the answer. Two queries with equal keys on
// one lane have the same answer and are asked once.
type Query interface{ Key() string }

// Facts are the answers of one lane by query key. Absence of a file or a
// service is a fact, not an error; only a query that was never asked is missing.
type Facts map[string]any

// Operation is one thing to be done on a lane. It is a value and decides
// nothing; carrying it out twice must end in the same state as once.
type Operation interface {
	// Describe names the operation in a few words for progress and errors,
	// such as "restart mesos-master". It never contains a secret.
	Describe() string
}

// Input is all that a diff may look at.
type Input struct {
	// Lane is that of the resource, and Facts are its answers.
	Lane  string
	Facts Facts
	// Lanes are the facts of all lanes that were read, for what depends on
	// another one; nil when a change is verified.
	Lanes map[string]Facts
	// Missing collects what Ask finds no answer to. It is nil if nothing more will be read.
	Missing Missing
	// Owned is what the ledger says about this resource, nil when it is not
	// (or not yet) owned by this configuration.
	Owned *Claim
	// Interrupted: a run recorded Owned as an intent and didn't finish. What the facts don't
	// show may not have happened.
	Interrupted bool
	// Found: clusterform never changed what is Owned. The baseline left it as it was found, and
	// the lane has no copy of it yet.
	Found bool
	// Changed lists, of the resource's Triggers, those that this plan changes.
	Changed []string
	// Late are those of Changed that an earlier run changed, which ended before
	// this resource reacted, or left it out.
	Late []string
	// Earlier lists, of the resource's Needs, those that this plan changes:
	// what they bring is not in the facts yet.
	Earlier []string
	// Rollback: its member returns to a state in which it has served, and may not be as it is declared now.
	Rollback bool
	// Hung is Health.Hung of the resource's member.
	Hung string
	// Force: the run may cancel a change that somebody else is making to the object.
	Force bool
	// Renew is Options.Renew.
	Renew bool
	// Ignored are the resource's IgnoreChanges; see Ignores.
	Ignored []string
	// Predecessors are the objects that this one replaces: see Declared.Coexists. They are removed
	// when its change succeeds, or immediately if it has none.
	Predecessors []Orphan
	// Partial: the plan leaves out resources or lanes, so it may miss Predecessors.
	Partial bool
	// Successor is, for the removal of a predecessor, the declared object that replaces it.
	Successor Spec
	// Removals are the specs with which the plan removes shared objects, on any lane. A gate must not
	// wait for these objects.
	Removals []Spec
	// Past is the state to which a rollback returns the resource; only the explainers of Words.Undo get it.
	Past *Snapshot
}

// Spec is the kind-specific part of a resource: what must be known, and the pure
// decision what must be done.
type Spec interface {
	Queries() []Query
	// Diff performs no I/O, reads no clock and returns the same Change for the same Input.
	// After the operations of a Change have been carried out, Diff of the new facts (with
	// nothing Changed) must return the action None.
	Diff(Input) Change
	// Claim says what the resource owns on its lane, for the ledger, and for
	// refusing two resources that own the same thing. A zero Claim owns
	// nothing (a gate, a command).
	Claim() Claim
}

// Resource is one declared thing on one lane, such as a file, a package or a service.
type Resource struct {
	Addr Addr
	Lane string // name of the lane: a host, an API endpoint, a builder
	// Via are further lanes that reach the same API, in order; the resource is in that API, not
	// on a lane. The first reachable one replaces a Lane that is unreachable. That changes the
	// Key, so other resources must refer to this one by a name in In.
	Via []string
	// NotAHost: the lane isn't a host, and its name says what it is.
	NotAHost bool
	Source   diag.Range
	// Within is the heading of the block it comes from: mesos "prod".
	Within string
	Spec   Spec
	Words  Words
	// Needs are resources or barriers that must be done first: keys of
	// resources (Key) or names listed in somebody's In.
	Needs []string
	// Triggers are keys of resources or barriers whose change this one must react to (a service
	// restarts when its files change). Like Needs, they come first.
	Triggers []string
	// RecordedTriggers are those of Triggers whose change leaves no sign on the lane of whether this
	// resource has reacted to it: the ledger remembers that.
	RecordedTriggers []string
	// Follows are keys of resources that also come first, unless other dependencies demand the
	// opposite: a file comes after its directory.
	Follows []string
	// Watchers are keys of resources that have to see its change, as the proxies of an app do. Their own changes come
	// first, unless they depend on it. A plan that leaves them out, or can't reach them, still changes this one.
	Watchers []string
	// In names the barriers this resource belongs to: a barrier is done
	// when all its members are. The address of the block and of its
	// instance are always among them.
	In []string
	// Private: what it makes is used on its own lane only: a file, a package, an account. WaitsOnOwnLane:
	// if everything in a barrier that it needs is Private, it waits only for the part on its
	// own lane, where there is one. Slow or failing lanes then don't hold up the others.
	Private, WaitsOnOwnLane bool
	// Group is the name of the Group whose rules bound the disruption this
	// resource causes; empty for none.
	Group string
	// OtherGroups are further groups whose members on the lane go down when it changes: a host can
	// be in two quorums. The change then obeys the rules of all of them, and their gates follow it.
	// After a failure, these members are restored together.
	OtherGroups []string
	// Gate marks a resource that changes nothing: its operations only wait,
	// and run only when a trigger changed.
	Gate bool
	// Return marks a gate that takes its member back into service. A member whose own step failed stays
	// out of service after its restore.
	Return bool
	// Trial marks a gate that tests the new configuration on the whole group: any changed member may have
	// taken over by then. If it fails, all of them are restored. It doesn't run on the way back.
	Trial bool
	// Guards judge each of its changes, like those of Change. They are for what its Spec doesn't know of.
	Guards []Guard
	// Verify returns operations that follow those of a change, and fail it if it brought something
	// unfit. It is for what no plan can read, such as the files of a download. It is pure, and may be nil.
	Verify func(Input) []Operation
	// Weigh completes a change with what it costs another block, and with the operations that must surround it. It is
	// pure, and may be nil. A partial plan keeps the gates with Return that such a resource triggers.
	Weigh func(*Change, Input)
	// Audit accounts for the settings of an object that clusterform didn't make, given its change. It
	// is pure, and may be nil.
	Audit func(Input, Change) Audit
	// Asks are the queries about the resource's own lane that Guards, Weigh and Audit always need. Those who
	// only Ask for them pay a round trip.
	Asks []Query
	// Preinstall: creating it disturbs nobody, so it need not wait for its member's batch: the first
	// installation of a package. What it needs of its group must also be Preinstall.
	Preinstall bool
	// Ungated: its block accepts that its change makes a host worse. Only its own groups order and check it.
	Ungated bool
	// PreventDestroy refuses a plan that removes or replaces it.
	PreventDestroy bool
	// IgnoreChanges names fields that are left to others; see Input.Ignores.
	IgnoreChanges []string
	// Baseline is the digest of a difference that is left alone, "" for none; see the type.
	Baseline string
	// BaselineKey is the key of that digest where it covers secrets.
	BaselineKey secret.Text
}

// Refuse adds a guard that only needs the facts of the first round trip, with its queries.
func (r *Resource) Refuse(check func(facts map[string]Facts) *Refusal, asks ...Query) {
	r.Asks, r.Guards = append(r.Asks, asks...), append(slices.Clip(r.Guards), refuser(check))
}

// AlsoVerify adds operations to those of Verify.
func (r *Resource) AlsoVerify(more func(Input) []Operation) {
	earlier := r.Verify
	r.Verify = func(in Input) (ops []Operation) {
		if earlier != nil {
			ops = earlier(in)
		}
		return append(ops, more(in)...)
	}
}

// Groups returns Group and OtherGroups.
func (r *Resource) Groups() []string {
	if r.Group == "" {
		return nil
	}
	return append([]string{r.Group}, r.OtherGroups...)
}

// Where names the lane in a sentence: "host m1", "builder.ci".
func (r *Resource) Where() string {
	if r.NotAHost {
		return r.Lane
	}
	return "host " + r.Lane
}

// HostName is the lane's name where it is a host.
func (r *Resource) HostName() string {
	if r.NotAHost {
		return ""
	}
	return r.Lane
}

// Key identifies the resource in a plan: address and lane.
func (r *Resource) Key() string { return Key(r.Addr, r.Lane) }

// Key is the key of the resource with this address on this lane.
func Key(a Addr, lane string) string { return string(a) + "@" + lane }

// Removed names the barrier of removals on a lane that take one part out of a whole, such as
// service.app.drop_in["x"] out of service.app.drop_in, or a file out of its directory.
// Resources that read all the parts must react to it.
func Removed(from, lane string) string { return from + " (removed)@" + lane }

// Vacated names the barrier of the removals that come before a resource whose claim is Exclusive.
func Vacated(a Addr) string { return string(a) + " (vacated)" }

// Departed names the barrier of the removals with which a lane leaves a group: that of the object
// with this id, or with "" all of them. Whatever takes the place of the member must come after them.
// Removals that wait for a successor aren't among them.
func Departed(id, lane string) string { return cmp.Or(id, "a member") + " (departed)@" + lane }

// IsDeparture reports whether a barrier is one of Departed.
func IsDeparture(name string) bool { return strings.Contains(name, " (departed)@") }

// Heir is a spec whose object may be in a ledger under another claim, for example since the block of its cluster was
// renamed. The new claim keeps the record of whether clusterform made the object.
type Heir interface {
	// Inherits reports whether a claim is about the same object. The facts are those of the spec's lane. The
	// planner checks that the lanes of both claims have the same Identity.
	Inherits(Claim, Facts) bool
}
