package linux

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// Command is a script that runs when its guards say that its effect is missing.
// Without guards it runs once for each different text of itself; the ledger
// remembers that.
type Command struct {
	ID     string // what the ledger calls it; Label when it is ""
	Label  string // name in plans and progress
	Script string // POSIX sh
	Stdin  secret.Text
	Dir    string
	Env    map[string]string
	// Creates is a path. The command doesn't run if it exists.
	Creates string
	// Unless and OnlyIf are shell commands: the command doesn't run if Unless succeeds, or if
	// OnlyIf fails. Neither may change anything.
	Unless, OnlyIf string
	// CheckTimeout bounds Unless and OnlyIf each; 0 means steps.OutputTimeout. If one takes
	// longer, its result is unknown and the command doesn't run.
	CheckTimeout time.Duration `json:",omitempty"`
	// Triggers are run again when these values change.
	Triggers map[string]string
	// OnChange: it runs only when a trigger of its resource changed.
	OnChange bool
	Timeout  time.Duration // 0 means no limit of its own
	Risk     plan.Risk
}

func (s Command) guarded() bool { return s.Creates != "" || s.Unless != "" || s.OnlyIf != "" }

// remembered reports whether the ledger records that the command ran.
func (s Command) remembered() bool { return !s.guarded() || len(s.Triggers) > 0 }

// once reports whether the command runs once for each version of its text, so that a second run
// may do harm. A command that reacts to changes may run twice.
func (s Command) once() bool { return !s.guarded() && !s.OnChange }

// id is what the ledger calls it.
func (s Command) id() string { return cmp.Or(s.ID, s.Label) }

// digest is of everything that makes a run differ from another, except Stdin:
// the ledger keeps nothing from which a secret could be guessed.
func (s Command) digest() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%q %q", s.Script, s.Dir)
	for _, m := range []map[string]string{s.Env, s.Triggers} {
		for _, k := range slices.Sorted(maps.Keys(m)) {
			fmt.Fprintf(&b, " %q=%q", k, m[k])
		}
		b.WriteString(";")
	}
	if s.guarded() {
		// The script itself matters only if no guard tells whether it ran.
		return plan.Hash([]byte(b.String()[strings.IndexByte(b.String(), ';'):]))
	}
	return plan.Hash([]byte(b.String()))
}

func (s Command) Queries() []plan.Query {
	var qs []plan.Query
	if s.Creates != "" {
		qs = append(qs, steps.File{Path: s.Creates})
	}
	for _, c := range s.checks() {
		qs = append(qs, c.ask)
	}
	if s.once() {
		qs = append(qs, steps.Ran{Name: s.id()})
	}
	return qs
}

// check is a guard that is a command.
type check struct {
	name    string
	ask     steps.Output
	missing bool // what its success says of the effect
}

func (s Command) checks() []check {
	var out []check
	if s.Unless != "" {
		out = append(out, check{"unless", steps.Output{Script: s.Unless, Timeout: s.CheckTimeout}, false})
	}
	if s.OnlyIf != "" {
		out = append(out, check{"onlyif", steps.Output{Script: s.OnlyIf, Timeout: s.CheckTimeout}, true})
	}
	return out
}

func (s Command) Claim() plan.Claim {
	if !s.remembered() {
		return plan.Claim{}
	}
	return plan.Claim{Kind: "command", ID: s.id(), Data: map[string]string{"digest": s.digest()},
		Declared: plan.Declared{Done: true}}
}

func (s Command) Diff(in plan.Input) plan.Change {
	needed, why, unknown := s.needed(in)
	if unknown != nil {
		return *unknown
	}
	if !needed {
		return plan.NoChange()
	}
	c := plan.Change{Action: plan.Update, Why: why, Risk: s.Risk}
	if in.Owned == nil {
		c.Action = plan.Create
	}
	c.Deltas = []plan.Delta{{Field: "command", After: s.Script, Text: strings.Contains(s.Script, "\n")}}
	if s.Stdin.IsSet() {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "stdin", Secrecy: plan.Secret})
	}
	run := steps.Command{Label: "run " + s.Label, Script: s.Script, Stdin: s.Stdin, Dir: s.Dir, Env: s.Env, Timeout: s.Timeout, Long: true}
	if s.once() {
		run.Record = steps.Record{Name: s.id(), Digest: s.digest()}
	}
	c.Ops = []plan.Operation{run}
	return c
}

// needed decides whether the command must run. If the facts don't tell, unknown is the change
// to return.
func (s Command) needed(in plan.Input) (needed bool, why []string, unknown *plan.Change) {
	if len(in.Changed) > 0 {
		needed, why = true, []string{triggered(in.Changed, in.Late)}
	}
	if s.OnChange {
		return needed, why, nil
	}
	if s.remembered() {
		ran := "" // the digest of what ran here last
		if in.Owned != nil {
			ran = in.Owned.Data["digest"]
		}
		// A killed run doesn't know how its command ended, but the host has recorded it.
		noted, asked := steps.Ran{Name: s.id()}.In(in.Facts)
		if s.once() && !asked {
			none := unread()
			return false, nil, &none
		}
		done := s.once() && noted.Untold && noted.Digest == s.digest()
		switch {
		case done && (in.Interrupted || in.Owned == nil):
			return false, nil, nil
		case in.Interrupted && !s.guarded():
			return true, append(why, "an earlier run was interrupted before it finished"), nil
		case ran == "" && !s.guarded():
			return true, append(why, "it hasn't run here yet"), nil
		case ran != "" && ran != s.digest():
			return true, append(why, "the command or one of its triggers has changed since it ran"), nil
		}
	}
	missing, reason, unknown := s.effectMissing(in.Facts)
	if unknown != nil {
		return false, nil, unknown
	}
	if missing {
		return true, append(why, reason), nil
	}
	return needed && !s.guarded(), why, nil
}

// effectMissing evaluates the guards. If one timed out, the result is unknown, unless another
// one says that nothing needs to be done.
func (s Command) effectMissing(f plan.Facts) (missing bool, why string, unknown *plan.Change) {
	if !s.guarded() {
		return false, "", nil
	}
	none := unread()
	var reasons []string
	if s.Creates != "" {
		have, asked := steps.File{Path: s.Creates}.In(f)
		if !asked {
			return false, "", &none
		}
		if have.Kind != steps.Absent {
			return false, "", nil
		}
		reasons = append(reasons, s.Creates+" does not exist")
	}
	for _, c := range s.checks() {
		have, asked := c.ask.In(f)
		switch {
		case !asked:
			return false, "", &none
		case have.Late:
			late := problem(fmt.Sprintf("%s didn't finish within %s, so it is unknown whether the command must run. It wasn't run: %q. Make the check faster, or set a longer check_timeout.",
				c.name, cmp.Or(c.ask.Timeout, steps.OutputTimeout), c.ask.Script))
			unknown = &late
		case (have.Status == 0) != c.missing:
			return false, "", nil
		case c.missing:
			reasons = append(reasons, fmt.Sprintf("%q succeeds", c.ask.Script))
		default:
			reasons = append(reasons, fmt.Sprintf("%q exits with %d", c.ask.Script, have.Status))
		}
	}
	return unknown == nil, strings.Join(reasons, ", and "), unknown
}
