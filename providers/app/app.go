// Package app has the block app: a program that runs on a platform, with the settings that all
// platforms share. It owns the schema, what a plan says of an app, and the contract that a
// platform fulfils.
//
// It depends on no platform: the registry passes each of them to Provider, and each implements
// Platform in a package of its own. Start reading at Spec (what is declared), then Platform,
// then Resource (what a plan decides).
package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Kind is a kind of platform.
type Kind struct {
	// Of returns the platform that a block's handle stands for; nil for other handles.
	Of func(handle any) Platform
	// Left is an app whose block is gone, on the platform with this address; nil for apps of
	// other kinds.
	Left func(platform string, c plan.Claim) App
	// Recognise finds the apps that run on such platforms; nil for none.
	Recognise *providers.Recognise
}

// Platform runs apps. Like a resource it performs no I/O.
type Platform interface {
	// Reach returns the hosts through which the platform is reached, in order, and the barrier
	// that is done when the platform accepts apps.
	Reach() (hosts []string, ready string)
	// Accept turns the declaration into an app, or reports at its source what the platform
	// would reject. The platform's own block is among the nested blocks of the instance.
	Accept(in *providers.Instance, s *Spec) (App, diag.List)
}

// App is one app on its platform. Its methods are pure, as those of plan.Spec are.
type App interface {
	// Name is unique on the platform.
	Name() string
	// Images are the container images that the app runs.
	Images() []string
	Queries() []plan.Query
	// Compare says how the app is, and what differs from how it is declared.
	Compare(plan.Input) State
	// Deploy brings the app to its declared state and waits until its tasks are healthy. If they
	// aren't in time, it waits until the last healthy version serves again. That version is
	// recorded on the platform.
	Deploy(State) []plan.Operation
	// Follow waits for a deployment that is under way, and undoes it as Deploy does.
	Follow(State) []plan.Operation
	// Remove deletes the app, unless another configuration than this owner has taken it over.
	Remove(owner string) []plan.Operation
	// Usage reads from the answers to Queries what depends on the app.
	Usage(plan.Facts) Usage
	// Tasks asks where the tasks of the app run; URLs reads the answer. ok is false where that
	// isn't known.
	Tasks() plan.Query
	URLs(plan.Facts) (urls []string, ok bool)
	// Restart replaces all tasks with new ones of the same definition; Scaled returns the app
	// with another number of instances.
	Restart(State) (State, []plan.Operation)
	Scaled(instances int) App
	// Earlier returns the previous healthy version of the app, with as many tasks as it has now.
	Earlier(Ask) (App, error)
	// Stored returns the query for a version of the app, and what makes that app from the answer.
	Stored(version string) (plan.Query, func(plan.Facts) (App, error))
	// Inside runs a command beside a task: in its container, or with its namespaces, directory,
	// user and environment.
	Inside(ask Ask, which Which, command []string, terminal bool) (Inside, error)
	// Logs reads a file of the running tasks, such as stdout: next gives what they wrote since
	// its last call, at first the last bytes of it.
	Logs(ask Ask, file string, last int) (next func() ([]LogChunk, error), err error)
	// Data is kept in the app's claim; Left makes the app from it when its block is gone.
	Data() map[string]string
	// Declared returns the whole declaration, sensitive values included. It is never stored:
	// only keyed digests of it are.
	Declared() string
}

// Handle is what other blocks may know of an app.
type Handle struct {
	App      App
	Platform string // address of its block
}

// Provider returns the provider of apps. M is the schema of what only Marathon has.
func Provider[M any](kinds ...Kind) providers.Provider {
	block := providers.Define("app", "A program that runs on a platform, such as Marathon", false, func(in *providers.Instance, b *block[M]) (providers.Expansion, diag.List) {
		return expand(in, &b.Spec, kinds)
	}).Exporting(map[string]string{
		urls:   "URLs of its running tasks, on their first port; in outputs only",
		routes: "its routes, for the module discovery",
	}).Recognised(recognise(kinds))
	return providers.Provider{
		Name:   "app",
		Blocks: []providers.Block{block, proxyKind()},
		Settle: checkRoutes,
		Orphans: map[string]func(plan.Claim) plan.Spec{claimKind: func(c plan.Claim) plan.Spec {
			for _, k := range kinds {
				address, _, _ := strings.Cut(c.ID, ":")
				if a := k.Left(address, c); a != nil {
					return Resource{ID: c.ID, App: a, Owner: c.Configuration, Gone: true}
				}
			}
			return nil
		}},
	}
}

// recognise finds the apps on platforms of all kinds.
func recognise(kinds []Kind) *providers.Recognise {
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(k Kind) bool { return k.Recognise == nil })
	return &providers.Recognise{
		Ask: func(s *providers.Survey, host string) (out []plan.Query) {
			for _, k := range kinds {
				out = append(out, k.Recognise.Ask(s, host)...)
			}
			return out
		},
		Find: func(s *providers.Survey) (out []providers.Found) {
			for _, k := range kinds {
				out = append(out, k.Recognise.Find(s)...)
			}
			return out
		},
	}
}

const (
	claimKind = "app"
	urls      = "urls"
)

func expand(in *providers.Instance, s *Spec, kinds []Kind) (providers.Expansion, diag.List) {
	p := platform(in.World.Handles[s.Platform.V.ID], kinds)
	if p == nil {
		return providers.Expansion{}, diag.Errorf(s.Platform.At, "Not a platform", "%s can't run apps. Set platform to a block that can, such as marathon.main.", s.Platform.V.ID)
	}
	if ds := s.check(in); ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	a, ds := p.Accept(in, s)
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	hosts, ready := p.Reach()
	r := in.Resource("", hosts[0], Resource{ID: claimID(s.Platform.V.ID, a.Name()), App: a, Owner: in.World.Name,
		endpoints: s.endpoints(in.Addr, a.Name())})
	r.Via, r.Needs = hosts[1:], []string{ready}
	for _, p := range s.programs() {
		p.Guard(r)
	}
	return providers.Expansion{
		Resources: []*plan.Resource{r},
		Handle:    &Handle{App: a, Platform: s.Platform.V.ID},
		Exports:   map[string]cty.Value{routes: s.routes(a.Name())},
		Deferred: map[string]providers.Deferred{urls: {
			Type: cty.List(cty.String), Lanes: hosts,
			Queries: func(string) []plan.Query { return []plan.Query{a.Tasks()} },
			Value: func(_ string, f plan.Facts) (cty.Value, bool) {
				list, ok := a.URLs(f)
				out := []cty.Value{}
				for _, u := range list {
					out = append(out, cty.StringVal(u))
				}
				if len(out) == 0 {
					return cty.ListValEmpty(cty.String), ok
				}
				return cty.ListVal(out), ok
			},
		}},
	}, ds
}

func platform(handle any, kinds []Kind) Platform {
	for _, k := range kinds {
		if p := k.Of(handle); p != nil {
			return p
		}
	}
	return nil
}

func claimID(platform, name string) string { return platform + ":" + name }

// State is how an app is on its platform.
type State struct {
	// Asked says that the platform was asked. Unread says why its answer is unusable, "" if it
	// is usable.
	Asked  bool
	Unread string
	Exists bool
	// Owner is the configuration that the app is marked with, "" for none.
	Owner  string
	Deltas []plan.Delta
	// Replaces says that the change replaces all tasks. Without it, only the number of
	// instances changes.
	Replaces bool
	// Running are its tasks now, Wanted the instances that are declared, and Least how many
	// serve at the worst moment of the change.
	Running, Wanted, Least int
	// NoHealthCheck says that nothing checks whether a new task serves before an old one ends.
	NoHealthCheck bool
	// ExternallyScaled says that the configuration doesn't decide the number of instances.
	ExternallyScaled bool
	// Accepted says that the declaration accepts downtime during the change.
	Accepted bool
	// Version names the definition that the app has now, and Healthy the last one that is known to
	// have worked, "" for none.
	Version, Healthy string
	// Interrupted says that the last run that changed the app didn't end well.
	Interrupted bool
	// Deployment is the id of the deployment that is changing the app now. Supersede says that
	// clusterform may cancel it: all apps in it belong to this configuration, or the run has
	// -force. Forced says the latter: the deployment is cancelled even while it starts tasks.
	Deployment        string
	Supersede, Forced bool
	// Unhealthy says what is wrong with its tasks, "" for nothing.
	Unhealthy string
	// Declared says, for an app whose block is gone, that another block declares it now.
	Declared bool
	// Abandoned says, for such an app, that the block of its platform is gone, too.
	Abandoned bool
	// Persistent says that it has volumes whose data is deleted with it.
	Persistent bool
	// Replacing says that another app is removed as soon as this one is healthy.
	Replacing bool
	// Impossible says why no machine of the platform could ever run it, and Unchecked why that
	// isn't known.
	Impossible, Unchecked string
}

// Resource is an app as a plan sees it.
type Resource struct {
	ID    string
	App   App
	Owner string // name of the configuration
	Gone  bool

	endpoints []endpoint
}

var (
	_ plan.Digester = Resource{}
)

func (r Resource) Queries() []plan.Query { return r.App.Queries() }

func (r Resource) Claim() plan.Claim {
	return plan.Claim{Kind: claimKind, ID: r.ID, Shared: true, Coexists: true, Data: r.App.Data()}
}

func (r Resource) Digest() string { return r.App.Declared() }

func (r Resource) Diff(in plan.Input) plan.Change { return r.decide(in, r.App.Compare(in)) }

func (r Resource) decide(in plan.Input, s State) plan.Change {
	if !s.Asked {
		return plan.Change{Action: plan.Unknown}
	}
	if r.Gone {
		return r.remove(in, s)
	}
	// The platform replaces each task that ends with one of the version that isn't healthy yet.
	unproved := s.Deployment != "" && s.Supersede && s.Healthy != "" && s.Healthy != s.Version
	c := plan.Change{Action: plan.Update, Deltas: s.Deltas, Repairs: unproved}
	switch {
	case s.Unread != "":
		c.Why = []string{"the platform doesn't answer yet, so this is decided when it does: " + s.Unread}
		if in.Owned == nil {
			c.Action = plan.Create
		}
		c.Ops = r.App.Deploy(s)
		return c
	case s.Exists && s.Owner != "" && s.Owner != r.Owner:
		return plan.Change{Action: plan.None, Unsafe: true, Problem: fmt.Sprintf("The app %s belongs to the configuration %q. Use another name, or remove it there first.", r.App.Name(), s.Owner)}
	case s.Impossible != "":
		return plan.Change{Action: plan.None, Problem: s.Impossible}
	case !s.Exists:
		c.Action, c.Ops, c.Notes = plan.Create, r.App.Deploy(s), s.unchecked()
		return c
	case len(s.Deltas) == 0 && s.Replacing && (s.Unhealthy != "" || in.Interrupted):
		c.Why = []string{"it must be healthy before the app that it replaces is removed"}
		c.Ops = r.App.Follow(s)
		return c
	case len(s.Deltas) == 0 && s.Unhealthy == "" && s.Deployment == "":
		return plan.NoChange()
	case len(s.Deltas) == 0 && (in.Interrupted || s.Deployment != ""):
		c.Why = []string{"its last deployment isn't finished: " + cmp.Or(s.Unhealthy, "deployment "+s.Deployment)}
		c.Ops = r.App.Follow(s)
		return c
	case len(s.Deltas) == 0:
		return plan.Change{Action: plan.None, Notes: []string{s.Unhealthy}}
	}
	if in.Owned == nil && s.Owner == "" {
		c.Why = append(c.Why, "it exists already, and this configuration takes it over")
	}
	if s.Deployment != "" {
		c.Notes = append(c.Notes, s.locked())
	}
	c.Risk, c.Agreed = s.risk()
	c.Notes = append(append(c.Notes, s.traffic()), s.unchecked()...)
	c.Ops = r.App.Deploy(s)
	return c
}

func (s State) unchecked() []string {
	if s.Unchecked == "" {
		return nil
	}
	return []string{"the plan can't check whether its tasks fit: " + s.Unchecked}
}

// locked says what becomes of the deployment that is changing the app.
func (s State) locked() string {
	if s.Supersede {
		return "this cancels deployment " + s.Deployment
	}
	return "deployment " + s.Deployment + " locks it, and apply waits for its end; -force cancels it"
}

// ended returns how many running tasks the change ends.
func (s State) ended() int {
	if s.Replaces {
		return s.Running
	}
	return max(0, s.Running-s.Wanted)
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
	case !s.Replaces && s.Wanted >= s.Running:
		return fmt.Sprintf("scales from %d to %d; no task is replaced", s.Running, s.Wanted)
	case !s.Replaces:
		return fmt.Sprintf("scales from %d to %d; the others aren't replaced", s.Running, s.Wanted)
	case s.Running == 0:
		return "no task runs now"
	case s.Persistent:
		return fmt.Sprintf("replaces %s; each ends before its successor starts, which needs its volumes; "+
			"at least %d of %d keep serving", providers.Count(s.Running, "task"), s.Least, s.Running)
	case s.NoHealthCheck:
		return fmt.Sprintf("replaces %s as soon as others have started, even if those fail at once: the app has no health check", providers.Count(s.Running, "task"))
	}
	return fmt.Sprintf("replaces %s; at least %d of %d keep serving", providers.Count(s.Running, "task"), s.Least, s.Running)
}

func (r Resource) remove(in plan.Input, s State) plan.Change {
	leave := func(why string) plan.Change { return plan.Change{Action: plan.Forget, Why: []string{why}} }
	switch {
	case in.Owned != nil && in.Owned.Adopted:
		return leave("it existed before clusterform, and stays")
	case s.Declared:
		return leave("another block declares it now")
	case s.Unread != "" && s.Abandoned:
		return leave("its platform doesn't answer and is no longer declared, so it stays: " + s.Unread)
	case s.Unread != "":
		return plan.Change{Action: plan.Unknown, Notes: []string{"the platform doesn't answer, so the app keeps running until an apply that reaches it: " + s.Unread}}
	case !s.Exists:
		return plan.NoChange()
	case s.Owner != "" && s.Owner != r.Owner:
		return leave(fmt.Sprintf("it now belongs to the configuration %q, and stays", s.Owner))
	case in.Replaced && s.Persistent:
		return plan.Change{Action: plan.None, Unsafe: true, Problem: fmt.Sprintf(
			"The app %s has persistent volumes, which can't move to another name or platform: their data would be "+
				"deleted. Declare the new app in a block with another label, move the data, then remove this block.",
			r.App.Name())}
	}
	c := plan.Change{Action: plan.Delete, Ends: r.ends(), Ops: r.App.Remove(r.Owner)}
	if in.Replaced {
		c.Why = []string{"its block declares another name or platform now; it keeps running until that app is healthy"}
	}
	if s.Running > 0 {
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: s.Running}, true
	}
	return c
}

// Deadline is how long a deployment may take when the app doesn't say.
const Deadline = 10 * time.Minute
