package app

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// Deadline is how long a deployment may take when the app doesn't say.
const Deadline = 10 * time.Minute

// managed is what the resources of apps and jobs have in common.
type managed struct {
	kind  string // Apps or Jobs
	ID    string // of the claim
	owner string // name of the configuration
	// gone says that its block is gone, and adopted that it existed before that block.
	gone, adopted bool
	// Written is its block, nil if that is gone.
	Written *Declaration
}

func claimID(platform, name string) string { return platform + ":" + name }

func (m managed) claim(w Workload) plan.Claim {
	return plan.Claim{Kind: m.kind, ID: m.ID, Shared: true, Data: w.Data(), Declared: plan.Declared{Coexists: true}}
}

func (m managed) inherits(w Workload, c plan.Claim, f plan.Facts) bool {
	heir, is := w.(plan.Heir)
	return is && c.Kind == m.kind && heir.Inherits(c, f)
}

// Foreign reports whether another configuration owns the workload.
func (m managed) Foreign(s State) bool { return s.Owner != "" && s.Owner != m.owner }

// PlatformName returns what messages call the platform.
func (s State) PlatformName() string { return cmp.Or(s.Platform, "the platform") }

var workloadTakenOver = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "A block changes an app of Marathon or a job of Metronome that clusterform didn't make, and that no " +
		"apply has found equal to the block."}

// Takeover returns the effect of changing a workload that has no owner, and that no apply has found equal to its
// block. kind is Apps or Jobs.
func (s State) Takeover(in plan.Input, kind, name string) []plan.Effect {
	if !s.Exists || s.Owner != "" || in.Owned != nil {
		return nil
	}
	return []plan.Effect{workloadTakenOver.On(fmt.Sprintf("the %s %s", kind, name),
		"clusterform didn't make it, and its block replaces the whole definition",
		"Use another name, or first apply the block that clusterform adopt writes for it.")}
}

// begin starts the change of a declared workload. final says that there is nothing more to decide:
// the workload is new, unknown or refused.
func (m managed) begin(w Workload, in plan.Input, s State) (c plan.Change, final bool) {
	c = plan.Change{Action: plan.Update, Deltas: hideLogins(s.Deltas)}
	s.AddTo(&c)
	switch {
	case !s.Asked:
		return plan.Change{Action: plan.Unknown}, true
	case s.Unread != "" && !s.Certain:
		c.Why = []string{s.PlatformName() + " doesn't answer yet, so this is decided when it does: " + s.Unread}
		c.Blind = true
		if in.Owned == nil {
			c.Action = plan.Create
		} else {
			c.Deltas = nil // its present values are unknown, not missing
		}
	case m.Foreign(s):
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef(
			"The %s %s belongs to the configuration %q. Use another name, or remove it there first.",
			m.kind, w.Name(), s.Owner)}, true
	case s.Impossible != "":
		return plan.Change{Action: plan.None, Refusal: plan.Impossible(s.Impossible)}, true
	case !s.Exists:
		c.Action, c.Notes = plan.Create, append(c.Notes, s.unchecked()...)
	default:
		if len(s.Deltas) > 0 && in.Owned == nil && s.Owner == "" {
			c.Why = []string{"it exists already, and this configuration takes it over"}
		}
		return c, false
	}
	if c.Action == plan.Create && m.mayHaveMoved(in) {
		c.Guards = append(c.Guards, namesakes{m})
	}
	c.Ops = w.Apply(Deploy, s)
	return c, true
}

// remove decides on a workload whose block is gone.
func (m managed) remove(w Workload, in plan.Input, s State) plan.Change {
	leave := func(why string) plan.Change { return plan.Change{Action: plan.Forget, Why: []string{why}} }
	consequences, found := removalOf(w, in.Facts)
	next, _ := in.Successor.(Resource)
	losesVolumes := in.Successor != nil && s.Persistent && !next.settles(s)
	switch {
	case !s.Asked:
		return plan.Change{Action: plan.Unknown}
	case (found || m.adopted || in.Owned != nil && in.Owned.Adopted) && !m.yields(in) && !losesVolumes:
		c := leave("it existed before clusterform, and stays")
		c.Guards, c.Transition = consequences.IfKept, consequences.Transition
		return c
	case s.Declared:
		return leave("another block declares it now")
	case s.Unread != "" && s.Abandoned:
		return leave("its " + cmp.Or(s.Platform, "platform") + " doesn't answer and is no longer declared, " +
			"so it stays: " + s.Unread)
	case s.Unread != "":
		return plan.Change{Action: plan.Unknown, Notes: []string{fmt.Sprintf(
			"%s doesn't answer, so the %s keeps running until an apply that reaches it: %s",
			s.PlatformName(), m.kind, s.Unread)}}
	case s.Ending:
		return plan.Change{Action: plan.Delete, Ops: w.Apply(Remove, s), Why: []string{"its tasks haven't ended yet"}}
	case !s.Exists:
		return plan.NoChange()
	case m.Foreign(s):
		return leave(fmt.Sprintf("it now belongs to the configuration %q, and stays", s.Owner))
	case losesVolumes && len(s.Mounts) > 0 && TypeOf(PlatformOf(next.ID)) != TypeOf(PlatformOf(m.ID)):
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef(
			"The app %s has persistent volumes, whose data would be lost. %s", w.Name(), persistentRemedy)}
	case losesVolumes:
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef(
			"The app %s has persistent volumes, which can't move to another name or platform: their data would be "+
				"lost. Declare the new app in a block with another label, move the data, then remove this block.",
			w.Name())}
	case s.Persistent && next.Copies():
		c := leave("it stays with 0 instances, because its old data would be deleted with it; " +
			"delete it on its platform when you no longer need that")
		c.Ends = []plan.End{{Kind: m.kind, ID: m.ID, Shared: true}}
		return c
	}
	c := plan.Change{Action: plan.Delete, Ops: w.Apply(Remove, s),
		Guards: []plan.Guard{removalEffects(s.RemovalEffects)}}
	consequences.AddTo(&c)
	if s.Running > 0 {
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: s.Running}, true
	}
	return c
}

// Resource is an app as a plan sees it.
type Resource struct {
	App App
	managed
	ports []declaredPort
	moving
	// reached follow a deployment of new tasks, and fail unless these serve the proxies' users. compared come
	// before it.
	compared, reached []plan.Operation
	// preDeploy is nil for an app without that command, and for its earlier versions.
	preDeploy plan.Operation
}

var _ plan.Digester = Resource{}

func (r Resource) Queries() []plan.Query { return r.App.Queries() }

func (r Resource) Claim() plan.Claim {
	c := r.claim(r.App)
	c.Declared.Exclusive = r.awaitsRemoval()
	c.Declared.Stateful = r.stateful() || r.storesElsewhere(r.App)
	return c
}

// Inherits implements plan.Heir.
func (r Resource) Inherits(c plan.Claim, f plan.Facts) bool { return r.inherits(r.App, c, f) }

func (r Resource) Digest() string { return r.App.Declared() }

func (r Resource) Diff(in plan.Input) plan.Change {
	if r.gone {
		s := stateOf(r.App, in)
		return s.locate(s.tidy(r.removal(in, s)))
	}
	s := r.State(in)
	c := r.withData(r.decide(in, s), in, s)
	if r.Written != nil {
		c = r.Written.mover.NoteAgents(r, c, in)
	}
	return s.locate(s.tidy(r.withTransition(c, in, s)))
}

// tidy adds State.Tidy to a change.
func (s State) tidy(c plan.Change) plan.Change {
	if s.Tidy == nil || c.Refusal != nil || c.Action == plan.Forget {
		return c
	}
	if c.Action == plan.None {
		c.Action = plan.Update
	}
	c.Ops, c.Why = slices.Insert(c.Ops, 0, s.Tidy), append(c.Why, "a killed run has left its test instance")
	return c
}

// locate adds the ids of the platform and of the app to a change.
func (s State) locate(c plan.Change) plan.Change {
	c.Cluster, c.Object = s.Cluster, s.Object
	return c
}

// State compares the app, and checks the capacity for its change.
func (r Resource) State(in plan.Input) State {
	s := stateOf(r.App, in)
	if s.Asked && (!s.Exists || len(s.Deltas) > 0) {
		s = s.with(r.App.Capacity(in, s))
	}
	return s
}

func (r Resource) decide(in plan.Input, s State) plan.Change {
	c, final := r.begin(r.App, in, s)
	if final {
		if c.Action == plan.Create {
			c.Notes = append(c.Notes, r.uncheckedStart(s)...)
			c = r.afterPreDeploy(c)
		}
		return r.arrival(c, in)
	}
	goal := Follow
	switch {
	case len(s.Deltas) > 0 && s.Paused && !s.Replaces && s.Wanted > 0 && !in.Interrupted:
		return r.resumes()
	case len(s.Deltas) > 0:
		if goal = Deploy; s.Deployment.ID != "" {
			c.Notes = append(c.Notes, s.locked())
		}
		if s.Paused {
			c.Notes = append(c.Notes, "its last update has failed and is paused; if this version has the same fault, "+
				"the app may lose the tasks that still serve")
		}
		c.Risk, c.Agreed = s.risk()
		if r.idle && s.Running > 0 {
			c.Guards = append(c.Guards, earlyStop{r.Written.In.Addr, r.ID})
		}
		c.Notes = append(append(c.Notes, s.traffic()), s.unchecked()...)
	case s.Replacing && (s.Unhealthy != "" || in.Interrupted):
		c.Why = []string{"it must be healthy before the app that it replaces is removed"}
	case s.Unhealthy == "" && in.Interrupted && len(r.compared) > 0 && s.Running > 0:
		c.Why = []string{"no run has seen its new tasks serve their users"}
	case s.Unhealthy == "" && (s.Deployment.ID == "" || s.Deployment.Shared && !in.Interrupted):
		return plan.NoChange()
	case in.Interrupted || s.Deployment.ID != "":
		c.Why = []string{"its last deployment isn't finished: " + cmp.Or(s.Unhealthy, "deployment "+s.Deployment.ID)}
	default:
		return plan.Change{Action: plan.None, Notes: []string{s.Unhealthy}}
	}
	c.Ops = r.App.Apply(goal, s)
	if goal == Follow {
		c.Ops = slices.Concat(c.Ops, r.reached)
	} else if s.Replaces {
		c = r.afterPreDeploy(c)
		c.Ops = slices.Concat(r.compared, c.Ops, r.reached)
	}
	return c
}

// gistOf returns the new image and the new number of instances. Other values may be secret without a mark.
func gistOf(deltas []plan.Delta) string {
	var parts []string
	for _, d := range deltas {
		name := d.Field[strings.LastIndex(d.Field, ".")+1:]
		known := d.Field == "instances" || name == "image" && !strings.Contains(d.Field, "env.")
		if known && d.Secrecy < plan.Hidden && len(parts) < 2 {
			parts = append(parts, fmt.Sprintf("%s %s -> %s", name, shortImage(d.Before), shortImage(d.After)))
		}
	}
	return strings.Join(parts, ", ")
}

// shortImage leaves out the registry, and most of a digest.
func shortImage(ref string) string {
	name, digest, pinned := strings.Cut(path.Base(strings.Trim(cmp.Or(ref, "none"), `"`)), "@sha256:")
	if pinned {
		return fmt.Sprintf("%s@%.12s", name, digest)
	}
	return name
}

// resumes refuses a change that would give the remaining tasks a version that has failed.
func (r Resource) resumes() plan.Change {
	return plan.Unsafef("The last update of %s has failed and is paused. This change would resume it, and replace "+
		"the tasks that still serve. First roll it back, or apply a version that works.", r.App.Name()).Change()
}

// Reached returns the resource with a further check of its new tasks. If that fails, the app goes back.
func (r Resource) Reached(check plan.Operation) Resource {
	r.reached = append(slices.Clip(r.reached), check)
	return r
}

// Compared returns the resource with an operation that notes, for such a check, how its old tasks do.
func (r Resource) Compared(note plan.Operation) Resource {
	r.compared = append(slices.Clip(r.compared), note)
	return r
}

func (r Resource) removal(in plan.Input, s State) plan.Change {
	c := r.remove(r.App, in, s)
	if c.Action == plan.Delete {
		c.Ends = append(c.Ends, r.ends()...)
		c.Effects = append(c.Effects, s.localData(in.Successor)...)
		c.Guards = append(c.Guards, deletedVolumes{r.App.Name(), s.DeletedVolumes})
		if in.Successor == nil && len(s.LocalData) > 0 {
			c.Guards = append(c.Guards, dataOfNewApps(s.LocalData))
		}
	}
	if next, replaced := in.Successor.(Resource); replaced {
		if c.Action == plan.Forget && !s.Declared { // the app stays, but its routes lead to the successor
			c.Effects = append(c.Effects, s.localData(next)...)
		}
		if c.Action == plan.Delete && next.Written != nil {
			c.Guards = append(c.Guards, next.Written.mover.Departure(r, next)...)
		}
		if c.Action == plan.Delete {
			c.Effects = append(c.Effects, r.idleSuccessor(s, next)...)
		}
		if s.Exists && !s.Declared {
			c.Effects = append(c.Effects, r.lostDrift(in.Facts, next)...)
		}
		c.Effects = append(c.Effects, r.unprotected(s, next)...)
		c = r.departure(c, s, next)
	}
	return r.withRemoval(c, in, s)
}

func (s State) unchecked() []string {
	if s.Unchecked == "" {
		return nil
	}
	return []string{"the plan can't check whether its tasks fit: " + s.Unchecked}
}

// locked says what becomes of the deployment that is changing the app.
func (s State) locked() string {
	if s.Deployment.Supersede {
		return "this cancels deployment " + s.Deployment.ID
	}
	return "deployment " + s.Deployment.ID + " locks it, and apply waits for its end; -force cancels it"
}

// starts reports whether the change starts an app that is set to no instances, or doesn't exist.
func (s State) starts() bool { return s.Unread == "" && s.Instances == 0 && s.Wanted > 0 }

// ended returns how many running tasks the change ends.
func (s State) ended() int {
	if s.Replaces {
		return s.Running
	}
	return max(0, s.Running-s.Wanted) + s.Displaced
}

// risk returns what the change costs. If new tasks serve before the old ones end, the old ones
// are drained; if none keeps serving, they are killed.
func (s State) risk() (plan.Risk, bool) {
	switch n := s.ended(); {
	case n == 0:
		return plan.Risk{}, false
	case s.Least == 0:
		return plan.Risk{Level: plan.Kills, Tasks: n}, s.Accepted
	default:
		return plan.Risk{Level: plan.Drains, Tasks: n}, false
	}
}

// traffic says what the change means to those who use the app.
func (s State) traffic() string {
	switch {
	case s.Displaced > 0:
		return fmt.Sprintf("replaces %s, because the platform ends running tasks before those that wait to start; "+
			"%d of %d keep serving", providers.Count(s.Displaced, "task"), s.Least, s.Running)
	case !s.Replaces && s.Wanted == s.Running:
		return "no task is replaced"
	case !s.Replaces && s.Wanted > s.Running:
		return fmt.Sprintf("scales from %d to %d; no task is replaced", s.Running, s.Wanted)
	case !s.Replaces && s.Wanted == 0:
		return fmt.Sprintf("scales from %d to 0, so the app and its routes stop answering", s.Running)
	case !s.Replaces:
		return fmt.Sprintf("scales from %d to %d; the others aren't replaced", s.Running, s.Wanted)
	case s.Running == 0 && s.Wanted > 0:
		return "no task runs now; starts " + providers.Count(s.Wanted, "task")
	case s.Running == 0:
		return "no task runs now"
	case s.Persistent:
		return fmt.Sprintf("replaces %s; each ends before its successor starts, which needs its volumes; "+
			"at least %d of %d keep serving", providers.Count(s.Running, "task"), s.Least, s.Running)
	case s.Hold != nil && s.Least > 0:
		return fmt.Sprintf("replaces %s, one at a time; at least %d of %d keep serving",
			providers.Count(s.Running, "task"), s.Least, s.Running)
	case s.Least == 0:
		return fmt.Sprintf("stops %s before others start, so the app has downtime", providers.Count(s.Running, "task"))
	case s.NoHealthCheck && s.Least < min(s.Running, s.Wanted):
		return fmt.Sprintf("replaces %s, and stops some before their successors start; it goes on even if those "+
			"don't work, because the app has no health check", providers.Count(s.Running, "task"))
	case s.NoHealthCheck:
		return fmt.Sprintf("replaces %s as soon as others have started, even if those fail at once: "+
			"the app has no health check", providers.Count(s.Running, "task"))
	}
	return fmt.Sprintf("replaces %s; at least %d of %d keep serving",
		providers.Count(s.Running, "task"), s.Least, s.Running)
}
