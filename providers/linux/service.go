package linux

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Service is a unit or job of the host's service manager, by its plain name.
// A nil Enabled, Running or Masked leaves that side alone.
type Service struct {
	Name                     string
	Enabled, Running, Masked *bool
	// Watch are files the process reads at its start only, WatchPackages the
	// packages it comes from: one that is newer than the running process
	// means that a restart is pending, whoever changed it. ReloadWatch are
	// files that a reload reads again.
	Watch, ReloadWatch, WatchPackages []string
	// ReloadOn are those triggers of the resource (keys or barriers) for
	// which a reload is enough; every other one restarts.
	ReloadOn []string
	// UnitFiles says that unit files or drop-ins are among the triggers: the service manager
	// must read them again first. Unit files in Watch are recognised by their paths.
	UnitFiles bool
	// Settle is how long it must keep running after a start; 0 means 2 s.
	Settle time.Duration
	// Exits says that it ends by design, and that its service manager starts it again. A gate judges it.
	Exits bool
	// Risk of a restart or stop; the zero Risk is Restart.
	Risk plan.Risk
	// Stale is the start time of a process that must not stay, because the rollout that is
	// being undone started it. Zero for none.
	Stale time.Time `json:",omitzero"`
	// Args are words that the command line of its process has when it was started as
	// declared.
	Args []string
	// Named are files that its settings name, and that it reads at its start. Other blocks may declare them.
	Named []string `json:"-"`
	// Unit are the keys of resources that write its unit file or drop-ins. Install are those of
	// them that may say when it starts at boot. Quiet are those for which it doesn't restart.
	// Dropped are barriers of removed drop-ins (plan.Removed).
	Unit, Install, Quiet, Dropped []string `json:"-"`
	// started is what its triggers leave on the host, and quietPaths are the files of Quiet.
	started    Traces
	quietPaths []string
	// unit is its own name, when Name is an alias.
	unit string
	// ends says that the rollout that is being undone started it.
	ends bool
}

// On and Off are values for the pointers of Service and Package.
func On() *bool  { b := true; return &b }
func Off() *bool { b := false; return &b }

func is(b *bool) bool   { return b != nil && *b }
func isnt(b *bool) bool { return b != nil && !*b }

func (s Service) Queries() []plan.Query {
	qs := []plan.Query{steps.Service{Name: s.Name}}
	if len(s.Args) > 0 {
		qs = append(qs, steps.Process{Service: s.Name})
	}
	for _, p := range slices.Concat(s.files(), s.ReloadWatch) {
		qs = append(qs, steps.File{Path: p})
	}
	if len(s.ReloadWatch) > 0 {
		qs = append(qs, steps.File{Path: reloadMark(s.Name)})
	}
	for _, p := range s.packages() {
		qs = append(qs, steps.Package{Name: p})
	}
	return qs
}

func (s Service) Claim() plan.Claim {
	return plan.Claim{Kind: "service", ID: s.Name, Data: kept(map[string]string{"masked": yes(is(s.Masked)), "enabled": yes(is(s.Enabled)), "running": yes(is(s.Running))})}
}

// reloadMark is a file whose time says when the service was last reloaded, because no service
// manager remembers that. A reboot removes it.
func reloadMark(name string) string { return "/run/clusterform/" + name + ".reloaded" }

func (s Service) do(v steps.ServiceVerb) plan.Operation {
	op := steps.ServiceDo{Name: cmp.Or(s.unit, s.Name), Verb: v}
	switch v {
	case steps.Start, steps.RestartIt, steps.ReloadIt:
		op.Settle = cmp.Or(s.Settle, 2*time.Second)
	}
	return op
}

func (s Service) risk() plan.Risk { return cmp.Or(s.Risk, plan.Risk{Level: plan.Restart}) }

func (s Service) Diff(in plan.Input) plan.Change {
	have, ok := steps.Service{Name: s.Name}.In(in.Facts)
	if !ok {
		return unread()
	}
	if have.Error != "" {
		return problem(fmt.Sprintf("The service manager doesn't answer about %s: %s.", s.Name, have.Error))
	}
	if have.Unit != strings.TrimSuffix(s.Name, ".service") {
		s.unit = have.Unit
	}
	if have.Loaded && (in.Owned != nil || !s.asleep(have)) {
		s = s.less(in)
	}
	if is(s.Running) && !have.Loaded && len(in.Changed)+len(in.Earlier) == 0 {
		return problem(fmt.Sprintf("There is no service %s on this host, and no block before this one installs it. Check the name, or add the package that contains it to depends_on or restart_on.", s.Name))
	}
	rereads, relinks := rewritten(s.Unit, in) || rewritten(s.Dropped, in), rewritten(s.Install, in)
	changed := in.Changed
	in.Changed = slices.DeleteFunc(slices.Clone(changed), func(k string) bool { return slices.Contains(s.Quiet, k) })
	c := plan.NoChange()
	masked := have.Enabled == "masked" || have.Enabled == "masked-runtime"
	if is(s.Running) && masked && s.Masked == nil {
		return problem(fmt.Sprintf("The service %s is masked on this host, so it can't start. Unmask it by hand, or set masked = false.", s.Name))
	}
	if have.NeedsReload || s.unitFiles() && s.restarts(in.Changed) || rereads {
		c.Ops = append(c.Ops, steps.ServiceDo{Verb: steps.DaemonLoad})
		if len(in.Changed) == 0 && !rereads {
			c.Why = append(c.Why, "its unit files have changed since the service manager read them")
			c.Deltas = append(c.Deltas, plan.Delta{Field: "unit_files", Before: "not yet read", After: "read"})
		}
	}
	if isnt(s.Masked) && masked {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "masked", Before: "true", After: "false"})
		c.Ops = append(c.Ops, s.do(steps.Unmask))
	}
	s.boot(have, in, relinks, &c)
	switch {
	case isnt(s.Running):
		s.stop(have, in, &c)
	case is(s.Running) && s.Down(in.Facts):
		s.start(have, in, &c)
	case have.Running():
		if s.react(have, in, &c); c.Refusal != nil {
			return problem(c.Problem())
		}
	}
	if is(s.Masked) && !masked {
		c.Deltas = append(c.Deltas, plan.Delta{Field: "masked", Before: "false", After: "true"})
		c.Ops = append(c.Ops, s.do(steps.Mask))
	}
	if len(c.Ops) > 0 && len(c.Deltas)+len(c.Why) == 0 {
		c.Why = append(c.Why, triggered(changed, in.Late))
	}
	if len(c.Ops) > 0 {
		if s.unit != "" {
			c.Notes = append(c.Notes, fmt.Sprintf("%s is an alias of %s", s.Name, s.unit))
		}
		c.Action = plan.Update
		if !have.Loaded || in.Owned == nil && s.asleep(have) {
			c.Action = plan.Create
		}
	}
	clock, timed := steps.Clock{}.In(in.Facts)
	recovered := timed && clock.Now.Sub(have.StartedAt) > recently
	if !s.Down(in.Facts) && have.Restarts > 0 && is(s.Running) && !s.Exits && !recovered {
		times := "once"
		if have.Restarts > 1 {
			times = fmt.Sprintf("%d times", have.Restarts)
		}
		c.Notes = append(c.Notes, "it was restarted "+times+" by the service manager since it started")
	}
	return c
}

// asleep reports whether a service that must run or start at boot does neither. Its unit may
// exist, for instance from a run that was killed before it came to the service, but nothing of
// it was in effect yet.
func (s Service) asleep(have steps.ServiceFact) bool {
	return (is(s.Running) || is(s.Enabled)) && !have.Running() && !have.Linked()
}

// less returns the service without the attributes that the configuration ignores.
func (s Service) less(in plan.Input) Service {
	for name, side := range map[string]**bool{"enabled": &s.Enabled, "running": &s.Running, "masked": &s.Masked} {
		if in.Ignores(name) {
			*side = nil
		}
	}
	return s
}

// restarts reports whether any of the changed triggers asks for more than a
// reload.
func (s Service) restarts(changed []string) bool {
	return slices.ContainsFunc(changed, func(k string) bool { return !slices.Contains(s.ReloadOn, k) })
}

// boot makes the service start at boot, or not.
func (s Service) boot(have steps.ServiceFact, in plan.Input, relinks bool, c *plan.Change) {
	packaged := len(have.Files) == 0 || s.UnitFiles && have.Enabled == "generated"
	switch {
	case is(s.Enabled) && !have.On():
		c.Deltas = append(c.Deltas, plan.Delta{Field: "enabled", Before: "false", After: "true"})
		if !have.Linked() {
			c.Ops = append(c.Ops, s.do(steps.Enable))
			break
		}
		c.Why = append(c.Why, fmt.Sprintf("its [Install] section lists %s, but it isn't enabled there", strings.Join(have.Unlinked, ", ")))
		c.Ops = append(c.Ops, s.do(steps.Reenable))
	case is(s.Enabled) && have.Linked() && relinks:
		c.Ops = append(c.Ops, s.do(steps.Reenable)) // for what the new file's [Install] section says
	case is(s.Enabled) && have.Linked() && packaged && s.unitFiles() && s.restarts(in.Changed):
		// The new unit replaces a unit or script of a package, whose links may be the wrong
		// ones for it.
		c.Ops = append(c.Ops, s.do(steps.Enable))
	case isnt(s.Enabled) && have.Linked():
		c.Deltas = append(c.Deltas, plan.Delta{Field: "enabled", Before: "true", After: "false"})
		c.Ops = append(c.Ops, s.do(steps.Disable))
	case isnt(s.Enabled) && len(in.Changed) > 0 && have.Enabled != "static" && have.Enabled != "masked":
		// Installing a package may enable its services.
		c.Ops = append(c.Ops, s.do(steps.Disable))
	}
}

func (s Service) stop(have steps.ServiceFact, in plan.Input, c *plan.Change) {
	running := have.Running() || have.Active == "activating"
	switch {
	case running:
		c.Deltas = append(c.Deltas, plan.Delta{Field: "running", Before: "true", After: "false"})
		c.Ops = append(c.Ops, s.do(steps.Stop))
		c.Risk, c.Ends = s.risk(), stops(s.Name, have)
		if in.Owned != nil {
			c.Why = append(c.Why, "it runs, but must not")
		}
	case len(in.Changed) > 0:
		c.Ops = append(c.Ops, s.do(steps.Stop))
		c.Why = append(c.Why, "stopped and disabled, because "+triggered(in.Changed, in.Late))
	}
}

// probation is the Settle of a service that keeps crashing.
const probation = 20 * time.Second

func (s Service) start(have steps.ServiceFact, in plan.Input, c *plan.Change) {
	before := "false"
	if have.Active != "" && have.Active != "inactive" {
		before = have.Active
	}
	if s.Crashes(in.Facts) != "" { // a plan must not depend on the moment at which it looks
		before = "activating"
	}
	c.Deltas = append(c.Deltas, plan.Delta{Field: "running", Before: before, After: "true",
		Drift: in.Made() && in.Owned.Data["running"] != ""})
	if have.Loaded {
		c.Why, c.DiagnosticQuery = append(c.Why, s.whyDown(have)), steps.Logs(s.Name)
	}
	// An earlier step may have started the service with its old files, as packages do. A start
	// would do nothing then.
	verb := steps.Start
	if len(in.Changed)+len(in.Earlier) > 0 {
		verb = steps.RestartIt
	} else if why := s.Crashes(in.Facts); why != "" { // nothing has changed, so it will probably crash again
		s.Settle = max(s.Settle, probation)
		c.Notes = append(c.Notes, fmt.Sprintf("%s; it must now keep running for %s", why, s.Settle))
	}
	c.Ops = append(c.Ops, s.do(verb))
}

func (s Service) whyDown(have steps.ServiceFact) string {
	switch have.Active {
	case "failed":
		return "it failed"
	case "activating":
		return "it doesn't start (" + have.Sub + ")"
	}
	return "it isn't running"
}

// react restarts or reloads a running service whose files are newer than it.
func (s Service) react(have steps.ServiceFact, in plan.Input, c *plan.Change) {
	var restart, reload []string
	for _, k := range in.Changed {
		if slices.Contains(s.ReloadOn, k) {
			reload = append(reload, k)
		} else {
			restart = append(restart, k)
		}
	}
	why := s.pending(have, in.Facts)
	if s.stale(have) {
		why = append(why, "the rollout being undone started its process")
	}
	if in.Hung == s.Name {
		why = append(why, "it hangs: its process runs, but doesn't answer")
	}
	if len(restart) > 0 {
		why = append(why, triggered(restart, in.Late))
	}
	if len(why) > 0 {
		c.Why = append(c.Why, why...)
		c.Deltas = append(c.Deltas, plan.Delta{Field: "restarted", Before: "false", After: "true", Effect: true})
		c.Ops = append(c.Ops, s.do(steps.RestartIt))
		c.Risk = s.risk()
		return
	}
	why = s.reloadPending(have, in.Facts)
	if len(reload) > 0 {
		why = append(why, triggered(reload, in.Late))
	}
	if len(why) > 0 {
		if have.NoReload && !have.NeedsReload && !rewritten(s.Unit, in) {
			c.Refusal = plan.Impossiblef("The service %s must reload because %s, but its unit has no ExecReload. Use restart_on instead of reload_on, or add ExecReload to the unit.", s.Name, strings.Join(why, ", and "))
			return
		}
		c.Why = append(c.Why, why...)
		c.Deltas = append(c.Deltas, plan.Delta{Field: "reloaded", Before: "false", After: "true"})
		c.Ops = append(c.Ops, s.do(steps.ReloadIt))
		if mark := reloadMark(s.Name); len(s.ReloadWatch) > 0 {
			c.Ops = append(c.Ops, makeParents(path.Dir(mark)), steps.WriteFile{Path: mark, Mode: 0o644})
		}
		c.Risk = plan.Risk{Level: plan.Reload}
	}
}

func (s Service) reloadPending(have steps.ServiceFact, f plan.Facts) []string {
	since := have.StartedAt
	if mark, _ := (steps.File{Path: reloadMark(s.Name)}).In(f); mark.Kind == steps.Regular && mark.ModTime.After(since) {
		since = mark.ModTime
	}
	var why []string
	for _, p := range s.ReloadWatch {
		file, _ := steps.File{Path: p}.In(f)
		if file.Kind != steps.Absent && Later(file.ModTime, since) {
			why = append(why, fmt.Sprintf("%s changed after the service read it", p))
		}
	}
	return why
}
