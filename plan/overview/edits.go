package overview

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
)

// editor gives each change of a plan at least one line of the overview.
type editor struct {
	*overview
	order  []*block
	blocks map[plan.Addr]*block
	// causes has a line of each change, by its key and by the names of its barriers.
	causes map[string]*line
	// successors has the lines of objects that replace others, by the ids of those.
	successors map[string]*line
	// formerPaths has, by the key of a resource, the removal of the path that it had until now.
	formerPaths map[string]*planner.Item
	removals    map[*plan.Resource]*planner.Item
	facts       map[plan.Addr][]plan.Delta // see written
	layouts     map[plan.Addr]layout
	detailed    map[partKey]bool // by instance and lane
	guessed     planner.Guesses
	// explainedRemovals has the files in plan.Edit.Removes.
	explainedRemovals map[hostPath]bool
}

type hostPath struct{ lane, path string }

type block struct {
	planfile.Block
	lines  []*line
	byText map[lineText]*line
	notes  map[string]*hostSet
	// whole says that nothing of it is set up yet.
	whole bool
	// command says that it stands for a command, not for a block; see plan.Words.
	command bool
	// first is the first line of its changes. Another block may have it.
	first *line
}

// lineText tells the lines of a block apart.
type lineText struct {
	action plan.Action
	plan.Delta
	remark string
}

type line struct {
	lineText
	block *block
	hosts hostSet
	// members says that the hosts are what the line adds or removes.
	members bool
	// pending marks the stand-in for the line of a change that follow has yet to place.
	pending bool
	items   []int
}

const (
	undoesDrift     = "undoes a change made outside clusterform"
	overwritesDrift = "also changed outside clusterform; that is overwritten"
)

func (v *overview) edits() (out []planfile.Block) {
	e := &editor{overview: v, blocks: map[plan.Addr]*block{}, causes: map[string]*line{},
		successors: map[string]*line{}, formerPaths: map[string]*planner.Item{},
		removals: map[*plan.Resource]*planner.Item{}, layouts: map[plan.Addr]layout{},
		detailed: map[partKey]bool{},
		facts:    map[plan.Addr][]plan.Delta{}, guessed: planner.Guesses{}, explainedRemovals: map[hostPath]bool{}}
	running := v.running()
	for _, x := range v.changes {
		if x.Change.IsChange() {
			b := e.block(x.share.block(), x.share.instance)
			b.whole, b.command = !running[b.Addr], x.Words.Command != ""
		}
		if x.Removal && x.Successor() != "" {
			e.formerPaths[x.Successor()] = x.Item
		}
		if x.Removal {
			e.removals[x.Resource] = x.Item
		}
	}
	var followers []*shownItem
	for _, x := range v.changes {
		if x.Change.IsChange() && !e.place(x) {
			followers = append(followers, x)
			e.join(&line{block: e.blocks[x.share.block()], pending: true}, x)
		}
	}
	for _, x := range followers {
		e.follow(x)
	}
	for _, x := range v.changes {
		for _, text := range x.Change.Notes {
			if x.Change.IsChange() {
				e.blocks[x.share.block()].note(text, x.share)
			}
		}
	}
	for _, b := range e.order {
		if done := e.finish(b); len(done.Lines)+len(done.Notes) > 0 {
			out = append(out, done)
		}
	}
	return foldInstances(out)
}

// running returns the blocks of which something is set up. The daemons of a block decide that before its objects in
// their API, which may have defaults to change as soon as it answers.
func (v *overview) running() map[plan.Addr]bool {
	running, hasDaemons := map[plan.Addr]bool{}, map[plan.Addr]bool{}
	for host := range v.members {
		hasDaemons[host.block()] = true
	}
	for _, s := range v.shares {
		isDefault := s.object != "" && !s.recorded && hasDaemons[s.block()]
		running[s.block()] = running[s.block()] || s.declared && !s.isNew() && !isDefault
	}
	for _, x := range v.changes {
		if len(x.Predecessors) > 0 || v.renamed[x.Item] != nil { // it runs under another name
			running[x.share.block()] = true
		}
	}
	return running
}

func (e *editor) block(addr, instance plan.Addr) *block {
	if e.blocks[addr] == nil {
		b := &block{Addr: addr, Source: e.instances[instance].Source,
			byText: map[lineText]*line{}, notes: map[string]*hostSet{}}
		e.blocks[addr], e.order = b, append(e.order, b)
	}
	return e.blocks[addr]
}

// add puts a change and its host on a line of its block.
func (e *editor) add(b *block, x *shownItem, text lineText) *line {
	l := b.line(text)
	l.hosts.add(x.share)
	e.join(l, x)
	return l
}

func (b *block) line(text lineText) *line {
	if b.byText[text] == nil {
		l := &line{lineText: text, block: b}
		b.byText[text], b.lines = l, append(b.lines, l)
	}
	return b.byText[text]
}

func (e *editor) join(l *line, x *shownItem) {
	if own := e.blocks[x.share.block()]; own.first == nil && !l.pending {
		own.first = l
	}
	if !slices.Contains(l.items[max(0, len(l.items)-1):], x.index) {
		l.items = append(l.items, x.index)
	}
	e.causes[x.Key()] = l
	for _, barrier := range x.In {
		e.causes[barrier] = l
	}
}

// place finds the lines of a change. It reports false if the change has no edit of its own, and follows from others of
// its block.
func (e *editor) place(x *shownItem) bool {
	b, action := e.blocks[x.share.block()], x.Change.Action
	switch {
	case x.Words.Command != "":
		e.add(b, x, lineText{action: plan.Update}).members = true
		e.explain(b, x)
	case x.Removal && (x.Replacement != nil || x.Successor() != "" || action == plan.Forget):
		return false
	case e.renamed[x.Item] != nil:
		e.rename(b, x, e.renamed[x.Item])
	case x.Removal && e.departs(x):
		e.add(b, x, e.departure(x)).members = true
	case x.Removal && x.share.group != "" && x.Path() != "": // an edit of its daemon may explain it
		return false
	case len(x.Predecessors) > 0 && action == plan.Create:
		move := plan.Delta{Field: "runs as", Before: x.Predecessors[0].ID, After: x.Object().ID}
		e.succeed(b, x, move, x.Predecessors[0])
	case e.formerPaths[x.Key()] != nil && action == plan.Create:
		old := e.formerPaths[x.Key()]
		move := plan.Delta{Field: cmp.Or(x.attribute(""), "path"), Before: old.Path(), After: x.Path()}
		e.succeed(b, x, move, plan.Orphan{Claim: old.Entry.Claim, Removal: old.Resource})
	case e.arrives(b, x):
		e.add(b, x, e.arrival(b, x)).members = true
		if b.whole {
			e.detailBlock(b, x)
		} else {
			e.detailPart(b, x)
		}
	case e.isGenerated(x):
		return false
	default:
		return e.describe(b, x)
	}
	return true
}

func (e *editor) isGenerated(x *shownItem) bool {
	return x.Words.Generated && !x.Drift && !x.Change.Drifted && !e.Options.Rollback
}

// describe is place for a change within a block and a host that stay.
func (e *editor) describe(b *block, x *shownItem) bool {
	switch cause, action := e.cause(x), x.Change.Action; {
	case x.Change.Blind && len(x.deltas) == 0:
		e.add(b, x, lineText{action: plan.Unknown, remark: strings.Join(x.Change.Why, "; ")})
	case cause != nil && (cause.block == b || cause.block.command):
		e.join(cause, x)
		return !cause.pending
	case cause != nil, x.Removal, !slices.ContainsFunc(x.deltas, isDifference):
		e.add(b, x, x.whole())
	case action == plan.Create && !e.Options.Rollback && !e.explainsCreation(x):
		e.add(b, x, x.whole())
		e.detail(b, x, x.attribute(""))
	default:
		return e.explain(b, x)
	}
	return true
}

// explainsCreation reports whether the words of a new resource tell its values. Those of an object in an API must
// tell all of them, and only count for a part of a block.
func (e *editor) explainsCreation(x *shownItem) bool {
	if x.share.object == "" {
		return x.Words.Explain != nil
	}
	return x.name() != "" && !slices.ContainsFunc(x.Change.Deltas, func(d plan.Delta) bool {
		edits, explained := e.explainer(x)(d)
		return !explained || len(edits) == 0
	})
}

// arrives reports whether a change is part of a new block, or of a new host of its block.
func (e *editor) arrives(b *block, x *shownItem) bool {
	if x.Change.Action != plan.Create || x.Removal || x.Drift || e.Options.Rollback {
		return false
	}
	if x.share.object != "" {
		return b.whole || x.name() == ""
	}
	return x.share.isNew() && (b.whole || x.share.group != "" || x.name() == "")
}

// departs reports whether a removal is part of a block that is gone, or of a host that leaves its block.
func (e *editor) departs(x *shownItem) bool {
	_, stays := e.instances[x.share.instance]
	if !stays || e.Options.Destroy {
		return true
	}
	return !x.share.declared && x.share.object == "" && (x.share.group != "" || x.name() == "")
}

func isDifference(d plan.Delta) bool { return !d.Effect }

// arrival is the line of a new block, or of a new host of a block.
func (e *editor) arrival(b *block, x *shownItem) lineText {
	text := lineText{action: plan.Create}
	if x.share.group != "" && (!b.whole || x.share.part != "") {
		text.Field = x.share.hostsName()
	}
	if text.Field == "" {
		text.After = e.mainFacts(x.share.instance)
	} else if b.whole {
		whole := e.add(b, x, lineText{action: plan.Create, After: e.mainFacts(x.share.instance)})
		whole.members = true
	}
	return text
}

// departure is the line of a block that is gone, or of a host that leaves a block.
func (e *editor) departure(x *shownItem) lineText {
	text := lineText{action: plan.Delete}
	if x.name() == "" && x.share.group == "" {
		text.After = x.Path()
	}
	if _, stays := e.instances[x.share.instance]; stays && x.share.group != "" && !e.Options.Destroy {
		text.Field = x.share.hostsName()
		for _, other := range e.members[x.share.host()] {
			if other.declared {
				text.remark = "declared in " + other.hostsName()
			}
		}
	}
	if x.Change.Action == plan.Forget {
		text.action, text.remark = plan.Forget, strings.Join(x.Change.Why, "; ")
	}
	return text
}

// cause returns the line of a change that x only reacts to, nil if x has a reason of its own.
func (e *editor) cause(x *shownItem) *line {
	if x.Input() == nil || len(x.Input().Late) > 0 {
		return nil
	}
	var first *line
	for _, trigger := range x.Input().Changed {
		if l := e.causes[trigger]; l != nil && (first == nil || l.block.Addr == x.share.block()) {
			first = l
		}
	}
	if first == nil {
		return nil
	}
	alone := *x.Input()
	alone.Changed = nil
	if slices.ContainsFunc(x.deltas, isDifference) && x.Compare(alone).IsChange() {
		return nil
	}
	return first
}

// whole is the line of a change that has no values to compare.
func (x *shownItem) whole() lineText {
	text := lineText{action: x.Change.Action, Field: x.attribute(""), After: x.Path()}
	switch {
	case x.Removal && x.name() == "":
		text.Field, text.After = "previous", x.Entry.ID
	case x.Removal && text.After == "" && !x.Entry.Shared && !x.IsProcess():
		text.After = x.Entry.ID
	case text.After == "" && text.action == plan.Create:
		text.After = facts(x.deltas)
	case text.After == "" && (x.IsProcess() || x.Words.Verb != "") && text.action != plan.Delete:
		text.After = x.verb()
	}
	if text.action != plan.Delete {
		text.remark = strings.ReplaceAll(strings.Join(x.Change.Why, "; "), `["`+x.Lane+`"]`, "")
	}
	return text
}

// follow places a change that has no edit of its own. It belongs to the other lines of its block, if there are any.
func (e *editor) follow(x *shownItem) {
	b := e.blocks[x.share.block()]
	leaves := slices.IndexFunc(b.lines, func(l *line) bool { return l.action == plan.Delete && l.members })
	namesake := slices.IndexFunc(b.lines, func(l *line) bool { return l.Field != "" && l.Field == x.attribute("") })
	switch cause := e.cause(x); {
	case x.Removal && b.first != nil && e.explainedRemovals[hostPath{x.Lane, x.Path()}]:
		e.join(b.first, x)
	case x.Removal && leaves >= 0 && e.departs(x):
		e.join(b.lines[leaves], x)
		if x.LeavesObject() {
			b.note(strings.TrimPrefix(x.Path()+": "+strings.Join(x.Change.Why, "; "), ": "), x.share)
		}
	case x.Removal && e.departs(x):
		e.add(b, x, e.departure(x)).members = true
	case x.Removal && x.Change.Action == plan.Forget && namesake >= 0 && b.lines[namesake].action != plan.Forget:
		e.join(b.lines[namesake], x)
	case x.Removal && (x.Change.Action != plan.Delete || e.successors[x.Entry.ID] == nil):
		e.add(b, x, x.whole())
	case x.Removal:
		e.join(e.successors[x.Entry.ID], x)
	case cause != nil && !cause.pending:
		e.join(cause, x)
	case b.first != nil && !x.Drift:
		e.join(b.first, x)
	case e.isGenerated(x) && e.describe(b, x):
	default:
		e.verbatim(b, x)
	}
}

// verbatim adds the lines of a change whose deltas follow from no edit that the plan has.
func (e *editor) verbatim(b *block, x *shownItem) {
	if path := x.Path(); path != "" {
		text := lineText{plan.Update, plan.Delta{Field: path}, "is rewritten with the same settings"}
		if x.Drift {
			text.remark = undoesDrift
		}
		e.add(b, x, text)
		return
	}
	for _, d := range x.deltas {
		edit := plan.Edit{Delta: d}
		edit.Field = x.attribute(d.Field)
		e.edit(b, x, edit, d)
	}
}

func (b *block) note(text string, of *share) {
	if b.notes[text] == nil {
		b.notes[text], b.Notes = &hostSet{}, append(b.Notes, planfile.Note{Text: text})
	}
	b.notes[text].add(of)
}

// listedHosts is how many hosts the facts of a new block name for each of its parts.
const listedHosts = 4

// finish completes a block. The new parts of a new block become facts of its line.
func (e *editor) finish(b *block) planfile.Block {
	edited := slices.ContainsFunc(b.lines, func(l *line) bool { return l.Field != "" })
	for _, l := range b.lines {
		done := planfile.Line{Action: l.action, Delta: l.Delta, Hosts: l.hosts.list, Remark: l.remark, Items: l.items}
		if !l.members {
			done.Hosts = e.unlessAll(l.hosts)
		}
		if b.command && !l.members && len(l.hosts.list) == len(b.first.hosts.list) {
			done.Hosts = nil
		}
		if edited && !b.whole && !b.command && l.members && l.Field == "" && done.Hosts != nil { // one heading is enough
			done.Delta = plan.Delta{Field: "on"}
		}
		first := slices.IndexFunc(b.Lines, func(x planfile.Line) bool { return x.Field == "" })
		if b.whole && l.members && l.action == plan.Create && l.Field != "" && first >= 0 {
			head := &b.Lines[first]
			head.After = strings.TrimPrefix(head.After+"; "+l.Field+" "+diag.Listed(done.Hosts, listedHosts), "; ")
			head.Hosts = nil
			head.Items = slices.Compact(slices.Sorted(slices.Values(slices.Concat(head.Items, l.items))))
			continue
		}
		b.Lines = append(b.Lines, done)
	}
	slices.SortStableFunc(b.Lines, func(x, y planfile.Line) int {
		return cmp.Compare(min(1, len(x.Field)), min(1, len(y.Field)))
	})
	for i, note := range b.Notes {
		b.Notes[i].Hosts = e.unlessAll(*b.notes[note.Text])
	}
	b.Lines = foldHosts(b.Lines)
	return b.Block
}
