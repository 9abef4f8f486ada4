package marathon

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// marathons are instances on hosts m1, m2, … of which the one that runs longest leads.
// Every one answers for the leader.
type marathons struct {
	t      *testing.T
	hosts  conformance.Hosts
	apps   string            // as /v2/groups lists them
	others []string          // blocks
	ports  map[string]string // by host and time of its start
}

func newMarathons(t *testing.T, n int, version string) *marathons {
	m := &marathons{t: t, hosts: conformance.Hosts{}, ports: map[string]string{}}
	for i := range n {
		h := conformance.NewHost()
		h.Files["/etc/default"] = conformance.Node{Kind: steps.Dir, Mode: 0o755, Owner: "root", Group: "root"}
		h.Files[framework.Library] = conformance.Node{Kind: steps.Regular, Mode: 0o755, Owner: "root", Group: "root"}
		h.Offers[software.Name] = []string{version + "-1.debian9"}
		h.Brings[software.Name] = conformance.Brought{Users: []string{software.Name},
			Files:    map[string]conformance.Node{software.EnvironmentPath(): {Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: "MARATHON_MESOS_USER=root\n"}},
			Services: map[string]conformance.Service{software.Name: {Active: "inactive", Enabled: "enabled"}}}
		h.Remote = func(h *conformance.Host, q plan.Query) any {
			if q, ok := q.(steps.Ask); ok && strings.HasPrefix(q.Path, "/v2/groups") {
				return steps.HTTPFact{Status: 200, Body: []byte(`{"apps": [` + m.apps + `]}`)}
			}
			if q, ok := q.(steps.HTTP); ok {
				return m.answer(h, q)
			}
			return nil
		}
		m.hosts[fmt.Sprint("m", i+1)] = h
	}
	return m
}

func (m *marathons) runs(name string) bool {
	return m.hosts[name].Services[software.Name].Active == "active"
}

// leader is the instance that has run longest without a restart.
func (m *marathons) leader() string {
	best, at := "", time.Time{}
	for _, name := range slices.Sorted(maps.Keys(m.hosts)) {
		if s := m.hosts[name].Services[software.Name].Started; m.runs(name) && (best == "" || s.Before(at)) {
			best, at = name, s
		}
	}
	return best
}

// port is the one that an instance was started with.
func (m *marathons) port(name string) string {
	h := m.hosts[name]
	start := name + h.Services[software.Name].Started.String()
	if m.ports[start] == "" {
		_, port, _ := strings.Cut(h.Files[software.EnvironmentPath()].Content, `MARATHON_HTTP_PORT="`)
		m.ports[start], _, _ = strings.Cut(port+h.Files[software.Directory+"/http_port"].Content, "\"")
	}
	return strings.TrimSpace(m.ports[start])
}

func (m *marathons) answer(h *conformance.Host, q steps.HTTP) any {
	for name, x := range m.hosts {
		if x == h && (!m.runs(name) || !strings.Contains(q.URL, ":"+m.port(name)+"/")) {
			return steps.HTTPFact{Error: "connection refused"}
		}
	}
	leader := m.leader()
	if leader == "" { // h is a copy
		return steps.HTTPFact{Status: 200, Body: []byte(`{"leader": "10.0.0.11:8080", "frameworkId": "f-0000"}`)}
	}
	at := strings.Replace(leader, "m", "10.0.0.1", 1) + ":" + m.port(leader)
	return steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"leader": %q, "frameworkId": "f-0000"}`, at)}
}

func (m *marathons) plan(version string, a args, inner ...string) (*planner.Plan, diag.List) {
	d, ds := m.desired(version, a, inner...)
	if ds.HasErrors() {
		return nil, ds
	}
	return planner.Make(context.Background(), d, m.hosts, plan.Options{Parallelism: 1})
}

func (m *marathons) desired(version string, a args, inner ...string) (*plan.Desired, diag.List) {
	_, res, ds := declare(m.t, len(m.hosts), append(m.others, block(len(m.hosts), version, a, inner...))...)
	return res.Desired, ds
}

// apply does what is declared, and wants nothing left to do. It returns the hosts in the
// order of the rollout.
func (m *marathons) apply(version string, a args, inner ...string) (turns []string) {
	t := m.t
	t.Helper()
	p, ds := m.plan(version, a, inner...)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	for _, s := range p.Timeline {
		for _, g := range s.Groups {
			turns = append(turns, strings.Join(g.Working, " "))
		}
	}
	if _, ds := apply.Walk(context.Background(), p, m.hosts, apply.Options{Parallelism: 1}); ds.HasErrors() {
		t.Fatal(ds)
	}
	if p, ds = m.plan(version, a, inner...); ds.HasErrors() || !p.Empty() {
		for _, it := range p.Items {
			if it.Change.IsChange() {
				t.Errorf("left to do: %s %+v", it.Key(), it.Change)
			}
		}
		t.Fatalf("there is something left to do: %v", ds)
	}
	return slices.Compact(turns) // what takes long, such as a package, has a step of its own
}

// Instances are restarted one after the other, and the one that leads last, whichever that
// is.
func TestLeaderIsLast(t *testing.T) {
	m := newMarathons(t, 3, "1.10.26")
	m.apply("1.10.26", nil)
	for _, n := range []string{"5", "10", "20"} {
		leader := m.leader()
		turns := m.apply("1.10.26", args{"flags": object("max_instances_per_offer", n)})
		if len(turns) != 3 || turns[2] != leader {
			t.Errorf("%s leads, and the order is %q", leader, turns)
		}
	}
	_, res, _ := declare(t, 3, block(3, "1.10.26", nil))
	url := res.Deferred[slices.IndexFunc(res.Deferred, func(d eval.Deferred) bool { return d.Attr == "leader_url" })]
	if v, known := url.Value("m2", m.hosts["m2"].Answer(url.Queries("m2"))); !known || v.AsString() != "http://"+strings.Replace(m.leader(), "m", "10.0.0.1", 1)+":8080" {
		t.Errorf("%s leads, and leader_url is %#v", m.leader(), v)
	}
	for _, port := range []string{"8081", "8082", "8080"} {
		leader := m.leader()
		turns := m.apply("1.10.26", args{"http_port": port})
		if len(turns) != 3 || turns[2] != leader {
			t.Errorf("to port %s: %s leads, and the order is %q", port, leader, turns)
		}
	}
}

// Up to 1.4, every file in the flag directory is a flag. Files of undeclared flags are removed,
// whoever left them there, and the instance restarts without them.
func TestFlagsAreTakenBack(t *testing.T) {
	m := newMarathons(t, 2, "1.4.13")
	m.apply("1.4.13", args{"flags": object("max_instances_per_offer", "5")})
	m.hosts["m1"].Files[software.Directory+"/zk.dpkg-dist"] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"}
	if turns := m.apply("1.4.13", nil); !slices.Equal(turns, []string{"m2", "m1"}) {
		t.Errorf("restarted in the order %q", turns)
	}
	for name, h := range m.hosts {
		for p := range h.Files {
			if strings.HasSuffix(p, "max_instances_per_offer") || strings.HasSuffix(p, "dpkg-dist") {
				t.Errorf("%s still has %s", name, p)
			}
		}
		if s := h.Services[software.Name]; s.Started.Before(h.Files[software.Directory].ModTime) {
			t.Errorf("%s was not restarted", name)
		}
	}
}

// A run may be killed at any moment: the next one ends as an undisturbed one does.
func TestKilled(t *testing.T) {
	for _, version := range []string{"1.4.13", "1.10.26"} {
		m := newMarathons(t, 1, version)
		for _, flags := range []string{"{}", object("launch_tokens", "50"), object("ha", "false")} {
			d, ds := m.desired(version, args{"flags": flags})
			if ds.HasErrors() {
				t.Fatal(ds)
			}
			m.hosts = conformance.Killed(t, d, m.hosts)
		}
	}
}

// An upgrade that migrated what is stored isn't taken back by a rollback.
func TestRollback(t *testing.T) {
	for from, refused := range map[string]bool{"1.9.109": true, "1.10.17": false} {
		m := newMarathons(t, 1, from)
		m.apply(from, nil)
		d, ds := m.desired("1.10.26", nil)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		for _, r := range d.Resources {
			if s, ok := r.Spec.(daemon.Service); ok && s.Name == "marathon" {
				noted := s.Note(plan.Input{Facts: m.hosts["m1"].Answer(s.Queries())})
				c := s.Return(plan.Snapshot{Noted: noted}).Diff(plan.Input{})
				if got := strings.Contains(c.Problem(), "upgraded Marathon from "+from); got != refused {
					t.Errorf("back to %s: %+v", from, c)
				}
			}
		}
	}
}

// Tasks outlive Marathon, and what removes it says for how long.
func TestDestroy(t *testing.T) {
	m := newMarathons(t, 2, "1.10.26")
	m.apply("1.10.26", nil)
	d, ds := m.desired("1.10.26", nil)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	gone := *d
	gone.Resources, gone.Groups = nil, nil
	for name, c := range map[string]struct {
		d *plan.Desired
		o plan.Options
	}{"destroy": {d, plan.Options{Destroy: true, Parallelism: 1}}, "without the block": {&gone, plan.Options{Parallelism: 1}}} {
		p, ds := planner.Make(t.Context(), c.d, m.hosts, c.o)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		if !slices.ContainsFunc(p.Items, func(it *planner.Item) bool {
			return strings.Contains(strings.Join(it.Change.Why, " "), "Mesos kills them after 7 days")
		}) {
			t.Errorf("%s doesn't say what happens to tasks", name)
		}
	}
}

// A leaving instance that leads goes last, and no other one restarts for it.
func TestInstanceLeaves(t *testing.T) {
	m := newMarathons(t, 3, "1.10.26")
	m.apply("1.10.26", nil)
	leader := m.leader()
	others := func(than string) string {
		return "[for h in [host.m1, host.m2, host.m3] : h if h.name != " + str(than) + "]"
	}
	if turns := m.apply("1.10.26", args{"hosts": others(leader)}); !slices.Equal(turns, []string{leader}) || m.runs(leader) {
		t.Errorf("%s leaves, and the order is %q", leader, turns)
	}
	if turns := m.apply("1.10.26", nil); !slices.Equal(turns, []string{leader}) || !m.runs(leader) {
		t.Errorf("%s joins, and the order is %q", leader, turns)
	}
	leader = m.leader()
	if turns := m.apply("1.10.26", args{"hosts": others(leader), "flags": object("launch_tokens", "50")}); len(turns) != 3 || turns[2] != leader {
		t.Errorf("%s leaves and leads, and the order is %q", leader, turns)
	}
}

// The leader doesn't restart while Mesos might kill its tasks before it is back. Raising the limit
// takes one more restart under the old one.
func TestFailoverTimeout(t *testing.T) {
	m := newMarathons(t, 1, "1.10.26")
	m.apply("1.10.26", args{"failover_timeout": str("1m")})
	if _, ds := m.plan("1.10.26", args{"failover_timeout": str("1m"), "heap": str("1GB")}); !strings.Contains(told(ds), "Raise failover_timeout") {
		t.Errorf("a restart with a short limit: %v", ds)
	}
	for note, a := range map[bool]args{true: nil, false: {"failover_timeout": str("1m"), "start_timeout": str("20s")}} {
		a = maps.Collect(maps.All(a))
		a["heap"] = str("1GB")
		p, ds := m.plan("1.10.26", a)
		if ds.HasErrors() || said(p, "connected again within 1m0s") != note {
			t.Errorf("%v: %v", a, ds)
		}
	}
}

func said(p *planner.Plan, note string) bool {
	return slices.ContainsFunc(p.Items, func(it *planner.Item) bool {
		return strings.Contains(strings.Join(it.Change.Notes, " "), note)
	})
}

// The plan of an upgrade says where the stored data are copied to.
func TestBackup(t *testing.T) {
	for _, c := range []struct{ from, to, location, want string }{
		{"1.9.109", "1.10.26", "", "copies that tree to /var/lib/marathon/before-1.10.tar on its host"},
		{"1.9.109", "1.10.26", "s3://backups/marathon?secret_key=x", "copies that tree to its backup_location"},
		{"1.3.14", "1.4.13", "", "Copy that tree before you apply"},
	} {
		m, a := newMarathons(t, 1, c.from), args{}
		m.apply(c.from, nil)
		if m.hosts["m1"].Offers[software.Name] = []string{c.to + "-1"}; c.location != "" {
			a["flags"] = object("backup_location", c.location)
		}
		if p, ds := m.plan(c.to, a); ds.HasErrors() || !said(p, c.want) {
			t.Errorf("%+v: %v", c, ds)
		}
	}
}
