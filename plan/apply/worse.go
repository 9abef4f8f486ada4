package apply

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
)

// mostHarms is how many findings an error lists.
const mostHarms = 6

// failHosts reports what has become worse, and restores the hosts concerned. It returns the item that it blames.
func (w *walker) failHosts(harms []harm) (cause *planner.Item) {
	var hosts, blocks []string
	var failed []*planner.Item
	at := len(w.ds)
	for _, h := range harms {
		for _, lane := range h.hosts {
			if slices.Contains(hosts, lane) {
				continue
			}
			changed := w.checks.changed[lane]
			it := changed[len(changed)-1]
			hosts, failed = append(hosts, lane), append(failed, it)
			for _, x := range changed {
				blocks = append(blocks, x.Addr.Block())
			}
			for _, group := range append(it.Groups(), hostPart) {
				w.failures[member{group, lane}] = at
			}
			w.failAfterwards(it, h.text)
			w.queueRestore(&restore{failed: it, diag: at, host: true})
		}
	}
	if len(failed) == 0 {
		return nil
	}
	cause = failed[0]
	slices.Sort(blocks)
	w.ds = append(w.ds, diag.Diagnostic{Summary: "Worse than before", Host: cause.Lane, Subject: cause.Source.Ptr(),
		Within: cause.Within, Detail: w.explain(harms, slices.Compact(blocks), hosts)})
	for _, text := range w.tell() {
		w.account(at, text)
	}
	return cause
}

func (w *walker) explain(harms []harm, blocks, hosts []string) string {
	var b strings.Builder
	change := "the change of " + diag.Listed(blocks, 5)
	if command := w.p.Options.Maintenance; command != "" {
		change = command
	}
	fmt.Fprintf(&b, "These problems are new since %s on %s:\n%s", change, diag.Listed(hosts, 10), listed(harms))
	if w.p.Options.Maintenance == "" {
		b.WriteString("If you intend this, set lifecycle { gate = false } in the block. ")
		if slices.ContainsFunc(w.p.Items, func(it *planner.Item) bool { return it.Gated && it.Removal }) {
			b.WriteString("For a removal, restore the block with that setting, make it stop or delete its " +
				"object, and apply. Then remove the block. ")
		}
	}
	return b.String() + Advice
}

func listed(harms []harm) string {
	var b strings.Builder
	for _, h := range harms[:min(len(harms), mostHarms)] {
		b.WriteString("    " + strings.ReplaceAll(h.text, "\n", "\n    ") + "\n")
	}
	if more := len(harms) - mostHarms; more > 0 {
		fmt.Fprintf(&b, "    and %d more\n", more)
	}
	return b.String()
}

// tellUnrestored names the gated changes of a host that no restore can undo, such as commands.
func (w *walker) tellUnrestored(r *restore) {
	var stays []string
	for _, it := range w.checks.changed[r.failed.Lane] {
		_, recorded := r.Pasts[it.Key()]
		repeated := slices.ContainsFunc(r.steps, func(x *planner.Item) bool { return x.Key() == it.Key() })
		if it.Gated && !recorded && !repeated {
			stays = append(stays, string(it.Addr))
		}
	}
	if len(stays) > 0 && !w.p.Options.Rollback {
		w.account(r.diag, fmt.Sprintf("clusterform can't undo %s on %s. Check that host before you apply again.",
			diag.Listed(stays, 5), r.failed.Lane))
	}
}

// tellHostsThatStay adds to the last failure of a stage which other hosts keep their changes.
func (w *walker) tellHostsThatStay() {
	last := -1
	var hosts, blocks []string
	for _, lane := range slices.Sorted(maps.Keys(w.checks.changed)) {
		at, failed := w.failures[member{hostPart, lane}]
		for _, it := range w.checks.changed[lane] {
			switch {
			case !it.Gated || it.Group != "":
			case failed:
				last = max(last, at)
			default:
				hosts, blocks = append(hosts, lane), append(blocks, it.Addr.Block())
			}
		}
	}
	if last >= 0 && len(hosts) > 0 && !w.p.Options.Rollback {
		slices.Sort(blocks)
		w.account(last, fmt.Sprintf("The change of %s stays on %s. To undo it, run clusterform apply -rollback. "+
			"That doesn't undo commands.",
			diag.Listed(slices.Compact(blocks), 5), diag.Listed(slices.Compact(hosts), 10)))
	}
}
