package workloads

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/cronexpr"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// runLabel is the label of a pod that names its Job.
const runLabel = "batch.kubernetes.io/job-name"

// Job is a CronJob. Each of its runs is a Job of Kubernetes.
type Job struct{ workload }

var _ app.Job = Job{}

// Queries implements app.Workload.
func (j Job) Queries() []plan.Query { return append(j.workload.Queries(), j.all(jobKind)) }

// Compare implements app.Workload.
func (j Job) Compare(in plan.Input) app.State {
	s, v := j.compare(in)
	pod, replaces := templateOf(v.wantMain), len(in.Predecessors) > 0
	if v.main == nil && j.needsPaths() {
		s.Consequences.Guards = append(s.Consequences.Guards, missingPaths{j.workload, pod, replaces})
	}
	if pod != nil && (v.main == nil || s.Replaces) {
		s.Consequences.Guards = append(s.Consequences.Guards, pendingRuns{pod, replaces})
	}
	for _, r := range slices.Backward(j.runs(in.Facts, j.all(jobKind))) {
		switch {
		case r.Active():
			s.Running++
		case r.State == "SUCCESS":
			s.History.Succeeded, s.History.Failing = s.History.Succeeded+1, false
		default:
			s.History.Failed, s.History.Failing = s.History.Failed+1, true
		}
	}
	schedule, invalid := cronexpr.Parse(v.main.Text("spec.schedule"))
	zone, unknown := time.LoadLocation(v.main.Text("spec.timeZone"))
	if invalid == nil && unknown == nil && v.main.Get("spec.suspend") != true {
		last := cmp.Or(v.main.Text("status.lastScheduleTime"), v.main.Text("metadata.creationTimestamp"))
		s.History.Next = schedule.Next(timeOf(last).In(zone))
	}
	return s
}

func timeOf(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text) // zero for a missing one
	return t
}

// Apply implements app.Workload.
func (j Job) Apply(goal app.Goal, s app.State) []plan.Operation {
	if goal == app.Remove {
		return j.removal(s.Interrupted)
	}
	deploy := func(f plan.Facts, _ steps.Turn, v view) steps.Move {
		return j.completing(v, !slices.ContainsFunc(j.runs(f, j.own(jobKind)), app.Run.Active))
	}
	deploy = j.guarded(s.Consequences.Effects, deploy)
	return []plan.Operation{j.call("deploy "+j.shown, []kube.List{j.own(jobKind)}, deploy)}
}

// Pause implements app.Job.
func (j Job) Pause() plan.Operation {
	return j.call("suspend "+j.shown, nil, func(_ plan.Facts, _ steps.Turn, v view) steps.Move {
		if v.main == nil || v.main.Get("spec.suspend") == true {
			return steps.Move{Done: true}
		}
		return steps.Move{Send: v.found[cronJob].Patch(j.name, object{"spec": object{"suspend": true}})}
	})
}

func (j Job) runs(f plan.Facts, q kube.List) []app.Run {
	out := providers.Map(j.among(f, q), func(o object) app.Run {
		r := app.Run{ID: o.Name(), State: "STARTING", Started: timeOf(o.Text("metadata.creationTimestamp"))}
		if o.Int("status.ready") > 0 {
			r.State = "ACTIVE"
		}
		for condition, state := range map[string]string{"Complete": "SUCCESS", "Failed": "FAILED"} {
			if c := o.Condition(condition); c["status"] == "True" {
				r.State, r.Finished = state, timeOf(c.Text("lastTransitionTime"))
			}
		}
		return r
	})
	slices.SortStableFunc(out, func(a, b app.Run) int { return b.Started.Compare(a.Started) })
	return out
}

// Runs implements app.Job.
func (j Job) Runs(ask app.Ask) ([]app.Run, error) {
	f, err := ask(j.own(jobKind), j.own(cronJob))
	if err == nil && len(j.among(f, j.own(cronJob))) == 0 {
		err = errNotDeployed
	}
	return j.runs(f, j.own(jobKind)), err
}

// Start implements app.Job. The name of the run follows from the known ones, so a repeated request starts no
// second run.
func (j Job) Start(known []app.Run, wait time.Duration) plan.Operation {
	ids := providers.Map(known, func(r app.Run) string { return r.ID })
	name := fmt.Sprintf("%s-m%.8s", j.name, plan.Hash([]byte(strings.Join(ids, " "))))
	j.timeout = cmp.Or(wait, time.Minute)
	watch := []kube.List{j.own(jobKind), j.own(podKind), j.warnings()}
	return j.call("run "+j.shown, watch, func(f plan.Facts, _ steps.Turn, v view) steps.Move {
		found, _ := j.own(jobKind).In(f)
		if begun := app.Begun(j.runs(f, j.own(jobKind)), known); begun != nil {
			state := fmt.Sprintf("run %s is %s", begun.ID, begun.State)
			why := j.warning(f, found.ByName[begun.ID])
			for _, pod := range j.among(f, j.own(podKind)) {
				if pod.Label(runLabel) == begun.ID && pod.Text("status.phase") == "Pending" {
					why, _ = j.cause(f, pod)
				}
			}
			return steps.Move{Done: wait == 0 || !begun.Active(), State: strings.TrimSuffix(state+"; "+why, "; ")}
		} else if v.main == nil {
			return steps.Move{Fail: errNotDeployed.Error()}
		}
		// As an owner, the CronJob deletes old runs, and all runs when it is deleted itself.
		run := kube.Ref{Kind: jobKind, Namespace: j.namespace, Name: name}.New()
		run["spec"] = v.main.Get("spec.jobTemplate.spec")
		run.Set("metadata.labels", j.selector())
		run.Make("metadata.annotations")["cronjob.kubernetes.io/instantiate"] = "manual"
		run.Add("metadata.ownerReferences", object{"apiVersion": cronJob.APIVersion, "kind": cronJob.Name,
			"name": j.name, "uid": v.main.Text("metadata.uid"), "controller": true})
		return steps.Move{Send: found.Apply(run)}
	})
}

// Stop implements app.Job. A deadline that has passed ends the run as failed, and keeps it in the history.
func (j Job) Stop(r app.Run) plan.Operation {
	return j.call("stop run "+r.ID, []kube.List{j.own(jobKind)}, func(f plan.Facts, t steps.Turn, _ view) steps.Move {
		found, _ := j.own(jobKind).In(f)
		active := slices.ContainsFunc(j.runs(f, j.own(jobKind)), func(x app.Run) bool {
			return x.ID == r.ID && x.Active()
		})
		if active && t.Sent == 0 {
			return steps.Move{Send: found.Patch(r.ID, object{"spec": object{"activeDeadlineSeconds": 1}})}
		}
		return steps.Move{Done: !active, State: "waiting for its pods to stop"}
	})
}
