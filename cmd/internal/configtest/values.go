package configtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/providers"
)

// This file has the values plan, status and client of conditions. Their lists are tuples, which can be compared with
// lists that are written out.

func number(n int) cty.Value { return cty.NumberIntVal(int64(n)) }

// texts is an object of strings.
func texts(fields map[string]string) map[string]cty.Value {
	out := map[string]cty.Value{}
	for name, text := range fields {
		out[name] = cty.StringVal(text)
	}
	return out
}

// summary adds up the plans of a run. An apply in several passes has several.
func summary(plans []*planfile.Outline) (sum planfile.Summary) {
	for _, p := range plans {
		s := p.Summary()
		sum.Add, sum.Change, sum.Remove = sum.Add+s.Add, sum.Change+s.Change, sum.Remove+s.Remove
		if s.Risk.Level >= sum.Risk.Level {
			sum.Risk = s.Risk
		}
	}
	return sum
}

// impacts are the effects that the plans of a run show.
func impacts(plans []*planfile.Outline) (all []planfile.Impact) {
	for _, p := range plans {
		if p.Overview != nil {
			all = append(all, p.Overview.Impacts...)
		}
	}
	return all
}

func planValue(plans []*planfile.Outline) cty.Value {
	var changes, rollout []cty.Value
	fields := map[string][]cty.Value{} // what each becomes, over all changes
	for _, p := range plans {
		for _, it := range p.Items {
			if !it.Action.IsChange() {
				continue
			}
			after := map[string]cty.Value{}
			for _, d := range it.Deltas {
				if d = d.Redacted(); !d.Secret() {
					after[d.Field] = cty.StringVal(d.After)
					fields[d.Field] = append(fields[d.Field], after[d.Field])
				}
			}
			change := texts(map[string]string{"address": string(it.Addr), "host": it.Lane,
				"action": string(it.Action), "risk": it.Risk.String()})
			change["after"] = cty.ObjectVal(after)
			changes = append(changes, cty.ObjectVal(change))
		}
		for _, t := range p.Timeline {
			rollout = append(rollout, tuple(t.Lanes))
		}
	}
	after := map[string]cty.Value{}
	for name, values := range fields {
		after[name] = cty.TupleVal(values)
	}
	effects := providers.Map(impacts(plans), func(x planfile.Impact) cty.Value {
		effect := texts(map[string]string{"kind": string(x.Kind), "object": x.Object, "detail": x.Detail,
			"needs": x.Needs})
		effect["hosts"] = tuple(x.Hosts)
		return cty.ObjectVal(effect)
	})
	sum := summary(plans)
	return cty.ObjectVal(map[string]cty.Value{"add": number(sum.Add), "change": number(sum.Change),
		"destroy": number(sum.Remove), "risk": cty.StringVal(sum.Risk.String()), "changes": cty.TupleVal(changes),
		"after": cty.ObjectVal(after), "rollout": cty.TupleVal(rollout), "effects": cty.TupleVal(effects)})
}

func statusValue(reports []plan.Report) cty.Value {
	var problems []cty.Value
	for _, r := range reports {
		for _, f := range r.Findings {
			problems = append(problems, cty.ObjectVal(texts(map[string]string{"kind": r.Kind, "name": r.Name,
				"host": r.Host, "problem": f.Problem, "remedy": f.Remedy})))
		}
	}
	return cty.ObjectVal(map[string]cty.Value{"problems": cty.TupleVal(problems)})
}

// problemsText lists the problems of status for people.
func problemsText(reports []plan.Report) string {
	var lines []string
	for _, r := range reports {
		for _, f := range r.Findings {
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %s: %s. %s", r.Kind, r.Name, f.Problem, f.Quote)))
		}
	}
	if lines == nil {
		return "status finds no problem."
	}
	return listing("The problems:", providers.Map(lines, func(line string) string { return "    " + line }))
}

func clientValue(traffic []view.Traffic) cty.Value {
	byApp := map[string][]view.Traffic{}
	for _, t := range traffic {
		byApp[t.App] = append(byApp[t.App], t)
	}
	apps := map[string]cty.Value{}
	for app, own := range byApp {
		apps[app] = cty.ObjectVal(counts(own))
	}
	all := counts(traffic)
	all["apps"] = cty.ObjectVal(apps)
	return cty.ObjectVal(all)
}

func counts(traffic []view.Traffic) map[string]cty.Value {
	var sum view.Traffic
	for _, t := range traffic {
		sum.Requests, sum.Failed = sum.Requests+t.Requests, sum.Failed+t.Failed
		sum.Unannounced, sum.Gap = sum.Unannounced+t.Unannounced, max(sum.Gap, t.Gap)
	}
	return map[string]cty.Value{"requests": number(sum.Requests), "failed": number(sum.Failed),
		"unannounced": number(sum.Unannounced), "longest_gap": cty.NumberFloatVal(sum.Gap)}
}

// unknown has the attributes of a value that isn't read yet.
func unknown(empty cty.Value) cty.Value {
	attrs := map[string]cty.Value{}
	for name, v := range empty.AsValueMap() {
		attrs[name] = cty.UnknownVal(v.Type())
		if !v.Type().IsPrimitiveType() {
			attrs[name] = cty.DynamicVal
		}
	}
	return cty.ObjectVal(attrs)
}

// risks has N for the number of tasks.
var risks = []string{"safe", "reload", "restart", "drains N tasks", "kills N tasks", "irreversible"}

var taskCount = lazy.Compile(`\d+ tasks?$`)

// vocabularies has all values of some paths. A test compares the kinds of effects with their constants.
var vocabularies = map[string][]string{
	"plan.risk":             risks,
	"plan.changes.*.risk":   risks,
	"plan.changes.*.action": {"create", "update", "replace", "delete", "forget"},
	"plan.effects.*.needs":  append(plan.Dangers(), ""),
	"plan.effects.*.kind": {"breaks", "closes", "copies", "deletes", "downtime", "drops", "exposes", "irreversible",
		"keeps", "kills", "leaves behind", "opens", "protects", "restarts", "sets aside", "shares", "starts", "stops",
		"takes over", "waits for", "weakens"},
}

// never is eval.Look.Never.
func never(path string, constant cty.Value) string {
	words, closed := vocabularies[path]
	isField := strings.HasPrefix(path, "plan.after.") || strings.HasPrefix(path, "plan.changes.*.after.")
	if constant.Type() != cty.String {
		if closed || isField {
			return "This is compared with a string, so the two are never equal. Put it in quotes."
		}
		return ""
	}
	word := constant.AsString()
	if !closed || slices.Contains(words, taskCount.ReplaceAllString(word, "N tasks")) {
		return ""
	}
	hint := diag.DidYouMean(word, words)
	if kinds := vocabularies["plan.effects.*.kind"]; slices.Contains(kinds, word) {
		hint = fmt.Sprintf(" To look for this effect, write contains(plan.effects[*].kind, %q).", word)
	}
	quoted := providers.Map(words, func(w string) string { return `"` + w + `"` })
	return fmt.Sprintf("%s is never %q, so this comparison always has the same result. Its values are %s.%s",
		strings.ReplaceAll(path, ".*", "[*]"), word, strings.Join(quoted, ", "), hint)
}
