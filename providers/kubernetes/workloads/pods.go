package workloads

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

func (w workload) warnings() kube.List {
	return kube.List{Kind: event, Namespace: w.namespace, Fields: "type=Warning", Optional: true}
}

// warning returns the latest warning about an object, "" for none.
func (w workload) warning(f plan.Facts, about object) (text string) {
	found, _ := w.warnings().In(f)
	latest := ""
	for _, e := range found.ByLabel[""] {
		at := cmp.Or(e.Text("lastTimestamp"), e.Text("eventTime"))
		if e.Text("involvedObject.uid") == about.Text("metadata.uid") && at >= latest && e["reason"] != "BackOff" {
			latest, text = at, strings.TrimSpace(e.Text("message"))
		}
	}
	return text
}

// current reports whether a pod has the present template of the main object.
func (w workload) current(f plan.Facts, main, pod object) bool {
	const revision = "deployment.kubernetes.io/revision"
	if main["kind"] == statefulSet.Name {
		return pod.Label("controller-revision-hash") == main.Text("status.updateRevision")
	}
	return slices.ContainsFunc(w.among(f, w.own(replicaSet)), func(set object) bool {
		return set.Annotation(revision) == main.Annotation(revision) &&
			set.Label("pod-template-hash") == pod.Label("pod-template-hash")
	})
}

// rolledOut waits until exactly the wanted pods are available, all of them with the present template.
func (a App) rolledOut(f plan.Facts, main object) steps.Move {
	r := kubernetes.RolloutOf(main)
	m := steps.Move{State: r.Problem()}
	switch {
	case m.State == "":
		return steps.Move{Done: r.Pods <= r.Wanted, State: "waiting for pods to stop"}
	case r.Unseen:
		return m
	case main.Get("spec.paused") == true:
		return steps.Move{Fail: "its rollout is paused. Resume it with: kubectl rollout resume deployment/" + a.name}
	}
	why := main.Condition("ReplicaFailure").Text("message")
	if main["kind"] == statefulSet.Name && r.Pods < r.Wanted {
		why = a.warning(f, main)
	}
	for _, pod := range a.among(f, a.own(podKind)) {
		if pod.Deleting() || !a.current(f, main, pod) {
			continue
		}
		cause, final := a.cause(f, pod)
		if why = cmp.Or(why, cause); final {
			return steps.Move{Fail: cause}
		}
	}
	m.State = strings.TrimSuffix(m.State+"; "+why, "; ")
	return m
}

// mostRestarts is how often a new container may fail before its rollout does.
const mostRestarts = 3

// cause says why a pod isn't ready, "" if it is ready or still starts. final says that waiting won't help.
func (w workload) cause(f plan.Facts, pod object) (text string, final bool) {
	name, scheduled := "pod "+pod.Name(), pod.Condition("PodScheduled")
	switch {
	case pod.Condition("Ready")["status"] == "True":
		return "", false
	case scheduled["status"] == "False":
		return name + " is unschedulable: " + scheduled.Text("message"), false
	case scheduled == nil:
		return name + " isn't scheduled yet", false
	}
	warning := w.warning(f, pod)
	for _, c := range statuses(pod) {
		waits, ended := c.Part("state.waiting"), c.Part("state.terminated")
		if ended == nil {
			ended = c.Part("lastState.terminated")
		}
		switch reason := waits.Text("reason"); {
		case c["ready"] == true:
		case strings.Contains(reason, "Image"):
			return fmt.Sprintf("%s can't get its image: %s: %s", name, reason, cmp.Or(waits.Text("message"), warning)),
				reason == "InvalidImageName" || reason == "ErrImageNeverPull"
		case ended != nil && (ended.Int("exitCode") != 0 || c.Int("restartCount") > 0):
			how := strings.Trim(ended.Text("reason")+"; "+cmp.Or(ended.Text("message"), warning), "; ")
			return fmt.Sprintf("container %s of %s ended with status %d (%s)", c["name"], name, ended.Int("exitCode"),
				how), c.Int("restartCount") >= mostRestarts && c.Get("state.running") == nil
		case waits.Text("message") != "":
			return fmt.Sprintf("%s can't start: %s: %s", name, reason, waits["message"]), false
		}
	}
	if warning != "" {
		return name + ": " + warning, false
	}
	return "", false
}

func statuses(pod object) []object {
	return append(pod.Items("status.initContainerStatuses"), pod.Items("status.containerStatuses")...)
}

// Endpoints implements app.App. The addresses are those of the pods, which only the cluster's network reaches.
func (a App) Endpoints(ask app.Ask) (out []app.Endpoint, err error) {
	f, err := ask(a.all(podKind))
	for _, pod := range a.among(f, a.all(podKind)) {
		for _, p := range a.ports {
			if ip := pod.Text("status.podIP"); ip != "" && pod.Text("status.phase") == "Running" {
				out = append(out, app.Endpoint{Task: pod.Name(), Port: p.Name,
					Address: net.JoinHostPort(ip, strconv.Itoa(p.number)),
					Ready:   pod.Condition("Ready")["status"] == "True" && !pod.Deleting()})
			}
		}
	}
	return out, err
}

// Observe implements app.App. Kubernetes remembers only the last end of each container.
func (a App) Observe(o app.Observer) (seen app.Observation, err error) {
	if seen.Endpoints, err = a.Endpoints(o.Ask); err != nil {
		return seen, err
	}
	f, err := o.Ask(a.all(podKind))
	for _, pod := range a.among(f, a.all(podKind)) {
		if pod.Deleting() {
			continue
		}
		task, started := app.Instance{ID: pod.Name(), Host: pod.Text("spec.nodeName")}, ""
		for _, c := range statuses(pod) {
			started = max(started, c.Text("state.running.startedAt"))
			if end := c.Part("lastState.terminated"); o.IsRecent(timeOf(end.Text("finishedAt"))) {
				seen.Incomplete = seen.Incomplete || c.Int("restartCount") > 1
				seen.Failures = append(seen.Failures, app.Failure{Task: task,
					Started: timeOf(end.Text("startedAt")), Ended: timeOf(end.Text("finishedAt")),
					Text: fmt.Sprintf("%s, status %d", end.Text("reason"), end.Int("exitCode"))})
			}
		}
		listed := app.LiveTask{ID: task.ID, Host: task.Host, State: strings.ToLower(pod.Text("status.phase")),
			Version: pod.Label("pod-template-hash"), Started: timeOf(started)}
		if started != "" {
			seen.AddRunning(listed, pod.Condition("Ready")["status"] == "True")
		} else {
			seen.Tasks = append(seen.Tasks, listed)
		}
		cause, _ := a.cause(f, pod)
		seen.Progress.Text = cmp.Or(seen.Progress.Text, cause)
	}
	return seen, err
}

// previous ends the id of a container that has been restarted since.
const previous = " (previous)"

// Tasks implements app.Workload.
func (w workload) Tasks(ask app.Ask, ended bool) (out []app.Instance, err error) {
	lists := append(w.lists(w.own), w.own(podKind))
	if w.kind == app.Apps {
		lists = append(lists, w.own(replicaSet))
	}
	f, err := ask(queries(lists...)...)
	main, at := w.view(f, w.own).main, map[app.Instance]string{}
	for _, pod := range w.among(f, w.own(podKind)) {
		for i, c := range statuses(pod) {
			node := pod.Text("spec.nodeName")
			t := app.Instance{ID: pod.Name(), Host: node, Node: node, Run: pod.Label(runLabel),
				Outdated: w.kind == app.Apps && !w.current(f, main, pod)}
			if t.Container = c.Text("name"); t.Container == w.name && w.containers == nil {
				t.Container = ""
			}
			declared := t.Container == "" || slices.Contains(w.containers, t.Container)
			if c["ready"] != true {
				t.State = app.Unhealthy
			}
			if c.Get("state.running") != nil && declared && !pod.Deleting() {
				out = append(out, t)
			}
			end := c.Part("state.terminated")
			if end == nil {
				end, t.ID = c.Part("lastState.terminated"), t.ID+previous
			}
			if t.State = app.Stopped; end.Int("exitCode") != 0 && !pod.Deleting() {
				t.State = app.Failed
			}
			if ended && end != nil && (declared || t.State == app.Failed) {
				t.EndedAt = timeOf(end.Text("finishedAt"))
				out, at[t] = append(out, t), fmt.Sprint(end["finishedAt"], end["startedAt"], i)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b app.Instance) int { return strings.Compare(at[a], at[b]) })
	return out, err
}

var stamped = lazy.Compile(`^\d{4}-`)

// Logs implements app.Workload. Kubernetes doesn't separate the two streams, so each has both.
func (w workload) Logs(ask app.Ask, tasks []app.Instance, _ string, last int) (func() ([]app.LogChunk, error), error) {
	seen, first := make([]time.Time, len(tasks)), true
	return func() (out []app.LogChunk, err error) {
		defer func() { first = false }()
		var qs, others []plan.Query
		for i, t := range tasks {
			pod, restarted := strings.CutSuffix(t.ID, previous)
			options := url.Values{"container": {cmp.Or(t.Container, w.name)}, "timestamps": {"true"},
				"previous": {fmt.Sprint(restarted)}}
			if first {
				options.Set("tailLines", fmt.Sprint(last+1))
			} else if !seen[i].IsZero() {
				options.Set("sinceTime", seen[i].UTC().Format(time.RFC3339))
			}
			path := fmt.Sprintf("/api/v1/namespaces/%s/pods/%s/log?", w.namespace, pod)
			qs = append(qs, steps.Ask{Path: path + options.Encode()})
			options.Set("previous", fmt.Sprint(!restarted))
			others = append(others, steps.Ask{Path: path + options.Encode()})
		}
		f, err := ask(qs...)
		for i := 0; i < len(tasks) && err == nil; i++ {
			answer, _ := qs[i].(steps.Ask).In(f)
			// A container may have restarted since it was listed, and the kubelet keeps only one that has ended.
			if first && tasks[i].Ended() && !stamped.Match(answer.Body) {
				more, _ := ask(others[i]) // the first answer counts if there is no second
				if other, _ := others[i].(steps.Ask).In(more); stamped.Match(other.Body) {
					answer = other
				}
			}
			if why := kube.Refusal(answer); why != "" && (first || answer.Status != http.StatusNotFound) {
				return out, errors.New(why)
			}
			var written []byte
			since := seen[i]
			for line := range bytes.Lines(answer.Body) {
				stamp, text, _ := bytes.Cut(line, []byte(" "))
				// The lines of the two streams aren't in the order of their times.
				if at, err := time.Parse(time.RFC3339Nano, string(stamp)); err == nil && at.After(since) {
					if written = append(written, text...); at.After(seen[i]) {
						seen[i] = at
					}
				}
			}
			if first {
				written = written[max(0, len(written)-last):]
			}
			if len(written) > 0 {
				out = append(out, app.LogChunk{Task: tasks[i], Text: written, Combined: true})
			}
		}
		return out, err
	}, nil
}

// Exec implements app.App.
func (a App) Exec(c app.Console, task app.Instance, command []string) (int, error) {
	pod := kube.Ref{Kind: podKind, Namespace: a.namespace, Name: task.ID}
	return c.Attach(kube.Exec(pod, cmp.Or(task.Container, a.name), command, c.Terminal), kube.Attach)
}
