package overview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// mostAlike is how many hosts or instances of a block may each have their own lines for the same edit.
const mostAlike = 3

const otherValues = "and other values; -expand shows all"

func isArrival(l planfile.Line) bool { return l.Field == "" && l.Action == plan.Create }

// foldHosts makes one line of those with which a block comes to many hosts, each with other facts.
func foldHosts(lines []planfile.Line) []planfile.Line {
	all := slices.DeleteFunc(slices.Clone(lines), func(l planfile.Line) bool { return !isArrival(l) })
	if len(all) <= mostAlike {
		return lines
	}
	for _, l := range all[1:] {
		all[0] = joined(all[0], l)
	}
	return append(all[:1], slices.DeleteFunc(lines, isArrival)...)
}

// foldInstances makes one block of many instances that have the same edits, or that all come or go.
func foldInstances(blocks []planfile.Block) (out []planfile.Block) {
	alike, keys := map[string][]planfile.Block{}, make([]string, len(blocks))
	for i, b := range blocks {
		keys[i] = likeness(b)
		alike[keys[i]] = append(alike[keys[i]], b)
	}
	for i, b := range blocks {
		switch all := alike[keys[i]]; {
		case len(all) <= mostAlike:
			out = append(out, b)
		case all[0].Addr == b.Addr:
			out = append(out, folded(all))
		}
	}
	return out
}

// likeness is equal for the instances of a block that differ only in their hosts, and in the facts of new ones.
func likeness(b planfile.Block) string {
	var key strings.Builder
	key.WriteString(commonName(b))
	for _, l := range b.Lines {
		if l.Field == "" || isArrival(b.Lines[0]) && l.Action == plan.Create {
			l.After = ""
		}
		fmt.Fprintf(&key, "\x00%s %#v %q", l.Action, l.Delta, l.Remark)
	}
	for _, note := range b.Notes {
		key.WriteString("\x00" + note.Text)
	}
	return key.String()
}

// commonName is the address of a block without keys. Blocks that can't be compared yet are known by their type alone.
func commonName(b planfile.Block) string {
	if parts := b.Addr.Parts(); len(b.Lines) == 1 && b.Lines[0].Action == plan.Unknown {
		return parts[max(0, len(parts)-2)]
	}
	return b.Addr.Block()
}

func folded(all []planfile.Block) planfile.Block {
	one := all[0]
	one.Addr = plan.Addr(commonName(one))
	for _, b := range all {
		one.Instances = append(one.Instances, b.Addr)
	}
	for _, b := range all[1:] {
		for n, l := range b.Lines {
			one.Lines[n] = joined(one.Lines[n], l)
		}
	}
	for n, l := range one.Lines {
		one.Lines[n].Hosts = slices.Compact(slices.Sorted(slices.Values(l.Hosts)))
	}
	return one
}

// joined returns a line that also stands for another, and says so if their values differ.
func joined(l, other planfile.Line) planfile.Line {
	if l.After != other.After && !strings.HasSuffix(l.Remark, otherValues) {
		l.Remark = strings.TrimPrefix(l.Remark+"; "+otherValues, "; ")
	}
	l.Hosts, l.Items = append(l.Hosts, other.Hosts...), append(l.Items, other.Items...)
	return l
}
