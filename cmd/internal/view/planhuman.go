package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// PlanOptions say how much of a plan to show, and in which words.
type PlanOptions struct {
	// Expand shows every resource on its own, with its operations.
	Expand bool
	// Resources shows the resources instead of the overview, and those that change alike on several hosts together.
	Resources bool
	// Drift words the plan as what was found, not as what will be done.
	Drift bool
	// Repeated says that a plan with the same changes has just been shown. Only programs get it again.
	Repeated bool
}

// overview reports whether a plan is shown by its overview.
func (o PlanOptions) overview(p *planfile.Outline) bool {
	return p.Overview != nil && !o.Expand && !o.Resources
}

const (
	// listedHosts is how many hosts an entry lists before it counts.
	listedHosts = 12
	// listedLines is how many lines of new content an entry shows.
	listedLines = 12
)

// plan renders p for people.
func (s *Stream) plan(p *planfile.Outline, o PlanOptions) string {
	var b strings.Builder
	sum := p.Summary()
	changed, noted := changedAndNoted(p)
	if len(changed) > 0 {
		switch {
		case o.Drift && o.overview(p):
			fmt.Fprintf(&b, "\n%s differs from its configuration. An apply would change it back:\n", p.Name)
		case o.Drift:
			fmt.Fprintf(&b, "\n%s differs from its configuration:\n", p.Name)
		case p.Destroy:
			fmt.Fprintf(&b, "\n%s will be removed:\n", p.Name)
		case p.Rollback && p.Last != nil:
			fmt.Fprintf(&b, "\nclusterform will undo the rollout of %s that began at %s (run %s):\n", p.Name, p.Last.Begun.Format(time.RFC3339), p.Last.Run)
		default:
			fmt.Fprintf(&b, "\nclusterform will change %s:\n", p.Name)
		}
	}
	if o.overview(p) {
		s.planOverview(&b, p.Overview)
	} else {
		s.sections(&b, entries(changed, o.Expand), o)
		s.timeline(&b, p, o)
	}
	s.passes(&b, p, o)
	s.notes(&b, entries(noted, o.Expand))
	s.unreachable(&b, p)
	if len(p.Clusters) > 0 {
		b.WriteString("\n")
	}
	for _, lane := range slices.Sorted(maps.Keys(p.Clusters)) {
		fmt.Fprintf(&b, "%s is %s.\n", lane, p.Clusters[lane])
	}
	b.WriteString("\n" + s.summaryLine(p, sum, o) + "\n")
	return b.String()
}

// changedAndNoted returns the resources that change, and those that only have notes.
func changedAndNoted(p *planfile.Outline) (changed, noted []*planfile.OutlineItem) {
	for i := range p.Items {
		if it := &p.Items[i]; it.Action.IsChange() {
			changed = append(changed, it)
		} else if len(it.Notes) > 0 {
			noted = append(noted, it)
		}
	}
	return changed, noted
}

// section holds the entries of one block.
type section struct {
	head, place string
	es          []*entry
}

// sectionsOf puts entries under the blocks they come from, blocks in the order of their
// first entry.
func sectionsOf(es []*entry) []*section {
	var order []*section
	by := map[string]*section{}
	for _, e := range es {
		head, place := cmp.Or(e.Within, e.Addr.Block()), "no longer declared"
		if !e.Source.IsZero() && e.Within != "" { // what only a ledger knows has the position of its host
			place = fmt.Sprintf("%s:%d", e.Source.File, e.Source.Start.Line)
		} else if e.Moves {
			place = "previous location"
		} else if e.Addr.Parts()[0] == "maintenance" {
			place = "" // a command asks for it, not a block
		} else if plan.WithoutKeys(e.Addr.Parts()) != e.Addr.Block() {
			place = "parts that are no longer declared" // the block itself may stay
		}
		sec := by[head+"\x00"+place]
		if sec == nil {
			sec = &section{head: head, place: place}
			by[head+"\x00"+place] = sec
			order = append(order, sec)
		}
		sec.es = append(sec.es, e)
	}
	return order
}

func (s *Stream) sections(b *strings.Builder, es []*entry, o PlanOptions) {
	for _, sec := range sectionsOf(es) {
		b.WriteString("\n" + s.paint(bold, sec.head+s.paint(dim, strings.TrimRight("  "+sec.place, " "))) + "\n")
		for _, e := range sec.es {
			s.entry(b, e, o)
		}
	}
}

func (s *Stream) entry(b *strings.Builder, e *entry, o PlanOptions) {
	sym := e.Action.Symbol()
	fmt.Fprintf(b, "  %s %s", s.paint(actionStyle(e.Action), pad(sym, 3)), e.Addr)
	if e.Path != "" && !strings.Contains(string(e.Addr), e.Path) {
		b.WriteString("  " + s.Secrets.RedactPlan(e.Path))
	}
	b.WriteString(s.paint(dim, "  on "+hostList(e.lanes, o.Expand)))
	if e.Risk.Level > plan.Safe {
		b.WriteString("  " + s.paint(riskStyle(e.Risk), "("+e.risk()+")"))
	}
	b.WriteString("\n")
	s.deltas(b, e, o)
	for _, w := range e.Why {
		b.WriteString(wrap("because "+w, s.width(), "        "))
	}
	if len(e.UsedBy) > 0 {
		b.WriteString(s.paint(bold+red, wrap("in use by "+userList(e.UsedBy, o.Expand), s.width(), "        ")))
	}
	s.effects(b, e.Effects, o)
	for _, n := range e.Notes {
		b.WriteString(s.paint(yellow, wrap("note: "+n, s.width(), "        ")))
	}
	if o.Expand {
		for i, d := range e.Ops {
			fmt.Fprintf(b, "        %s\n", s.paint(dim, fmt.Sprintf("%d. %s", i+1, d)))
		}
	}
}

// risk words the risk of an entry. A service that is removed doesn't start again.
func (e *entry) risk() string {
	if e.Action == plan.Delete && e.Risk.Level == plan.Restart {
		return "stop"
	}
	return e.Risk.String()
}

func userList(users []string, all bool) string {
	if all {
		return strings.Join(users, ", ")
	}
	return someOf(users, listedHosts)
}

func hostList(lanes []string, all bool) string {
	if len(lanes) == 1 {
		return lanes[0]
	}
	return userList(lanes, all) + " (" + plural(len(lanes), "host") + ")"
}

// deltas writes the fields of an entry, their names and values aligned.
func (s *Stream) deltas(b *strings.Builder, e *entry, o PlanOptions) {
	name := 0
	for _, d := range e.Deltas {
		name = max(name, runewidth.StringWidth(d.Field))
	}
	access := e.access()
	for i, d := range e.Deltas {
		if i == access {
			fmt.Fprintf(b, "        %s  %s %s:%s\n", pad("access", name), e.Deltas[i].After, e.Deltas[i+1].After, e.Deltas[i+2].After)
		}
		if access >= 0 && i >= access && i < access+3 {
			continue
		}
		field := "        " + pad(d.Field, name) + "  "
		if list := e.differ[i]; list != nil {
			s.perHost(b, e, list, field, o)
			continue
		}
		if e.ownName && isLong(d) {
			d.Before, d.After = ownName(d.Before, e.Lane), ownName(d.After, e.Lane)
		}
		s.delta(b, e.Action, d, field, o)
	}
	if e.ownName {
		b.WriteString(s.paint(dim, "        where <host> is the host's own name") + "\n")
	}
}

// access returns the index of the mode if a new resource has mode, owner and group next to each
// other, the same on all hosts: they are shown in one line, "0644 root:root". Otherwise it returns
// -1.
func (e *entry) access() int {
	for i := 0; e.Action == plan.Create && i+2 < len(e.Deltas); i++ {
		d := e.Deltas[i : i+3]
		if d[0].Field == "mode" && d[1].Field == "owner" && d[2].Field == "group" &&
			e.differ[i] == nil && e.differ[i+1] == nil && e.differ[i+2] == nil {
			return i
		}
	}
	return -1
}

func ownName(text, host string) string {
	return strings.ReplaceAll(unnamed(text, host), "\x00", "<host>")
}

func (s *Stream) delta(b *strings.Builder, a plan.Action, d plan.Delta, field string, o PlanOptions) {
	if d.Secret() || !isLong(d) {
		b.WriteString(field + s.values(a, d) + "\n")
		return
	}
	before, after := s.Secrets.RedactPlan(d.Before), s.Secrets.RedactPlan(d.After)
	b.WriteString(strings.TrimRight(field, " ") + "\n")
	s.text(b, before, after, "          ", o.Expand)
}

// perHost writes a field that has a different value on each host.
func (s *Stream) perHost(b *strings.Builder, e *entry, list []plan.Delta, field string, o PlanOptions) {
	shown := len(list)
	if !o.Expand {
		shown = min(shown, 6)
	}
	lane := 0
	for _, l := range e.lanes[:shown] {
		lane = max(lane, runewidth.StringWidth(l))
	}
	for i, d := range list[:shown] {
		if i > 0 {
			field = strings.Repeat(" ", runewidth.StringWidth(field))
		}
		b.WriteString(field + s.paint(dim, pad(e.lanes[i]+":", lane+1)) + " " + s.values(e.Action, d) + "\n")
	}
	if rest := len(list) - shown; rest > 0 {
		fmt.Fprintf(b, "%s… on %s more (-expand shows all)\n", strings.Repeat(" ", runewidth.StringWidth(field)), plural(rest, "host"))
	}
}

func (s *Stream) values(a plan.Action, d plan.Delta) string {
	before, after := s.pair(a, d)
	if before == "" || after == "" {
		return before + after
	}
	return before + " -> " + after
}

// pair returns the values of a field before and after. One of them is "" if only the other is
// shown.
func (s *Stream) pair(a plan.Action, d plan.Delta) (before, after string) {
	if d.Secret() {
		if a == plan.Create || a == plan.Delete {
			return "", "(sensitive)"
		}
		return "", "(sensitive, differs)"
	}
	before, after = s.Secrets.RedactPlan(d.Before), s.Secrets.RedactPlan(d.After)
	switch {
	case a == plan.Create && before == "":
		return "", show(after)
	case a == plan.Delete && after == "":
		return show(before), ""
	}
	return show(before), show(after)
}

// show quotes values that would be misread, such as those with surrounding spaces.
func show(v string) string {
	v = strings.TrimSuffix(v, "\n")
	if v == "" {
		return "(none)"
	}
	if strings.TrimSpace(v) != v || oneLine(v) != v || v[0] == '"' {
		return fmt.Sprintf("%q", v)
	}
	return v
}

func (s *Stream) notes(b *strings.Builder, es []*entry) {
	if len(es) == 0 {
		return
	}
	b.WriteString("\n" + s.paint(bold, "Notes") + "\n")
	for _, e := range es {
		for _, n := range e.Notes {
			b.WriteString(wrap(fmt.Sprintf("%s on %s: %s", e.Addr, hostList(e.lanes, false), n), s.width(), "  "))
		}
	}
}

func (s *Stream) unreachable(b *strings.Builder, p *planfile.Outline) {
	if len(p.Unreachable) == 0 {
		return
	}
	b.WriteString("\n" + s.paint(bold+red, "Not reached") + s.paint(dim, "  its state is unknown") + "\n")
	same := map[string][]string{} // hosts by the first of those with their reason
	first := map[string]string{}
	for _, h := range slices.Sorted(maps.Keys(p.Unreachable)) {
		why := unaddressed(p.Unreachable[h], h)
		first[why] = cmp.Or(first[why], h)
		same[first[why]] = append(same[first[why]], h)
	}
	for _, h := range slices.Sorted(maps.Keys(same)) {
		n := 0
		for _, it := range p.Items {
			if slices.Contains(same[h], it.Lane) && it.Action == plan.Unknown {
				n++
			}
		}
		b.WriteString(wrap(fmt.Sprintf("? %s (%s): %s", hostList(same[h], true), plural(n, "resource"), p.Unreachable[h]), s.width(), "  "))
	}
}

// onHostCount ends a sentence with the number of hosts. A configuration may have only images or objects of an API.
func onHostCount(n int) string {
	if n == 0 {
		return ""
	}
	return " on " + plural(n, "host")
}

func (s *Stream) summaryLine(p *planfile.Outline, sum planfile.Summary, o PlanOptions) string {
	if !sum.Changes() {
		lost := 0
		for _, h := range p.Lanes {
			if p.Unreachable[h] != "" {
				lost++
			}
		}
		if lost > 0 {
			return s.paint(bold, fmt.Sprintf("No differences on the %s that answered; %d unreachable.", plural(len(p.Lanes)-lost, "host"), lost))
		}
		if o.Drift {
			return s.paint(bold+green, "No drift.") +
				fmt.Sprintf(" %s is as it was last applied%s.", p.Name, onHostCount(len(p.Hosts())))
		}
		if p.Rollback && p.Last != nil {
			return s.paint(bold+green, "Nothing to restore.") +
				fmt.Sprintf(" The last rollout of %s has left nothing that a rollback can undo.", p.Name)
		}
		if p.Rollback {
			return s.paint(bold+green, "Nothing to roll back.") + fmt.Sprintf(" None of the %s has a record of a rollout of %s.", plural(len(p.Lanes), "host"), p.Name)
		}
		if p.Maintenance == "patch" { // notes name the upgrades that are kept back
			return s.paint(bold+green, "Nothing to do.") +
				fmt.Sprintf(" Of %s, none has upgrades that a patch installs.", plural(len(p.Hosts()), "host"))
		}
		if p.Maintenance != "" {
			return s.paint(bold+green, "Nothing to do.") +
				fmt.Sprintf(" Of %s, none needs a %s.", plural(len(p.Hosts()), "host"), p.Maintenance)
		}
		if p.Destroy {
			return s.paint(bold+green, "Nothing to remove.") +
				fmt.Sprintf(" %s owns nothing%s.", p.Name, onHostCount(len(p.Hosts())))
		}
		if len(p.Passes) > 0 {
			return s.paint(bold+yellow, "Nothing to do in this pass.") + " Other changes must be made on all hosts before the next pass."
		}
		isUnchecked := func(it planfile.OutlineItem) bool {
			return it.Action == plan.Unknown && slices.Contains(p.NotHosts, it.Lane) && !it.Removal
		}
		if slices.ContainsFunc(p.Items, isUnchecked) {
			return s.paint(bold+yellow, "No known differences.") + " Not everything could be checked; the notes say why."
		}
		if sum.Unknown > 0 {
			return s.paint(bold+yellow, "Nothing to do now.") + fmt.Sprintf(" %s must wait; the notes say why.", plural(sum.Unknown, "removal"))
		}
		text := fmt.Sprintf(" %s is as declared%s", p.Name, onHostCount(len(p.Hosts())))
		if p.Left > 0 {
			text += ", except for " + plural(p.Left, "difference") + " of the baseline"
		}
		if p.Adopted > 0 {
			text += "; apply takes ownership of " + plural(p.Adopted, "resource")
		}
		return s.paint(bold+green, "Nothing to do.") + text + "."
	}
	text := fmt.Sprintf("%d to add, %d to change, %d to destroy", sum.Add, sum.Change, sum.Remove)
	if o.Drift {
		text = fmt.Sprintf("%d missing, %d different, %d too many", sum.Add, sum.Change, sum.Remove)
	}
	if sum.Forget > 0 {
		text += fmt.Sprintf(", %d to forget", sum.Forget)
	}
	text += onHostCount(sum.Hosts)
	if o.overview(p) && p.Maintenance != "" {
		text = p.Maintenance + " on " + plural(sum.Hosts, "host")
	}
	if o.overview(p) && !o.Drift {
		text += firstPassText(p.Passes) + worstText(p.Overview)
	} else if sum.Risk.Level > plan.Safe && !o.Drift {
		text += "; highest risk: " + riskText(sum.Risk) + " (" + someOf(sum.At, 4) + ")"
	}
	head := "Plan: "
	if o.Drift {
		head = "Drift: "
	}
	return s.paint(bold, head) + text + "."
}

func actionStyle(a plan.Action) style { return cmp.Or(actionStyles[a], yellow) }

var actionStyles = map[plan.Action]style{plan.Create: green, plan.Delete: red, plan.Replace: red, plan.Unknown: cyan}

func riskStyle(r plan.Risk) style {
	switch {
	case r.Level >= plan.Drains:
		return bold + red
	case r.Level >= plan.Restart:
		return yellow
	}
	return dim
}
