package kubernetes

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
	"strings"
	"testing"
)

func TestPodsWithoutRollout(t *testing.T) {
	for _, kind := range []string{"/ReplicationController", "apps/ReplicaSet"} {
		if heldBack(stored(t, kind, "web", "", "")) == "" {
			t.Errorf("no note on the old pods of a %s", kind)
		}
	}
	lacks, _ := progress(stored(t, "apps/Deployment", "web", "", "replicas: 1, paused: true"))
	if !strings.Contains(lacks, "paused") {
		t.Errorf("a paused Deployment lacks %q", lacks)
	}
}

func TestPodIsAwaited(t *testing.T) {
	const ready = `phase: Running, conditions: [{type: Ready, status: "True"}]`
	for status, want := range map[string]string{
		ready:                             "",
		ready + ", observedGeneration: 2": "",
		ready + ", observedGeneration: 1": "hasn't seen the change",
		"phase: Succeeded":                "",
		"phase: Running":                  "isn't ready",
		"phase: Failed, message: evicted": "has failed: evicted",

		"phase: Pending, containerStatuses: [{state: {waiting: {reason: ErrImagePull}}}]": "ErrImagePull",
		"phase: Failed, initContainerStatuses: [{state: {terminated: {exitCode: 3}}}]":    "status 3",
	} {
		pod := stored(t, podKind, "a", "", "")
		pod.Set("metadata.generation", 2.0)
		pod["status"] = stored(t, podKind, "a", "", status)["spec"]
		lacks, failed := progress(pod)
		if !strings.Contains(lacks, want) || want == "" && lacks != "" || failed != strings.Contains(status, "Failed") {
			t.Errorf("%s: lacks %q, failed: %v", status, lacks, failed)
		}
	}
}

func TestRolloutNamesThePodThatHoldsItUp(t *testing.T) {
	web := stored(t, "apps/Deployment", "web", "", "replicas: 1, selector: {matchLabels: {a: b}}, template: {spec: {}}")
	pod := stored(t, podKind, "web-1", "", "")
	pod.Add("status.containerStatuses", fromJSON(t, `{"name": "c", "state": {"terminated": {"exitCode": 3}}}`))
	o := manifestWith(web)
	o.wait, o.clusters = true, declaring()
	call := o.applying(false, nil)
	f := plan.Facts{}
	for _, q := range call.Watch {
		f[q.Key()] = kube.Objects{Path: "/", ByName: map[string]kube.Object{"web": web},
			ByLabel: map[string][]kube.Object{"": {pod}}}
	}
	const want = "0 of 1 pods are ready; pod web-1: the container c exited with status 3"
	if got := call.Next(f, steps.Turn{}).State; got != want {
		t.Error(got)
	}
}

func TestFinishedPodIsReplacedForANewImage(t *testing.T) {
	next := stored(t, podKind, "once", "", "containers: [{name: c, image: b}]")
	for phase, want := range map[string]plan.Action{"Succeeded": plan.Replace, "Running": plan.Update} {
		live := stored(t, podKind, "once", "", "containers: [{name: c, image: a}]")
		live.Set("status.phase", phase)
		o := manifestWith(next)
		o.clusters = declaring()
		f := plan.Facts{o.list().Key(): kube.Objects{},
			o.preview().Key(): map[kube.Ref]kube.DryRun{o.ref: {Live: live, Merged: next}}}
		if got := o.Diff(plan.Input{Facts: f}).Action; got != want {
			t.Errorf("%s: %v", phase, got)
		}
	}
}
