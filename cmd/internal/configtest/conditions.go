package configtest

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

const pollEvery = 300 * time.Millisecond

// checkConditions finds mistakes in the expressions of a run before anything is known.
func checkConditions(res *eval.Result, r *config.TestRun) (ds diag.List) {
	outputs := map[string]cty.Value{}
	for _, o := range res.Outputs {
		outputs[o.Name] = cty.DynamicVal
	}
	values := map[string]cty.Value{"plan": unknown(planValue(nil)), "status": unknown(statusValue(nil)),
		"client": unknown(clientValue(nil)), "output": cty.ObjectVal(outputs)}
	for _, a := range r.Asserts {
		c, cds := res.Condition(a, newAnswers().look(values))
		if c != nil {
			_, more := c.Judge(false)
			cds = append(cds, more...)
		}
		ds = append(ds, cds...)
	}
	for _, a := range []*config.Attr{r.On, r.Script, r.Service} {
		if a != nil {
			_, ads := res.Argument(a, newAnswers().look(nil))()
			ds = append(ds, ads...)
		}
	}
	return within(r, ds)
}

// within adds to messages about a test file which run they are about.
func within(r *config.TestRun, ds diag.List) diag.List {
	for i, d := range ds {
		if d.Within == "" && d.Subject != nil && d.Subject.File == r.Range.File {
			ds[i].Within = r.Heading()
		}
	}
	return ds
}

// argument evaluates an argument of the run block, after it has read the answers that this needs.
func (s *session) argument(ctx context.Context, a *config.Attr) (cty.Value, diag.List) {
	known := newAnswers()
	value := s.Config().Argument(a, known.look(nil))
	for deadline := time.Now().Add(s.block.Timeout); ; {
		v, ds := value()
		if len(known.open) == 0 || ds.HasErrors() {
			return v, within(s.block, ds)
		}
		if ds = s.read(ctx, known); ds.HasErrors() && (time.Now().After(deadline) || ctx.Err() != nil) {
			return v, ds
		} else if ds.HasErrors() {
			pause(ctx, pollEvery) // an election may be under way
		}
	}
}

// examination are the conditions of a run that are looked at until they hold.
type examination struct {
	*session
	values     map[string]cty.Value
	answers    *answers
	conditions []*eval.Condition
	// outputs and status say that a condition refers to them.
	outputs, status bool
	reports         []plan.Report
}

// examine evaluates the conditions of a run until they hold or the time is up: hosts and servers
// may take a while to get there. asked are the hosts that the conditions are about.
func (s *session) examine(ctx context.Context) (ds diag.List, asked []string) {
	r := s.block
	x := &examination{session: s, answers: newAnswers(), outputs: r.Uses("output"), status: r.Uses("status")}
	x.values = map[string]cty.Value{"plan": s.outcome.Plan.Value, "output": cty.EmptyObjectVal,
		"status": statusValue(nil), "client": clientValue(nil)}
	for _, a := range r.Asserts {
		c, cds := s.Config().Condition(a, x.answers.look(x.values))
		if c == nil {
			return within(r, cds), nil
		}
		x.conditions = append(x.conditions, c)
	}
	deadline := time.Now().Add(r.Timeout)
	for {
		ds = x.once(ctx)
		changing := len(x.answers.asked) > 0 || x.outputs || x.status
		if s.imagined() || !changing || !ds.HasErrors() || time.Now().After(deadline) || ctx.Err() != nil {
			for q := range x.answers.asked {
				asked = append(asked, s.hostAsked(q))
			}
			return within(r, ds), asked
		}
		pause(ctx, pollEvery)
	}
}

// hostAsked is the host that a question is about, "" if it isn't declared.
func (s *session) hostAsked(q question) string {
	if u, err := url.Parse(q.key); q.host == "" && err == nil {
		for name, h := range s.Config().Hosts {
			if h.Address == u.Hostname() {
				return name
			}
		}
	}
	return q.host
}

// once evaluates all conditions with what is true now.
func (x *examination) once(ctx context.Context) (ds diag.List) {
	*x.answers = *newAnswers()
	if x.outputs {
		x.values["output"] = x.outputValues(ctx)
	}
	if x.status {
		if x.reports, ds = x.Status(ctx); ds.HasErrors() {
			return ds
		}
		x.values["status"] = statusValue(x.reports)
	}
	x.values["client"] = clientValue(x.traffic())
	for {
		for _, c := range x.conditions {
			c.Judge(false)
		}
		if len(x.answers.open) == 0 {
			break
		}
		if ds := x.read(ctx, x.answers); ds.HasErrors() {
			return ds
		}
	}
	for i, c := range x.conditions {
		v, cds := c.Judge(true)
		ds = append(ds, cds...)
		if !cds.HasErrors() && !v.Holds {
			at := x.block.Asserts[i].Condition.ExprRange
			ds = append(ds, diag.Diagnostic{Summary: "Assertion failed", Detail: x.explain(v), Subject: at.Ptr()})
		}
	}
	return ds
}

func (x *examination) outputValues(ctx context.Context) cty.Value {
	outs, _ := x.Outputs(ctx) // a condition that needs an unknown output reports it
	values := map[string]cty.Value{}
	for _, o := range outs {
		values[o.Name] = o.Value
		if o.Sensitive {
			values[o.Name] = o.Value.Mark(providers.SensitiveMark)
		}
	}
	return cty.ObjectVal(values)
}

// explain says why a condition doesn't hold: its message, the values in it, and the plan or the problems
// where it is about these.
func (x *examination) explain(v eval.Verdict) string {
	out := []string{v.Message}
	if v.Hint != "" {
		out = append(out, v.Hint)
	}
	var values []string
	planned, diagnosed := false, false
	for _, s := range v.Seen {
		planned = planned || strings.Contains(s.Text, "plan.")
		diagnosed = diagnosed || x.status && strings.Contains(s.Text, "status.problems")
		if !x.file.isRehearsal() {
			values = append(values, "    "+s.Text+" is "+short(s.Value))
		}
	}
	for _, t := range x.traffic() {
		if t.Unannounced > 0 && x.file.isRehearsal() {
			out[0] += fmt.Sprintf(" %s failed %d of %d at %s.", t.App, t.Unannounced, t.Requests, t.Via)
		}
	}
	var failed []string
	for q, a := range x.answers.known {
		if q.kind == httpKind && a.GetAttr("error").AsString() != "" {
			failed = append(failed, "    "+q.key+": "+a.GetAttr("error").AsString())
		}
	}
	slices.Sort(failed)
	values = append(values, failed...)
	if values != nil {
		out = append(out, strings.Join(values, "\n"))
	}
	if planned {
		out = append(out, x.outcome.Planned)
	}
	if diagnosed {
		out = append(out, problemsText(x.reports))
	}
	return strings.Join(out, "\n\n")
}

// short is a value in one line of bearable length.
func short(v cty.Value) string {
	const most = 200
	switch {
	case v.ContainsMarked():
		return "(sensitive)"
	case !v.IsWhollyKnown():
		return "(unknown)"
	}
	b, err := ctyjson.Marshal(v, v.Type())
	text := string(b)
	switch {
	case err != nil:
		return v.Type().FriendlyName()
	case len(text) <= most:
		return text
	case v.Type() == cty.String:
		return strings.ToValidUTF8(text[:most], "") + "…"
	case v.CanIterateElements():
		return fmt.Sprintf("a %s with %d elements", v.Type().FriendlyNameForConstraint(), v.LengthInt())
	}
	return v.Type().FriendlyName()
}

// journal asks for the last lines that a host logged since a time, but for those about
// booting and about the logins of the test.
func journal(since time.Time) steps.Output {
	return steps.Output{Script: fmt.Sprintf(`journalctl --no-pager -q -n 1000 --no-hostname --since=@%d 2>/dev/null |
grep -vE ' (sshd|sudo|su|systemd-logind)(-session)?\[|systemd-(logind|update-utmp)|ssh\.service|[Ss]ession|user-runtime|User (Manager|Runtime)|user@|Reached target|Startup finished|Reloading' |
tail -n 10`, since.Unix())}
}

// journals are the last lines that hosts logged since a time.
func (s *session) journals(ctx context.Context, hosts []string, since time.Time) (out []view.Journal) {
	const most = 3 // hosts
	slices.Sort(hosts)
	hosts = slices.DeleteFunc(slices.Compact(hosts), func(h string) bool { return s.Config().Hosts[h] == nil })
	if s.imagined() || ctx.Err() != nil {
		return nil
	}
	asked, q := map[string][]plan.Query{}, journal(since)
	for _, h := range hosts[:min(len(hosts), most)] {
		asked[h] = []plan.Query{q}
	}
	facts, _ := s.Read(ctx, asked) // a host that can't be asked has failed in another way
	for _, h := range slices.Sorted(maps.Keys(facts)) {
		if f, _ := q.In(facts[h]); f.String() != "" {
			out = append(out, view.Journal{Host: h, Lines: strings.Split(f.String(), "\n")})
		}
	}
	return out
}
