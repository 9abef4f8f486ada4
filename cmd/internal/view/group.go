package view

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// entry is what one paragraph of a plan shows: a resource, or the same change
// on several hosts.
type entry struct {
	planfile.OutlineItem          // the first of them; Addr with the host's key as [*]
	lanes                []string // in plan order
	// differ holds, by index of the delta, the after values per lane where
	// they are not the same everywhere.
	differ map[int][]plan.Delta
	// ownName says that long texts contain the host's own name, and are otherwise the same.
	ownName bool
}

// entries groups the items that do the same on several hosts. Two items do the
// same when action, risk, reasons, notes and operations agree and their deltas
// name the same fields; short values may differ from host to host (an address)
// and are then listed per host, long ones must agree but for the host's name.
func entries(items []*planfile.OutlineItem, expand bool) []*entry {
	var out []*entry
	seen := map[string]*entry{}
	for _, it := range items {
		if expand {
			out = append(out, &entry{OutlineItem: *it, lanes: []string{it.Lane}})
			continue
		}
		pattern := hostless(string(it.Addr), it.Lane)
		key := groupKey(it, pattern)
		e := seen[key]
		if e == nil {
			e = &entry{OutlineItem: *it, differ: map[int][]plan.Delta{}}
			seen[key] = e
			out = append(out, e)
		}
		e.lanes = append(e.lanes, it.Lane)
		if it.Path != e.Path {
			e.Path = ""
		}
		if len(e.lanes) == 2 {
			e.Addr = plan.Addr(pattern)
			e.Why, e.Notes = hostlessAll(it.Why, it.Lane), hostlessAll(it.Notes, it.Lane)
		}
		for i, d := range it.Deltas {
			if prev, ok := e.differ[i]; ok {
				e.differ[i] = append(prev, d)
			} else if isLong(d) {
				e.ownName = e.ownName || d != e.Deltas[i]
			} else if d != e.Deltas[i] {
				for range e.lanes[1:] {
					e.differ[i] = append(e.differ[i], e.Deltas[i])
				}
				e.differ[i] = append(e.differ[i], d)
			}
		}
	}
	return out
}

func groupKey(it *planfile.OutlineItem, pattern string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\x00%s\x00%s\x00%v\x00", pattern, it.Action, it.Source, it.Risk)
	// Reasons and notes are the same if they differ only in the host's key.
	for _, list := range [][]string{it.Why, it.Notes, it.UsedBy, effectTexts(it.Effects)} {
		for _, t := range list {
			b.WriteString(hostless(t, it.Lane) + "\x00")
		}
		b.WriteString("\x01")
	}
	// Operations may differ in any mention of the host's name, because groups don't list them.
	for _, t := range it.Ops {
		b.WriteString(unnamed(hostless(t, it.Lane), it.Lane) + "\x02")
	}
	for _, d := range it.Deltas {
		fmt.Fprintf(&b, "%s %t\x00", d.Field, d.Secret())
		if isLong(d) {
			b.WriteString(unnamed(d.Before, it.Lane) + "\x01" + unnamed(d.After, it.Lane) + "\x00")
		} else if d.Before == "" {
			b.WriteString("new\x00")
		}
	}
	return b.String()
}

// isLong says that a delta needs more than one line.
func isLong(d plan.Delta) bool {
	if d.Before == d.After+"\n" || d.After == d.Before+"\n" { // only a diff shows a final line end
		return true
	}
	return strings.Contains(strings.TrimSuffix(d.Before, "\n"), "\n") || strings.Contains(strings.TrimSuffix(d.After, "\n"), "\n")
}

func hostlessAll(texts []string, lane string) []string {
	out := make([]string, len(texts))
	for i, t := range texts {
		out[i] = hostless(t, lane)
	}
	return out
}

// hostless replaces the keys of an address that stand for the host by [*]: a
// key that is the host's name, or the number its name ends in.
func hostless(addr, lane string) string {
	out := strings.ReplaceAll(addr, `["`+lane+`"]`, "[*]")
	if i := len(strings.TrimRight(lane, "0123456789]")); i > 0 && i < len(lane) {
		out = strings.ReplaceAll(out, "["+strings.TrimRight(lane[i:], "]")+"]", "[*]")
	}
	return out
}
