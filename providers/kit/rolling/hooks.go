package rolling

import (
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// commands are those of a rollout block.
type commands struct {
	before, after providers.Attr[string]
	timeout       time.Duration
	// dir has the markers of plan.Marked.
	dir string
}

func (b *Block) commands(w *providers.World) (c commands, ds diag.List) {
	c = commands{before: b.Before, after: b.After, dir: steps.PathsFor(w.Name, "").Dir,
		timeout: b.CommandTimeout.Or(providers.Duration{Duration: 5 * time.Minute}).Duration}
	for _, script := range []providers.Attr[string]{b.Before, b.After} {
		if script.Set && (strings.TrimSpace(script.V) == "" || strings.ContainsRune(script.V, 0)) {
			ds = append(ds, diag.Errorf(script.At, "Invalid command",
				"before and after must be commands for a POSIX shell. Write one, or remove the attribute.")...)
		}
	}
	if c.timeout <= 0 {
		ds = append(ds, diag.Errorf(b.CommandTimeout.At, "Invalid duration",
			"command_timeout must be greater than zero.")...)
	}
	return c, ds
}

// Hooks returns the plan.Group.Hooks of a group; nil if the block has no commands.
func (r Policy) Hooks(group string) plan.Hooks {
	c := r.commands
	if !c.before.Set && !c.after.Set {
		return nil
	}
	return func(host string) (before, after *plan.Resource) {
		t := turn{commands: c, group: group, host: host,
			marker: steps.File{Path: path.Join(c.dir, "turn-"+plan.Hash([]byte(group))[:16])}}
		before = t.resource("before", c.before.At, beforeHook{t})
		if c.after.Set {
			after = t.resource("after", c.after.At, afterHook{t})
			after.Return = true
		}
		return before, after
	}
}

// turn is that of one host. It is open until after has run for a success.
type turn struct {
	commands
	group, host string
	marker      steps.File
}

func (t turn) addr(name string) plan.Addr {
	return plan.Addr(fmt.Sprintf("%s.%s[%q]", t.group, name, t.host))
}

func (t turn) resource(name string, at diag.Range, spec plan.Spec) *plan.Resource {
	return &plan.Resource{Addr: t.addr(name), Lane: t.host, Source: at,
		Within: "rollout", Group: t.group, Spec: spec, Words: plan.Words{Generated: true, Verb: "run " + name}}
}

func (t turn) Queries() []plan.Query { return []plan.Query{t.marker} }
func (turn) Claim() plan.Claim       { return plan.Claim{} }

// run returns the operation of a script. Rollbacks have nothing to undo of it.
func (t turn) run(name, script string) steps.Command {
	return steps.Command{Label: "run the command " + name + " the turn", Script: script, Timeout: t.timeout,
		Env: map[string]string{"CLUSTERFORM_HOST": t.host, "CLUSTERFORM_GROUP": t.group}, Long: true, Incidental: true}
}

func running(name, script string, ops ...plan.Operation) plan.Change {
	return plan.Change{Action: plan.Update, Ops: ops,
		Deltas: []plan.Delta{{Field: name, After: script, Text: strings.Contains(script, "\n")}}}
}

type beforeHook struct{ turn }

func (h beforeHook) Diff(in plan.Input) plan.Change {
	if len(in.Changed) == 0 {
		return plan.NoChange()
	}
	c := plan.Change{Action: plan.Wait}
	if h.before.Set {
		c = running("before", h.before.V, h.run("before", h.before.V))
	}
	if h.after.Set {
		c.Opens = &plan.Turn{By: h.addr("after"), Group: h.group}
	}
	return c
}

type afterHook struct{ turn }

var (
	_ plan.Finisher = afterHook{}
	_ plan.Marked   = afterHook{}
)

// IsMarked implements plan.Marked.
func (h afterHook) IsMarked(f plan.Facts) bool {
	marker, _ := h.marker.In(f)
	return marker.Kind == steps.Regular
}

func (h afterHook) Diff(in plan.Input) plan.Change {
	if len(in.Changed) == 0 && in.Facts[plan.TurnKey(h.group)] == nil {
		return plan.NoChange()
	}
	c := running("after", h.after.V, h.Finish(plan.Turn{}, ledger.Succeeded)...)
	if c.Closes = true; len(in.Changed) == 0 {
		c.Why = []string{"an earlier run didn't finish the host's turn"}
	}
	if h.IsMarked(in.Facts) {
		unmark := steps.Unmark("note the end of the turn", h.marker.Path)
		unmark.Incidental = true
		c.Ops = append(c.Ops, unmark)
	}
	return c
}

// Finish implements plan.Finisher.
func (h afterHook) Finish(_ plan.Turn, outcome string) []plan.Operation {
	c := h.run("after", h.after.V)
	c.Env["CLUSTERFORM_OUTCOME"] = outcome
	return []plan.Operation{c}
}
