package maintenance

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// cluster has groups whose members serve unless they have the file /tmp/GROUP.down.
type cluster struct {
	t     *testing.T
	hosts conformance.Hosts
	d     *plan.Desired
	ran   []string // the hosts on which the command ran
	now   time.Time
}

func newCluster(t *testing.T, hosts string) *cluster {
	c := &cluster{t: t, hosts: conformance.Hosts{}, now: time.Now(),
		d: &plan.Desired{Name: "test", Members: map[string]plan.MemberRef{}}}
	for name := range strings.FieldsSeq(hosts) {
		c.hosts[name], c.d.Members[name] = conformance.NewHost(), plan.MemberRef{Address: name}
		c.hosts[name].Scripts["exec work </dev/null"] = func(*conformance.Host) error {
			c.ran = append(c.ran, name)
			return nil
		}
	}
	return c
}

// group adds a group that changes so many members at a time; 0 makes it a quorum, whose last member leads.
func (c *cluster) group(name, members string, atOnce int) {
	down, hosts := steps.File{Path: "/tmp/" + name + ".down"}, strings.Fields(members)
	g := &plan.Group{Name: name, Size: len(hosts), What: "members", Together: atOnce == 0,
		Ask: func(string) []plan.Query { return []plan.Query{down} }}
	g.Health = plan.ServesIf(func(f plan.Facts) bool {
		file, read := down.In(f)
		return read && file.Kind == steps.Absent
	})
	g.Decide = func(ms []plan.Member, _ map[string]plan.Facts) plan.Decision {
		d, changing := plan.Decision{Need: len(hosts) - max(1, atOnce)}, []string{}
		for _, host := range hosts {
			if slices.ContainsFunc(ms, func(m plan.Member) bool { return m.Lane == host && m.Changing }) {
				changing = append(changing, host)
			}
		}
		if atOnce == 0 {
			d.Need = rolling.Quorum(len(hosts))
		}
		d.Batches = slices.Collect(slices.Chunk(changing, max(1, atOnce)))
		return d
	}
	c.d.Groups = append(c.d.Groups, g)
	for _, host := range hosts {
		c.d.Resources = append(c.d.Resources, &plan.Resource{Addr: plan.Addr(name), Lane: host, Group: name,
			Spec: reading{down}})
	}
}

func (c *cluster) stop(group, host string) {
	c.hosts[host].Files["/tmp/"+group+".down"] = conformance.Node{Kind: steps.Regular}
}

func (c *cluster) plan(hosts string) (*planner.Plan, diag.List) {
	r := Request{Operation: Exec, Hosts: strings.Fields(hosts), Command: []string{"work"}, Reboot: Never, Now: c.now}
	return planner.Make(c.t.Context(), r.Desired(c.d), c.hosts, plan.Options{Maintenance: Exec, Limit: r.Hosts})
}

func (c *cluster) wantTurns(hosts, want string) {
	c.t.Helper()
	p, ds := c.plan(hosts)
	var turns []string
	for _, s := range Turns(p.Timeline, c.d) {
		turns = append(turns, strings.Join(s.Lanes, "+"))
	}
	if got := strings.Join(turns, " "); got != want || ds.HasErrors() {
		c.t.Errorf("the turns are %q, want %q: %v", got, want, ds)
	}
}

func TestOrder(t *testing.T) {
	const all = "plain2 plain1 a1 a2 a3 a4 m1 m2 m3"
	c := newCluster(t, all)
	c.group("agents", "a1 a2 a3 a4", 2)
	c.group("zookeeper", "m2 m3 m1", 0)
	c.group("masters", "m3 m1 m2", 0)
	c.wantTurns(all, "m3 m2 m1 a1 a2 a3+a4 plain2 plain1")
	c.wantTurns("a1 m1", "m1 a1")

	c.group("cache", "a3 a4", 1)
	c.wantTurns(all, "m3 m2 m1 a1 a2 a3 a4 plain2 plain1")

	c.stop("masters", "m1") // although it leads ZooKeeper
	c.wantTurns("m1 m2 m3", "m1 m3 m2")
	c.stop("zookeeper", "m2")
	if _, ds := c.plan("m1 m2 m3"); !strings.Contains(fmt.Sprint(ds), "would break a group") {
		t.Errorf("each of m1 and m2 is needed while the other is down, but the plan says: %v", ds)
	}
}

// TestQuorumIsCheckedAgain lets another member fail after the turn of a host has begun.
func TestQuorumIsCheckedAgain(t *testing.T) {
	c := newCluster(t, "m1 m2 m3")
	c.group("masters", "m1 m2 m3", 0)
	p, _ := c.plan("m1 m2 m3")
	begin := p.On("m1")[1].Change.Ops[0].(steps.Command)
	c.hosts["m1"].Scripts[begin.Script] = func(h *conformance.Host) error {
		c.stop("masters", "m3")
		c.mark("m1", drained)
		return nil
	}
	_, ds := apply.Walk(t.Context(), p, c.hosts, apply.Options{})
	if len(c.ran) > 0 || !strings.Contains(fmt.Sprint(ds), "only 1 of the 3 members of masters") {
		t.Errorf("the command ran on %v: %v", c.ran, ds)
	}
}

// mark writes the marker of a run that began now.
func (c *cluster) mark(host, stage string) {
	work := Request{Operation: Exec, Command: []string{"work"}, Reboot: Never}.digest()
	c.hosts[host].Files["/var/lib/clusterform/test/maintenance"] = conformance.Node{Kind: steps.Regular,
		Content: fmt.Sprintf(`{"work": %q, "stage": %q, "at": %q}`, work, stage, c.now.Format(time.RFC3339))}
}

func TestNextRunContinues(t *testing.T) {
	c := newCluster(t, "h1 h2 h3")
	c.mark("h1", done)
	c.mark("h3", worked)
	c.wantTurns("h1 h2 h3", "h3 h2")
	p, _ := c.plan("h1 h2 h3")
	if _, ds := apply.Walk(
		t.Context(),
		p,
		c.hosts,
		apply.Options{},
	); ds.HasErrors() ||
		!slices.Equal(c.ran, []string{"h2"}) {
		t.Errorf("the command ran on %v, want only h2: %v", c.ran, ds)
	}
	c.now = c.now.Add(memory + time.Minute)
	c.wantTurns("h1 h2 h3", "h1 h2 h3")
}

// changes returns what a request would do on h1. An earlier run of it has reached the stage, unless that is "".
func (c *cluster) changes(operation string, reboot When, stage string) (text string) {
	r := Request{Operation: operation, Hosts: []string{"h1"}, Reboot: reboot, Now: c.now}
	c.prints(steps.Boot, "first\nrunning")
	c.hosts["h1"].Files["/var/lib/clusterform/test/maintenance"] = conformance.Node{Kind: steps.Regular,
		Content: fmt.Sprintf(`{"work": %q, "stage": %q, "at": %q}`, r.digest(), stage, c.now.Format(time.RFC3339))}
	p, ds := planner.Make(c.t.Context(), r.Desired(c.d), c.hosts, plan.Options{Maintenance: operation})
	if ds.HasErrors() {
		c.t.Fatal(ds)
	}
	for _, it := range p.Items {
		text += strings.Join(it.Change.Notes, "; ")
		for _, op := range it.Change.Ops {
			text += "; " + op.Describe()
		}
	}
	return text
}

func (c *cluster) prints(q steps.Output, text string) {
	c.hosts["h1"].Outputs[q.Script] = func(*conformance.Host) steps.OutputFact {
		return steps.OutputFact{Stdout: []byte(text)}
	}
}

func TestNoUpgradeIsLeftUnnamed(t *testing.T) {
	for _, x := range []struct{ stage, upgrades, want string }{
		{done, "", "it is skipped"},
		{done, "openssl 2 1\n", "upgrade the packages"},
		{"", "= libc6 mysql\n", "keeps back the upgrades of libc6"},
	} {
		c := newCluster(t, "h1")
		c.hosts["h1"].Upgrades = func() string { return x.upgrades }
		if got := c.changes(Patch, Never, x.stage); !strings.Contains(got, x.want) {
			t.Errorf("%+v: %s", x, got)
		}
	}
}

func TestRebootWaitsForInhibitors(t *testing.T) {
	c := newCluster(t, "h1")
	const harmless = `a(ssssuu) 3 "shutdown" "Upgrades" "To stop" "delay" 0 5 "sleep" "shutdown" "" "block" 0 6`
	c.prints(steps.Inhibitors, harmless)
	if got := c.changes(Reboot, Always, ""); strings.Contains(got, "shutdown") {
		t.Error(got)
	}
	c.prints(steps.Inhibitors, harmless+` "shutdown:sleep" "dump" "A \"full\" one" "block" 0 7`)
	got := c.changes(Reboot, Always, "")
	if !strings.Contains(got, "blocked by dump (PID 7: A") || !strings.Contains(got, "against shutdown; reboot") {
		t.Error(got)
	}
}

func TestLimitReadsTheWholeCluster(t *testing.T) {
	c := newCluster(t, "m1 a1 a2")
	c.group("masters", "m1", 1)
	c.group("agents", "a1 a2", 1)
	apps := steps.File{Path: "/tmp/apps"}
	c.d.Groups[1].Shared = []*plan.Resource{{Lane: "m1", Spec: reading{apps}}}
	for _, host := range []string{"a1", "m1"} {
		p, ds := c.plan(host)
		if _, asked := apps.In(p.Read.Facts["m1"]); !asked || !p.Read.Answered("a2") || ds.HasErrors() {
			t.Errorf("the plan for %s has read %v, and the apps: %t; %v", host, p.Read.Lanes, asked, ds)
		}
	}
}

func TestUndrainStartsNothingOnABareHost(t *testing.T) {
	c := newCluster(t, "h1 h2")
	c.group("cache", "h1 h2", 1)
	c.stop("cache", "h1")
	c.d.Resources = append(c.d.Resources, &plan.Resource{Addr: "service.cache", Lane: "h1", Group: "cache",
		Spec: linux.Service{Name: "cache", Running: linux.On()}})
	r := Request{Operation: Undrain, Hosts: []string{"h1"}, Reboot: Never}
	o := plan.Options{Maintenance: Undrain, Limit: r.Hosts, Drain: &plan.Drain{Host: "h1"}}
	p, ds := planner.Make(t.Context(), r.Desired(c.d), c.hosts, o)
	if _, more := apply.Walk(t.Context(), p, c.hosts, apply.Options{}); ds.HasErrors() || more.HasErrors() {
		t.Error(ds, more)
	}
}
