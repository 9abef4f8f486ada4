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

// session is the configuration of one run block, with its hosts.
type session struct {
	*run.Session
	imagined bool // the file only plans, so there are no hosts
}

// do carries out the command of a run block.
func (s *session) do(ctx context.Context, r *config.TestRun) diag.List {
	switch r.Command {
	case "plan":
		p, ds := s.Plan(ctx, plan.Options{}, view.PlanOptions{})
		p.Release()
		return ds
	case "apply", "destroy":
		return s.Apply(ctx, plan.Options{Destroy: r.Command == "destroy"}, run.How{Approved: true, Through: true, LockTimeout: time.Minute})
	}
	on, ds := s.Config().Argument(r.On, look(nil, nil))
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
		if script, ds = s.word(r.Script); ds.HasErrors() {
			return ds
		}
	case "kill":
		service, ds := s.word(r.Service)
		if ds.HasErrors() {
			return ds
		}
		script = fmt.Sprintf(killed, steps.Quote(service))
	case "reboot":
		return failures(r, s.reboot(ctx, hosts))
	}
	ops := map[string]plan.Operation{}
	for _, host := range hosts {
		ops[host] = steps.Command{Label: "script of a test", Script: script}
	}
	return failures(r, s.Perform(ctx, ops))
}

// killed ends the main process of a service without a warning, and returns when it is gone.
const killed = `pid=$(systemctl show -p MainPID --value -- %[1]s)
[ "${pid:-0}" != 0 ] || { echo %[1]s isn\'t running >&2; exit 1; }
kill -KILL "$pid"
while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done`

// word evaluates an argument that is a text.
func (s *session) word(a *config.Attr) (string, diag.List) {
	v, ds := s.Config().Argument(a, look(nil, nil))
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
