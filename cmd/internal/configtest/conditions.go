package configtest

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

const pollEvery = 300 * time.Millisecond

// answers holds what conditions have asked for, and the answers.
type answers struct {
	known map[factKey]cty.Value
	open  map[factKey]bool
}

// factKey names a fact of a host, or without a host for a URL.
type factKey struct{ host, kind, key string }

func (a *answers) ask(q factKey, t cty.Type) cty.Value {
	if v, ok := a.known[q]; ok {
		return v
	}
	a.open[q] = true
	return cty.UnknownVal(t)
}

// look is what expressions of tests can refer to: these values, and answers, which can be nil.
func look(values map[string]cty.Value, a *answers) eval.Look {
	types := factTypes()
	if a == nil {
		a = &answers{open: map[factKey]bool{}}
	}
	return eval.Look{Values: values, Facts: types, HTTPType: answerType,
		Ask:  func(host, kind, key string) cty.Value { return a.ask(factKey{host, kind, key}, types[kind]) },
		HTTP: func(url string) cty.Value { return a.ask(factKey{key: url}, answerType) }}
}

// checkConditions finds mistakes in the expressions of a run before anything is known.
func checkConditions(res *eval.Result, r *config.TestRun) (ds diag.List) {
	outputs := map[string]cty.Value{}
	for _, o := range res.Outputs {
		outputs[o.Name] = cty.DynamicVal
	}
	l := look(map[string]cty.Value{"plan": unknownPlan(), "output": cty.ObjectVal(outputs)}, nil)
	for _, a := range r.Asserts {
		c, cds := res.Condition(a, l)
		if c != nil {
			_, cds = c.Judge(false)
		}
		ds = append(ds, cds...)
	}
	for _, a := range []*config.Attr{r.On, r.Script, r.Service} {
		if a != nil {
			_, ads := res.Argument(a, look(nil, nil))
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

// planValue is what conditions find under the name plan. An apply in several passes has
// several plans.
func planValue(plans []*planfile.Outline) cty.Value {
	// Tuples, which can be compared with lists that are written out.
	var changes, rollout []cty.Value
	fields := map[string][]cty.Value{} // what each becomes, over all changes
	var sum planfile.Summary
	for _, p := range plans {
		s := p.Summary()
		sum.Add, sum.Change, sum.Remove = sum.Add+s.Add, sum.Change+s.Change, sum.Remove+s.Remove
		if s.Risk.Level >= sum.Risk.Level {
			sum.Risk = s.Risk
		}
		for _, it := range p.Items {
			if it.Action.IsChange() {
				after := map[string]cty.Value{}
				for _, d := range it.Deltas {
					if d = d.Redacted(); !d.Secret {
						after[d.Field] = cty.StringVal(d.After)
						fields[d.Field] = append(fields[d.Field], after[d.Field])
					}
				}
				changes = append(changes, cty.ObjectVal(map[string]cty.Value{"after": cty.ObjectVal(after), "address": cty.StringVal(string(it.Addr)), "host": cty.StringVal(it.Lane),
					"action": cty.StringVal(string(it.Action)), "risk": cty.StringVal(it.Risk.String())}))
			}
		}
		for _, t := range p.Timeline {
			rollout = append(rollout, tuple(t.Lanes))
		}
	}
	after := map[string]cty.Value{}
	for name, values := range fields {
		after[name] = cty.TupleVal(values)
	}
	number := func(n int) cty.Value { return cty.NumberIntVal(int64(n)) }
	return cty.ObjectVal(map[string]cty.Value{"add": number(sum.Add), "change": number(sum.Change), "destroy": number(sum.Remove),
		"risk": cty.StringVal(sum.Risk.String()), "changes": cty.TupleVal(changes), "after": cty.ObjectVal(after), "rollout": cty.TupleVal(rollout)})
}

// unknownPlan has the attributes of a plan that isn't made yet.
func unknownPlan() cty.Value {
	attrs := map[string]cty.Value{}
	for name, v := range planValue(nil).AsValueMap() {
		attrs[name] = cty.UnknownVal(v.Type())
		if !v.Type().IsPrimitiveType() {
			attrs[name] = cty.DynamicVal
		}
	}
	return cty.ObjectVal(attrs)
}

// examination are the conditions of a run that are looked at until they hold.
type examination struct {
	*session
	r          *config.TestRun
	plans      *recorder
	values     map[string]cty.Value
	answers    answers
	conditions []*eval.Condition
	outputs    bool // a condition refers to one
}

// examine evaluates the conditions of a run until they hold or the time is up: hosts and servers
// may take a while to get there. asked are the hosts that the conditions are about.
func (s *session) examine(ctx context.Context, r *config.TestRun, rec *recorder) (ds diag.List, asked []string) {
	x := &examination{session: s, r: r, plans: rec, values: map[string]cty.Value{"plan": planValue(rec.plans), "output": cty.EmptyObjectVal}}
	for _, a := range r.Asserts {
		for _, t := range slices.Concat(a.Condition.Expr.Variables(), a.Message.Expr.Variables()) {
			x.outputs = x.outputs || t.RootName() == "output"
		}
	}
	l := look(x.values, &x.answers)
	for _, a := range r.Asserts {
		c, cds := s.Config().Condition(a, l)
		if c == nil {
			return within(r, cds), nil
		}
		x.conditions = append(x.conditions, c)
	}
	deadline := time.Now().Add(r.Timeout)
	for {
		ds = x.once(ctx)
		changing := len(x.answers.known) > 0 || x.outputs
		if s.imagined || !changing || !ds.HasErrors() || time.Now().After(deadline) || ctx.Err() != nil {
			for q := range x.answers.known {
				asked = append(asked, s.hostAsked(q))
			}
			return within(r, ds), asked
		}
		select {
		case <-ctx.Done():
		case <-time.After(pollEvery):
		}
	}
}

// hostAsked is the host that a question is about, "" if it isn't declared.
func (s *session) hostAsked(q factKey) string {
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
	x.answers = answers{known: map[factKey]cty.Value{}, open: map[factKey]bool{}}
	if x.outputs {
		x.values["output"] = x.outputValues(ctx)
	}
	for {
		for _, c := range x.conditions {
			c.Judge(false)
		}
		if len(x.answers.open) == 0 {
			break
		}
		if ds := x.read(ctx); ds.HasErrors() {
			return ds
		}
	}
	for i, c := range x.conditions {
		v, cds := c.Judge(true)
		ds = append(ds, cds...)
		if !cds.HasErrors() && !v.Holds {
			ds = append(ds, diag.Diagnostic{Summary: "Assertion failed", Detail: x.explain(v), Subject: x.r.Asserts[i].Condition.ExprRange.Ptr()})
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

// read gets the answers to all open questions: one reading for each host.
func (x *examination) read(ctx context.Context) diag.List {
	open := x.answers.open
	x.answers.open = map[factKey]bool{}
	asked := map[string][]plan.Query{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for q := range open {
		if q.host != "" {
			asked[q.host] = append(asked[q.host], testFacts[q.kind].query(q.key))
			continue
		}
		wg.Go(func() {
			v := answered(0, nil, run.ErrNoHost)
			if !x.imagined {
				v = get(ctx, q.key)
			}
			mu.Lock()
			defer mu.Unlock()
			x.answers.known[q] = v
		})
	}
	facts, errs := x.Read(ctx, asked)
	wg.Wait()
	for q := range open {
		if q.host != "" && errs[q.host] == nil {
			f := testFacts[q.kind]
			x.answers.known[q] = cty.ObjectVal(f.tell(facts[q.host], f.query(q.key)))
		}
	}
	return run.HostProblems(errs)
}

// explain says why a condition doesn't hold: its message, the values in it, and the plan
// where it is about that.
func (x *examination) explain(v eval.Verdict) string {
	out := []string{v.Message}
	if v.Hint != "" {
		out = append(out, v.Hint)
	}
	var values []string
	planned := false
	for _, s := range v.Seen {
		planned = planned || strings.HasPrefix(s.Text, "plan.")
		values = append(values, "    "+s.Text+" is "+short(s.Value))
	}
	var failed []string
	for q, a := range x.answers.known {
		if a.Type().HasAttribute("error") && a.GetAttr("error").AsString() != "" {
			failed = append(failed, "    "+q.key+": "+a.GetAttr("error").AsString())
		}
	}
	slices.Sort(failed)
	values = append(values, failed...)
	if values != nil {
		out = append(out, strings.Join(values, "\n"))
	}
	if planned {
		out = append(out, x.plans.planned())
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
	if s.imagined || ctx.Err() != nil {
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
