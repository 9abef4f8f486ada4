package process

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// Daemon is the role of a master's or an agent's service. It compares the flags of the running
// process with the declared ones, and refuses changes that the host or the cluster wouldn't accept.
type Daemon struct {
	// Service is a copy of the declaration.
	Service linux.Service `json:"-"`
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
	// For a rollback, Hidden are flags whose values after it aren't known, and WasTLS says whether
	// the daemon used TLS.
	Hidden map[string]bool `json:",omitempty"`
	WasTLS *bool           `json:",omitempty"`
	// Unnoted: it goes back to flags that weren't recorded, because it didn't run. Alone is
	// plan.Snapshot.Alone.
	Unnoted, Alone bool `json:"-"`
	// Plain says that nothing declares TLS for it.
	Plain bool
	// Host is what the daemon needs from its host, Jump the change from the installed version,
	// Cluster the cluster that it belongs to. They and Role only judge a change, and tell of other resources.
	Host    *Preflight     `json:"-"`
	Jump    *VersionChange `json:"-"`
	Cluster any            `json:"-"`
	Role    Role           `json:"-"`
	// NoWayBack says why a rollback can't undo the restart, "" if it can. May be nil.
	NoWayBack func(plan.Facts) string `json:"-"`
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
	qs := s.serviceQueries()
	for _, dir := range s.Dirs {
		qs = append(qs, steps.File{Path: dir})
	}
	if s.Host != nil {
		qs = append(qs, s.Host.Queries()...)
	}
	if s.Jump != nil {
		qs = append(qs, s.Jump.queries()...)
	}
	return append(qs, s.Role.Queries()...)
}

func (s Daemon) Claim(c plan.Claim) plan.Claim { return s.Role.Claim(s.serviceClaim(c)) }

// Compare implements generic.Comparer. Without recorded flags, only the times of the files tell
// whether a daemon must restart on its way back.
func (s Daemon) Compare(f plan.Facts) daemon.Comparison {
	now, _ := s.running(f)
	c := daemon.Comparison{Known: now.Read && !s.Unnoted, Trigger: s.Flags, Paths: s.Dirs}
	if c.Known {
		c.Differs = s.Differences(now.Flags)
	}
	return c
}

func (s Daemon) Weigh(c *plan.Change, in plan.Input) {
	now, _ := s.running(in.Facts)
	if p := s.switched(now.ProcessFact); p != "" {
		*c = plan.Change{Action: plan.None, Refusal: plan.Unsafe(p)}
		return
	}
	if now.Read && s.Unnoted {
		s.Want = now.Flags
	}
	s.takeOver(c, now, in.Facts)
	if !now.Read && c.IsChange() {
		if why := s.Role.Barred(s, in); why != "" {
			*c = plan.Change{Action: plan.None, Notes: []string{why}}
			return
		}
	}
	if s.Host != nil {
		unit, _ := steps.Service{Name: s.Service.Name}.In(in.Facts)
		asDeclared := now.Read && len(s.Differences(now.Flags)) == 0
		problem, notes := s.Host.Look(in.Facts, unit.Running() || now.PID != 0, asDeclared)
		c.Refusal = plan.Impossible(cmp.Or(problem, s.Host.Plain.problem(in), s.Host.Trust.problem(in.Facts)))
		if c.Refusal != nil {
			return
		}
		c.Notes = append(c.Notes, notes...)
		s.Host.advise(c, now, in.Facts)
	}
	if s.Jump != nil {
		problem, notes := s.Jump.Look(in.Facts)
		if problem != "" {
			c.Refusal = plan.Unsafe(problem)
			return
		}
		c.Notes = append(c.Notes, notes...)
	}
	if p := cmp.Or(s.refusal(now.ProcessFact), s.Role.Refusal(s, now, in.Facts)); p != "" && !s.Alone {
		c.Refusal = plan.Unsafe(p)
		return
	}
	s.Role.Weigh(s, c, now, in)
}

// Evacuator is a Role with work that must move; see generic.Evacuator.
type Evacuator interface {
	Evacuate(Daemon, Running, plan.Input) daemon.Evacuation
}

// Evacuate implements generic.Evacuator.
func (s Daemon) Evacuate(in plan.Input) daemon.Evacuation {
	role, ok := s.Role.(Evacuator)
	if !ok {
		return daemon.Evacuation{}
	}
	now, _ := s.running(in.Facts)
	return role.Evacuate(s, now, in)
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
			d := plan.Delta{Field: "running." + name,
				Secrecy: plan.Secret.If(settings.Withheld(s.Secret[name], have, s.Want[name]))}
			if !d.Secret() {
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

// Wanted returns the flags that a daemon with these running ones will have. Those whose values a way back doesn't know
// count as unchanged.
func (s Daemon) Wanted(running map[string]string) map[string]string {
	want := maps.Collect(maps.All(s.Want))
	for name, value := range running {
		if s.Hidden[name] {
			want[name] = value
		}
	}
	return want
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
	return fmt.Sprintf("%s runs with TLS, but the tls block was removed. TLS-only and plaintext daemons can't talk to each other, so switching TLS off takes a pass in which daemons accept both, and that pass needs the certificates. Keep the block with enabled = false, apply, then remove it.", s.Service.Name)
}

// SwitchesOn returns the first of some switches that is declared to be on and isn't yet, "" for
// none.
func (s Daemon) SwitchesOn(now Running, names ...string) string {
	name, _ := providers.First(names, func(name string) bool {
		return settings.IsOn(s.Want[name]) && !settings.IsOn(now.Flags[name])
	})
	return name
}

// Leaves implements linux.Leaving: the daemon compares its flags itself.
func (s FlagDir) Leaves() []string { return nil }

// Leaves implements linux.Leaving: every service is compared with its unit files.
func (s Unit) Leaves() []string { return nil }

var (
	_ daemon.Comparer = Daemon{}
	_ daemon.Returner = Daemon{}
	_ daemon.Claimer  = Daemon{}
	_ daemon.Revised  = Daemon{}
	_ linux.Leaving   = FlagDir{}
	_ linux.Leaving   = Unit{}
)
