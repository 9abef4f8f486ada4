package kubernetes

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps/kube"
)

// hookMarks are the annotations that tell Helm and Argo CD when to create an object.
var hookMarks = []struct {
	key               string
	install, teardown []string
}{
	{"helm.sh/hook", []string{"pre-install", "post-install", "pre-upgrade", "post-upgrade"},
		[]string{"pre-delete", "post-delete", "pre-rollback", "post-rollback"}},
	{"argocd.argoproj.io/hook", []string{"PreSync", "Sync", "PostSync"},
		[]string{"PreDelete", "PostDelete", "SyncFail"}},
}

var teardownHookRuns = plan.Rule{Kind: plan.Starts, Needs: plan.AllowDataLoss,
	When: "A manifest creates a Job or a pod that is a hook of Helm or Argo CD only for deletions, rollbacks or " +
		"failed syncs."}

// teardownHook returns the effect of creating a Job or a pod that is meant only for a removal or a rollback. The output
// of helm template includes such uninstallers.
func teardownHook(o kube.Object) []plan.Effect {
	if kindOf(o) != jobKind && kindOf(o) != podKind {
		return nil
	}
	for _, mark := range hookMarks {
		events := strings.Fields(strings.ReplaceAll(o.Annotation(mark.key), ",", " "))
		runsAt := func(event string) bool { return slices.Contains(events, event) }
		if slices.ContainsFunc(mark.teardown, runsAt) && !slices.ContainsFunc(mark.install, runsAt) {
			return []plan.Effect{teardownHookRuns.On(o.Title(),
				"it runs now and may delete data, but its "+mark.key+" is "+strings.Join(events, ","),
				"Remove the hook from the manifest. helm template --no-hooks omits all hooks.")}
		}
	}
	return nil
}
