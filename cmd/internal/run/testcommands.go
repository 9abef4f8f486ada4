package run

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

// do carries out the command of a run block.
func (s *Session) do(ctx context.Context, r *config.TestRun) diag.List {
	switch r.Command {
	case "plan":
		p, ds := s.Plan(ctx, plan.Options{}, view.PlanOptions{})
		p.Release()
		return ds
	case "apply", "destroy":
		return s.Apply(ctx, plan.Options{Destroy: r.Command == "destroy"}, How{Approved: true, Through: true, LockTimeout: time.Minute})
	}
	on, ds := s.config.Argument(r.On, look(nil, nil))
	if ds.HasErrors() {
		return ds
	}
	hosts := s.config.HostsIn(on)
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
		return s.each(ctx, hosts, r, s.reboot)
	}
	return s.each(ctx, hosts, r, func(ctx context.Context, host string) error { return s.exec(ctx, host, script) })
}

// killed ends the main process of a service without a warning, and returns when it is gone.
const killed = `pid=$(systemctl show -p MainPID --value -- %[1]s)
[ "${pid:-0}" != 0 ] || { echo %[1]s isn\'t running >&2; exit 1; }
kill -KILL "$pid"
while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done`

// word evaluates an argument that is a text.
func (s *Session) word(a *config.Attr) (string, diag.List) {
	v, ds := s.config.Argument(a, look(nil, nil))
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

// each does something on hosts, on all at the same time.
func (s *Session) each(ctx context.Context, hosts []string, r *config.TestRun, do func(context.Context, string) error) (ds diag.List) {
	_, errs := atOnce(hosts, func(host string) (any, error) { return nil, do(ctx, host) })
	for _, h := range hosts {
		if errs[h] != nil {
			d := HostProblem(h, errs[h])
			d.Subject = r.Range.Ptr()
			if d.Kind == diag.General {
				d.Summary = "Command failed"
			}
			ds = append(ds, d)
		}
	}
	return within(r, ds)
}

// exec runs a script on a host as root.
func (s *Session) exec(ctx context.Context, host, script string) error {
	return s.perform(ctx, host, steps.Command{Label: "script of a test", Script: script})
}

// perform carries out one operation on a host, without a plan and without its lock.
func (s *Session) perform(ctx context.Context, host string, op plan.Operation) error {
	l, err := s.lanes.Open(ctx, host)
	if err != nil {
		return err
	}
	said, err := carryOut(ctx, l, ignore, op)
	if said = strings.TrimSpace(said); err != nil && said != "" {
		return fmt.Errorf("the command ended with an error:\n    %s", strings.ReplaceAll(said, "\n", "\n    "))
	}
	return err
}

// bootTimeout is long, because a virtual machine without KVM may need most of it.
const bootTimeout = 10 * time.Minute

// reboot restarts a host and returns when it has started everything.
func (s *Session) reboot(ctx context.Context, host string) error {
	facts, errs := s.read(ctx, map[string][]plan.Query{host: {steps.Boot}})
	if errs[host] != nil {
		return errs[host]
	}
	id, _ := steps.BootOf(facts[host])
	return s.perform(ctx, host, steps.Reboot{From: id, Timeout: bootTimeout})
}
