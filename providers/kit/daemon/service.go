package daemon

import (
	"encoding/json"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Service is the process of a daemon. All fields but the embedded one are optional.
type Service struct {
	linux.Service
	// Check must pass after every start and reload.
	Check Check `json:"-"`
	Role  Role
	// WithoutSystemd is set if the daemon needs systemd. It returns the error for other hosts.
	WithoutSystemd func(steps.SystemFact) string `json:"-"`
	// Store is its data for backups; see With. Caches names the store of another daemon
	// whose data it has in memory: it must stop while that store is restored.
	Store  *Store `json:"-"`
	Caches string `json:"-"`
	// Scheduler, Worker and Peers tell a restore what it means for the daemon.
	Scheduler *Scheduler `json:"-"`
	Worker    *Worker    `json:"-"`
	Peers     Peers      `json:"-"`
	// Errors are those that its provider knows. Data may be nil.
	Errors []linux.LoggedError `json:"-"`
	Data   *Data               `json:"-"`
	// Access is that of its block.
	Access *Access `json:"-"`
	// Watched: it is a part of a member whose Health tells if it hangs.
	Watched bool `json:"-"`
	// Provides is its plan.Report.Service.
	Provides string `json:"-"`
	// Restored: this plan starts it with the data of a backup.
	Restored bool `json:"-"`

	// group is set by Roll: the resources of other blocks that trigger the service join it.
	group string
	host  string
	// member says that a group bounds its restarts.
	member bool
}

// Role is what a daemon is to its cluster. It may also be a Comparer, a Returner and a Claimer.
type Role interface {
	Queries() []plan.Query
	// Weigh completes the change of the service with its cost, and with the operations that must
	// surround it. It refuses the change by setting Refusal. It is also called for no change.
	Weigh(c *plan.Change, in plan.Input)
}

// Comparer is a role that can read the settings of the running process. The process restarts if
// they differ from the declared ones, and only then, whatever happened to their files.
type Comparer interface {
	Compare(plan.Facts) Comparison
}

// Comparison is the result of comparing a process with the declared settings.
type Comparison struct {
	// Known is false if the settings of the process can't be read. The times of Paths decide then.
	Known   bool
	Differs []plan.Delta
	// Trigger is the key of the resource that writes the settings to Paths.
	Trigger string
	Paths   []string
}

// Watchdog is a role that can tell whether a process which fails its check is stuck, rather than waiting for others.
type Watchdog interface {
	// Probes are asked only after the check has failed.
	Probes() []plan.Query
	// Stuck returns the service that is stuck, "" for none. It may be another one of the same member.
	Stuck(plan.Facts) string
}

// Returner is a role that has a say in rollbacks and restores.
type Returner interface {
	// Note returns what Return needs to know. The ledger stores it before a change: no secrets.
	Note(plan.Input) map[string]string
	// Return returns the role in its past state, or the reason why the daemon can't go back.
	Return(plan.Snapshot) (role Role, refused string)
}

// NotedService is the key under which a Returner notes that the daemon ran as another service. The
// way back then starts that one.
const NotedService = "service"

// notedRestore is the key that marks the start of a service after a restore.
const notedRestore = "restored"

// Revised is a role that earlier releases compared in another way; see plan.Revised.
type Revised interface{ AsReleased() Role }

// Claimer is a role that adds to the ledger what it takes to remove the daemon from its cluster.
type Claimer interface {
	Claim(plan.Claim) plan.Claim
}

var (
	_ linux.Starter       = Service{}
	_ plan.Reverter       = Service{}
	_ plan.StatusReporter = Service{}
)

// RoleOf returns the role of a spec, if the spec is a Service and its role has the type R.
func RoleOf[R Role](spec plan.Spec) (role R, ok bool) {
	s, _ := spec.(Service)
	role, ok = s.Role.(R)
	return role, ok
}

// Stops returns the index of the operation that stops or restarts a service, or -1.
func Stops(ops []plan.Operation) int { return index(ops, steps.Stop, steps.RestartIt) }

// Starts reports whether an operation starts or restarts a service.
func Starts(ops []plan.Operation) bool { return index(ops, steps.Start, steps.RestartIt) >= 0 }

func index(ops []plan.Operation, verbs ...steps.ServiceVerb) int {
	return slices.IndexFunc(ops, func(o plan.Operation) bool {
		do, ok := o.(steps.ServiceDo)
		return ok && slices.Contains(verbs, do.Verb)
	})
}

func (s Service) Queries() []plan.Query {
	qs := append(s.Service.Queries(), s.Check.Queries()...)
	if s.group != "" { // see Health
		qs = append(qs, steps.Clock{})
	}
	if s.member {
		qs = append(qs, linux.AskExemptions)
	}
	if s.WithoutSystemd != nil {
		qs = append(qs, steps.System{})
	}
	if s.Role != nil {
		qs = append(qs, s.Role.Queries()...)
	}
	if s.Store != nil {
		qs = append(qs, s.Store.unfinished)
	}
	return qs
}

func (s Service) Claim() plan.Claim {
	c := s.Check.record(s.Service.Claim())
	if role, ok := s.Role.(Claimer); ok {
		return role.Claim(c)
	}
	return c
}

func (s Service) Diff(in plan.Input) plan.Change {
	if sys, _ := (steps.System{}).In(in.Facts); s.WithoutSystemd != nil && sys.Init != "systemd" && sys.Init != "" {
		return plan.Change{Refusal: plan.Impossible(s.WithoutSystemd(sys))}
	}
	c := s.diffProcess(in)
	if c.Action == plan.Unknown || c.Refusal != nil {
		return c
	}
	s.await(&c, in)
	if s.Role != nil {
		s.Role.Weigh(&c, in)
	}
	if why := s.MustNotStart(in.Facts); why != "" && Starts(c.Ops) {
		c.Refusal = plan.Unsafe(why)
	}
	if s.Store != nil && s.Store.Empty != nil && Starts(c.Ops) {
		c.Guards = append(c.Guards, emptyStart{store: s.Store, ranBefore: in.Owned != nil && !in.Interrupted})
	}
	if unit, _ := (steps.Service{Name: s.Name}).In(in.Facts); s.Access != nil && !s.Access.Intended && !s.Restored &&
		in.Owned == nil && !unit.Running() && Starts(c.Ops) {
		c.Guards = append(c.Guards, s.Access)
	}
	if s.member {
		s.Exempt(&c, in)
	}
	s.offerRepair(&c, in)
	return c
}

// diffProcess compares the service, and the settings of its process if the role can read them.
func (s Service) diffProcess(in plan.Input) plan.Change {
	role, ok := s.Role.(Comparer)
	if !ok {
		return s.Service.Diff(in)
	}
	now := role.Compare(in.Facts)
	others := slices.DeleteFunc(slices.Clone(in.Changed), func(k string) bool { return k == now.Trigger })
	if now.Known && len(now.Differs) == 0 {
		in.Changed = others
		return s.Service.Diff(in)
	}
	s.Watch = slices.Concat(s.Watch, now.Paths)
	c := s.Service.Diff(in)
	if len(now.Differs) == 0 || c.Action == plan.Unknown || c.Refusal != nil {
		return c
	}
	if Starts(c.Ops) {
		if len(in.Changed) == 0 { // files are newer than the process: a baseline may cover what differs
			c.Deltas = append(c.Deltas, now.Differs...)
		}
		return c
	}
	c.Action, c.Risk = plan.Update, plan.Risk{Level: plan.Restart}
	c.Deltas = append(c.Deltas, now.Differs...)
	c.Why = append(c.Why, "the running process was started with other flags")
	forced := s.Service.Diff(plan.Input{Facts: in.Facts, Owned: in.Owned, Changed: []string{now.Trigger}})
	c.Ops = append(c.Ops, forced.Ops...)
	return c
}

// MarshalJSON returns the declaration, whose digest tells drift from a changed configuration. A
// Comparer holds the declared settings itself.
func (s Service) MarshalJSON() ([]byte, error) {
	if _, ok := s.Role.(Comparer); ok {
		return json.Marshal(s.Role)
	}
	return json.Marshal(s.Service)
}

// Edit implements linux.Starter.
func (s Service) Edit(edit func(*linux.Service)) plan.Spec {
	edit(&s.Service)
	return s
}

// AsReleased implements plan.Revised.
func (s Service) AsReleased() plan.Spec {
	if role, ok := s.Role.(Revised); ok {
		s.Role = role.AsReleased()
	}
	return s
}

// Note implements plan.Reverter.
func (s Service) Note(in plan.Input) map[string]string {
	if s.Restored {
		return map[string]string{notedRestore: "true"}
	}
	var noted map[string]string
	if role, ok := s.Role.(Returner); ok {
		noted = role.Note(in)
	}
	return s.Check.note(noted, in)
}

// Return implements plan.Reverter. The way back is weighed and checked like any other change.
func (s Service) Return(past plan.Snapshot) plan.Spec {
	if past.Noted[notedRestore] != "" {
		return linux.Refused("The last rollout restored a backup, and a rollback can't undo that. " +
			"The replaced data is in the directories *.before-restore-* on the members.")
	}
	back := s.Service.Return(past)
	if name := past.Noted[NotedService]; name != "" {
		s.Name = name
	} else if service, ok := back.(linux.Service); ok {
		s.Service = service
	} else {
		return back
	}
	var refused string
	s.Check, refused = s.Check.before(past)
	if role, ok := s.Role.(Returner); ok && refused == "" {
		s.Role, refused = role.Return(past)
	}
	if refused != "" {
		return linux.Refused(refused)
	}
	return s
}

// KeepsProcess reports whether a change doesn't make the process read any settings, so that their baselines still hold.
func (Service) KeepsProcess(c plan.Change) bool { return !Starts(c.Ops) && c.Risk.Level == plan.Safe }
