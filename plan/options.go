package plan

import (
	"slices"
	"time"
)

// Options say which plan to make.
type Options struct {
	// Parallelism bounds how many lanes are worked on at a time; 0 means 64.
	Parallelism int
	// Targets keeps these addresses (a block, an instance, a resource) and
	// what they need, or with Destroy what needs them; empty means all.
	Targets []string
	// Limit keeps these lanes; empty means all. !name excludes a lane, from the other names or
	// from all.
	Limit []string
	// Forget names hosts that are gone permanently: no block declares them any more, and they
	// must not be contacted.
	Forget []string
	// Destroy plans the removal of everything the configuration owns.
	Destroy bool
	// Allow has the consents of this run; see ParseConsent.
	Allow []string
	// Force lets changes cancel those that others are making to the same object, instead of waiting.
	Force bool
	// Renew replaces the certificates of hosts, however long they are still valid.
	Renew bool
	// Rollback plans the rollback of the last rollout.
	Rollback bool
	// Maintenance names the command, if the plan works on hosts without applying the configuration:
	// patch, reboot, restart, exec, drain or undrain. It removes nothing, and adds only history to ledgers.
	Maintenance string
	// Drain is what the command drain records, or what undrain deletes.
	Drain *Drain
	// LaterPass: the run has carried out a plan with these options, so the hosts of Forget may be forgotten already.
	LaterPass bool
	// EvenIfDrained names hosts that the plan must not leave out.
	EvenIfDrained []string
	// Lacks reports whether the configuration's checkout lacks a revision. It is nil without a checkout.
	Lacks func(Revision) bool
	// Baseline also collects the differences that a baseline could cover.
	Baseline bool
	// AllowUnreachable plans without the lanes that cannot be reached.
	AllowUnreachable bool
	// Lock, when set, locks each lane before it is read, for a run that carries the plan out at
	// once: what was read under the lock need not be read again. Lanes that another run has
	// locked are read without the lock, and Walk takes it later. The caller must call Release
	// at the end.
	Lock   *Holder
	Events Sink
	// Now is the time used in events; nil means time.Now.
	Now func() time.Time
}

// Revision is a commit of Git. Tree and Time are zero if they are unknown.
type Revision struct {
	Commit, Tree string
	Time         int64 // of the commit, in seconds since 1970
}

func (o Options) Emit(e Event) {
	if o.Events == nil {
		return
	}
	if o.Now != nil {
		e.At = o.Now()
	} else {
		e.At = time.Now()
	}
	o.Events(e)
}

func (o Options) Workers() int {
	if o.Parallelism <= 0 {
		return 64
	}
	return o.Parallelism
}

// Partial reports whether the plan is of a part of what is declared.
func (o Options) Partial() bool { return len(o.Targets)+len(o.Limit) > 0 }

// Excludes reports whether Limit excludes a lane by name. Such a host may hang, so nothing optional reads it.
func (o Options) Excludes(lane string) bool { return slices.Contains(o.Limit, "!"+lane) }
