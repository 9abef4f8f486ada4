package swarm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

var testProviders = []providers.Provider{linux.Provider(), docker.Provider(), Provider()}

const password = "sesame-sesame"

// trial plans and applies configurations on a model.
type trial struct {
	*testing.T
	*model
	dir string
}

func newTrial(t *testing.T) *trial {
	m := &model{hosts: conformance.Hosts{}, engines: map[string]*modelEngine{}, objects: map[string][]fields{}}
	for name := range strings.FieldsSeq("m1 m2 m3 m4 m5 w1 w2 w3") {
		h := conformance.NewHost()
		h.Offers["docker.io"] = []string{"20.10"}
		h.Brings["docker.io"] = conformance.Brought{
			Services: map[string]conformance.Service{"docker": {Active: "inactive", Enabled: "enabled"}}}
		m.hosts[name], m.engines[name] = h, &modelEngine{}
	}
	return &trial{t, m, t.TempDir()}
}

func refs(names string) string {
	var list []string
	for name := range strings.FieldsSeq(names) {
		list = append(list, "host."+name)
	}
	return "[" + strings.Join(list, ", ") + "]"
}

func swarmOf(managers, workers string, more ...string) string {
	return fmt.Sprintf("swarm \"main\" {\nmanagers = %s\nworkers = %s\n%s\n}\n",
		refs(managers), refs(workers), strings.Join(more, "\n"))
}

const (
	logLevel = `docker { daemon = { log-level = "warn" } }`
	autolock = "autolock = true"
)

// desired declares the hosts that a text names.
func (t *trial) desired(text string) *plan.Desired {
	t.Helper()
	hosts := map[string]string{}
	for name := range t.hosts {
		if strings.Contains(text, "host."+name) {
			hosts[name] = address(t.machine(name))
		}
	}
	res, ds := conformance.Evaluate(t.T, t.dir, testProviders, hosts, text)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return res.Desired
}

func (t *trial) run(d *plan.Desired, o plan.Options) diag.List {
	t.log = nil
	p, ds := planner.Make(t.Context(), d, t.model, o)
	shown := fmt.Sprintf("%+v", p.Outline())
	if !ds.HasErrors() {
		_, ds = apply.Walk(t.Context(), p, t.model,
			apply.Options{Holder: plan.Holder{Run: fmt.Sprint(t.reads), Since: time.Now()}})
	}
	for _, h := range t.hosts {
		shown += string(h.Ledger)
	}
	for _, secret := range []string{modelToken, modelKey, password} {
		if strings.Contains(shown+fmt.Sprint(ds), secret) {
			t.Errorf("a plan, a ledger or a message shows %s", secret)
		}
	}
	return ds
}

// apply carries out a change, checks that nothing is left to do, and returns what the engines did.
func (t *trial) apply(text string, options ...plan.Options) string {
	t.Helper()
	o, d := append(options, plan.Options{})[0], t.desired(text)
	if ds := t.run(d, o); ds.HasErrors() {
		t.Fatalf("%v\nafter %v", ds, t.log)
	}
	if t.broken != nil {
		t.Fatalf("%v\nafter %v", t.broken, t.log)
	}
	o.Forget = nil
	if p, ds := planner.Make(t.Context(), d, t.model, o); !p.Empty() || ds.HasErrors() {
		t.Fatalf("a second plan isn't empty: %v\n%s", ds, conformance.Render(p))
	}
	return strings.Join(slices.DeleteFunc(slices.Clone(t.log),
		func(s string) bool { return strings.HasPrefix(s, "label") }), ", ")
}

func (t *trial) does(want, text string, options ...plan.Options) {
	t.Helper()
	if got := t.apply(text, options...); got != want {
		t.Fatalf("the engines did\n  %s\ninstead of\n  %s", got, want)
	}
}

func (t *trial) refuses(want, text string, options ...plan.Options) {
	t.Helper()
	ds := t.run(t.desired(text), append(options, plan.Options{})[0])
	said := slices.ContainsFunc(ds,
		func(d diag.Diagnostic) bool { return d.Severity == diag.Error && strings.Contains(d.Detail, want) })
	if !said || t.log != nil {
		t.Fatalf("want a refusal with %q; got %v after %v", want, ds, t.log)
	}
}

// serve starts a service with a task on each of the hosts.
func (t *trial) serve(name, hosts string) *modelService {
	x := &modelService{name: name, order: "start-first"}
	for host := range strings.FieldsSeq(hosts) {
		x.tasks = append(x.tasks, t.engines[host].id)
	}
	t.services = append(t.services, x)
	return x
}

// members describes the nodes of the swarm.
func (t *trial) members() string {
	var list []string
	for _, n := range t.nodes {
		list = append(list, fmt.Sprintf("%s %s %s %t", n.host, n.spec.Role, n.spec.Availability, t.up(n)))
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

func (t *trial) stop(host string) {
	s := t.hosts[host].Services["docker"]
	s.Active = "inactive"
	t.hosts[host].Services["docker"] = s
}

func TestGrowAndShrink(tt *testing.T) {
	t := newTrial(tt)
	t.does("init m1, join w1", swarmOf("m1", "w1"))
	t.does("join m2, promote m2, join m3, promote m3", swarmOf("m1 m2 m3", "w1"))
	t.does("join m4, promote m4, join m5, promote m5", swarmOf("m1 m2 m3 m4 m5", "w1"))
	t.serve("web", "m1 m1")
	t.does("demote m5, drain m5, leave m5, remove m5, demote m1, pause m1, redeploy web, drain m1, leave m1, remove m1",
		swarmOf("m2 m3 m4", "w1"))
	t.does("demote m3, demote m2", swarmOf("m4", "w1 m2 m3"))
	t.does("promote w1, demote m4", swarmOf("w1", "m2 m3 m4"))
}

func TestReplaceManagers(tt *testing.T) {
	t := newTrial(tt)
	const idle = "drained = [host.w1]"
	t.apply(swarmOf("m1", "w1", idle))
	t.serve("web", "m1")
	t.does("join m2, promote m2, demote m1, pause m1, redeploy web, drain m1, leave m1, remove m1",
		swarmOf("m2", "w1", idle))
	t.apply(swarmOf("m2 m3 m4", ""))

	t.engines["m3"].dead = true
	t.refuses("no quorum without it", swarmOf("m2 m3 m4", "", logLevel), plan.Options{AllowUnreachable: true})
	t.does("demote m3, remove m3, join m5, promote m5", swarmOf("m2 m4 m5", ""), plan.Options{Forget: []string{"m3"}})

	t.engines["m4"].id = "" // it was installed again
	t.does("demote m4, remove m4, join m4, promote m4", swarmOf("m2 m4 m5", ""))
	t.refuses("as ready", swarmOf("m2 m4", ""), plan.Options{Forget: []string{"m5"}})
}

func TestAnotherMachineUnderTheName(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1 m2 m3", ""))
	t.machines = map[string]string{"m3": "m5", address("m3"): "m3"}
	t.does("join m5, promote m5, demote m3, drain m3, leave m3, remove m3", swarmOf("m1 m2 m3", ""))
}

// A manager that nobody declares has a vote too.
func TestUndeclaredVoter(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1 m2 m3", ""))
	t.nodes = append(t.nodes, &modelNode{id: "old", host: "m5", spec: nodeSpec{Role: roleManager}})
	t.refuses("3 of 4 managers are reachable", swarmOf("m1 m2 m3", "", logLevel))
}

func TestRestartEngines(tt *testing.T) {
	const want = "drain m2, restart m2, unlock m2, active m2, drain m3, restart m3, unlock m3, active m3, " +
		"drain m1, restart m1, unlock m1, active m1, restart w2, drain w1, restart w1, active w1"
	rest := autolock + "\ndrained = [host.w2]"
	tt.Run("in the swarm block", func(tt *testing.T) {
		t := newTrial(tt)
		t.apply(swarmOf("m1 m2 m3", "w1 w2", rest))
		t.serve("web", "m1 m2 w1")
		t.does(want, swarmOf("m1 m2 m3", "w1 w2", rest, logLevel))
	})
	tt.Run("in a docker block", func(tt *testing.T) {
		t := newTrial(tt)
		text := func(level string) string {
			return swarmOf("m1 m2 m3", "w1 w2", rest, "docker { engine = docker.main }") +
				fmt.Sprintf("docker \"main\" {\non = %s\ndaemon = { log-level = %q }\n}", refs("w1 m1 w2 m2 m3"), level)
		}
		t.apply(text("info"))
		t.serve("web", "m1 m2 w1")
		t.does(want, text("warn"))
	})
}

func TestLockedAndStopped(tt *testing.T) {
	t := newTrial(tt)
	const key = `unlock_key = "` + modelKey + `"`
	t.apply(swarmOf("m1", "", autolock))
	t.refuses("Set unlock_key", swarmOf("m1", "", autolock, logLevel))
	if ds := t.run(t.desired(swarmOf("m1", "", autolock, logLevel, `unlock_key = "SWMKEY-1-old"`)),
		plan.Options{}); !ds.HasErrors() || t.log != nil {
		t.Fatalf("a wrong key: %v after %v", ds, t.log)
	}
	t.does("drain m1, restart m1, unlock m1, active m1", swarmOf("m1", "", autolock, logLevel, key))

	three := swarmOf("m1 m2 m3", "", autolock, logLevel)
	t.apply(three)
	t.stop("m1")
	t.does("start m1, unlock m1", three)
	for _, host := range []string{"m1", "m2", "m3"} {
		t.engines[host].locked = true
	}
	t.refuses("no other manager can tell the key", three)
	t.apply(swarmOf("m1 m2 m3", "", autolock, logLevel, key))
}

func TestLostQuorum(tt *testing.T) {
	t := newTrial(tt)
	const force = "force_new_cluster = true"
	t.apply(swarmOf("m1 m2 m3", "w1"))
	t.engines["m1"].dead, t.engines["m3"].dead = true, true
	t.refuses("force_new_cluster = true. That is irreversible",
		swarmOf("m1 m2 m3", "w1"), plan.Options{AllowUnreachable: true})
	t.refuses("can't leave in a safe way", swarmOf("m1 m2 m3", ""), plan.Options{AllowUnreachable: true})
	forget := plan.Options{Forget: []string{"m1", "m3"}}
	t.refuses("lost its quorum", swarmOf("m2", "w1"), forget)
	spec := t.cluster["Spec"]
	t.cluster["Spec"] = fields{"EncryptionConfig": fields{"AutoLockManagers": true}}
	t.refuses("on a manager with autolock", swarmOf("m2", "w1", force), forget)
	t.cluster["Spec"] = spec
	t.does("force m2, remove m1, remove m3", swarmOf("m2", "w1", force), forget)
	t.engines["m2"].dead = true
	t.refuses("restore /var/lib/docker/swarm", swarmOf("m4", "w1"), plan.Options{Forget: []string{"m2"}})
}

func TestNoSecondSwarm(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m2", ""))
	t.engines["m2"].dead = true
	t.refuses("one may exist on m2", swarmOf("m1 m2 m3", ""), plan.Options{AllowUnreachable: true})
	t.engines["m2"].dead = false
	t.stop("m2")
	t.does("start m2, join m1, promote m1, join m3, promote m3", swarmOf("m1 m2 m3", ""))
}

func TestNodes(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1 w2", `labels = { w1 = { disk = "ssd", rack = "a" } }`))
	w1 := t.node(t.engines["w1"].id)
	w1.spec.Labels["theirs"] = "x"
	plain := swarmOf("m1", "w1 w2", `labels = { w1 = { disk = "hdd" } }`)
	t.apply(plain, plan.Options{Limit: []string{"w1"}})
	if want := map[string]string{"disk": "hdd", "theirs": "x", hostLabel: "w1"}; !maps.Equal(w1.spec.Labels, want) {
		t.Errorf("labels: %v", w1.spec.Labels)
	}

	w1.spec.Role = roleManager
	t.does("demote w1", plain)
	t.nodes = slices.DeleteFunc(t.nodes, func(n *modelNode) bool { return n == w1 })
	t.does("leave w1, join w1", plain)
	t.engines["w3"].id = "foreign"
	t.hosts["w3"].Packages, t.hosts["w3"].Services = t.hosts["w2"].Packages, t.hosts["w2"].Services
	t.refuses("a node of another swarm", swarmOf("m1", "w1 w2 w3"))

	t.serve("db", "w2").constraints = []string{"node.hostname==w2"}
	drain := swarmOf("m1", "w1 w2", "drained = [host.w2]")
	t.refuses("would end 1 task", drain)
	if ds := t.run(t.desired(drain), plan.Options{Allow: []string{plan.AllowKills}}); ds.HasErrors() ||
		!slices.Equal(t.broken, []string{"db had no task"}) {
		t.Errorf("%v %v", ds, t.broken)
	}
}

// Two workers of one batch have the only two tasks of a service.
func TestDrainsTakeTurns(tt *testing.T) {
	t := newTrial(tt)
	const rest = "drained = [host.m1]\nrollout { max_unavailable = 2 }"
	t.apply(swarmOf("m1", "w1 w2 w3", rest))
	t.serve("web", "w1 w2")
	t.apply(swarmOf("m1", "w1 w2 w3", rest, logLevel))
}

func TestObjects(tt *testing.T) {
	t := newTrial(tt)
	with := func(blocks ...string) string { return swarmOf("m1", "", blocks...) }
	db := func(value string) string { return fmt.Sprintf(`secret "db" { value = %q }`, value) }
	const back, motd = `network "back" {}`, `config "motd" { content = "hi" }`
	t.does("init m1, create back, create db-1, create motd-1", with(back, db(password), motd))
	web := t.serve("web", "m1")
	web.secrets = []string{t.objects["/secrets"][0]["ID"].(string)}
	t.does("create db-2", with(back, db(password+"2"), motd))
	web.secrets = nil
	t.does("delete db-1", with(back, db(password+"2"), motd))
	t.does("create db-3, delete db-2", with(back, db(password), motd))
	t.refuses("can't change a network", with(`network "back" { internal = true }`))
	t.does("delete motd-1, delete back", with(db(password)))
	t.refuses("can't change that", with(`address_pool = ["10.9.0.0/16"]`))
}

func TestNewValueKeepsTheTemplateDriver(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", ""))
	t.objects["/configs"] = []fields{{"ID": "x", "Spec": fields{"Name": "site", "Templating": fields{"Name": "golang"}}}}
	for _, content := range []string{"one", "two"} {
		t.apply(swarmOf("m1", "", fmt.Sprintf(`config "site" { content = %q }`, content)))
		if made := t.objects["/configs"][1]["Spec"].(fields); made["Templating"] == nil {
			t.Errorf("the config is %v", made)
		}
	}
}

func TestDestroy(tt *testing.T) {
	t := newTrial(tt)
	text := swarmOf("m1 m2 m3", "w1", `secret "db" { value = "x" }`)
	t.apply(text)
	t.serve("theirs", "w1")
	t.refuses("used by the service theirs", text, plan.Options{Destroy: true})
	t.refuses("deletes the service theirs", text, plan.Options{Destroy: true})
	t.apply(text, plan.Options{Destroy: true, Allow: []string{plan.AllowInUse}})
	for name, h := range t.hosts {
		if t.engines[name].id != "" || h.Packages["docker.io"].Version != "" || h.Ledger != nil {
			t.Errorf("%s isn't clean after %v", name, t.log)
		}
	}
}

// A swarm that somebody else made stays, without the nodes that clusterform added.
func TestDestroyAdopted(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1"))
	before := t.members()
	t.cluster["Spec"], t.hosts["m1"].Ledger, t.hosts["w1"].Ledger = fields{}, nil, nil
	t.does("", swarmOf("m1", "w1"))
	text := swarmOf("m1 m2 m3", "w1 w2")
	t.apply(text)
	if t.apply(text, plan.Options{Destroy: true}); t.members() != before {
		t.Errorf("nodes: %s", t.members())
	}
}

// A run that is killed after any request is finished by the next one.
func TestKilled(tt *testing.T) {
	first := swarmOf("m1 m2 m3", "w1", autolock)
	for name, next := range map[string]string{
		"restart": swarmOf("m1 m2 m3", "w1", autolock, logLevel),
		"replace": swarmOf("m2 m4 w1", "m3", autolock),
	} {
		tt.Run(name, func(tt *testing.T) {
			var want string
			for at, events := 0, 1; at <= events; at += sample.Stride(7) {
				t := newTrial(tt)
				t.apply(first)
				t.serve("web", "m1")
				if t.killAt = at; at > 0 {
					t.run(t.desired(next), plan.Options{})
				}
				t.killAt = 0
				if t.apply(next); at == 0 {
					want, events = t.members(), len(t.log)
				} else if t.members() != want {
					t.Fatalf("killed at %d: %s", at, t.members())
				}
			}
		})
	}
}

func TestEmptyPlanReadsOnce(tt *testing.T) {
	t := newTrial(tt)
	text := swarmOf("m1 m2 m3", "w1 w2 w3", autolock, `network "a" {}`, `secret "b" { value = "x" }`)
	t.apply(text)
	t.reads = 0
	if planner.Make(t.Context(), t.desired(text), t.model, plan.Options{}); t.reads != 6 {
		t.Errorf("%d reads of 6 hosts", t.reads)
	}
}

func TestMistakes(t *testing.T) {
	for text, want := range map[string]string{
		`workers = [host.m1]`:                           "Host named twice",
		`drained = [host.w1]`:                           "Not a node",
		`labels = { m2 = { a = "b" } }`:                 "Not a node",
		`labels = { disk = "ssd" }`:                     "Invalid value",
		`addresses = { m1 = "eth0" }`:                   "Not an IP address",
		`address_pool = ["10.0.0.1/8"]`:                 "Not a range of addresses",
		`address_pool = ["10.0.0.0/25"]`:                "Address pool is too small",
		`subnet_size = 26`:                              "Subnet size without a pool",
		`unlock_key = "x"`:                              "Not an unlock key",
		`docker { daemon = { live-restore = true } }`:   "Engine with live-restore",
		`network "ingress" {}`:                          "Invalid name",
		`secret "a/b" { value = "x" }`:                  "Invalid name",
		`config "a" { content = "" }`:                   "Invalid size",
		"network \"a\" {}\nnetwork \"a\" {}":            "Duplicate block",
		`rollout { max_unavailable = 0 }`:               "No worker may change",
		`config "a" { content = sensitive("private") }`: "Invalid value",
	} {
		_, ds := conformance.Evaluate(t, t.TempDir(), testProviders,
			map[string]string{"m1": "10.0.0.1", "w1": "10.0.0.2"},
			"swarm \"main\" {\nmanagers = host.m1\n"+text+"\n}")
		if len(ds) != 1 || ds[0].Summary != want || ds[0].Subject == nil {
			t.Errorf("%s: %v", text, ds)
		}
	}
}

func TestForgottenNodeNeedsAQuorum(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1"))
	t.engines["w1"].dead = true
	t.stop("m1")
	t.refuses("only be removed while the managers have a quorum", swarmOf("m1", ""),
		plan.Options{Forget: []string{"w1"}})
}

func TestDependentGroupMovesBetweenNodes(tt *testing.T) {
	t := newTrial(tt)
	containerOn := func(host string) string {
		return swarmOf("m1", "w1", "docker { engine = docker.main }") + `
docker "main" { on = [host.m1, host.w1] }
container "edge" {
  on         = host.` + host + `
  engine     = docker.main
  image      = "edge:1"
  depends_on = [swarm.main]
}`
	}
	t.apply(containerOn("m1"))
	t.apply(containerOn("w1"))
}

// effects returns those of the plan for a configuration.
func (t *trial) effects(text string) (all []plan.Effect) {
	t.Helper()
	p, ds := planner.Make(t.Context(), t.desired(text), t.model, plan.Options{Allow: plan.Dangers()})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	for _, it := range p.Items {
		all = append(all, it.Change.Effects...)
	}
	return all
}

func TestEndOfAutolockIsNamed(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "", autolock))
	if got := summary(t.effects(swarmOf("m1", "", "autolock = false"))); got != "exposes the keys of the managers" {
		t.Errorf("the effects are %q", got)
	}
}
