package steps

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// ledgerItem names the item that writes the ledger.
const ledgerItem = "ledger"

// outputTail is how many lines of a failed operation's output are kept, outputBytes how
// much of it while it runs.
const (
	outputTail  = 40
	outputBytes = 256 << 10
)

// CompileBatch renders a batch: the ledger first, then every operation as an
// item of its own (Item.Step and Item.Op say which), so that it is known which
// one failed. Everything waits for the ledger. The function turns the results
// into outcomes, one per step; it leaves Elapsed to the caller, who has a clock.
//
// A WaitFor is an error: the lane carries a batch out in parts around it.
func CompileBatch(b plan.Batch, paths Paths) (Message, func([]Result) []plan.Outcome, error) {
	m := Message{Vars: map[string]string{"cf_state": paths.Dir, "cf_backup": paths.Backup, "cf_stage": paths.Stage, "cf_into": b.Into}}
	var first []int
	if b.Ledger != nil {
		script, err := compileLedger(b.Ledger, paths)
		if err != nil {
			return Message{}, nil, err
		}
		if len(b.Ledger) > 0 {
			script += dropCopies(b.Copies)
		}
		m.Items = append(m.Items, Item{Script: script, Name: ledgerItem, Step: -1, Op: -1})
		first = []int{0}
	}
	ops := make([]plan.Operation, len(m.Items)) // of the items
	ends := make([][]int, len(b.Steps))         // what must have succeeded for each step
	// all returns one item that stands for several.
	all := func(items []int) []int {
		if len(items) == 1 {
			return items
		}
		m.Items = append(m.Items, Item{Script: ":", Test: true, After: items, Name: "all of them", Step: -1, Op: -1})
		ops = append(ops, nil)
		return []int{len(m.Items) - 1}
	}
	for s, st := range b.Steps {
		after := append([]int(nil), first...)
		for _, a := range st.After {
			if a < 0 || a >= s {
				return Message{}, nil, fmt.Errorf("step %d (%s) depends on step %d, which doesn't precede it", s, st.Key, a)
			}
			after = append(after, ends[a]...)
		}
		var abreast []int // the latest items, which don't wait for each other
		for o, op := range st.Ops {
			script, err := CompileOp(op)
			switch {
			case errors.Is(err, errLane):
				return Message{}, nil, fmt.Errorf("%s: %s: %w", st.Key, op.Describe(), err)
			case err != nil:
				// Only this operation fails, not everything that is sent with it.
				script, op = fmt.Sprintf("printf '%%s\\n' %s >&2\nexit 1", Quote(err.Error())), nil
			case toTheEnd(op):
				script = unheard(op, script)
			}
			if abreast != nil && !unordered(op) {
				after, abreast = all(abreast), nil
			}
			m.Items = append(m.Items, Item{Script: script, After: after, Name: st.Key + ": " + st.Ops[o].Describe(), Step: s, Op: o})
			ops = append(ops, op)
			abreast = append(abreast, len(m.Items)-1)
		}
		// What depends on a step without operations depends on that step's own dependencies.
		if ends[s] = after; abreast != nil {
			ends[s] = all(abreast)
		}
	}
	m, by := together(m, ops)
	m.Keep = outputBytes
	items := m.Items
	return m, func(rs []Result) []plan.Outcome { return outcomes(b, items, by, rs) }, nil
}

func unordered(op plan.Operation) bool {
	write, _ := op.(WriteFile)
	dir, _ := op.(MakeDir)
	return write.Unordered || dir.Unordered
}

// toTheEnd reports whether an operation must not end half way because the connection
// did.
func toTheEnd(op plan.Operation) bool {
	switch o := op.(type) {
	case Install, Uninstall, Upgrade:
		return true
	case Command:
		return o.Long
	}
	return false
}

func unheard(op plan.Operation, script string) string {
	return "cf_unheard " + Quote(op.Describe()) + " " + Quote(script)
}

func compileLedger(ledger []byte, paths Paths) (string, error) {
	err := checkPath(paths.Dir, paths.Ledger)
	if len(ledger) == 0 {
		return fmt.Sprintf("cf_forget %s", word(paths.Dir)), err
	}
	return fmt.Sprintf("cf_state_dir\ncf_begin %s\numask 077\n%s >\"$cf_t\" || cf_full\ncf_flush\ncf_rename",
		word(paths.Ledger), emit(ledger)), err
}

// outcomes says how each step ended. by is what together returned.
func outcomes(b plan.Batch, items []Item, by []writers, rs []Result) []plan.Outcome {
	out := make([]plan.Outcome, len(b.Steps))
	for s := range out {
		out[s].Failed = -1
	}
	ledgerFailed := ""
	for i, it := range items {
		if i >= len(rs) {
			break
		}
		r := rs[i]
		if it.Step < 0 {
			if r.Status != 0 && it.Name == ledgerItem {
				ledgerFailed = reason(r)
			}
			continue
		}
		o := &out[it.Step]
		if o.Failed >= 0 || o.Skipped {
			continue
		}
		op := b.Steps[it.Step].Ops[it.Op]
		switch {
		case r.Skipped && ledgerFailed != "":
			o.Failed, o.Err = it.Op, fmt.Errorf("nothing was changed, because the ledger can't be written: %s", ledgerFailed)
		case r.Skipped && !aheadFailed(items[i], by[i].ahead, rs):
			o.Skipped = true
		case r.Skipped:
			o.Failed, o.Err = it.Op, fmt.Errorf("%s: nothing of %s was written: %s", op.Describe(), items[by[i].ahead].Name, reason(rs[by[i].ahead]))
		case r.Status == Unfinished:
			o.Failed, o.Err = it.Op, fmt.Errorf("%s: its result is unknown", op.Describe())
		case r.Status != 0 && by[i].with >= 0:
			o.Failed, o.Err = it.Op, fmt.Errorf("%s: %s", op.Describe(), reasonFor(rs[by[i].with], madePath(op)))
		case r.Status != 0:
			o.Failed, o.Err = it.Op, fmt.Errorf("%s: %s", op.Describe(), reason(r))
			o.Output = tail(string(r.Stdout)+string(r.Stderr), outputTail)
		}
	}
	undone := func(a int) bool { return out[a].Skipped || out[a].Failed >= 0 }
	for s, st := range b.Steps {
		if len(st.Ops) == 0 && slices.ContainsFunc(st.After, undone) {
			out[s].Skipped = true
		}
	}
	return out
}

// aheadFailed reports whether an item was skipped only because its content could
// not be written ahead of it.
func aheadFailed(it Item, ahead int, rs []Result) bool {
	other := func(a int) bool { return a != ahead && (rs[a].Skipped || rs[a].Status != 0) }
	return ahead >= 0 && rs[ahead].Status != 0 && !slices.ContainsFunc(it.After, other)
}

// reason says in a line why an item failed: the last thing it said about it.
func reason(r Result) string {
	text := cmp.Or(tail(string(r.Stderr), 1), tail(string(r.Stdout), 1))
	if text == "" {
		return fmt.Sprintf("it ended with status %d, without any output", r.Status)
	}
	return strings.TrimSpace(text)
}

// madePath is the path of an operation that may be done together with others.
func madePath(op plan.Operation) string {
	switch o := op.(type) {
	case WriteFile:
		return o.Path
	case MakeDir:
		return o.Path
	case Remove:
		return o.Path
	}
	return ""
}

// reasonFor is the reason why an item that worked on many things failed for one of
// them: the last thing it said with its name.
func reasonFor(r Result, name string) string {
	for _, line := range slices.Backward(strings.Split(string(r.Stderr), "\n")) {
		_, rest, said := strings.Cut(line, name)
		// A message about a file in a directory isn't about the directory.
		if said && !strings.HasPrefix(rest, "/") {
			return strings.TrimSpace(line)
		}
	}
	return reason(r)
}

// tail returns the last n lines that are not blank at the end.
func tail(s string, n int) string {
	s = strings.ToValidUTF8(strings.TrimRight(s, "\n \t\r"), "\uFFFD")
	lines := strings.Split(s, "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
