package view

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan"
)

// pageSection are the changes of one block.
type pageSection struct {
	ID          string
	Head, Place shown
	Changes     []pageChange
}

// The page folds a series of changes of the same resource on different hosts if it has at least
// this many, and shows only the first.
const alikeChanges = 6

// pageChange is one change, on one host or the same on several.
type pageChange struct {
	// Alike are more changes like this one, on the hosts AlikeOn.
	Alike      []pageChange
	AlikeOn    shown
	ID         string
	Class      string
	Sign, Word shown
	Addr, Path shown
	Hosts      shown
	On         int   // number of hosts
	AllHosts   shown // each by its name, where Hosts has ranges
	Risk       shown
	RiskClass  string
	Gist       shown // what changes, in a line
	Fields     []pageField
	OwnName    bool // <host> stands for the host's own name
	Drift      bool
	Why, Notes []shown
	UsedBy     []shown
	Ops        []shown
}

// pageField is a field of a change: a value before and after, or the lines of a text.
type pageField struct {
	Name          shown
	Before, After shown
	Lines         []pageLines
	More          int     // lines that are left out
	PerHost       []shown // where each host has its own value
}

// pageLines are lines of a diff with the same sign.
type pageLines struct {
	Class string
	Text  shown
}

// Limits of a page: lines of one text, and columns of a change's summary.
const (
	pageTextLines = 2000
	gistWidth     = 90
)

func (g *pager) section(i int, sec *section) pageSection {
	out := pageSection{ID: "b" + itoa(i+1), Head: g.text(sec.head), Place: g.text(sec.place)}
	for from := 0; from < len(sec.es); {
		to, on := from+1, []string{}
		for ; to < len(sec.es) && alike(sec.es[from], sec.es[to]); to++ {
			on = append(on, sec.es[to].lanes...)
		}
		if to-from < alikeChanges {
			to = from + 1
		}
		c := g.change(sec.es[from])
		for _, e := range sec.es[from+1 : to] {
			c.Alike = append(c.Alike, g.change(e))
		}
		if len(c.Alike) > 0 {
			c.AlikeOn = g.text(hostRanges(on))
		}
		out.Changes = append(out.Changes, c)
		from = to
	}
	return out
}

// alike reports whether entries are the same resource on other hosts.
func alike(a, b *entry) bool {
	return a.Action == b.Action && a.Risk.Level == b.Risk.Level && hostless(string(a.Addr), a.Lane) == hostless(string(b.Addr), b.Lane)
}

func (g *pager) change(e *entry) pageChange {
	c := pageChange{ID: g.ids[e], Class: string(e.Action), Sign: shown(e.Action.Symbol()), Word: shown(e.Action), Addr: g.text(string(e.Addr)),
		Hosts: g.text(hostRanges(e.lanes)), On: len(e.lanes), OwnName: e.ownName, Drift: e.Drift,
		Why: g.texts(e.Why), Notes: g.texts(e.Notes), UsedBy: g.texts(e.UsedBy)}
	if len(e.lanes) > listedHosts {
		c.AllHosts = g.text(strings.Join(e.lanes, ", "))
	}
	if e.Path != "" && !strings.Contains(string(e.Addr), e.Path) {
		c.Path = g.text(e.Path)
	}
	if e.Risk.Level > plan.Safe {
		c.Risk, c.RiskClass = g.text(e.Risk.String()), riskClass(e.Risk)
	}
	for _, op := range e.Ops {
		if len(e.lanes) > 1 {
			op = ownName(op, e.Lane)
		}
		c.Ops = append(c.Ops, g.text(op))
	}
	var gist []string
	access := e.access()
	for i, d := range e.Deltas {
		if i == access {
			f := pageField{Name: "access", After: g.text(fmt.Sprintf("%s %s:%s", d.After, e.Deltas[i+1].After, e.Deltas[i+2].After))}
			c.Fields = append(c.Fields, f)
		}
		if access >= 0 && i >= access && i < access+3 {
			continue
		}
		f, short := g.field(e, i)
		c.Fields, gist = append(c.Fields, f), append(gist, short)
	}
	c.Gist = g.gist(gist)
	return c
}

// gist says in a line which fields change, as far as they fit in.
func (g *pager) gist(fields []string) shown {
	text := ""
	for i, f := range fields {
		f = string(g.text(f))
		next := f
		if text != "" {
			next = text + "; " + f
		}
		if utf8.RuneCountInString(next) > gistWidth {
			if more := len(fields) - i; text != "" {
				return shown(text + "; " + plural(more, "more field"))
			}
			return shown([]rune(f)[:gistWidth]) + "…"
		}
		text = next
	}
	return shown(text)
}

// field is the i-th field of an entry, and what it is in a few words.
func (g *pager) field(e *entry, i int) (f pageField, gist string) {
	d := e.Deltas[i].Redacted()
	f.Name = g.text(d.Field)
	if list := e.differ[i]; list != nil {
		for n, d := range list {
			f.PerHost = append(f.PerHost, g.text(e.lanes[n]+": "+g.s.values(e.Action, d.Redacted())))
		}
		return f, d.Field + " (each host its own)"
	}
	if d.Secret || !isLong(d) {
		before, after := g.s.pair(e.Action, d)
		f.Before, f.After = g.text(before), g.text(after)
		if before != "" && after != "" {
			after = before + " → " + after
		} else {
			after = before + after
		}
		return f, d.Field + " " + after
	}
	before, after := g.s.Secrets.Redact(d.Before), g.s.Secrets.Redact(d.After)
	if e.ownName {
		before, after = ownName(before, e.Lane), ownName(after, e.Lane)
	}
	lines, diff := changedLines(before, after)
	count := map[byte]int{}
	for _, l := range lines {
		count[l[0]]++
	}
	if f.More = len(lines) - pageTextLines; f.More > 0 {
		lines = lines[:pageTextLines]
	}
	f.Lines = g.lines(lines)
	switch {
	case !diff:
		gist = plural(len(lines)+max(0, f.More), "line")
	case count['+']+count['-'] > 0:
		gist = fmt.Sprintf("+%d −%d lines", count['+'], count['-'])
	default:
		gist = plural(len(lines), "difference")
	}
	return f, d.Field + " " + gist
}

// lines joins those with the same sign, so that a page stays small.
func (g *pager) lines(lines []string) []pageLines {
	classes := map[byte]string{'+': "ins", '-': "del", '@': "at", '~': "mod"}
	var out []pageLines
	for from := 0; from < len(lines); {
		to := from + 1
		for to < len(lines) && classes[lines[to][0]] == classes[lines[from][0]] {
			to++
		}
		part := slices.Clone(lines[from:to])
		for i, l := range part {
			part[i] = strings.TrimSuffix(l, "\r")
		}
		out = append(out, pageLines{classes[lines[from][0]], g.text(strings.Join(part, "\n") + "\n")})
		from = to
	}
	return out
}
