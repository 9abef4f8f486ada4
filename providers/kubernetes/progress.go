package kubernetes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/steps/kube"
)

const jobKind = "batch/Job"

// progress says what an object lacks to be ready, "" for nothing. failed says that waiting won't help.
func progress(o kube.Object) (lacks string, failed bool) {
	switch kindOf(o) {
	case jobKind:
		return jobProgress(o)
	case podKind:
		return podProgress(o)
	case routeKind:
		return Rejection(o), false // Admission decides when that is final
	}
	r := RolloutOf(o)
	if lacks = r.Problem(); lacks == "" || r.Unseen {
		return lacks, false
	}
	if o.Get("spec.paused") == true {
		lacks += "; its rollout is paused"
	}
	if refusal := o.Condition("ReplicaFailure"); refusal["status"] == "True" {
		lacks += "; " + refusal.Text("message")
	}
	return lacks, false // the condition ProgressDeadlineExceeded may be that of an earlier rollout
}

func jobProgress(job kube.Object) (lacks string, failed bool) {
	switch failure := job.Condition("Failed"); {
	case failure["status"] == "True":
		return "the Job has failed: " + strings.TrimSuffix(failure.Text("message"), "."), true
	case job.Condition("Complete")["status"] == "True" || job.Get("spec.suspend") == true:
		return "", false
	}
	return fmt.Sprintf("the Job isn't complete: %d active, %d succeeded and %d failed pods", job.Int("status.active"),
		job.Int("status.succeeded"), job.Int("status.failed")), false
}

func podProgress(pod kube.Object) (lacks string, failed bool) {
	seen := pod.Int("status.observedGeneration") // older kubelets don't report it
	switch phase := pod.Text("status.phase"); {
	case phase == "Succeeded":
		return "", false
	case phase == "Failed":
		return "the Pod has failed: " + podObstacle(pod), true
	case seen > 0 && seen < pod.Int("metadata.generation"):
		return "its node hasn't seen the change yet", false
	case pod.Condition("Ready")["status"] == "True":
		return "", false
	}
	return "the Pod isn't ready: " + podObstacle(pod), false
}

// podsOf returns the query for the pods of a workload, if it selects them by plain labels.
func podsOf(workload kube.Object) (q kube.List, ok bool) {
	var labels []string
	for name, value := range workload.Part("spec.selector.matchLabels") {
		labels = append(labels, fmt.Sprint(name, "=", value))
	}
	slices.Sort(labels)
	q = kube.List{Kind: pods, Namespace: namespaceOf(workload), Labels: strings.Join(labels, ","), Optional: true}
	return q, labels != nil && podOf(workload) != nil
}

// firstObstacle returns a clause on the first pod that isn't ready, "" for none.
func firstObstacle(pods []kube.Object) string {
	for _, pod := range pods {
		if pod.Condition("Ready")["status"] != "True" && !pod.Deleting() && !hasFinished(pod) {
			return "; pod " + pod.Name() + ": " + podObstacle(pod)
		}
	}
	return ""
}

// podObstacle returns the most specific reason why a pod isn't ready.
func podObstacle(pod kube.Object) string {
	if message := cmp.Or(pod.Text("status.message"), pod.Condition("PodScheduled").Text("message")); message != "" {
		return strings.TrimRight(message, ". ")
	}
	for _, c := range append(pod.Items("status.initContainerStatuses"), pod.Items("status.containerStatuses")...) {
		if code := c.Int("state.terminated.exitCode"); code != 0 {
			return fmt.Sprintf("the container %s exited with status %d", c.Text("name"), code)
		}
		if reason := c.Text("state.waiting.reason"); reason != "" {
			return fmt.Sprintf("the container %s is waiting (%s)", c.Text("name"), reason)
		}
	}
	return cmp.Or(pod.Condition("Ready").Text("message"), "its phase is "+pod.Text("status.phase"))
}

// runsOnce reports whether only a replacement starts an object again after it has finished.
func runsOnce(o kube.Object) bool { return kindOf(o) == jobKind || kindOf(o) == podKind }

// missesUpdate reports whether a finished Pod gets a new image. The server accepts that, but nothing starts it.
func missesUpdate(d kube.DryRun) bool {
	sameImage := func(a, b kube.Object) bool { return a["image"] == b["image"] }
	return kindOf(d.Merged) == podKind && hasFinished(d.Live) &&
		!slices.EqualFunc(containers(d.Live), containers(d.Merged), sameImage)
}

// Rollout is how far a Deployment, a StatefulSet or a DaemonSet is.
type Rollout struct {
	Wanted, Pods, Updated, Available int
	// Unseen says that its controller hasn't acted on its latest change yet.
	Unseen bool
}

// RolloutOf returns a finished rollout for other kinds.
func RolloutOf(o kube.Object) (r Rollout) {
	if o.Ref().Kind.Group() != "apps" {
		return r
	}
	s := o.Part("status")
	switch o["kind"] {
	case "Deployment", "StatefulSet":
		r = Rollout{Wanted: o.Int("spec.replicas"), Pods: s.Int("replicas"), Updated: s.Int("updatedReplicas"),
			Available: s.Int("availableReplicas")}
	case "DaemonSet":
		r = Rollout{Wanted: s.Int("desiredNumberScheduled"), Pods: s.Int("currentNumberScheduled"),
			Updated: s.Int("updatedNumberScheduled"), Available: s.Int("numberAvailable")}
	default:
		return r
	}
	if heldBack(o) != "" {
		r.Updated = r.Pods // somebody else replaces the pods
	}
	r.Unseen = s.Int("observedGeneration") < o.Int("metadata.generation")
	return r
}

// heldBack says which pods of a workload its controller doesn't update, "" for none.
func heldBack(o kube.Object) string {
	if kindOf(o) == "/ReplicationController" || kindOf(o) == "apps/ReplicaSet" {
		return "its pods keep their old version until you delete them: a " + o.Text("kind") + " has no rollouts"
	}
	strategy := o.Part("spec.updateStrategy")
	if strategy["type"] == "OnDelete" {
		return "its pods keep their old version until you delete them: its updateStrategy is OnDelete"
	}
	if n := strategy.Int("rollingUpdate.partition"); n > 0 {
		return fmt.Sprintf("its pods below the partition %d keep their old version", n)
	}
	return ""
}

// Replacing reports whether pods of an earlier version may still run.
func (r Rollout) Replacing() bool { return r.Unseen || r.Pods > r.Updated }

// Problem says what the rollout lacks, "" for nothing.
func (r Rollout) Problem() string {
	switch {
	case r.Unseen:
		return "its controller hasn't seen the change yet"
	case r.Replacing():
		return fmt.Sprintf("%d of %d pods are updated, and %d older ones still run",
			r.Updated, r.Wanted, r.Pods-r.Updated)
	case r.Available < r.Wanted:
		return fmt.Sprintf("%d of %d pods are ready", r.Available, r.Wanted)
	}
	return ""
}
