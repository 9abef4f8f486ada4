// Package overview sums up a finished plan in the words of its configuration. It reads changes and the words of their
// resources, and never the texts of reasons, notes or operations. It decides nothing, and reads no host.
//
// Start reading at Outline. edits.go has the lines, impacts.go the effects, and turns.go the order.
package overview

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
)

// overview is a plan with its changes arranged by blocks and hosts.
type overview struct {
	*planner.Plan
	changes   []*shownItem // with the gates, in the plan's order
	instances map[plan.Addr]plan.Instance
	shares    map[shareKey]*share
	// members has the shares of groups, by the keys that these have without their groups.
	members map[shareKey][]*share
	// lanes has the hosts of each part of a block.
	lanes map[partKey]map[string]bool
	// runningParts has the parts that are set up on some host.
	runningParts map[partKey]bool
	onlyDrift    bool
	// renamed has each renaming by both of its items.
	renamed map[*planner.Item]*renaming
}

// shownItem is an item of the outline.
type shownItem struct {
	*planner.Item
	index  int
	deltas []plan.Delta // as ShownDeltas returns them
	share  *share
	path   string
}

// Path is that of the item, whose claim is slow to make.
func (x *shownItem) Path() string { return x.path }

// share is what one instance of a block has on one host for one group, or one of its objects in an API.
type share struct {
	shareKey
	part     string // see plan.Words
	declared bool
	// recorded says that something of it is in the ledger; existed, that something was there before the plan.
	recorded, existed bool
	// These are about the processes of a member.
	hasProcess, startsProcess, changesProcess bool
	// joins says that the plan creates its resource with plan.Words.Joins.
	joins bool
}

type shareKey struct {
	instance    plan.Addr
	lane, group string
	object      string // the id of an object in an API, which has no lane
}

type partKey struct {
	block plan.Addr
	part  string
}

// isNew reports whether the plan sets it up: its host joins, or the plan makes its processes or, if it has none, all
// that it has.
func (s *share) isNew() bool {
	if s.hasProcess || s.joins {
		return s.joins || s.startsProcess && !s.changesProcess
	}
	return s.declared && !s.existed
}

// host returns the key of what the instance has on the same host outside of groups.
func (k shareKey) host() shareKey { return shareKey{instance: k.instance, lane: k.lane} }

// block is the address under which the overview shows it. Instances for single hosts are shown together.
func (k shareKey) block() plan.Addr {
	return plan.Addr(strings.ReplaceAll(string(k.instance), `["`+k.lane+`"]`, ""))
}

// Outline returns the outline of a plan with its overview. A plan without changes has none.
func Outline(p *planner.Plan) *planfile.Outline {
	out := p.Outline()
	if p.Empty() {
		return out
	}
	v := newOverview(p, p.Listed(), out)
	blocks := withLater(v.edits(), v.laterDepartures())
	for _, last := range p.Ahead.Last {
		blocks = withLater(blocks, newOverview(last, last.Listed(), last.Outline()).edits())
	}
	actors := v.actors()
	turns := v.turns(actors)
	return completed(out, &planfile.Overview{Blocks: blocks, Impacts: v.impacts(), Order: turns,
		Steps: stepsOf(turns, actors)})
}

// Drift returns the outline of what changed on the hosts since the last apply, and counts the other changes. The
// effects and the order are those of the apply that undoes it, so they are left out if that would do more.
func Drift(p *planner.Plan) (out *planfile.Outline, intended int) {
	for _, it := range p.Items { // an edit of the same resource must not hide its drift
		c := it.Change
		drifted := c.Drifted || slices.ContainsFunc(c.Deltas, func(d plan.Delta) bool { return d.Drift })
		it.Drift = it.Drift || drifted && c.IsChange()
	}
	out, intended = p.Outline().OnlyDrift()
	if !out.Summary().Changes() {
		return out, intended
	}
	items := slices.DeleteFunc(p.Listed(), func(it *planner.Item) bool { return it.Change.IsChange() && !it.Drift })
	v := newOverview(p, items, out)
	v.onlyDrift = true
	sum := &planfile.Overview{Blocks: v.edits()}
	if intended == 0 {
		sum.Impacts, sum.Order = v.impacts(), v.turns(v.actors())
	}
	return completed(out, sum), intended
}

// completed gives an outline its overview, unless that lacks a change. Views then show every resource.
func completed(out *planfile.Outline, v *planfile.Overview) *planfile.Outline {
	if out.Overview = v; out.Omitted() != "" {
		out.Overview = nil
	}
	return out
}

// newOverview begins the overview of some items, which are those of the outline.
func newOverview(p *planner.Plan, items []*planner.Item, out *planfile.Outline) *overview {
	v := &overview{Plan: p, instances: map[plan.Addr]plan.Instance{}, shares: map[shareKey]*share{},
		members: map[shareKey][]*share{}, lanes: map[partKey]map[string]bool{}, runningParts: map[partKey]bool{}}
	for _, x := range p.Declared().Instances {
		v.instances[x.Addr] = x
	}
	for _, r := range p.Declared().Resources {
		if !p.Options.Destroy {
			v.declare(r)
		}
	}
	shares := make(map[*planner.Item]*share, len(p.Items))
	for _, it := range p.Items {
		if !it.Removal && !it.Gate {
			shares[it] = v.shareOf(it.Resource, it.Object())
			shares[it].count(it, p.Options.Rollback)
		}
	}
	for _, s := range v.shares {
		if s.group != "" && s.existed && !s.isNew() {
			v.runningParts[partKey{s.block(), s.part}] = true
		}
	}
	for n, it := range items {
		if it.Change.IsChange() || it.Change.Action == plan.Wait {
			if shares[it] == nil {
				shares[it] = v.shareOf(it.Resource, it.Object())
			}
			v.changes = append(v.changes, &shownItem{it, n, out.Items[n].Deltas, shares[it], out.Items[n].Path})
		}
	}
	for _, x := range v.changes {
		if len(x.Via) == 0 {
			x.share = v.withMember(x.share)
		}
	}
	v.findRenamings()
	return v
}

// withMember returns the member with which a share outside of groups comes to its host or leaves it, or else the share.
func (v *overview) withMember(s *share) *share {
	for _, member := range v.members[s.shareKey] {
		if s.isNew() && member.isNew() || !s.declared && !member.declared {
			return member
		}
	}
	return s
}

// laterDepartures returns a line for each group whose members leave in a later pass.
func (v *overview) laterDepartures() (blocks []planfile.Block) {
	at := map[string]int{} // by group
	for _, m := range v.Ahead.Leaving {
		k := shareKey{instance: m.Instance, lane: m.Lane, group: m.Group}
		if _, known := at[k.group]; !known {
			line := planfile.Line{Action: plan.Delete, Field: (&share{shareKey: k}).hostsName()}
			block := planfile.Block{Addr: k.block(), Source: v.instances[k.instance].Source}
			block.Lines = []planfile.Line{line}
			at[k.group], blocks = len(blocks), append(blocks, block)
		}
		if line := &blocks[at[k.group]].Lines[0]; !slices.Contains(line.Hosts, k.lane) {
			line.Hosts = append(line.Hosts, k.lane)
		}
	}
	return blocks
}

// withLater adds the edits that only a later pass makes.
func withLater(blocks, later []planfile.Block) []planfile.Block {
	for _, b := range later {
		at := slices.IndexFunc(blocks, func(now planfile.Block) bool { return now.Addr == b.Addr })
		if at < 0 {
			at, blocks = len(blocks), append(blocks, planfile.Block{Addr: b.Addr, Source: b.Source})
		}
		for _, l := range b.Lines {
			same := func(now planfile.Line) bool { return now.Action == l.Action && now.Delta == l.Delta }
			if !slices.ContainsFunc(blocks[at].Lines, same) {
				l.Items, l.Remark = nil, inLaterPass
				blocks[at].Lines = append(blocks[at].Lines, l)
			}
		}
	}
	return blocks
}

const inLaterPass = "in a later pass"

func (v *overview) declare(r *plan.Resource) {
	s := v.shareOf(r, r.Spec.Claim())
	if s.declared {
		return
	}
	s.declared, s.part = true, r.Words.Part
	part := partKey{s.block(), s.part}
	if v.lanes[part] == nil {
		v.lanes[part] = map[string]bool{}
	}
	if s.lane != "" {
		v.lanes[part][s.lane] = true
	}
}

func (v *overview) shareOf(r *plan.Resource, c plan.Claim) *share {
	k := shareKey{r.Addr.Instance(), r.HostName(), r.Group, ""}
	if r.Words.Command != "" {
		k.instance = plan.Addr(r.Words.Command)
	}
	if c.Shared {
		k.lane, k.object = "", c.ID
	}
	if v.shares[k] == nil {
		v.shares[k] = &share{shareKey: k}
		if k.group != "" && k.lane != "" {
			v.members[k.host()] = append(v.members[k.host()], v.shares[k])
		}
	}
	return v.shares[k]
}

func (s *share) count(it *planner.Item, goesBack bool) {
	made := it.Change.Action == plan.Create && !it.Drift && !goesBack
	s.existed = s.existed || !made && !it.New || it.Change.IsChange() && !made
	s.recorded = s.recorded || !it.New
	s.joins = s.joins || made && it.Words.Joins != ""
	if it.IsProcess() && s.group != "" {
		s.hasProcess = true
		s.startsProcess = s.startsProcess || made
		s.changesProcess = s.changesProcess || !made && !it.New
	}
}

// name returns the address of an item within its block, without its host.
func (x *shownItem) name() string {
	if x.Words.Command != "" {
		return ""
	}
	now, _, _ := strings.Cut(string(x.Addr), " (was ")
	parts := plan.Addr(now).Parts()[len(x.share.instance.Parts()):]
	parts = slices.DeleteFunc(parts, func(part string) bool { return strings.HasSuffix(part, `["`+x.Lane+`"]`) })
	return strings.Join(parts, ".")
}

// hosts returns its host, if it has one.
func (s *share) hosts() []string {
	if s.lane == "" {
		return nil
	}
	return []string{s.lane}
}

// hostsName is what the block calls the hosts of a share. Of one that is no longer declared, only the group is known.
func (s *share) hostsName() string {
	group, _ := strings.CutPrefix(s.group, string(s.instance)+".")
	if group == s.group {
		group = ""
	}
	return cmp.Or(s.part, group, "hosts")
}

// hostSet collects hosts in their order, each once.
type hostSet struct {
	list  []string
	has   map[string]bool
	parts map[partKey]int // how many are in each part
}

func (h *hostSet) add(s *share) {
	if h.has == nil {
		h.has, h.parts = map[string]bool{}, map[partKey]int{}
	}
	if s.lane != "" && !h.has[s.lane] {
		h.has[s.lane], h.list = true, append(h.list, s.lane)
		h.parts[partKey{s.block(), s.part}]++
	}
}

// unlessAll returns the hosts, or none if they are all hosts of their parts.
func (v *overview) unlessAll(h hostSet) []string {
	for part, n := range h.parts {
		if n != len(v.lanes[part]) {
			return h.list
		}
	}
	return nil
}
