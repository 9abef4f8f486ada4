package daemon

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// Daemon is the service of a master or an agent. Unlike linux.Service it knows the flags of the
// running process: a changed flag directory costs a restart only when the process would start with
// other flags, and a process that runs with other flags than declared is restarted whatever the
// times of the files say. For an agent it decides whether a change keeps the tasks.
type Daemon struct {
	Service linux.Service
	// Foreign says that another tool made the service: the daemon needn't be its main process.
	Foreign bool `json:",omitempty"`
	// onlyArguments ignores the flags in its variables; see AsReleased.
	onlyArguments bool
	// Flags is the key of the flag directory among the triggers, Dirs what is
	// in it.
	Flags string
	Dirs  []string
	// Want are the flags that the process shall have been started with.
	Want   map[string]string
	Secret map[string]bool // of these, the ones that are not shown
	// For a rollback, Hidden are flags of which only the names are known, and WasTLS says whether
	// the daemon used TLS.
	Hidden map[string]bool `json:",omitempty"`
	WasTLS *bool           `json:",omitempty"`
	// Unnoted: it goes back to flags that weren't recorded, because it didn't run. Alone is
	// plan.Snapshot.Alone.
	Unnoted, Alone bool `json:"-"`
	// Plain says that nothing declares TLS for it.
	Plain bool
	// Host is what the daemon needs from its host, Jump the change from the installed version,
	// Cluster the cluster that it belongs to.
	Host    *Preflight
	Jump    *VersionChange
	Cluster any
	Role    Role
}

// Role is what a daemon is to its cluster: an agent with its tasks, or a master with the log.
// It knows what a change of the daemon costs there.
type Role interface {
	Queries() []plan.Query
	// Claim adds what it takes to remove the daemon from its cluster.
	Claim(plan.Claim) plan.Claim
	// Barred says why the cluster would reject the daemon now, "" if it wouldn't. A daemon that is
	// down is then left as it is.
	Barred(Daemon, plan.Input) string
	// Refusal describes a change that would split the cluster, or lose what it holds.
	Refusal(Daemon, Running, plan.Facts) string
	// Weigh completes a change with what it costs the cluster.
	Weigh(Daemon, *plan.Change, Running, plan.Input)
	// Return is the role in a past state, or why it doesn't go back. was are the flags that the
	// daemon had then, none if it didn't run.
	Return(past plan.Snapshot, was, declared map[string]string) (role Role, refused string)
}

// Running is a daemon as it runs.
type Running struct {
	steps.ProcessFact
	Flags map[string]string
	// Read reports whether the flags could be read. They can't if the main process is a wrapper.
	Read bool
}

func (s Daemon) Process() steps.Process { return Listener{s.Service.Name}.Process() }

func (s Daemon) Queries() []plan.Query {
	service := s.Service
	service.Watch = append(slices.Clone(service.Watch), s.Dirs...)
	qs := append(service.Queries(), s.serviceQueries()...)
	if s.Host != nil {
		qs = append(qs, s.Host.Queries()...)
	}
	if s.Jump != nil {
		qs = append(qs, s.Jump.queries()...)
	}
	return append(qs, s.Role.Queries()...)
}

func (s Daemon) Claim() plan.Claim {
	return s.Role.Claim(s.serviceClaim())
}

func (s Daemon) Diff(in plan.Input) plan.Change {
	now, ok := s.running(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	proc := now.ProcessFact
	if p := s.switched(proc); p != "" {
		return plan.Change{Action: plan.None, Problem: p, Unsafe: true}
	}
	service := s.Service
	var differs []plan.Delta
	if now.Read && s.Unnoted {
		s.Want = now.Flags // only the times of the files tell whether it must restart
	}
	if now.Read {
		differs = s.Differences(now.Flags)
	}
	if now.Read && len(differs) == 0 && !s.Unnoted {
		// The process already has the declared flags, whatever happened to the directory.
		in.Changed = slices.DeleteFunc(slices.Clone(in.Changed), func(k string) bool { return k == s.Flags })
	} else {
		service.Watch = append(slices.Clone(service.Watch), s.Dirs...)
	}
	c := service.Diff(in)
	if c.Action == plan.Unknown || c.Problem != "" {
		return c
	}
	if len(differs) > 0 {
		s.restartPending(&c, differs, in)
	}
	s.takeOver(&c, now, in.Facts)
	if !now.Read && c.IsChange() {
		if why := s.Role.Barred(s, in); why != "" {
			return plan.Change{Action: plan.None, Notes: []string{why}}
		}
	}
	if s.Host != nil {
		unit, _ := steps.Service{Name: s.Service.Name}.In(in.Facts)
		problem, notes := s.Host.Look(in.Facts, unit.Running() || proc.PID != 0, now.Read && len(differs) == 0)
		if problem = cmp.Or(problem, s.Host.Plain.problem(in), s.Host.Trust.problem(in.Facts)); problem != "" {
			c.Problem = problem
			return c
		}
		c.Notes = append(c.Notes, notes...)
	}
	if s.Jump != nil {
		problem, notes := s.Jump.Look(in.Facts)
		if problem != "" {
			c.Problem, c.Unsafe = problem, true
			return c
		}
		c.Notes = append(c.Notes, notes...)
	}
	if p := cmp.Or(s.refusal(proc), s.Role.Refusal(s, now, in.Facts)); p != "" && !s.Alone {
		c.Problem, c.Unsafe = p, true
		return c
	}
	s.Role.Weigh(s, &c, now, in)
	return c
}

// restartPending makes sure of a restart, and shows what the running process
// was started with.
func (s Daemon) restartPending(c *plan.Change, differs []plan.Delta, in plan.Input) {
	if Starts(c.Ops) {
		return
	}
	c.Action, c.Risk = plan.Update, plan.Risk{Level: plan.Restart}
	c.Deltas = append(c.Deltas, differs...)
	c.Why = append(c.Why, "the running process was started with other flags")
	forced := s.Service
	forced.Watch, forced.WatchPackages = nil, nil
	c.Ops = append(c.Ops, forced.Diff(plan.Input{Facts: in.Facts, Owned: in.Owned, Changed: []string{s.Flags}}).Ops...)
}

// Differences compares a running process with the declaration, flag by flag.
func (s Daemon) Differences(running map[string]string) []plan.Delta {
	var ds []plan.Delta
	for _, name := range slices.Sorted(maps.Keys(s.Want)) {
		have, set := running[name]
		if s.Hidden[name] {
			continue
		}
		if !set || !sameFlag(name, have, s.Want[name]) {
			d := plan.Delta{Field: "running." + name, Secret: settings.Withheld(s.Secret[name], have, s.Want[name])}
			if !d.Secret {
				d.Before, d.After = have, s.Want[name]
			}
			ds = append(ds, d)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(running)) {
		if _, want := s.Want[name]; !want && !s.Hidden[name] {
			ds = append(ds, plan.Delta{Field: "running." + name, Before: "(set)"})
		}
	}
	return ds
}

func sameFlag(name, a, b string) bool {
	if a == b {
		return true
	}
	if name == "attributes" || name == "resources" {
		return amount.SamePairs(message.ParseResources(a), message.ParseResources(b))
	}
	return strings.TrimSpace(a) == strings.TrimSpace(b) || settings.Truth(a) != "" && settings.Truth(a) == settings.Truth(b)
}

// refusal names a switch from TLS to plain connections that would cut the cluster in two.
func (s Daemon) refusal(proc steps.ProcessFact) string {
	if !s.Plain || !SpeaksTLS(proc.Env) {
		return ""
	}
	return fmt.Sprintf("%s runs with TLS, but the ssl block was removed. TLS-only and plaintext daemons can't talk to each other, so switching TLS off takes a pass in which daemons accept both, and that pass needs the certificates. Keep the block with enabled = false, apply, then remove it.", s.Service.Name)
}

// SwitchesOn returns the first of some switches that is declared to be on and isn't yet, "" for
// none.
func (s Daemon) SwitchesOn(now Running, names ...string) string {
	on := func(flags map[string]string, name string) bool {
		return flags[name] != "" && settings.Truth(flags[name]) == "true"
	}
	i := slices.IndexFunc(names, func(name string) bool { return on(s.Want, name) && !on(now.Flags, name) })
	if i < 0 {
		return ""
	}
	return names[i]
}

// Starts says whether operations start a daemon.
func Starts(ops []plan.Operation) bool {
	return slices.ContainsFunc(ops, func(o plan.Operation) bool {
		do, ok := o.(steps.ServiceDo)
		return ok && (do.Verb == steps.RestartIt || do.Verb == steps.Start)
	})
}

func (s Daemon) Edit(edit func(*linux.Service)) plan.Spec {
	edit(&s.Service)
	return s
}

// Leaves implements linux.Leaving: the daemon compares its flags itself.
func (s FlagDir) Leaves() []string { return nil }

// Leaves implements linux.Leaving: every service is compared with its unit files.
func (s Unit) Leaves() []string { return nil }

var (
	_ plan.Reverter = Daemon{}
	_ linux.Starter = Daemon{}
	_ linux.Leaving = FlagDir{}
	_ linux.Leaving = Unit{}
)
