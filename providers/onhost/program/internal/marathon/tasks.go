// Package marathon reads the tasks of Marathon's apps and pods for the follower of a proxy.
//
// It is compiled into the follower, so it imports only the standard library and packages of wire.
package marathon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const (
	appsPath   = "/v2/apps?embed=apps.tasks&embed=apps.deployments&embed=apps.readiness"
	podsPath   = "/v2/pods/::status"
	eventsPath = "/v2/events?plan-format=light&event_type=status_update_event&event_type=instance_changed_event" +
		"&event_type=health_status_changed_event&event_type=instance_health_changed_event&event_type=api_post_event" +
		"&event_type=app_terminated_event&event_type=deployment_step_success&event_type=deployment_success" +
		"&event_type=deployment_failed"
	// silence is three of Marathon's heartbeats.
	silence = 30 * time.Second
)

type source struct {
	client *feed.Client
	last   *memory
	// created has the dates that addDates has read, by name of an app.
	created map[string]time.Time
}

// memory is what one read leaves for the next.
type memory struct {
	ready    map[string]bool       // by id of a task
	versions map[string]definition // by path
}

// New returns the source for a Marathon.
func New(a feed.Access) (feed.Source, error) {
	client, err := feed.NewClient(a)
	return &source{client: client, last: &memory{}}, err
}

func (s *source) Watch(ctx context.Context, changed func()) error {
	return s.client.Watch(ctx, eventsPath, "text/event-stream", silence, changed)
}

func (s *source) get(ctx context.Context, path string, decode func(*json.Decoder) error) error {
	body, err := s.client.Get(ctx, path, "application/json")
	if err != nil {
		return err
	}
	defer body.Close()
	if err := decode(json.NewDecoder(body)); err != nil {
		return fmt.Errorf("its answer is unreadable: %w", err)
	}
	return nil
}

func (s *source) Read(ctx context.Context) (out []feed.App, err error) {
	now := &memory{ready: map[string]bool{}, versions: map[string]definition{}}
	err = s.get(ctx, appsPath, func(d *json.Decoder) error {
		// One app at a time: the whole answer of a large cluster would double the follower's memory.
		for _, want := range []json.Token{json.Delim('{'), "apps", json.Delim('[')} {
			if got, err := d.Token(); got != want {
				return errors.Join(err, errors.New("it isn't a list of apps"))
			}
		}
		for d.More() {
			var a app
			if err := d.Decode(&a); err != nil {
				return err
			}
			out = append(out, s.app(ctx, a, now))
		}
		_, err := d.Token() // fails if the answer is cut off
		return err
	})
	if err != nil {
		return nil, err
	}
	s.addDates(ctx, out)
	var pods []pod
	err = s.get(ctx, podsPath, func(d *json.Decoder) error { return d.Decode(&pods) })
	if err != nil && !errors.Is(err, feed.ErrNotFound) {
		return nil, err
	}
	for _, p := range pods {
		out = append(out, p.app())
	}
	s.last = now
	return out, nil
}

// addDates gives each app with labels for marathon-lb the date of its oldest version, because Marathon
// doesn't record when an app was created. The next read asks again for a date that is missing.
func (s *source) addDates(ctx context.Context, apps []feed.App) {
	created := map[string]time.Time{}
	for i, a := range apps {
		date, known := s.created[a.Name]
		if !known && labelled(a.Labels) {
			var list struct{ Versions []time.Time }
			err := s.get(ctx, "/v2/apps"+a.Name+"/versions", func(d *json.Decoder) error { return d.Decode(&list) })
			known = err == nil || errors.Is(err, feed.ErrNotFound)
			if len(list.Versions) > 0 {
				date = slices.MinFunc(list.Versions, time.Time.Compare)
			}
		}
		if known {
			apps[i].Created = date
			created[a.Name] = date
		}
	}
	s.created = created
}

// labelled reports whether one of the labels is for marathon-lb.
func labelled(labels map[string]string) bool {
	for name := range labels {
		if strings.HasPrefix(name, table.LabelPrefix) {
			return true
		}
	}
	return false
}

// definition is what matters of one version of an app.
type definition struct {
	PortDefinitions []port
	Container       struct {
		PortMappings []port
		Docker       struct{ PortMappings []port } // before Marathon 1.5
	}
	Networks        []struct{ Mode string }
	IPAddress       *struct{} // before Marathon 1.5
	HealthChecks    []check
	ReadinessChecks []struct{}
}

type check struct {
	Protocol, Path     string
	Port, PortIndex    int
	GracePeriodSeconds float64
}

// checkPath returns the path of the HTTP check on the port with this index, "" for none.
func (d definition) checkPath(index int) string {
	for _, c := range d.HealthChecks {
		if (c.Protocol == "HTTP" || c.Protocol == "MESOS_HTTP") && c.Port == 0 && c.PortIndex == index {
			return "/" + strings.TrimPrefix(c.Path, "/")
		}
	}
	return ""
}

type port struct {
	Name, Protocol                   string
	Port, ServicePort, ContainerPort int
	HostPort                         *int
}

// ports returns all ports. Those without a HostPort are at the task's own address.
func (d definition) ports() []port {
	if mapped := append(d.Container.PortMappings, d.Container.Docker.PortMappings...); len(mapped) > 0 {
		return mapped
	}
	out := slices.Clone(d.PortDefinitions)
	for i := range out {
		out[i].ServicePort, out[i].HostPort = out[i].Port, new(int)
	}
	return out
}

type app struct {
	definition
	ID, Version           string
	Labels                map[string]string
	Instances             int
	VersionInfo           struct{ LastConfigChangeAt string }
	Deployments           []struct{}
	ReadinessCheckResults []readiness
	Tasks                 []task
}

type readiness struct {
	TaskID string
	Ready  bool
}

type task struct {
	ID, Host, State, Version, StartedAt string
	Ports                               []int
	IPAddresses                         []struct{ IPAddress string }
	HealthCheckResults                  []result
}

type result struct {
	Alive                    bool
	ConsecutiveFailures      int
	LastSuccess, LastFailure string
}

func (t task) passes() bool {
	return slices.ContainsFunc(t.HealthCheckResults, func(r result) bool { return r.Alive })
}

func (s *source) app(ctx context.Context, a app, now *memory) feed.App {
	out, ports := feed.App{Name: a.ID, Labels: a.Labels, Wanted: a.Instances}, a.ports()
	for i, p := range ports {
		if p.Protocol == "udp" {
			p.ServicePort = 0
		}
		out.Ports = append(out.Ports, feed.Port{Name: p.Name, Service: p.ServicePort, HTTP: a.isHTTP(i)})
	}
	var unreachable []feed.Endpoint
	var unreachableTasks []feed.Task
	for _, t := range a.Tasks {
		d := s.definition(ctx, a, t, now)
		switch t.State {
		case "TASK_RUNNING":
			now.ready[t.ID] = s.healthy(a, d, t) && s.prepared(a, d, t)
			out.Endpoints = append(out.Endpoints, a.withCheckPorts(t.endpoints(d, ports, now.ready[t.ID]))...)
			out.Tasks = append(out.Tasks, feed.Task{Host: t.address(d), Ready: now.ready[t.ID]})
		case "TASK_UNREACHABLE":
			now.ready[t.ID] = s.last.ready[t.ID]
			unreachable = append(unreachable, t.endpoints(d, ports, now.ready[t.ID])...)
			unreachableTasks = append(unreachableTasks, feed.Task{Host: t.address(d), Ready: now.ready[t.ID]})
		}
	}
	// Tasks keep serving while the masters can't reach their agents. They are better than none.
	if !slices.ContainsFunc(out.Endpoints, func(e feed.Endpoint) bool { return e.Ready }) {
		out.Endpoints = append(out.Endpoints, unreachable...)
	}
	if !slices.ContainsFunc(out.Tasks, func(t feed.Task) bool { return t.Ready }) {
		out.Tasks = append(out.Tasks, unreachableTasks...)
	}
	return out
}

// address returns the task's own one in a network of containers, unless it has ports on its agent. DC/OS calls that
// autoip.
func (t task) address(d definition) string {
	own := d.IPAddress != nil || len(d.Networks) > 0 && d.Networks[0].Mode == "container"
	if own && len(t.Ports) == 0 && len(t.IPAddresses) > 0 {
		return t.IPAddresses[0].IPAddress
	}
	return t.Host
}

// definition returns the version that a task runs. During a deployment, old tasks may have other
// ports and checks than their app.
func (s *source) definition(ctx context.Context, a app, t task, now *memory) definition {
	if t.Version >= a.VersionInfo.LastConfigChangeAt {
		return a.definition
	}
	path := "/v2/apps" + a.ID + "/versions/" + t.Version
	d, known := now.versions[path]
	if !known {
		d, known = s.last.versions[path]
	}
	if !known {
		err := s.get(ctx, path, func(answer *json.Decoder) error { return answer.Decode(&d) })
		if errors.Is(err, feed.ErrNotFound) {
			d = a.definition
		} else if err != nil {
			return a.definition
		}
	}
	now.versions[path] = d
	return d
}

// healthy evaluates the health checks. A new leader has no results until it has run them again, so a
// task without results stays as it was. If it is unknown, it counts as healthy after its grace period,
// or if the follower has just started and the app has neither results nor a deployment.
func (s *source) healthy(a app, d definition, t task) bool {
	alive, grace := 0, 0.0
	for _, r := range t.HealthCheckResults {
		switch last := max(r.LastSuccess, r.LastFailure); {
		case last != "" && last < t.StartedAt: // it is of the instance's previous task
		case r.Alive:
			alive++
		case r.ConsecutiveFailures > 0:
			return false
		}
	}
	if was, known := s.last.ready[t.ID]; known || alive >= len(d.HealthChecks) {
		return was || alive >= len(d.HealthChecks)
	}
	if s.last.ready == nil && len(a.Deployments) == 0 && !slices.ContainsFunc(a.Tasks, task.passes) {
		return true
	}
	for _, c := range d.HealthChecks {
		grace = max(grace, c.GracePeriodSeconds)
	}
	started, err := time.Parse(time.RFC3339, t.StartedAt)
	return err == nil && time.Since(started).Seconds() > grace
}

// prepared evaluates the readiness check, which Marathon runs only on the new tasks of a deployment.
func (s *source) prepared(a app, d definition, t task) bool {
	return len(d.ReadinessChecks) == 0 || len(a.Deployments) == 0 || t.Version != a.Version || s.last.ready[t.ID] ||
		slices.Contains(a.ReadinessCheckResults, readiness{t.ID, true})
}

// endpoints numbers the task's own ports as the app has them now.
func (t task) endpoints(d definition, now []port, ready bool) (out []feed.Endpoint) {
	own, onHost := d.ports(), t.Ports
	for i, p := range own {
		host, number := t.Host, p.ContainerPort
		switch {
		case p.HostPort != nil && len(onHost) > 0:
			number, onHost = onHost[0], onHost[1:]
		case p.HostPort == nil && len(t.IPAddresses) > 0:
			host = t.IPAddresses[0].IPAddress
		default:
			continue
		}
		at := slices.IndexFunc(now, func(q port) bool { return p.Name != "" && q.Name == p.Name })
		if at < 0 && i < len(now) && !slices.ContainsFunc(own, func(q port) bool {
			return q.Name != "" && q.Name == now[i].Name
		}) {
			at = i // it has no name, or was renamed
		}
		if at >= 0 && p.Protocol != "udp" {
			out = append(out, feed.Endpoint{Port: at, Address: net.JoinHostPort(host, strconv.Itoa(number)),
				Ready: ready, Check: d.checkPath(i)})
		}
	}
	return out
}
