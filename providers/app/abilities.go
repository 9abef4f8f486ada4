package app

import (
	"context"
	"reflect"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/transfer"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/steps"
)

// This file has the optional part of the contract. A platform that lacks an ability also lacks the checks that need
// it, so Kind.Without must say why. Package apptest tests that, and has a row for each interface here and for
// plan.Heir.

// Excuse is the reason why a kind of platform lacks an ability.
type Excuse struct {
	Ability reflect.Type
	// Reason is a phrase for the table in docs/internals/extending.md.
	Reason string
}

// Without returns the excuse for lacking the interface T.
func Without[T any](reason string) Excuse { return Excuse{reflect.TypeFor[T](), reason} }

// Implementation returns what fulfils the contract for a declared app or job. The workload is nil for other resources.
func Implementation(r *plan.Resource) (Kind, Platform, Workload) {
	d := WrittenOf(r)
	if d == nil {
		return Kind{}, nil, nil
	}
	return d.Kind, d.Platform, WorkloadOf(r)
}

// Based is a platform that runs only containers, and may have an image for the tasks without one.
type Based interface{ BaseImage() string }

// Configured is a platform whose block has arguments that change what becomes of its workloads.
type Configured interface{ Sets(argument string) bool }

// Lister is a platform whose apps a plan can read, also those that no block declares.
type Lister interface {
	// Apps asks once, and returns no endpoints.
	Apps(Ask) ([]feed.App, error)
	// Created asks once for feed.App.Created.
	Created(ask Ask, name string) (time.Time, error)
}

// Forwarder is a platform with a resolver of its own.
type Forwarder interface {
	// Forward returns the resources that send the questions for some zones to these IP addresses.
	Forward(proxy *providers.Instance, zones, servers []string) []*plan.Resource
}

// Catalog is a platform that workloads leave, and that can look for one which no block declares.
type Catalog interface {
	Platform
	Named(name string) Workload
}

// Auditor is a workload that accounts for the fields of a definition that somebody else wrote.
type Auditor interface {
	// Audit sets Replaced if a deployment would send the whole definition.
	Audit(plan.Input) plan.Audit
}

// Composite is a workload that consists of several objects, which its removal also affects. Somebody else may have
// made each of them.
type Composite interface {
	// Removal reads from the answers to Queries what the goal Remove does. found says that somebody else
	// has made the object that runs the tasks, so that the workload counts as adopted.
	Removal(plan.Facts) (_ Ending, found bool)
}

// Placer is a workload that can tell on which declared hosts its tasks may start. lane reaches its platform.
type Placer interface {
	Hosts(q *plan.Inquiry, lane string) []string
}

// Starter is a Definition that says how its containers start.
type Starter interface {
	// Starts takes the label of a container block, or "".
	Starts(container string) Start
}

// Comparer is an app that is being replaced, and that can compare what runs with the block of its successor.
type Comparer interface {
	// Undeclared names the fields whose present value the block doesn't have. It fails for a block that its platform
	// can't express.
	Undeclared(f plan.Facts, next Successor) (fields []string, ok bool)
}

// Successor is an app that replaces another one, with its block.
type Successor struct {
	App  App
	In   *providers.Instance
	Spec *Spec
}

// Renamer is an app or a job that can be compared with the one that had its former name.
type Renamer interface {
	// WithName returns a copy whose Compare looks at the workload with that name.
	WithName(name string) Workload
}

// JobComparer is a Comparer for jobs.
type JobComparer interface {
	Undeclared(f plan.Facts, next *providers.Instance, s *JobSpec) (fields []string, ok bool)
}

// Storing is an app that may have volumes in the fields of its platform.
type Storing interface {
	// Stores returns the directories of hosts, and the names of volumes, in which its tasks can keep data.
	Stores() []string
}

// Labeller is an app whose platform shows its labels to proxies.
type Labeller interface {
	// Shown returns the name, labels and ports of its definition. A service port is 0 if the platform
	// chooses it.
	Shown() feed.App
}

// PortHolder is an app whose platform listens on fixed ports of hosts for it.
type PortHolder interface {
	// HeldPorts returns the TCP ports that it may hold on a host.
	HeldPorts(host string) []int
}

// NameUser is an app that needs other settings if a proxy answers names on its platform.
type NameUser interface {
	// UsingNames takes the IP addresses of the servers. guarded says that a route restricts access to the app, so
	// that no other way to it may open.
	UsingNames(servers []string, guarded bool) App
}

// SelfRouted is an app whose platform may serve its routes, so that proxies don't.
type SelfRouted interface{ ServesRoutes() bool }

// Sited is a workload that knows its Site.
type Sited interface{ Site() Site }

// CheckLogger is a workload whose platform keeps the output of health checks.
type CheckLogger interface {
	// FailedCheck returns what the last check of a task wrote, if it failed and that can be read.
	FailedCheck(Ask, Instance) []byte
}

// Replacer is an app whose single tasks can be replaced. Each method asks once, and also uses the answers to Queries.
// Its errors are sentences without their full stop.
type Replacer interface {
	// ReplaceTask takes the whole id of a task, or its ShortID.
	ReplaceTask(ask Ask, id string) (Replacement, error)
	// Spread moves tasks until no host has more than its share.
	Spread(Ask) (Replacement, error)
	// Reactivate ends what a spread has done to the agents of Replacement.Agents.
	Reactivate(agents map[string]string) plan.Operation
}

// Runner is an app that can start a task with its declared image and settings, and another command.
type Runner interface {
	// CannotRun says why this app can't, "" if it can.
	CannotRun() string
	// RunOnce returns when the task has ended, and fails unless its command ran to its end. dial connects from a host
	// that reaches the platform.
	RunOnce(ctx context.Context, dial steps.Dial, say func(string), o OneOff) (Outcome, error)
}

// Source is an app whose data can be copied away.
type Source interface {
	// Locate returns the directory of a mount of the running task, and the names and addresses of its host.
	Locate(Ask, Mount) (host []string, dir string, err error)
	// Neighbours returns the mounts of the platform's other apps that run on a host, by the names of the apps.
	Neighbours(ask Ask, host []string) (map[string][]Mount, error)
	// Suspend scales the app to 0, which keeps its volumes, and waits for the end of its task. It fails if that
	// has started on another host.
	Suspend(host []string) plan.Operation
}

// Keeper is an app whose platform can keep it on one node, with its data.
type Keeper interface {
	// Provide returns the operations that make a persistent volume on its node, before the app is deployed.
	Provide(Volume) []plan.Operation
	// Directory returns where the node has that volume, or will have it. ask reaches the platform.
	Directory(ask Ask, v Volume) (string, error)
	// CheckNode says why no task could start on a host, unless Capacity does.
	CheckNode(ask Ask, host *providers.Host) error
}

// Preparer is a Keeper that can find out on its node whether a task could start there.
type Preparer interface {
	// Prepare returns operations that run while the old app still serves, before the copies to the node.
	Prepare(node string, copies []transfer.Copy) []plan.Operation
}
