package services

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
	"github.com/clusterform/clusterform/steps"
)

// needed lists the effects that need consent.
func needed(effects []plan.Effect) string {
	var names []string
	for _, e := range effects {
		if e.Needs != "" {
			names = append(names, e.Name())
		}
	}
	return strings.Join(names, "; ")
}

const (
	orders       = `volume "/data" { name = "orders" }` + "\n"
	onS1         = `constraints = ["node.hostname==s1"]` + "\n"
	leavesOrders = "leaves behind the volume orders of the service plain"
)

func database(t *testing.T, outer, inner string) App {
	return declare(t, "name = \"plain\"\n"+outer+"\nswarm {\n"+inner+"\n}")
}

// withDatabase returns an engine whose service plain is ours, and has a volume on s1.
func withDatabase(t *testing.T) engine {
	e := captured(t)
	e["/info"] = object{"Swarm": object{"Cluster": object{"ID": "c"}}}
	e.service("plain")["Spec"] = database(t, "instances = 1", orders).spec()
	return e
}

func TestUpdatesNameData(t *testing.T) {
	const update = `env = { A = "b" }`
	e := withDatabase(t)
	for _, c := range []struct{ outer, inner, want string }{
		{update, orders, leavesOrders},
		{update, orders + onS1, ""},
		{update, strings.Replace(orders, "/data", "/db", 1) + onS1, leavesOrders},
		{update, onS1, leavesOrders},
		{update, strings.Replace(orders, "orders", "other", 1) + onS1, leavesOrders},
		{update, orders + `constraints = ["node.hostname==s2"]`, leavesOrders},
		{update, "volume \"/data\" {\nname = \"orders\"\ndata = \"disposable\"\n}", ""},
		{"instances = 2", orders + "max_per_node = 1", ""},
		{"instances = 2", orders, ""},
		{`labels = { team = "b" }`, orders + onS1, ""},
		{"instances = 0", orders, leavesOrders},
	} {
		if got := needed(e.state(database(t, c.outer, c.inner), plan.Input{}).Effects); got != c.want {
			t.Errorf("%s, %s: %q", c.outer, c.inner, got)
		}
	}
}

func TestLogsNeedNoConsent(t *testing.T) {
	for _, dir := range []string{"/var/log/web", "/tmp/web"} {
		volume := fmt.Sprintf("volume \"/out\" { host = %q }\n", dir)
		e := withDatabase(t)
		set(e.service("plain"), "Spec", database(t, volume, "").spec())
		for _, update := range []string{volume + `env = { A = "b" }`, ""} {
			effects := e.state(database(t, update, ""), plan.Input{}).Effects
			if len(effects) != 1 || !strings.Contains(effects[0].Object, dir) || effects[0].Needs != "" {
				t.Errorf("%s: %+v", update, effects)
			}
		}
	}
}

func TestMountPointsKeepTheirData(t *testing.T) {
	const (
		shared = "volume \"/data\" {\nname = \"orders\"\ndata = \"shared\"\n}\n"
		nfs    = `spec = { TaskTemplate = { ContainerSpec = { Mounts = [{ Type = "volume", Source = "orders", ` +
			`Target = "/data", VolumeOptions = { DriverConfig = ` +
			`{ Options = { type = "nfs", device = ":/a" } } } }] } } }`
	)
	for _, c := range []struct{ from, to, want string }{
		{shared, shared, ""},
		{shared, strings.Replace(shared, "orders", "other", 1), leavesOrders},
		{shared, strings.NewReplacer("orders", "other", "shared", "disposable").Replace(shared), ""},
		{nfs, nfs, ""},
		{nfs, "", leavesOrders},
		{nfs, strings.Replace(nfs, ":/a", ":/b", 1), leavesOrders},
		{orders + onS1, orders + onS1 + `volume "/data/db" { name = "db" }`, leavesOrders},
	} {
		e := withDatabase(t)
		set(e.service("plain"), "Spec", database(t, "instances = 1", c.from).spec())
		if got := needed(e.state(database(t, `env = { A = "b" }`, c.to), plan.Input{}).Effects); got != c.want {
			t.Errorf("%s to %s: %q", c.from, c.to, got)
		}
	}
}

func TestRemovalsNameData(t *testing.T) {
	e := withDatabase(t)
	a := database(t, "", orders)
	f, _ := e.ask(a.Queries()...)
	for inner, want := range map[string]string{"": leavesOrders, orders: leavesOrders, orders + onS1: ""} {
		in := plan.Input{Lanes: map[string]plan.Facts{"s1": f}}
		if inner != "" {
			in.Successor = app.Resource{App: declare(t, "swarm {\n"+inner+"}")}
		}
		if got := needed(e.state(a, in).RemovalEffects); got != want {
			t.Errorf("%s: %q", inner, got)
		}
	}
}

func TestForeignService(t *testing.T) {
	e := captured(t)
	a := declare(t, strings.Replace(plain, `A = "b", `, "", 1))
	// With a claim, somebody has replaced our service by theirs.
	for _, owned := range []*plan.Claim{nil, {}} {
		s := e.state(a, plan.Input{Owned: owned})
		if needed(s.Effects) != "takes over the service plain; drops env.A" ||
			needed(s.RemovalEffects) != "deletes the service plain" {
			t.Errorf("%v: %v, %v", owned, s.Effects, s.RemovalEffects)
		}
	}
	if got := needed(e.state(a, plan.Input{Owned: &plan.Claim{Adopted: true}}).Effects); got != "" {
		t.Errorf("an edit of an adopted app: %s", got)
	}
}

// An app moves to a block with other managers.
func TestSameServiceThroughAnotherBlock(t *testing.T) {
	e := withDatabase(t)
	a := database(t, "", orders)
	f, _ := e.ask(a.Queries()...)
	claim := plan.Claim{Data: (&swarm.Swarm{Name: "swarm.old", Managers: []string{"s3"}}).Data()}
	claim.Data[nameKey] = "plain"
	old := a.shared.left("swarm.old", plan.Orphan{Claim: claim}).(App)
	for id, same := range map[string]bool{"c": true, "other": false} {
		set(e, "/info.Swarm.Cluster.ID", id)
		if s := e.state(old, plan.Input{Lanes: map[string]plan.Facts{"s1": f}}); s.Declared != same {
			t.Errorf("%s: %+v", id, s)
		}
	}
}

func TestEndedTasksNameUnnamedVolumes(t *testing.T) {
	e := withDatabase(t)
	for outer, ends := range map[string]bool{
		`env = { A = "b" }`: true, "instances = 0": true, "instances = 2": false,
	} {
		a := database(t, outer, orders)
		f, _ := e.ask(a.Queries()...)
		finders := app.Resource{App: a}.State(plan.Input{Facts: f}).Guards
		if got := unnamed(finders); (got == "leaves behind the data in /db of the service plain") != ends {
			t.Errorf("%s: %q", outer, got)
		}
	}
	a := database(t, "", orders)
	f, _ := e.ask(a.Queries()...)
	if removal, _ := a.Removal(f); unnamed(removal.Guards) == "" {
		t.Error("a removal names nothing")
	}
}

// unnamed returns what finders say if s1 has a task with a volume from its image.
func unnamed(finders []plan.Guard) (names string) {
	node := engine{"/containers/json": []object{{"Labels": object{"com.docker.swarm.service.name": "plain"},
		"Mounts": []object{{"Name": strings.Repeat("a", 64), "Destination": "/db"}}}}}
	for _, finder := range finders {
		q := &plan.Inquiry{Known: map[string]plan.Facts{}, Missing: map[string][]plan.Query{}}
		finder.Effects(q, "")
		q.Known["s1"], _ = node.ask(q.Missing["s1"]...)
		for _, e := range finder.Effects(q, "") {
			names += e.Name()
		}
	}
	return names
}

func TestRenamedSwarmKeepsItsApps(t *testing.T) {
	a := database(t, "", orders)
	f, _ := withDatabase(t).ask(a.Queries()...)
	claim := plan.Claim{Data: (&swarm.Swarm{Name: "swarm.old", Managers: []string{"s1"}}).Data()}
	claim.Data[nameKey] = "plain"
	if !a.Inherits(claim.InCluster("c"), f) || a.Inherits(claim.InCluster("other"), f) {
		t.Error("the id of the swarm doesn't decide")
	}
}

func TestSecondWriter(t *testing.T) {
	const (
		shares    = "shares the volume orders on s1"
		directory = "name = \"db\"\nvolume \"/data\" { host = %q }"
	)
	e := withDatabase(t)
	e["/containers/json"] = []object{{"Names": []string{"/mysql"},
		"Mounts": []object{{"Type": "bind", "Source": "/srv/mysql", "RW": true}}}}
	for _, c := range []struct{ outer, inner, want string }{
		{`name = "db"`, orders, shares},
		{`name = "db"`, orders + onS1, shares},
		{`name = "apptest"`, orders + onS1, shares},
		{`name = "db"`, orders + `constraints = ["node.hostname==s2"]`, ""},
		{`name = "db"`, `volume "/data" { name = "orders2" }`, ""},
		{`name = "db"`, "volume \"/data\" {\nname = \"orders\"\nread_only = true\n}", ""},
		{`name = "db"`, "volume \"/data\" {\nname = \"orders\"\ndata = \"shared\"\n}", ""},
		{"name = \"db\"\ninstances = 0", orders, ""},
		{"name = \"plain\"\nenv = { A = \"b\" }", orders + onS1, ""},
		{"name = \"plain\"\ninstances = 2", orders + onS1, shares},
		{fmt.Sprintf(directory, "/srv/mysql/shop"), onS1, "shares the directory /srv/mysql/shop on s1"},
		{fmt.Sprintf(directory, "/srv/mysql2"), onS1, ""},
	} {
		var effects []plan.Effect
		for _, finder := range e.state(declare(t, c.outer+"\nswarm {\n"+c.inner+"\n}"), plan.Input{}).Guards {
			q := &plan.Inquiry{Known: map[string]plan.Facts{}, Missing: map[string][]plan.Query{}}
			finder.Effects(q, "")
			q.Known["s1"], _ = e.ask(q.Missing["s1"]...)
			effects = append(effects, finder.Effects(q, "")...)
		}
		if got := needed(effects); got != c.want {
			t.Errorf("%s, %s: %q", c.outer, c.inner, got)
		}
	}
}

func TestNewAppsSeeEachOthersVolumes(t *testing.T) {
	e, first := captured(t), declare(t, "swarm {\n"+orders+onS1+"}")
	second := first
	second.name, second.text = "two", declare(t, "name = \"two\"\nswarm {\n"+orders+onS1+"}").text
	q := &plan.Inquiry{Missing: map[string][]plan.Query{}}
	for _, a := range []App{first, second} {
		var change plan.Change
		e.state(a, plan.Input{}).AddTo(&change)
		resource := &plan.Resource{Spec: app.Resource{App: a}}
		q.Planned = append(q.Planned, plan.Planned{Resource: resource, Change: change})
	}
	var effects []plan.Effect
	for _, finder := range q.Planned[0].Change.Guards {
		effects = append(effects, finder.Effects(q, "s1")...)
	}
	if len(effects) != 1 || effects[0].Name() != "shares the volume orders on s1" || effects[0].Needs != "" {
		t.Errorf("the effects are %+v", effects)
	}
}

func TestRenamedAppKeepsItsReplicas(t *testing.T) {
	e := withDatabase(t)
	set(e.service("plain"), "Spec", database(t, "instances = 4", "").spec())
	a := database(t, "", "")
	f, _ := e.ask(a.Queries()...)
	for next, want := range map[string]string{"": "drops the replicas of the service plain", "instances = 2": ""} {
		q := &plan.Inquiry{Planned: []plan.Planned{{Change: plan.Change{Action: plan.Create},
			Resource: &plan.Resource{Spec: app.Resource{App: declare(t, next)}}}}}
		removal, _ := a.Removal(f)
		if got := needed(removal.Guards[len(removal.Guards)-1].Effects(q, "")); got != want {
			t.Errorf("%s: %q", next, got)
		}
	}
}

func TestAdoptedServiceKeepsItsDataInARename(t *testing.T) {
	e := withDatabase(t)
	old := database(t, "", "")
	f, _ := e.ask(old.Queries()...)
	removal, _ := old.Removal(f)
	for inner, want := range map[string]string{
		orders + onS1: "",
		strings.Replace(orders, "orders", "other", 1) + onS1: leavesOrders,
	} {
		next := declare(t, "name = \"renamed\"\nswarm {\n"+inner+"\n}")
		lane := next.swarm.Managers[0]
		q := &plan.Inquiry{Known: map[string]plan.Facts{lane: f}}
		if got := removal.IfKept[0].Effects(q, lane); got != nil {
			t.Errorf("without a successor: %+v", got)
		}
		q.Planned = []plan.Planned{{Change: plan.Change{Action: plan.Create},
			Resource: &plan.Resource{Spec: app.Resource{App: next}}}}
		if got := needed(removal.IfKept[0].Effects(q, lane)); got != want {
			t.Errorf("%s: %q", inner, got)
		}
	}
}

func TestAdoptedServiceStaysAsASecondWriter(t *testing.T) {
	e := withDatabase(t)
	for _, c := range []struct {
		overlap         string
		adopted, shares bool
	}{{"true", true, true}, {"true", false, false}, {"false", true, false}} {
		next := declare(t, "name = \"renamed\"\noverlap = "+c.overlap+"\nswarm {\n"+orders+onS1+"\n}")
		old := plan.Orphan{Adopted: c.adopted, Data: map[string]string{nameKey: "plain"}}
		q := &plan.Inquiry{Missing: map[string][]plan.Query{}}
		var effects []plan.Effect
		for _, finder := range e.state(next, plan.Input{Predecessors: []plan.Orphan{old}}).Guards {
			effects = append(effects, finder.Effects(q, "s1")...)
		}
		if got := needed(effects); strings.Contains(got, "shares the volume orders") != c.shares {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestDeltasShowDetailsOfItems(t *testing.T) {
	mount := func(source, target string, readOnly any) object {
		m := object{"Source": source, "Target": target}
		set(m, "ReadOnly", readOnly)
		return m
	}
	secret := func(name string, mode int) []object {
		return []object{{"SecretName": name, "File": object{"Name": "api", "Mode": mode}}}
	}
	for _, c := range []struct {
		path         string
		have, want   []object
		before, next string
	}{
		{mounts, []object{mount("a", "/a", true)}, []object{mount("b", "/b", true), mount("a", "/a", nil)},
			`a:/a {"ReadOnly":true}`, "b:/b, a:/a {}"},
		{mounts, []object{mount("a", "/a", true)}, []object{mount("b", "/a", true)}, "a:/a", "b:/a"},
		{container + "Secrets", secret("api-1", 0o400), secret("api-2", 0o444),
			`api-1:api {"File":{"Mode":"0400"}}`, `api-2:api {"File":{"Mode":"0444"}}`},
	} {
		d := App{}.deltas(map[string]any{c.path: c.have}, map[string]any{c.path: c.want}, plan.Input{})
		d = slices.DeleteFunc(d, func(d plan.Delta) bool { return d.Uncounted }) // the texts that releases have
		if len(d) != 1 || d[0].Before != c.before || d[0].After != c.next {
			t.Errorf("%s -> %s: %+v", c.before, c.next, d)
		}
	}
}

func TestDeltasHideCredentialsOfDrivers(t *testing.T) {
	share := func(source, options string) []object {
		m := object{"Source": source, "Target": "/files"}
		set(m, "VolumeOptions.DriverConfig.Options.o", options)
		return []object{m}
	}
	const logOption = template + "LogDriver.Options."
	for _, c := range []struct {
		path       string
		have, want any
		hidden     bool
	}{
		{mounts, share("a", "user=ann,password=sesame"), share("a", "guest"), true},
		{mounts, share("a", "guest"), share("a", "user=ann,password=sesame"), true},
		{mounts, share("a", "password=sesame"), share("b", "password=sesame"), false}, // it shows no options
		{mounts, share("secrets", "addr=a"), share("secrets", "addr=b"), false},
		{logOption + "splunk-token", "sesame", nil, true},
		{logOption + "tag", "a", "b", false},
	} {
		d := App{}.deltas(map[string]any{c.path: c.have}, map[string]any{c.path: c.want}, plan.Input{})
		if len(d) != 1 || d[0].Secrecy != plan.Hidden.If(c.hidden) ||
			strings.Contains(fmt.Sprint(d[0].Shown()), "sesame") {
			t.Errorf("%v -> %v: %+v", c.have, c.want, d)
		}
	}
}

func TestLabelsOfTraefik(t *testing.T) {
	const labels = `labels = {
"traefik.http.routers.a.rule" = "Host(` + "`a.test`" + `)"
"traefik.http.routers.a.middlewares" = "auth,office"
"traefik.http.routers.a.entrypoints" = "private"
"traefik.http.middlewares.auth.basicauth.users" = "u:x"
"traefik.http.middlewares.office.ipallowlist.sourcerange" = "10.0.0.0/16"
"traefik.http.services.a.loadbalancer.server.port" = "80"
}`
	e := withDatabase(t)
	set(e.service("plain"), "Spec", database(t, labels, "").spec())
	for _, c := range []struct {
		old, new string
		exposes  bool
	}{
		{`.*a\.middlewares.*`, "", true}, {"auth,office", "office", true}, {"auth,office", "office,auth,zip", false},
		{`"private"`, `"private,web"`, true}, {"/16", "/8", true}, {"/16", "/24", false}, {"u:x", "u:y", false},
		{`.*server\.port.*`, "", false}, {`.*routers.*`, "", false}, {`routers\.a`, "routers.b", false},
		{`.*a\.middlewares.*|(routers\.)a`, "${1}", true},
	} {
		edited := regexp.MustCompile(c.old).ReplaceAllString(labels, c.new)
		edited = strings.ReplaceAll(edited, "routers..", "routers.b.")
		for _, name := range []string{"plain", "successor"} {
			s := e.state(declare(t, fmt.Sprintf("name = %q\n%s", name, edited)), plan.Input{})
			if got := needed(s.Effects); (got == "exposes the routes of Traefik to "+name) != c.exposes {
				t.Errorf("%s, %s to %s: %q", name, c.old, c.new, got)
			}
		}
	}
}

func TestUpdateKeepsTheArchitecturesOfTheImage(t *testing.T) {
	a := database(t, "", orders)
	for changed, kept := range map[string]bool{"Env": true, "Image": false} {
		var v view
		v.Spec = a.spec()
		set(v.Spec, platforms, []any{object{"Architecture": "arm64"}})
		next := change{service: a}.successor(v, a.spec(), []string{container + changed})
		if got := get(next, platforms); (got != nil) != kept {
			t.Errorf("after a change of %s: %v", changed, got)
		}
	}
}

func TestUpdateKeepsInitSwitchedOff(t *testing.T) {
	a := database(t, "", orders)
	for before, after := range map[any]any{false: false, true: nil, nil: nil} {
		var v view
		v.Spec = a.spec()
		set(v.Spec, container+"Init", before)
		add(v.Spec, variables, "OLD=1")
		next := change{service: a}.successor(v, a.spec(), different(normal(v.Spec), normal(a.spec())))
		if got := get(next, container+"Init"); got != after {
			t.Errorf("%v becomes %v", before, got)
		}
	}
}

func TestLastConstraintLeavesAPlacement(t *testing.T) {
	const plain = "name = \"plain\"\n"
	e, a := captured(t), declare(t, plain)
	e.service("plain")["Spec"] = declare(t, plain+`swarm { constraints = ["node.hostname==s1"] }`).spec()
	spec := sent(t, e.move(a, app.Deploy, e.state(a, plan.Input{}), steps.Turn{}))
	if got := codec.JSON(get(spec, template+"Placement")); got != "{}" {
		t.Errorf("the placement is %s", got)
	}
}

func TestUnreadSwarmGetsNoUpdate(t *testing.T) {
	const plain = "name = \"plain\"\ninstances = 1\n"
	for body, refused := range map[string]bool{plain: false, plain + "cpus = 0.1": true, `name = "new"`: false} {
		e := captured(t)
		e.service("plain")["Spec"] = declare(t, plain).spec()
		m := e.move(declare(t, body), app.Deploy, app.State{Unread: "no manager", Wanted: 1}, steps.Turn{})
		if strings.Contains(m.Fail, "Apply again") != refused {
			t.Errorf("%s: %+v", body, m)
		}
	}
}

func TestUnreadSwarmGetsNoNewServiceBesideOthers(t *testing.T) {
	s := app.State{Unread: "no manager", Established: true, Wanted: 1}
	m := captured(t).move(declare(t, `name = "new"`), app.Deploy, s, steps.Turn{})
	if m.Send != nil || !strings.Contains(m.Fail, "Apply again") {
		t.Errorf("%+v", m)
	}
}

func TestUpdateWithFailuresIsWatchedLonger(t *testing.T) {
	for state, want := range map[string]time.Duration{"shutdown": 0, "failed": probation} {
		v := view{tasks: []task{{CreatedAt: time.Unix(1, 0)}}}
		v.UpdateStatus.State, v.tasks[0].Status.State = "completed", state
		if m := v.converged(); !m.Done || m.Settle != want {
			t.Errorf("with a task in the state %s: %+v", state, m)
		}
	}
}

func TestPausedUpdateIsNotResumed(t *testing.T) {
	const plain = "name = \"plain\"\n"
	for body, refused := range map[string]bool{"instances = 3": true, "instances = 0": false, "cpus = 0.1": false} {
		e := captured(t)
		failed := declare(t, plain+"instances = 2").spec()
		e.service("plain")["Spec"], e.service("plain")["UpdateStatus"] = failed, object{"State": "paused"}
		res, _ := load(t, block(plain+body))
		r, _ := providers.First(res.Desired.Resources, func(r *plan.Resource) bool { return r.Addr == "app.web" })
		f, _ := e.ask(r.Spec.Queries()...)
		if c := r.Spec.Diff(plan.Input{Facts: f}); (c.Refusal != nil && c.Unsafe()) != refused {
			t.Errorf("%s: %+v", body, c.Refusal)
		}
	}
}

func TestAdoptionKeepsASpreadThatSwarmIgnores(t *testing.T) {
	spec := declare(t, "").spec()
	set(spec, template+"Placement.Preferences", []object{{"Spread": object{"SpreadDescriptor": "node.id"}}})
	found, s := blockOf(spec, "swarm.main", ""), new(app.Spec)
	ds := providers.Decode(found.Body, s)
	a, more := declare(t, "").Accept(&providers.Instance{Label: "web", Body: found.Body}, s)
	if ds = append(ds, more...); ds.HasErrors() {
		t.Fatal(ds)
	}
	if got := codec.JSON(get(a.(App).spec(), template+"Placement.Preferences")); !strings.Contains(got, "node.id") {
		t.Errorf("the preferences are %s", got)
	}
}

func TestUpdateRunsACompletedServiceAgain(t *testing.T) {
	update := app.State{Replaces: true, Instances: 1, Wanted: 1}
	for _, c := range []struct {
		restart, state string
		s              app.State
		want           int
	}{
		{"none", "complete", update, 1}, {"on-failure", "complete", update, 1},
		{"any", "complete", update, 0}, {"none", "failed", update, 0},
		{"none", "complete", app.State{Replaces: true, Instances: 1}, 0},
		{"none", "complete", app.State{Instances: 1, Wanted: 1}, 0},
	} {
		e, a := captured(t), database(t, "", fmt.Sprintf("restart = %q", c.restart))
		e["/tasks"] = []object{{"ServiceID": e.service("plain")["ID"], "Status": object{"State": c.state}}}
		f, _ := e.ask(a.queries(a.alone())...)
		var v view
		var got []plan.Effect
		v.Spec = a.spec()
		for _, finder := range a.reruns(c.s, v) {
			got = finder.Effects(&plan.Inquiry{Known: map[string]plan.Facts{"s1": f}}, "s1")
		}
		if len(got) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestCompletedServiceMayCompleteAgain(t *testing.T) {
	for _, c := range []struct {
		restart, state string
		running        int
		done           bool
	}{
		{"none", "complete", 0, true}, {"none", "failed", 0, false},
		{"none", "complete", 1, false}, {"any", "complete", 0, false},
	} {
		a := database(t, "instances = 1", fmt.Sprintf("restart = %q", c.restart))
		v := view{tasks: make([]task, 1)}
		v.Spec, v.UpdateStatus.State, v.tasks[0].Status.State = a.spec(), "paused", c.state
		if m := (change{a, app.Deploy, app.State{Exists: true, Running: c.running}}).finished(v); m.Done != c.done {
			t.Errorf("%+v: %+v", c, m)
		}
	}
}

func TestRollbackOfSwarmHasAGap(t *testing.T) {
	for inner, want := range map[string]bool{
		`update_failure = "rollback"`: true, `update_failure = "pause"`: false,
		"update_failure = \"rollback\"\nspec = { RollbackConfig = { Order = \"start-first\" } }": false,
	} {
		notes := captured(t).state(database(t, "", inner), plan.Input{}).Notes
		if strings.Contains(strings.Join(notes, ""), "Swarm's own rollback") != want {
			t.Errorf("%s: %q", inner, notes)
		}
	}
}

func TestVariableMovesTheDataDirectory(t *testing.T) {
	const leaves = "leaves behind the present PGDATA in /data"
	for _, c := range []struct{ from, to, want string }{
		{`PGDATA = "/data/15"`, `PGDATA = "/data/16"`, leaves + plan.AllowDataLoss},
		{`PGDATA = "/data"`, `PGDATA = "/data/"`, ""},
		{`PGDATA = "/data"`, "", leaves},
		{"", `PGDATA = "/data/pg"`, leaves},
		{`PGDATA = "/tmp/a"`, `PGDATA = "/tmp/b"`, ""},
		{`CONFIG = "/data/a"`, `CONFIG = "/data/b"`, ""},
	} {
		with := func(env string) App { return database(t, "instances = 1\nenv = { "+env+" }", orders+onS1) }
		e, got := withDatabase(t), ""
		set(e.service("plain"), "Spec", with(c.from).spec())
		for _, effect := range e.state(with(c.to), plan.Input{}).Effects {
			got += effect.Name() + effect.Needs
		}
		if got != c.want {
			t.Errorf("%s to %s: %q", c.from, c.to, got)
		}
	}
}

func TestRenameNamesSettingsByHand(t *testing.T) {
	e := withDatabase(t)
	old := database(t, "instances = 1", orders)
	next := app.Successor{App: declare(t, "name = \"other\"\nswarm {\n"+orders+"}")}
	undeclared := func() string {
		f, _ := e.ask(old.Queries()...)
		return fmt.Sprint(old.Undeclared(f, next))
	}
	if got := undeclared(); got != "[] true" {
		t.Errorf("without changes: %s", got)
	}
	add(member(e.service("plain"), "Spec"), variables, "LOGIN=on")
	set(e.service("plain"), "Spec."+template+"Resources.Limits.MemoryBytes", 1<<26)
	if got := undeclared(); got != "[env.LOGIN swarm.memory_limit] true" {
		t.Errorf("with a variable and a limit: %s", got)
	}
}

func TestLabelChangesAVariable(t *testing.T) {
	const byLabel = "variables = false\n" + `env = { DB = "{{.Service.Labels.stack}}_db" }`
	e := withDatabase(t)
	e.service("plain")["Spec"] = database(t, `labels = { stack = "a" }`, byLabel).spec()
	for labels, want := range map[string]string{
		`{ stack = "a", team = "b" }`: "",
		`{}`:                          "drops the present value of DB in plain",
	} {
		if got := needed(e.state(database(t, "labels = "+labels, byLabel), plan.Input{}).Effects); got != want {
			t.Errorf("%s: %q", labels, got)
		}
	}
}

func TestAnotherServiceWithTheNameOfAnAdoptedOne(t *testing.T) {
	e := captured(t)
	service, a := e.service("plain"), declare(t, plain+"cpus = 1")
	delete(member(service, "Spec.Labels"), swarm.OwnerLabel)
	for id, want := range map[string]bool{"": false, text(service, "ID"): false, "earlier": true} {
		claim := plan.Claim{Adopted: true}.OfObject(id)
		s := e.state(a, plan.Input{Owned: &claim})
		refused := slices.ContainsFunc(s.Effects, func(e plan.Effect) bool { return e.Needs == plan.AllowTakeover })
		if refused != want || s.Object != text(service, "ID") {
			t.Errorf("with the id %q: %v, of %q", id, s.Effects, s.Object)
		}
	}
}
