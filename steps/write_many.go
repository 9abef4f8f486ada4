package steps

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// fewest is how many operations in a row are worth being done together.
const fewest = 3

// writers are the items that do the work for an item of a message; -1 for none.
type writers struct {
	ahead int // wrote its content
	with  int // made its directory or renamed its file, among others
}

// together rewrites a message so that consecutive operations share processes, which take most
// of the time of a first apply: see files, removals and installs. What each operation promises does not
// change: it fails or succeeds on its own, and it does not happen when something before it failed. ops are the
// operations of the items, nil where there is none.
func together(m Message, ops []plan.Operation) (Message, []writers) {
	t := &togetherer{old: m, moved: make([]int, len(m.Items))}
	t.out.Vars = m.Vars
	for i := 0; i < len(m.Items); {
		if at, end := installsFrom(m, ops, i); len(at) > 1 {
			t.installs(i, end, at, ops)
			i = end
			continue
		}
		if gone := removalsFrom(m, ops, i); len(gone) >= fewest {
			t.removals(i, gone)
			i += len(gone)
			continue
		}
		end := max(filesEnd(ops, i), i+1)
		t.files(i, end, ops)
		i = end
	}
	return t.out, t.by
}

type togetherer struct {
	old, out Message
	moved    []int // old index -> new
	by       []writers
}

// add appends the replacement of the i-th item of the old message, or a new item if i is
// negative.
func (t *togetherer) add(i int, it Item, by writers) int {
	at := len(t.out.Items)
	if i >= 0 {
		it.After = t.after(i, by.ahead)
		t.moved[i] = at
	}
	t.out.Items, t.by = append(t.out.Items, it), append(t.by, by)
	return at
}

// after is what the i-th item of the old message came after, and one more unless
// that is negative.
func (t *togetherer) after(i, more int) []int {
	var out []int
	for _, a := range t.old.Items[i].After {
		out = append(out, t.moved[a])
	}
	if more >= 0 {
		out = append(out, more)
	}
	return out
}

// removalsFrom are the removals of files that follow one another from item i on and come
// after the same things, or after one another.
func removalsFrom(m Message, ops []plan.Operation, i int) []Remove {
	var out []Remove
	for k := i; k < len(ops) && len(out) < perCall; k++ {
		o, ok := ops[k].(Remove)
		if !ok || o.Recursive || o.OnlyEmpty {
			break
		}
		outside, within := 0, false
		for _, a := range m.Items[k].After {
			if a >= i {
				within = true
			} else if !slices.Contains(m.Items[i].After, a) {
				return out
			} else {
				outside++
			}
		}
		if !within && outside != len(m.Items[i].After) {
			break
		}
		out = append(out, o)
	}
	return out
}

// removals removes files together.
func (t *togetherer) removals(i int, gone []Remove) {
	var call strings.Builder
	call.WriteString("cf_remove")
	for _, o := range gone {
		name := ""
		if o.Backup {
			name = kept(o.Path)
		}
		call.WriteString(words([]string{o.Path, name}))
	}
	at := t.add(-1, Item{Name: fmt.Sprintf("%d removals", len(gone)), Step: -1, Op: -1, Script: call.String(), After: t.after(i, -1)}, writers{-1, -1})
	for k, o := range gone {
		it := t.old.Items[i+k]
		it.Test, it.Script = true, "cf_gone "+word(o.Path)
		t.add(i+k, it, writers{-1, at})
	}
}

// ledgerOf is what everything in a message waits for.
func ledgerOf(m Message) []int {
	if len(m.Items) > 0 && m.Items[0].Name == ledgerItem {
		return []int{0}
	}
	return nil
}
