package app

import "github.com/clusterform/clusterform/plan"

// State is what a platform reports of a workload. A job has no versions and no deployments.
type State struct {
	// Tidy removes the test instance that a killed run has left; nil without one.
	Tidy plan.Operation
	// Asked says that the platform was asked. Unread says why its answer is unusable, "" if it
	// is usable.
	Asked  bool
	Unread string
	// Established says that an Unread platform isn't new, so it may run things that the plan couldn't check.
	Established bool
	// Platform is what messages call it; default: the platform.
	Platform string
	// Cluster is the id of the platform, if it has one; see plan.Change.Cluster.
	Cluster string
	// Object is the id of a workload without an owner, if it has one; see plan.Change.Object.
	Object string
	Exists bool
	// Ending says that it has been deleted, but that its tasks may still run.
	Ending bool
	// Owner is the configuration that it is marked with, "" for none.
	Owner string
	// Deltas are the differences from the declaration. One of them is for Instances, if that differs from Wanted.
	Deltas []plan.Delta
	// Restrictions name the protections in the present labels of an app that is being removed.
	Restrictions []string
	// Replaces says that the change replaces all tasks. Without it, only the number of
	// instances changes.
	Replaces bool
	// OnlyLabels says that it replaces them because of the app's labels alone.
	OnlyLabels bool
	// Restarts says that the new tasks get the definition that the platform has, whatever is declared.
	Restarts bool
	// Submitted says that the platform has this definition, apart from the number of instances and
	// from settings that a deployment changes while it runs.
	Submitted bool
	// Running counts its tasks, or the active runs of a job. Instances is the number that the
	// platform is set to, and Wanted the number after the change.
	Running, Instances, Wanted int
	// ExternallyScaled says that the configuration doesn't decide the number of instances.
	ExternallyScaled bool
	// Version names the definition that the app has now, and Healthy the last one that is known to
	// have worked, "" for none. The platform keeps both, so that they survive a killed run.
	Version, Healthy string
	// Deployment is the one that is changing the app now; its ID is empty if there is none.
	Deployment Deployment
	// Paused says that its last deployment has failed, that tasks from before it still serve, and that any change
	// resumes it.
	Paused bool
	// Unhealthy says what is wrong with its tasks, "" for nothing.
	Unhealthy string
	// Unconfirmed counts the tasks that the platform lists as running on hosts that aren't in its cluster. Running
	// leaves them out.
	Unconfirmed int
	// Declared says, if its block is gone, that another block declares it now. Abandoned says that
	// the block of its platform is gone, too.
	Declared, Abandoned bool
	// Persistent says that it has volumes whose data is deleted with it.
	Persistent bool
	// RemovalEffects are those of its removal in favour of Input.Successor, which may be nil.
	RemovalEffects []plan.Effect
	// DeletedVolumes names the volumes that its removal deletes. LocalData are the directories and
	// volumes that its tasks can write to, and that stay on their hosts.
	DeletedVolumes, LocalData []string
	// Mounts are those of a Source that is being removed.
	Mounts []Mount
	// Alone says that the platform never runs two of its tasks at once.
	Alone bool
	// Replacing says that another app is removed as soon as this one is healthy.
	Replacing bool
	// AsRoot says that a job has no image and names no user.
	AsRoot bool
	// History summarises the runs of a job.
	History History
	// Consequences are those of the goal Deploy. This package adds those of Capacity.
	plan.Consequences
	// This package fills in Circumstances and Capacity before it calls Apply.
	Circumstances
	Capacity
}

// Redefines reports whether an app that exists differs in more than its number of instances.
func (s State) Redefines() bool {
	if s.Instances != s.Wanted {
		return len(s.Deltas) > 1
	}
	return len(s.Deltas) > 0
}

// Deployment is a change of an app that its platform is carrying out.
type Deployment struct {
	ID string
	// Supersede says that clusterform may cancel it: all apps in it belong to this configuration, or
	// the run has -force.
	Supersede bool
	// Shared says that it has other apps too. It only ends when all of them are healthy.
	Shared bool
}

// Circumstances are what the run knows about a workload, and its platform doesn't.
type Circumstances struct {
	// Interrupted says that the last run that changed the app didn't end well.
	Interrupted bool
	// Forced says that its deployment is cancelled even while it starts tasks.
	Forced bool
}

// stateOf returns what the platform reports of a workload, with the circumstances of the run.
func stateOf(w Workload, in plan.Input) State {
	s := w.Compare(in)
	s.Interrupted = in.Interrupted
	s.Forced = in.Force && s.Deployment.ID != ""
	return s
}

// Capacity is what a change of an app needs and costs.
type Capacity struct {
	// Impossible says why the platform would refuse the change or could never run its tasks, and
	// Unchecked why that isn't known.
	Impossible, Unchecked string
	// Certain says that Impossible also holds while the platform doesn't answer.
	Certain bool
	// Least is how many tasks serve at the worst moment. Accepted says that the declaration accepts
	// downtime.
	Least    int
	Accepted bool
	// Displaced is how many running tasks a lower number of instances ends although they are still wanted.
	Displaced int
	// NoHealthCheck says that nothing checks whether a new task serves before an old one ends.
	NoHealthCheck bool
	// Hold is set if the change keeps the tasks with the data on their hosts.
	Hold *Hold
	// Consequences are those of starting and ending its tasks, such as data that the new ones go on without. They
	// also count for the commands that restart and scale an app.
	plan.Consequences
}

// Hold says how tasks are replaced that have data on their hosts: each stops before its successor starts.
type Hold struct {
	// Hosts are those that the successors must run on, as the platform names them; nil leaves that to the declaration.
	Hosts []string
	// AtOnce says that all tasks stop before the first successor starts.
	AtOnce bool
}

// with returns the state with the capacity for its change.
func (s State) with(c Capacity) State {
	s.Capacity, s.Consequences = c, c.And(s.Consequences)
	return s
}
