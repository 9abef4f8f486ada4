package configtest

import (
	"context"
	"fmt"
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

// do carries out the command of the run block.
func (s *session) do(ctx context.Context) diag.List {
	r := s.block
	switch r.Command {
	case "plan":
		p, ds := s.Plan(ctx, s.options(), view.PlanOptions{})
		p.Release()
		return ds
	case "apply", "rollback", "destroy":
		return s.Apply(ctx, s.options(), run.How{Approved: true, Through: true, LockTimeout: time.Minute})
	case "reconnect":
		return s.plug(ctx, s.file.site.hostNames(), true)
	}
	on, ds := s.argument(ctx, r.On)
	if ds.HasErrors() {
		return ds
	}
	hosts := s.Config().HostsIn(on)
	if len(hosts) == 0 {
		return diag.Errorf(r.On.ExprRange, "Invalid value", "This must be a host, such as host.a1, or several hosts.")
	}
	script := ""
	switch r.Command {
	case "exec":
		if script, ds = s.word(ctx, r.Script); ds.HasErrors() {
			return ds
		}
	case "kill":
		service, ds := s.word(ctx, r.Service)
		if ds.HasErrors() {
			return ds
		}
		script = fmt.Sprintf(killed, steps.Quote(service))
	case "reboot":
		return failures(r, s.reboot(ctx, hosts))
	case "disconnect":
		return s.plug(ctx, hosts, false)
	}
	ops := map[string]plan.Operation{}
	for _, host := range hosts {
		ops[host] = steps.Command{Label: "script of a test", Script: script}
	}
	return failures(r, s.Perform(ctx, ops))
}

func (s *session) options() plan.Options {
	r := s.block
	return plan.Options{Destroy: r.Command == "destroy", Rollback: r.Command == "rollback", Allow: r.Allow}
}

// impossible says why a rollback with if_possible is skipped, "" if it isn't.
func (s *session) impossible(ctx context.Context, i int) string {
	switch r, past := s.block, s.file.progress; {
	case r.Command != "rollback" || !r.IfPossible || past.Run == r.Name && past.Outcome != nil:
		return ""
	case !past.RolledOut: // the rollback would undo an earlier run
		return "The last apply left nothing to undo."
	case s.file.deployed(i+1) < 0:
		return "There is no earlier version."
	}
	p, ds := s.Plan(ctx, s.options(), view.PlanOptions{})
	p.Release()
	s.said.plans, s.said.ds = nil, nil // the command makes its own plan
	if p != nil {
		s.unrestored = p.Unrestored
	}
	for _, d := range ds {
		if d.Severity == diag.Error && d.Kind == diag.Refused {
			return "clusterform refuses it: " + d.Detail
		}
	}
	return ""
}

// plug connects hosts to the network, or cuts them off.
func (s *session) plug(ctx context.Context, hosts []string, in bool) diag.List {
	errs := map[string]error{}
	for _, host := range hosts {
		if err := s.file.machines.Plug(ctx, host, in); err != nil {
			errs[host] = err
		}
	}
	return failures(s.block, errs)
}

// killed ends the main process of a service without a warning, and returns when it is gone.
const killed = `pid=$(systemctl show -p MainPID --value -- %[1]s)
[ "${pid:-0}" != 0 ] || { echo %[1]s isn\'t running >&2; exit 1; }
kill -KILL "$pid"
while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done`

// word evaluates an argument that is a text.
func (s *session) word(ctx context.Context, a *config.Attr) (string, diag.List) {
	v, ds := s.argument(ctx, a)
	if ds.HasErrors() {
		return "", ds
	}
	v, _ = v.UnmarkDeep()
	v, err := convert.Convert(v, cty.String)
	if err != nil || v.IsNull() || !v.IsKnown() {
		return "", diag.Errorf(a.ExprRange, "Invalid value", "The argument %q must be a string.", a.Name)
	}
	return v.AsString(), nil
}

// bootTimeout is long, because a virtual machine without KVM may need most of it.
const bootTimeout = 10 * time.Minute

// reboot restarts hosts, and returns when they have started everything.
func (s *session) reboot(ctx context.Context, hosts []string) map[string]error {
	asked := map[string][]plan.Query{}
	for _, host := range hosts {
		asked[host] = []plan.Query{steps.Boot}
	}
	facts, errs := s.Read(ctx, asked)
	if len(errs) > 0 {
		return errs
	}
	ops := map[string]plan.Operation{}
	for _, host := range hosts {
		id, _ := steps.BootOf(facts[host])
		ops[host] = steps.Reboot{From: id, Timeout: bootTimeout}
	}
	return s.Perform(ctx, ops)
}

// failures turns the errors of hosts into diagnostics of a run block.
func failures(r *config.TestRun, errs map[string]error) diag.List {
	ds := run.HostProblems(errs)
	for i := range ds {
		ds[i].Subject = r.Range.Ptr()
		if ds[i].Kind == diag.General {
			ds[i].Summary = "Command failed"
		}
	}
	return within(r, ds)
}
