package app

import (
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// mountedPaths implements providers.Provider.Effects. It names the apps that mount a path which the plan replaces or
// removes. Their tasks may run on other hosts, so this needs no consent.
func mountedPaths(declared []*plan.Resource) plan.JointEffects {
	users := map[string][]string{}
	for _, r := range declared {
		a, _ := r.Spec.(Resource)
		for _, v := range providers.Filter(a.Volumes, func(v Volume) bool { return v.Host.Set }) {
			source := path.Clean(v.Host.V)
			users[source] = append(users[source], string(r.Addr))
		}
	}
	return func(q *plan.Inquiry) map[string][]plan.Effect {
		if len(users) == 0 || q.Destroy {
			return nil
		}
		out := map[string][]plan.Effect{}
		for _, c := range q.Planned {
			for _, source := range slices.Compact(steps.FilesOf(c.Change.Ops)) {
				if users[source] != nil && c.Change.Action != plan.Create {
					out[c.Key()] = append(out[c.Key()], mountedPath(c.Change.Action, source, users[source]))
				}
			}
		}
		return out
	}
}

var (
	mountedPathRemoved = plan.Rule{Kind: plan.Breaks,
		When:      "The plan removes a path that the `volume` block of an app mounts.",
		Unchecked: "other mounts"}
	mountedFileReplaced = plan.Rule{Kind: plan.Keeps,
		When: "The plan replaces a file that the `volume` block of an app mounts. Running tasks keep the old " +
			"file until `app restart`.",
		Unchecked: "other mounts"}
)

// mountedPath returns the effect on one path. New content comes as a new file, and a bind mount keeps the old one.
func mountedPath(action plan.Action, source string, apps []string) plan.Effect {
	names := diag.Listed(providers.SortedSet(apps), 5)
	if action == plan.Delete {
		return mountedPathRemoved.On("the mount of "+source+" in "+names,
			"new tasks on this host don't get its present content, and may fail to start", "")
	}
	return mountedFileReplaced.On("the old "+source+" in the running tasks of "+names,
		"they mount that file; run clusterform app restart afterwards", "")
}
