package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/secret"
)

// JSON shows a run to programs: one object per line, with the names of
// Terraform's machine-readable UI where the thing is the same. Only events of a
// walk carry a time, so that two plans of an unchanged world are the same bytes.
type JSON struct {
	Out     *Stream
	Sources Sources
	// Operation is what the summary of a plan names: plan, apply, destroy, drift.
	Operation string
	counts    counts
}

// UIVersion is the version of the form of the lines.
const UIVersion = "1.0"

// NewJSON begins with the version line.
func NewJSON(out *Stream, src Sources, version, operation string) *JSON {
	j := &JSON{Out: out, Sources: src, Operation: operation}
	j.line("version", "info", "clusterform "+version, map[string]any{"clusterform": version, "ui": UIVersion})
	return j
}

// line writes one object. encoding/json sorts the keys.
func (j *JSON) line(typ, level, text string, fields map[string]any) {
	j.Out.object(message(typ, level, text, fields))
}

// planLine is line for a part of a plan.
func (j *JSON) planLine(typ, level, text string, fields map[string]any) {
	j.Out.redactedObject(message(typ, level, text, fields), (*secret.Set).RedactPlan)
}

func message(typ, level, text string, fields map[string]any) map[string]any {
	o := map[string]any{"type": typ, "@level": level, "@message": text}
	maps.Copy(o, fields)
	return o
}

// Diagnostics writes one line per message.
func (j *JSON) Diagnostics(list diag.List) {
	for _, d := range list.Sorted() {
		level, word := "error", "Error: "
		if d.Severity == diag.Warning {
			level, word = "warn", "Warning: "
		}
		j.line("diagnostic", level, word+d.Summary, map[string]any{"diagnostic": diagnosticJSON(d, j.Sources)})
	}
}

// jsonDiagnostic is the form of a diagnostic in every -json output.
type jsonDiagnostic struct {
	Severity string       `json:"severity"`
	Summary  string       `json:"summary"`
	Detail   string       `json:"detail"`
	Kind     string       `json:"kind,omitempty"`
	Host     string       `json:"host,omitempty"`
	Range    *diag.Range  `json:"range,omitempty"`
	Snippet  *jsonSnippet `json:"snippet,omitempty"`
}

type jsonSnippet struct {
	Context   string `json:"context,omitempty"`
	Code      string `json:"code"`
	StartLine int    `json:"start_line"`
}

func diagnosticJSON(d diag.Diagnostic, src Sources) jsonDiagnostic {
	out := jsonDiagnostic{Severity: d.Severity.String(), Summary: d.Summary, Detail: d.Detail, Kind: kindNames[d.Kind],
		Host: d.Host, Range: d.Subject}
	if d.Subject != nil && src != nil {
		if line, ok := lineOf(src(d.Subject.File), d.Subject.Start.Line); ok {
			out.Snippet = &jsonSnippet{Context: d.Within, Code: line, StartLine: d.Subject.Start.Line}
		}
	}
	return out
}

var kindNames = map[diag.Kind]string{diag.LockHeld: "lock_held", diag.Unreachable: "unreachable",
	diag.Stale: "stale", diag.Refused: "refused", diag.Interrupted: "interrupted"}

type jsonResource struct {
	Addr plan.Addr `json:"addr"`
	Host string    `json:"host,omitempty"`
}

type jsonChange struct {
	Resource jsonResource  `json:"resource"`
	Path     string        `json:"path,omitempty"`
	Action   plan.Action   `json:"action"`
	Deltas   []plan.Delta  `json:"deltas,omitempty"`
	Why      []string      `json:"reasons,omitempty"`
	Risk     string        `json:"risk,omitempty"`
	Does     []string      `json:"operations,omitempty"`
	Notes    []string      `json:"notes,omitempty"`
	UsedBy   []string      `json:"used_by,omitempty"`
	Effects  []plan.Effect `json:"effects,omitempty"`
	Range    *diag.Range   `json:"range,omitempty"`
}

func (j *JSON) change(it planfile.OutlineItem) jsonChange {
	c := jsonChange{Resource: jsonResource{it.Addr, it.Lane}, Path: it.Path, Action: it.Action, Why: it.Why, Does: it.Ops, Notes: it.Notes, Range: it.Source.Ptr()}
	if it.Action.IsChange() {
		c.Risk, c.UsedBy = it.Risk.String(), it.UsedBy
		c.Effects = it.Effects
	}
	for _, d := range it.Deltas {
		c.Deltas = append(c.Deltas, d.Redacted())
	}
	return c
}

// Plan writes what differs, the rollout and the counts.
func (j *JSON) Plan(p *planfile.Outline, o PlanOptions) {
	for _, it := range p.Items {
		if it.Drift {
			j.planLine("resource_drift", "info", fmt.Sprintf("%s on %s: drift detected (%s)", it.Addr, it.Lane, it.Action), map[string]any{"change": j.change(it)})
		}
	}
	for _, it := range p.Items {
		switch {
		case o.Drift && it.Action.IsChange():
		case it.Action.IsChange(), it.Action == plan.Unknown, it.Action == plan.Wait && o.Expand, len(it.Notes) > 0:
			j.planLine("planned_change", "info", fmt.Sprintf("%s on %s: plan to %s", it.Addr, it.Lane, it.Action), map[string]any{"change": j.change(it)})
		}
	}
	if !o.Drift {
		for _, t := range p.Timeline {
			j.planLine("rollout_step", "info", fmt.Sprintf("Step %d: %s", t.N, strings.Join(t.Lanes, ", ")), map[string]any{"rollout": stepOf(t)})
		}
		for _, g := range p.Groups {
			for _, a := range g.Apps {
				j.planLine("rollout_app", "info", a.Name+": "+appText(a), map[string]any{"app": a})
			}
		}
	}
	for _, n := range p.Passes {
		j.planLine("rollout_pass", "info", fmt.Sprintf("%s: pass 1 of %d: %s", n.Block, len(n.Passes), n.Passes[0].Title), map[string]any{"sequence": n})
	}
	for _, h := range slices.Sorted(maps.Keys(p.Unreachable)) {
		j.line("lane_lost", "warn", h+" was not reached", map[string]any{"host": h, "reason": p.Unreachable[h]})
	}
	if p.Overview != nil && !o.Drift {
		j.overview(p)
	}
	s := p.Summary()
	o.Resources = true // the message keeps the highest risk
	more := map[string]any{"forget": s.Forget, "unknown": s.Unknown, "hosts": s.Hosts, "risk": s.Risk.String()}
	if len(p.Clusters) > 0 {
		more["clusters"] = p.Clusters
	}
	j.summary(s.Add, s.Change, s.Remove, j.Operation, strings.TrimSpace(NewStream(nil).summaryLine(p, s, o)), more)
}

// jsonEdit is a line of the overview. It names its changes as planned_change does.
type jsonEdit struct {
	Block plan.Addr   `json:"block"`
	Range *diag.Range `json:"range,omitempty"`
	planfile.Line
	Resources []jsonResource `json:"resources,omitempty"`
}

// overview writes a line for each edit, effect and row of the order.
func (j *JSON) overview(p *planfile.Outline) {
	for _, b := range p.Overview.Blocks {
		for _, l := range b.Lines {
			edit := jsonEdit{Block: b.Addr, Range: b.Source.Ptr(), Line: l}
			edit.Delta, edit.Items = l.Redacted(), nil
			for _, n := range l.Items {
				edit.Resources = append(edit.Resources, jsonResource{p.Items[n].Addr, p.Items[n].Lane})
			}
			text := strings.TrimSpace(fmt.Sprintf("%s %s %s", l.Symbol(), b.Addr, l.Field))
			j.planLine("planned_edit", "info", text, map[string]any{"edit": edit})
		}
	}
	for _, x := range p.Overview.Impacts {
		j.planLine("planned_effect", "info", string(x.Kind)+" "+impactText(x), map[string]any{"effect": x})
	}
	for _, t := range p.Overview.Order {
		t.Items = nil
		j.planLine("planned_turn", "info", strings.Join(t.Names, ", ")+": "+turnText(t), map[string]any{"turn": t})
	}
}

func (j *JSON) summary(add, change, remove int, operation, message string, more map[string]any) {
	c := map[string]any{"add": add, "change": change, "remove": remove, "operation": operation}
	maps.Copy(c, more)
	j.planLine("change_summary", "info", message, map[string]any{"changes": c})
}

// Say writes a log line.
func (j *JSON) Say(text string) { j.line("log", "info", text, nil) }

// Event writes the events of a walk. Those of reading and of checks are left out: their order
// and number say nothing that the plan does not say.
func (j *JSON) Event(e plan.Event) {
	j.counts.event(e)
	level := "info"
	switch e.Type {
	case plan.ReadStart, plan.ReadDone, plan.Checked:
		return
	case plan.Waiting:
		if e.Op == "" {
			return
		}
	case plan.ApplyError, plan.LaneLost:
		level = "error"
	case plan.Skipped, plan.Stopping:
		level = "warn"
	}
	if e.Warning {
		level = "warn"
	}
	hook := map[string]any{}
	if e.Type == plan.PauseStart || e.Type == plan.PauseDone {
		hook["group"] = e.Lane
	} else if e.Addr != "" {
		hook["resource"] = jsonResource{e.Addr, e.Lane}
	} else if e.Lane != "" {
		hook["host"] = e.Lane
	}
	if e.Action != "" {
		hook["action"] = e.Action
	}
	if e.Op != "" {
		hook["operation"], hook["operation_number"], hook["operation_total"] = e.Op, e.OpN, e.OpTotal
	}
	if e.Line != "" {
		hook["line"] = e.Line
	}
	if e.Because != "" {
		hook["because"] = e.Because
	}
	if e.Elapsed > 0 {
		hook["elapsed_seconds"] = e.Elapsed.Seconds()
	}
	if e.Total > 0 {
		hook["done"], hook["total"] = e.Done, e.Total
	}
	fields := map[string]any{"hook": hook}
	if !e.At.IsZero() {
		fields["@timestamp"] = e.At.UTC().Format(time.RFC3339Nano)
	}
	message := string(e.Type)
	if e.Addr != "" {
		message = fmt.Sprintf("%s on %s: %s", e.Addr, e.Lane, e.Type)
	}
	j.line(string(e.Type), level, message, fields)
}

// Applied writes the counts of a walk.
func (j *JSON) Applied(a Applied) {
	c := j.counts
	j.summary(c.added, c.changed, c.removed, a.operation(),
		fmt.Sprintf("%d added, %d changed, %d destroyed", c.added, c.changed, c.removed),
		map[string]any{"forget": c.forgotten, "failed": c.failed, "skipped": c.skipped, "stopped": a.Stopped, "hosts": len(c.hosts)})
}

// Outputs writes the outputs as one object.
func (j *JSON) Outputs(list []eval.Output) {
	j.Out.Reveal(codec.JSON(message("outputs", "info", fmt.Sprintf("Outputs: %d", len(list)),
		map[string]any{"outputs": outputsObject(list)})) + "\n")
}

// Close has nothing to end.
func (j *JSON) Close() {}

// PrintValidation writes the answer of validate -json: one object.
func (s *Stream) PrintValidation(list diag.List, src Sources) {
	errs, warns := 0, 0
	out := []jsonDiagnostic{}
	for _, d := range list.Sorted() {
		if d.Severity == diag.Error {
			errs++
		} else {
			warns++
		}
		out = append(out, diagnosticJSON(d, src))
	}
	s.object(map[string]any{"format_version": UIVersion, "valid": errs == 0, "error_count": errs, "warning_count": warns, "diagnostics": out})
}
