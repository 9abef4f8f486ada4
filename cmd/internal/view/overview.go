package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// The overview is as long for a thousand hosts as for ten. These say how many of a kind it lists before it counts.
const (
	namedHosts    = 5
	namedVariants = 3 // lines of one attribute, whose values differ between hosts
	namedImpacts  = 8 // of one kind, unless they need consent
	namedWorst    = 3
)

// planOverview writes what changes, what users notice, and the order.
func (s *Stream) planOverview(b *strings.Builder, v *planfile.Overview) {
	blocks := s.condensed(v.Blocks)
	for i, block := range blocks {
		if i == 0 || isParagraph(block) || isParagraph(blocks[i-1]) {
			b.WriteString("\n")
		}
		s.block(b, block)
	}
	if slices.ContainsFunc(blocks, omitsValues) {
		b.WriteString(s.paint(dim, "("+plan.Omitted+" stands for a value that is left to -expand)") + "\n")
	}
	if slices.ContainsFunc(blocks, restatesValues) {
		b.WriteString(s.paint(dim, "("+restatedLegend+")") + "\n")
	}
	s.impacts(b, v.Impacts)
	if len(v.Order) > 0 {
		b.WriteString("\n" + s.paint(bold, "Order") + s.paint(dim, leastTime(v.Order)) + "\n")
		for i, heading := range turnHeadings(v.Order) {
			b.WriteString(s.hanging(heading, turnText(v.Order[i])))
		}
	}
}

func (s *Stream) block(b *strings.Builder, block planfile.Block) {
	heading, lines := s.paint(bold, blockName(block)), block.Lines
	if !block.Source.IsZero() {
		heading += s.paint(dim, fmt.Sprintf("  %s:%d", block.Source.File, block.Source.Start.Line))
	}
	if len(lines) == 0 || lines[0].Field != "" {
		b.WriteString(heading + "\n")
	}
	for ; len(lines) > 0 && lines[0].Field == ""; lines = lines[1:] {
		l := lines[0]
		b.WriteString(strings.TrimRight(s.sign(l)+" "+heading+"  "+s.wholeText(l), " ") + "\n")
	}
	width := 0
	for _, l := range lines {
		width = max(width, min(40, runewidth.StringWidth(l.Field)))
	}
	variants, omitted := map[string]int{}, map[string]int{}
	for _, l := range lines {
		if variants[l.Field]++; variants[l.Field] > namedVariants && len(l.Hosts) > 0 {
			omitted[l.Field] += len(l.Hosts)
		}
	}
	clear(variants)
	for _, l := range lines {
		switch variants[l.Field]++; {
		case variants[l.Field] <= namedVariants || len(l.Hosts) == 0:
			s.edit(b, l, width)
		case omitted[l.Field] > 0:
			fmt.Fprintf(b, "    %s  … other values on %s\n", pad("", width), plural(omitted[l.Field], "more host"))
			omitted[l.Field] = 0
		}
	}
	for _, note := range foldedNotes(block.Notes) {
		b.WriteString(s.paint(yellow, wrap("note: "+note, s.width(), "    ")))
	}
}

// isParagraph reports whether a block has lines below its heading.
func isParagraph(b planfile.Block) bool {
	return len(b.Notes) > 0 || slices.ContainsFunc(b.Lines, func(l planfile.Line) bool { return l.Field != "" })
}

func blockName(b planfile.Block) string {
	if n := len(b.Instances); n > 0 {
		return fmt.Sprintf("%s (%d instances)", b.Addr, n)
	}
	return string(b.Addr)
}

func (s *Stream) sign(l planfile.Line) string {
	if l.Restates() {
		return s.paint(dim, l.Symbol())
	}
	return s.paint(actionStyle(l.Action), l.Symbol())
}

// wholeText describes a block that comes or goes.
func (s *Stream) wholeText(l planfile.Line) string {
	parts := []string{onHosts(l.Hosts), s.Secrets.RedactPlan(l.After), l.Remark}
	return oneLine(strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ": "))
}

func onHosts(hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	return "on " + someOf(hosts, namedHosts)
}

func (s *Stream) edit(b *strings.Builder, l planfile.Line, width int) {
	value, aside := s.editText(l)
	if short, cut := withoutMiddle(value, longestValue); cut && (l.Action == plan.Create || l.Restates()) {
		value, aside = short, strings.TrimPrefix(aside+"; "+shortenedMark, "; ")
	}
	if l.Action == plan.Create && isNested(l) {
		start := len("  + ") + max(width, runewidth.StringWidth(l.Field)) + len("  ")
		value = brokenAtCommas(value, start, start+len("{ "))
	}
	if aside != "" {
		aside = s.paint(dim, "("+oneLine(aside)+")")
	}
	text := fmt.Sprintf("  %s %s  %s", s.sign(l), pad(oneLine(l.Field), width), strings.TrimLeft(value+"  "+aside, " "))
	b.WriteString(strings.TrimRight(text, " ") + "\n")
	switch {
	case l.Secret() || !isLong(l.Delta):
	case l.Restates(): // any of its lines may be the edit
		for _, line := range prefixed("      = ", s.Secrets.RedactPlan(l.After)) {
			b.WriteString(strings.TrimRight(oneLine(line), " ") + "\n")
		}
	default:
		s.text(b, s.Secrets.RedactPlan(l.Before), s.Secrets.RedactPlan(l.After), "      ", false)
	}
}

const restatedLegend = "= marks a declared value that may be unchanged: hosts don't keep the earlier one"

func restatesValues(b planfile.Block) bool {
	return slices.ContainsFunc(b.Lines, planfile.Line.Restates)
}

// editText returns the values of an edit, unless they are long texts, and what else there is to say of it.
func (s *Stream) editText(l planfile.Line) (value, aside string) {
	switch {
	case l.Secret() && l.Restates():
		value = s.values(plan.Create, l.Delta) // it isn't known to differ
	case l.Secret():
		value = s.values(l.Action, l.Delta)
	case isLong(l.Delta):
	case l.Before+l.After == "" && l.Action != plan.Update && len(l.Hosts) > 0: // the hosts come or go
		return someOf(l.Hosts, namedHosts), l.Remark
	case l.Before == "" || l.After == "":
		if one := s.Secrets.RedactPlan(l.Before + l.After); one != "" {
			value = show(one)
		}
	default:
		value = s.values(l.Action, l.Delta)
	}
	return value, strings.Trim(onHosts(l.Hosts)+": "+l.Remark, ": ")
}

// foldedNotes joins the notes of several hosts that differ only in what follows their colon.
func foldedNotes(notes []planfile.Note) (out []string) {
	type fold struct {
		hosts, ends []string
		said        map[string]bool
	}
	var starts []string
	folds := map[string]*fold{}
	for _, n := range notes {
		start, end, has := strings.Cut(n.Text, ": ")
		if !has || len(n.Hosts) == 0 {
			start, end = n.Text, ""
		}
		if folds[start] == nil {
			folds[start], starts = &fold{said: map[string]bool{}}, append(starts, start)
		}
		f := folds[start]
		f.hosts = append(f.hosts, n.Hosts...)
		news := slices.DeleteFunc(strings.Split(end, "; "), func(part string) bool { return f.said[part] })
		for _, part := range news {
			f.said[part] = true
		}
		if len(news) > 0 {
			f.ends = append(f.ends, strings.Join(news, "; "))
		}
	}
	for _, start := range starts {
		f := folds[start]
		text := strings.TrimPrefix(onHosts(slices.Compact(f.hosts))+", "+start, ", ")
		if ends := strings.Join(f.ends[:min(len(f.ends), namedVariants)], "; "); ends != "" {
			text += ": " + ends
		}
		if more := len(f.ends) - namedVariants; more > 0 {
			text += fmt.Sprintf("; … %d more", more)
		}
		out = append(out, text)
	}
	return out
}

var harmStyles = map[planfile.Harm]style{planfile.LosesData: bold + red, planfile.OpensAccess: yellow,
	planfile.Unavailable: red, planfile.Restarting: yellow}

func impactStyle(x planfile.Impact) style {
	if x.Needs != "" {
		return bold + red
	}
	return cmp.Or(harmStyles[x.Harm], dim)
}

func (s *Stream) impacts(b *strings.Builder, all []planfile.Impact) {
	if len(all) == 0 {
		return
	}
	b.WriteString("\n" + s.paint(bold, "Effects") + "\n")
	width := 0
	for _, x := range all {
		width = max(width, len(x.Kind))
	}
	for run := range RunsOf(all, func(x, y planfile.Impact) bool { return x.Kind == y.Kind && x.Needs == y.Needs }) {
		for i, x := range run {
			if i == namedImpacts && x.Needs == "" && len(run) > i+1 {
				fmt.Fprintf(b, "  %s  … and %d more (-expand shows all)\n", pad("", width), len(run)-i)
				break
			}
			kind := "  " + pad(string(x.Kind), width) + "  "
			text := s.hanging(kind, s.Secrets.RedactPlan(impactText(x)))
			b.WriteString(s.paint(impactStyle(x), kind) + text[len(kind):])
		}
	}
}

func impactText(x planfile.Impact) string {
	text := strings.TrimSpace(x.Object + " " + onHosts(x.Hosts))
	if x.Detail != "" {
		text += ": " + x.Detail
	}
	return text
}

// hanging wraps a text that follows a heading. On a narrow terminal, its further lines start further left.
func (s *Stream) hanging(heading, text string) string {
	indent := runewidth.StringWidth(heading)
	if width := s.width(); width > 0 && width-indent < 30 {
		return heading + "\n" + wrap(text, width, "      ")
	}
	lines := strings.Split(strings.TrimSuffix(wrap(text, s.width(), pad("", indent)), "\n"), "\n")
	lines[0] = heading + strings.TrimLeft(lines[0], " ")
	return strings.Join(lines, "\n") + "\n"
}

// turnHeadings returns the number, the name and the hosts of each turn, in columns.
func turnHeadings(order []planfile.Turn) []string {
	var widths [3]int
	rows := make([][3]string, len(order))
	for i, t := range order {
		rows[i] = [3]string{itoa(t.N), someOf(t.Names, namedVariants), someOf(t.Hosts, namedHosts)}
		if len(t.Hosts) == 0 { // its names may reach into that column
			continue
		}
		for n, cell := range rows[i] {
			widths[n] = max(widths[n], runewidth.StringWidth(cell))
		}
	}
	headings := make([]string, len(order))
	for i, row := range rows {
		names := strings.TrimRight(pad(row[1], widths[1])+"  "+row[2], " ")
		headings[i] = "  " + pad(row[0], max(1, widths[0])) + "  " + pad(names, widths[1]+2+widths[2]) + "  "
	}
	return headings
}

func turnText(t planfile.Turn) string {
	text := strings.Join(t.Verbs, ", ")
	switch {
	case len(t.Hosts) < 2:
	case t.AtOnce == 1:
		text = "one at a time: " + text
	case t.AtOnce < len(t.Hosts):
		text = fmt.Sprintf("up to %d at a time: %s", t.AtOnce, text)
	default:
		text = "together: " + text
	}
	return strings.Join(append([]string{text}, t.Remarks...), "; ")
}

// leastTime tells of the pauses and waits of a rollout, if they are long enough to matter.
func leastTime(order []planfile.Turn) string {
	total := 0.0
	for _, t := range order {
		total += t.Seconds
	}
	if total < 60 {
		return ""
	}
	return "  its pauses and waits take at least " + seconds(ofSeconds(total))
}

// worstText ends the last line of a plan.
func worstText(v *planfile.Overview) (text string) {
	worst := v.Worst()
	for _, w := range worst[:min(len(worst), namedWorst)] {
		text += fmt.Sprintf("; %s: %s", w.Kind, someOf(w.Objects, namedWorst))
	}
	return text
}
