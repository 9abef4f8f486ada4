package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

func TestConsentToTheLossOfAnUnnamedVolume(t *testing.T) {
	for _, c := range []struct{ owner, mounted, dir, needs string }{
		{"", "", "/db", plan.AllowDataLoss},
		{"prod", "", "/db", plan.AllowDataLoss},
		{"prod", "", "/var/cache/pages", ""},
		{"prod", app.Sandbox, "/db", ""},
	} {
		s := ServiceSpec{Labels: map[string]string{OwnerLabel: c.owner}}
		s.TaskTemplate.ContainerSpec.Mounts = []mount{{Target: c.mounted}}
		if got := (unnamedVolumes{}).effect(s, c.dir).Needs; got != c.needs {
			t.Errorf("%+v: needs %q", c, got)
		}
	}
}

// The commands for one app, like -target, read only a manager.
func TestFindersAskWorkersOutsideThePlan(t *testing.T) {
	s := &Swarm{Nodes: []Node{{Name: "w1", Address: "10.0.0.2"}}}
	var worker node
	worker.Status.Addr = "10.0.0.2"
	for name, find := range map[string]func(*plan.Inquiry){
		"unnamed volumes": func(q *plan.Inquiry) { s.UnnamedVolumes(ServiceSpec{})[0].Effects(q, "m1") },
		"writers":         func(q *plan.Inquiry) { Deployment{swarm: s}.writers(q, worker, mount{}) },
	} {
		q := &plan.Inquiry{Missing: map[string][]plan.Query{}}
		if find(q); !q.Beyond["w1"] {
			t.Errorf("the finder of %s doesn't ask the worker", name)
		}
	}
}

func TestNewImageHasAnotherVolume(t *testing.T) {
	from := ServiceSpec{Name: "db"}
	from.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "orders", Target: "/db"}}
	to := from
	from.TaskTemplate.ContainerSpec.Image, to.TaskTemplate.ContainerSpec.Image = "db:1", "db:2"
	e := Deployment{swarm: &Swarm{}, update: Update{From: from, To: &to}}
	for _, c := range []struct {
		before, after string
		want          int
	}{{"/logs", "/db/data", 1}, {"/db", "/data", 1}, {"/db/data", "/db/data", 0}, {"/a", "/db/", 0}, {"/a", "/b", 0}} {
		f := plan.Facts{}
		respond(f, e.swarm.askImage("db:1"), `{"Config": {"Volumes": {"`+c.before+`": {}}}}`)
		respond(f, e.swarm.askImage("db:2"), `{"Config": {"Volumes": {"`+c.after+`": {}}}}`)
		if effects := e.bypassedByImage(inquiryWith(f), "w1"); len(effects) != c.want {
			t.Errorf("%+v: %+v", c, effects)
		}
	}
}

func TestNewImageHasAnotherDataDirectory(t *testing.T) {
	for _, c := range []struct{ after, own, want string }{
		{"/db/19", "TZ", "leaves behind the present PGDATA in /db: data-loss"},
		{"/db/18/", "TZ", ""},
		{"/db/19", "PGDATA", ""},
	} {
		from := ServiceSpec{Name: "db"}
		from.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "orders", Target: "/db"}}
		from.TaskTemplate.ContainerSpec.Env = []variable{{name: c.own}}
		to := from
		from.TaskTemplate.ContainerSpec.Image, to.TaskTemplate.ContainerSpec.Image = "db:18", "db:19"
		e := Deployment{swarm: &Swarm{}, update: Update{From: from, To: &to}}
		f := plan.Facts{}
		respond(f, e.swarm.askImage("db:18"), `{"Config": {"Env": ["PGDATA=/db/18"]}}`)
		respond(f, e.swarm.askImage("db:19"), `{"Config": {"Env": ["PGDATA=`+c.after+`"]}}`)
		if got := summary(e.bypassedByImage(inquiryWith(f), "w1")); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestWorkingDirectoryLeavesAVolume(t *testing.T) {
	const named = "leaves behind the present working directory in /db"
	for _, c := range []struct{ before, after, want string }{
		{"/db", "", named}, {"/db", "/db/v2", named}, {"/db", "/db/", ""}, {"/app", "", ""}, {"", "/app", ""},
	} {
		from := ServiceSpec{Name: "db"}
		from.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "orders", Target: "/db"}}
		to := from
		from.TaskTemplate.ContainerSpec.Dir, to.TaskTemplate.ContainerSpec.Dir = c.before, c.after
		if got := summary(Update{From: from, To: &to}.movedDataDirs()); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestReadOnlyFilesCoverThoseOfAVolume(t *testing.T) {
	const named = "leaves behind any files at /db/conf in the volume orders"
	from := ServiceSpec{Name: "db"}
	from.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: "orders", Target: "/db"}}
	for target, want := range map[string]string{"/db/conf": named, "db/conf": named, "/dbconf": "", "conf": ""} {
		to := from
		to.TaskTemplate.ContainerSpec.Configs = []reference{{File: struct{ Name string }{target}}}
		if got := summary(Update{From: from, To: &to}.coveredFiles()); got != want {
			t.Errorf("%s: %q", target, got)
		}
		if again := (Update{From: to, To: &to}).coveredFiles(); again != nil {
			t.Errorf("%s is named again", target)
		}
	}
}

func TestVolumesOfTasksThatEnd(t *testing.T) {
	for _, c := range []struct {
		source          string
		tasks           int
		replaces, named bool
	}{
		{"d-{{.Task.Name}}", 2, true, true}, {"d-{{.Task.ID}}", 2, false, false},
		{"d-{{.Task.Slot}}", 2, true, false}, {"d-{{.Task.Slot}}", 1, false, true}, {"d", 1, true, false},
	} {
		spec := ServiceSpec{Name: "db"}
		spec.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: c.source, Target: "/db"}}
		u := Update{From: spec, To: &spec, Nodes: []string{"1", "1"}, Tasks: c.tasks, Replaces: c.replaces}
		if got := u.volumesOfTasks(); len(got) > 0 != c.named {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
