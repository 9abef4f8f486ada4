package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planfile"
)

// mostAlike is how many hosts or instances of a block may each have their own lines for the same edit.
const mostAlike = 3

// foldHosts makes one line of those with which a block comes to many hosts, each with other facts.
func foldHosts(lines []planfile.Line) []planfile.Line {
	arrives := func(l planfile.Line) bool { return l.Field == "" && l.Action == plan.Create }
	one, count := planfile.Line{Action: plan.Create}, 0
	for _, l := range lines {
		if arrives(l) {
			one, count = joined(one, l), count+1
		}
	}
	if count <= mostAlike {
		return lines
	}
	return append([]planfile.Line{one}, slices.DeleteFunc(lines, arrives)...)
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
		if l.Field == "" {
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

// joined returns a line that also stands for another, without the facts in which they differ.
func joined(l, other planfile.Line) planfile.Line {
	if l.After != other.After {
		l.After = ""
	}
	l.Hosts, l.Items = append(l.Hosts, other.Hosts...), append(l.Items, other.Items...)
	return l
}
