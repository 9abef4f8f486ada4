package run

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/translate"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh"
)

// Apps returns the reports of status about the apps whose platforms can be reached, declared or not, with what their
// tasks use. Those that reserve the most memory come first.
func (s *Session) Apps(ctx context.Context) (out []view.App, _ diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []*plan.Resource
	names := map[plan.Addr]string{}
	for _, r := range s.reached(ctx, apps(s.config)...) {
		one := *r
		one.Via = nil // its lane is the first that answers
		list, names[r.Addr] = append(list, &one), workload(r).Name()
	}
	found := s.diagnosis(ctx).Apps(ctx, list)
	for _, r := range found.Reports {
		if (r.Kind == app.Apps || r.Kind == app.KindUndeclared) && !r.Unknown {
			out = append(out, view.App{Report: r, OnPlatform: cmp.Or(names[r.Of], r.Name)})
		}
	}
	slices.SortStableFunc(out, func(a, b view.App) int {
		return cmp.Compare(app.Reserved(b.Report), app.Reserved(a.Report))
	})
	maps.DeleteFunc(found.Lost, func(lane string, _ error) bool { // the use of other hosts is only unknown
		return !slices.ContainsFunc(list, func(r *plan.Resource) bool { return r.Lane == lane && names[r.Addr] != "" })
	})
	return out, Ended(ctx, HostProblems(found.Lost))
}

// sayCrowded names the apps whose tasks share one host after a run that has moved tasks.
func (s *Session) sayCrowded(ctx context.Context, p *planner.Plan) {
	moves := func(it *planner.Item) bool { return it.Group != "" && it.Change.Risk.Tasks > 0 }
	if !slices.ContainsFunc(p.Items, moves) {
		return
	}
	for _, r := range s.diagnosis(ctx).Of(apps(s.config)).Reports {
		if note, crowded := r.Fact("crowded").Value.(string); crowded {
			s.view.Say(fmt.Sprintf("%s: %s", r.Of, note))
		}
	}
}

// Export writes the apps and jobs with these addresses, or all, in the format of another tool.
func (s *Session) Export(to app.Target, addresses []string) (string, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	unused := slices.Clone(addresses)
	text, ds := translate.ExportAll(s.config.Desired.Resources, to, func(r *plan.Resource) bool {
		names := func(a string) bool { return a == string(r.Addr) || a == r.Addr.Block() }
		unused = slices.DeleteFunc(unused, names)
		return len(addresses) == 0 || slices.ContainsFunc(addresses, names)
	})
	for addr, placeholder := range s.pending {
		if strings.Contains(text, placeholder) {
			return "", unbuilt(addr)
		}
	}
	switch {
	case len(unused) > 0:
		return "", Problem("Unknown app or job", "The configuration doesn't declare %s. Use addresses such as "+
			"app.web or job.backup.", strings.Join(unused, ", "))
	case text == "" && ds == nil:
		return "", Problem("Nothing to export", "The configuration in this directory declares no app or job. "+
			"clusterform adopt writes them for a running cluster.")
	}
	return text, ds
}

// Act returns a changed spec of an app, for a plan for this app alone. It can query the app's
// platform.
type Act func(app.Resource, app.Ask) (plan.Spec, error)

// Act carries out a plan for one app alone.
func (s *Session) Act(ctx context.Context, name string, of Act, o plan.Options, how How) diag.List {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ds := s.named(ctx, app.Apps, name)
	if ds != nil && how.Undeclared {
		if found := s.undeclaredApp(ctx, name); found != nil {
			r, ds = found, nil
			r.Addr = plan.Addr(fmt.Sprintf("app[%q]", r.Addr))
		}
	}
	var spec plan.Spec
	if ds == nil {
		var err error
		if spec, err = of(r.Spec.(app.Resource), s.asking(ctx, r)); err != nil {
			ds = Ended(ctx, Problem("App can't be changed", "%s: %s", r.Addr, Sentence(err)))
		}
	}
	if ds != nil {
		s.view.Diagnostics(ds)
		return ds
	}
	return s.alone(ctx, r, spec, o, how)
}

// alone carries out a plan for one resource and another spec of it.
func (s *Session) alone(ctx context.Context, r *plan.Resource, spec plan.Spec, o plan.Options, how How) diag.List {
	one, desired := *r, *s.config.Desired
	desired.Base = s.config.Desired
	one.Spec, one.Needs, one.Triggers, one.Guards = spec, nil, nil, nil
	desired.Resources, desired.Groups, desired.Sequences = []*plan.Resource{&one}, nil, nil
	o.Targets, o.Events = []string{string(r.Addr)}, s.view.Event
	p, ds := s.makePlan(ctx, &desired, o)
	defer p.Release()
	if err := p.Read.Errs[r.Lane]; err != nil { // no flag can do without the platform
		ds = Ended(ctx, diag.List{HostProblem(r.Lane, err)})
		s.view.Diagnostics(ds)
		return ds
	}
	if did, failed := s.finishTurns(ctx, p, how); failed.HasErrors() {
		return failed
	} else if did {
		p, ds = s.makePlan(ctx, &desired, o)
	}
	ds = Ended(ctx, ds)
	s.show(p, ds, view.PlanOptions{Expand: how.Expand})
	if ds.HasErrors() || p.NothingToDo() || how.DryRun {
		return ds
	}
	if !how.Approved {
		if ds := how.Confirm(ctx, question(o, false)); ds != nil {
			s.view.Diagnostics(ds)
			return ds
		}
	}
	ds, _ = s.walk(ctx, p, how, false)
	return ds
}

// asking queries the platform of an app or a job. A query can depend on the answer to an earlier one.
func (o *opened) asking(ctx context.Context, r *plan.Resource) app.Ask {
	hosts := o.through(r)
	return func(qs ...plan.Query) (plan.Facts, error) {
		reading, err := hosts.Read(ctx, qs)
		return reading.Facts, err
	}
}

// executor is implemented by hosts on which commands run for a person.
type executor interface {
	Execute(ctx context.Context, host, line string, t ssh.Terminal) (status int, err error)
}

// Exec runs a command beside a task of an app, and returns its exit status.
func (s *Session) Exec(ctx context.Context, name string, which app.Which, command []string,
	t ssh.Terminal) (int, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ds := s.named(ctx, app.Apps, name)
	if ds != nil {
		return 0, ds
	}
	on, ds := s.executor()
	if ds != nil {
		return 0, ds
	}
	console := app.Console{Ask: s.asking(ctx, r), Terminal: t.Kind != "",
		Shell: func(host []string, line string) (int, error) { return on.Execute(ctx, s.hostOf(host), line, t) }}
	console.Attach = func(q steps.Ask, talk app.Protocol) (int, error) {
		stream, err := s.through(r).Stream(ctx, q)
		if err != nil {
			return 0, err
		}
		defer stream.Close()
		if t.Raw != nil {
			back, err := t.Raw()
			if err != nil {
				return 0, err
			}
			defer back()
		}
		return talk(stream, t.In, t.Out, t.Err, t.Size)
	}
	status, err := app.Exec(r.Spec.(app.Resource).App, console, which, command)
	if err != nil {
		ds = Ended(ctx, Problem("Command can't run beside the task", "%s: %s", r.Addr, Sentence(err)))
	}
	return status, ds
}

// RunOnce runs a command in a new task of an app, and returns its exit status.
func (s *Session) RunOnce(ctx context.Context, name string, command []string, out, errs io.Writer) (int, diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ds := s.named(ctx, app.Apps, name)
	if ds != nil {
		return 0, ds
	}
	through, connects := s.lanes.Hosts.(connector)
	if !connects {
		return 0, noConnections
	}
	a := r.Spec.(app.Resource).App
	for addr, placeholder := range s.pending {
		if slices.Contains(a.Images(), placeholder) {
			return 0, unbuilt(addr)
		}
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return through.Dial(ctx, r.Lane, network, address)
	}
	o, err := app.RunOnce(ctx, a, dial, func(waits string) { fmt.Fprintln(errs, "Waiting for", waits) }, command)
	fmt.Fprint(out, o.Stdout)
	fmt.Fprint(errs, o.Stderr)
	if err != nil {
		ds = Ended(ctx, Problem("Command can't run in a new task", "%s: %s", r.Addr, Sentence(err)))
	}
	return o.Status, ds
}

func unbuilt[A ~string](image A) diag.List {
	return Problem("Image isn't built", "The digest of %s is unknown. Build it first: clusterform image build", image)
}

// hostOf returns the declared host with one of these names or addresses. Hosts that aren't
// declared are reached with the default ssh block.
func (o *opened) hostOf(names []string) string {
	for name, h := range o.config.Hosts {
		if slices.Contains(names, name) || slices.Contains(names, h.Address) {
			return name
		}
	}
	o.lanes.Join(names[0], plan.MemberRef{Address: names[len(names)-1], Sudo: o.config.SSH.Sudo.V})
	return names[0]
}
