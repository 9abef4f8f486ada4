package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/steps"
)

// Tasks are those that Verify runs.
type Tasks struct {
	Hosts []string // of the agents; all when empty
	Task  scheduler.Task
	scheduler.Limits
	Role  string   // takes what is offered to it; "" decides for each agent
	Reach []string // HOST:PORT that tasks try to reach besides the masters
}

func (t *Tasks) on(host string) bool { return len(t.Hosts) == 0 || slices.Contains(t.Hosts, host) }

// Verify runs the pending checks of hosts. Then it runs a task on the agents of all clusters, at the same time, and
// says how it went.
func (s *Session) Verify(ctx context.Context, t Tasks) (list []view.Verified, ds diag.List) {
	s.mu.Lock()
	defer s.mu.Unlock()
	through, ok := s.lanes.Hosts.(connector)
	if !ok {
		return nil, noConnections
	}
	found, ds := s.recheck(ctx, t.Hosts)
	for _, c := range mesos.Clusters(s.config.Desired) {
		if k := c.Canary; k != nil && k.On(t.Hosts) {
			found = true
			more, problems := s.verify(ctx, k, t, through)
			list, ds = append(list, more...), append(ds, problems...)
		}
	}
	if !found {
		return nil, Problem("No such agents", "No mesos block has agents on these hosts.")
	}
	return list, Ended(ctx, ds)
}

var noConnections = Problem("No connections through hosts",
	"The hosts of this run forward no connections, and a scheduler needs one.")

func (o *opened) verify(ctx context.Context, k *mesos.Canary, t Tasks,
	through connector) (list []view.Verified, ds diag.List) {
	agents, missing, err := o.agentsOf(ctx, k)
	if err != nil {
		return nil, Problem("Agents are not known", "%s", Sentence(err))
	}
	for _, h := range slices.Sorted(maps.Keys(missing)) {
		if t.on(h) {
			ds = append(ds, diag.Diagnostic{Summary: "Agent takes no tasks", Host: h, Detail: Sentence(errors.New(missing[h]))})
		}
	}
	spec := scheduler.Spec{API: k.Masters, Principal: k.Principal, Secret: k.Secret, AgentAuthorization: k.Masters.Authorization, Name: "clusterform-verify", Checkpoint: true,
		Task: t.Task, Limits: t.Limits,
		Progress: func(w scheduler.Waiting) {
			o.view.Say(strings.TrimSuffix(fmt.Sprintf("Waiting for %s, %s: %s", w.What, w.For.Round(time.Second), w.Last), ": "))
		}}
	var targets []string
	for _, m := range k.Masters.Servers {
		_, at, _ := strings.Cut(m.URL, "://")
		targets = append(targets, at)
	}
	spec.Task.Command = scheduler.Probe(append(targets, t.Reach...)...) + t.Task.Command
	agents = slices.DeleteFunc(agents, func(a scheduler.Agent) bool { return !t.on(a.Name) })
	if len(agents) == 0 {
		return nil, ds
	}
	roles := k.ByRole(agents)
	if t.Role != "" {
		roles = map[string][]scheduler.Agent{t.Role: agents}
	}
	transport, err := scheduler.Transport(func(ctx context.Context, network, address string) (net.Conn, error) {
		return through.Dial(ctx, k.Host(address), network, address)
	}, k.Masters.TLS)
	if err != nil {
		return nil, append(ds, Problem("Masters cannot be asked", "%s", Sentence(err))...)
	}
	defer transport.CloseIdleConnections()
	spec.HTTP = transport
	host, file := k.Marker(o.config.Name)
	store, unlock, err := o.marker(ctx, host, file)
	if err != nil {
		return nil, append(ds, HostProblem(host, err))
	}
	defer unlock()
	spec.Store = store
	for _, role := range slices.Sorted(maps.Keys(roles)) {
		spec.Roles, spec.Agents = []string{role}, roles[role]
		results, err := scheduler.Run(ctx, spec)
		for _, r := range results {
			list = append(list, verified(r))
			if !r.Passed() && (err == nil || !errors.Is(r.Err, err)) {
				ds = append(ds, diag.Diagnostic{Summary: "Task did not pass", Host: r.Agent.Name, Detail: Sentence(r.Problem())})
			}
			if r.OutputErr != nil {
				ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Summary: "The task's environment is unknown", Host: r.Agent.Name, Detail: Sentence(r.OutputErr)})
			}
		}
		if ds = append(ds, Problems(err, "Scheduler failed")...); ctx.Err() != nil {
			break
		}
	}
	return list, ds
}

func verified(r scheduler.Result) view.Verified {
	v := view.Verified{Host: r.Agent.Name, State: r.State, Reason: r.Reason, Message: r.Message, Passed: r.Passed(), Started: r.Started, Took: r.Took}
	report := r.Report()
	for _, k := range []string{"memory_limit", "cpu_quota", "cpu_shares", "pids_limit", "cpus", "cgroup", "root", "uid"} {
		if report[k] != "" {
			v.Facts = append(v.Facts, [2]string{k, report[k]})
		}
	}
	for _, k := range slices.Sorted(maps.Keys(report)) {
		if at, ok := strings.CutPrefix(k, "net:"); ok {
			v.Facts = append(v.Facts, [2]string{at, report[k]})
		}
	}
	v.Output = r.Printed()
	return v
}

// agentsOf asks the masters which agents they know, through the first host of
// theirs that can be reached.
func (o *opened) agentsOf(ctx context.Context, k *mesos.Canary) (agents []scheduler.Agent, missing map[string]string, err error) {
	for _, host := range k.Through() {
		facts, errs := o.read(ctx, map[string][]plan.Query{host: {k.Registered()}})
		if errs[host] == nil {
			return k.Find(facts[host])
		}
		err = errors.Join(err, fmt.Errorf("%s: %w", host, errs[host]))
	}
	return nil, nil, err
}

// marker keeps the id of a framework in a file on a host. The host stays locked meanwhile, because
// two runs at the same time would end each other's framework.
type marker struct {
	lane plan.Lane
	file steps.File
}

func (o *opened) marker(ctx context.Context, host string, f steps.File) (m marker, unlock func(), err error) {
	lane, err := o.lanes.Open(ctx, host)
	if err != nil {
		return m, nil, err
	}
	if err := lane.Lock(ctx, Holder(), nil); err != nil {
		return m, nil, err
	}
	return marker{lane, f}, func() { _ = lane.Unlock(context.WithoutCancel(ctx)) }, nil // the lock ends with the session anyway
}

func (m marker) Load(ctx context.Context) (string, error) {
	r, err := m.lane.Read(ctx, []plan.Query{m.file})
	if err != nil {
		return "", err
	}
	f, _ := m.file.In(r.Facts)
	return strings.TrimSpace(string(f.Content)), nil
}

func (m marker) Save(ctx context.Context, id string) error {
	var op plan.Operation = steps.Remove{Path: m.file.Path}
	if id != "" {
		op = steps.WriteFile{Path: m.file.Path, Content: []byte(id + "\n"), Mode: 0o600}
	}
	_, err := carryOut(ctx, m.lane, ignore, steps.Command{Label: "make the directory of the framework's id", Script: "umask 077\nmkdir -p '" + path.Dir(m.file.Path) + "'\n"}, op)
	return err
}
