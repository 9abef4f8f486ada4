package apps

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// podStatus is what Marathon says of a pod (podStatus.raml, PodStatusConversion.scala).
type podStatus struct {
	Spec      object
	Instances []podInstance
	Failures  []struct{ InstanceID, Message string } `json:"terminationHistory"`
}

type podInstance struct {
	ID, Status    string
	Host          string `json:"agentHostname"`
	AgentID       string
	StatusSince   string
	SpecReference string
	Containers    []struct {
		Name, Status string
		Task         string `json:"containerId"`
		Conditions   []struct{ Name, Value, Reason string }
		Endpoints    []struct {
			Name string
			Port int `json:"allocatedHostPort"`
		}
	}
}

// task returns an instance as if it were the task of an app.
func (i podInstance) task() task {
	_, version, _ := strings.Cut(i.SpecReference, "::versions/")
	t := task{ID: i.ID, Version: inMilliseconds(version), State: "TASK_STAGING", Host: i.Host, SlaveID: i.AgentID}
	t.StagedAt = i.StatusSince
	runs, reported := i.Status == "STABLE" || i.Status == "DEGRADED", true
	if runs {
		t.State = "TASK_RUNNING"
	}
	for _, c := range i.Containers {
		// The others keep running after one has finished. An instance that waits for its next
		// start has the states of the last one.
		if c.Status != "TASK_RUNNING" && (c.Status != "TASK_FINISHED" || !runs) {
			t.State = c.Status
		}
		for _, h := range c.Conditions {
			if h.Name == "healthy" {
				t.Health = append(t.Health, result{Alive: h.Value == "true", ofPod: true})
				reported = reported && h.Reason != "health-unreported-by-mesos"
			}
		}
	}
	if !reported {
		t.Health = nil
	}
	for _, c := range i.Containers {
		own := t
		own.ID, own.State, own.container, own.containers = c.Task, c.Status, c.Name, nil
		for _, e := range c.Endpoints {
			if e.Port > 0 {
				own.Ports, own.portNames = append(own.Ports, e.Port), append(own.portNames, e.Name)
			}
		}
		t.containers = append(t.containers, own)
	}
	return t
}

// inMilliseconds returns a version in the form that those of apps have.
func inMilliseconds(version string) string {
	t, err := time.Parse(time.RFC3339, version)
	if err != nil {
		return version
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

// parsePod returns a pod as if it were an app. Its deployments are in another answer, of f.
func (a App) parsePod(raw []byte, f plan.Facts) (shown, error) {
	p, err := steps.DecodePart[podStatus](raw)
	if err != nil {
		return shown{}, err
	}
	s := shown{def: fromPod(p.Spec), pod: p.Spec}
	version, _ := p.Spec["version"].(string)
	s.Version, s.Instances, s.HealthChecks = inMilliseconds(version), int(number(s.def["instances"], 1)), healthChecks(s.def)
	for _, i := range p.Instances {
		t := i.task()
		s.Tasks = append(s.Tasks, t)
		switch t.State {
		case "TASK_STAGING", "TASK_STARTING":
			s.TasksStaged++
		case "TASK_RUNNING":
			if s.TasksRunning++; t.healthy() {
				s.TasksHealthy++
			} else if len(t.Health) > 0 {
				s.TasksUnhealthy++
			}
		}
		for _, failed := range p.Failures {
			if failed.InstanceID == i.ID {
				s.Failure.Message, s.Failure.Host, s.Failure.Version = cmp.Or(failed.Message, "no reason given"), i.Host, t.Version
			}
		}
	}
	// Marathon doesn't say when a pod last changed in more than its scale. It was after the version
	// that it replaced, or now if its tasks are being replaced.
	if replaced := recordOf(s.def).replaces; replaced != "" {
		s.VersionInfo.LastConfigChangeAt = replaced + " and later"
	}
	all, err := a.underWay(f)
	for _, d := range all {
		if !slices.Contains(d.Pods, a.id) {
			continue
		}
		s.Deployments = append(s.Deployments, struct{ ID string }{d.ID})
		if d.restarts(a.id) {
			s.VersionInfo.LastConfigChangeAt = s.Version
		}
		s.ours = len(d.Pods) == 1 && len(d.Apps) == 0
	}
	return s, err
}
