package steps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// Traits let packages that are installed in the same way be installed in one transaction.
func (o Install) Traits() plan.Traits {
	return plan.Traits{Heavy: true, Joint: "install " + flag(o.Refresh) + flag(o.NoStart) + flag(o.Downgrade)}
}

// Part is an operation of a batch that an item carries out.
type Part struct {
	Step, Op int
	Names    []string // of the packages that it installs together with those of other parts
}

// Parts are the operations that the item carries out; none where no operation asked for it.
func (it Item) Parts() []Part {
	if it.Joint == nil && it.Step >= 0 {
		return []Part{{Step: it.Step, Op: it.Op}}
	}
	return it.Joint
}

// About returns which of several parts a line of output is about: the one whose package it
// names, or the one that the line before was about.
func About(parts []Part, line string, before int) int {
	for _, w := range strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t:=(),'", r) }) {
		if i := slices.IndexFunc(parts, func(p Part) bool { return slices.Contains(p.Names, w) }); i >= 0 {
			return i
		}
	}
	return before
}

// installsFrom returns the installations from item i on that can share a transaction, and the
// item after their steps. These steps follow one another. Each has one such installation and
// doesn't depend on the others.
func installsFrom(m Message, ops []plan.Operation, i int) (at []int, end int) {
	if i > 0 && m.Items[i-1].Step == m.Items[i].Step {
		return nil, i
	}
	end = i
	for end < len(ops) {
		to, found := end, -1
		for ; to < len(ops) && m.Items[to].Step == m.Items[end].Step; to++ {
			if _, ok := ops[to].(Install); ok {
				if found >= 0 {
					return at, end
				}
				found = to
			}
		}
		within := slices.ContainsFunc(m.Items[end].After, func(a int) bool { return a >= i })
		if found < 0 || within || len(at) > 0 && plan.TraitsOf(ops[at[0]]) != plan.TraitsOf(ops[found]) {
			break
		}
		at, end = append(at, found), to
	}
	return at, end
}

// installs installs packages in one transaction, after what their steps do before that. If it
// fails, each missing package is installed alone: the error then names the one that can't be
// installed, and the others are installed.
func (t *togetherer) installs(i, end int, at []int, ops []plan.Operation) {
	none := writers{-1, -1}
	all := ops[at[0]].(Install)
	all.Packages, all.Hold = nil, nil
	it := Item{Step: -1, Op: -1}
	began := map[int]bool{}
	for _, a := range at {
		o, old := ops[a].(Install), t.old.Items[a]
		all.Packages, all.Hold = append(all.Packages, o.Packages...), append(all.Hold, o.Hold...)
		part := Part{Step: old.Step, Op: old.Op}
		for _, p := range o.Packages {
			part.Names = append(part.Names, p.Name)
		}
		it.Joint = append(it.Joint, part)
		for k := a - 1; k >= i && t.old.Items[k].Step == old.Step; k-- {
			began[k] = true
		}
	}
	for k := i; k < end; k++ {
		if began[k] {
			t.add(k, t.old.Items[k], none)
		}
	}
	for _, a := range at {
		for _, n := range t.after(a, -1) {
			if !slices.Contains(it.After, n) {
				it.After = append(it.After, n)
			}
		}
	}
	it.Name = all.Describe()
	script, err := CompileOp(all)
	if err != nil {
		panic(err) // each of them was compiled
	}
	it.Script = unheard(all, script)
	joint := t.add(-1, it, none)
	for k := i; k < end; k++ {
		if began[k] {
			continue
		}
		it := t.old.Items[k]
		if o, ok := ops[k].(Install); ok {
			it.Script = alone(o, joint, it.Script)
		}
		t.add(k, it, none)
	}
}

// alone installs the packages that an earlier item's transaction of several failed to install.
func alone(o Install, joint int, script string) string {
	landed := []string{flag(o.Downgrade)}
	for _, p := range o.Packages {
		landed = append(landed, p.Name, cmp.Or(p.Version, p.Within), p.File) // constraints never count as landed
	}
	var release strings.Builder
	for _, n := range o.Hold {
		fmt.Fprintf(&release, "( cf_hold %s 0 ) || exit\n", word(n))
	}
	return fmt.Sprintf("case $cf_r%d in 0) exit 0 ;; s) ;; *) if cf_landed%s; then exit 0; fi\n%s;; esac\n%s", joint, words(landed), release.String(), script)
}
