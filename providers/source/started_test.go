package source

import (
	"reflect"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// The command lines are those that people write into units, and those of clusterform's own start
// wrapper.
func TestStartedBy(t *testing.T) {
	for _, c := range []struct {
		name, line string
		want       Started // without Args and Env
		args       string
	}{
		{"a program", "/usr/local/sbin/mesos-master --work_dir=/srv/mesos", Started{Prefix: "/usr/local"}, "--work_dir=/srv/mesos"},
		{"a container by hand", "/usr/bin/docker run --rm --name=master --net=host -e MESOS_WORK_DIR=/srv/mesos -v /srv/mesos:/srv/mesos -v /data:/data registry/mesos:1.11.0 mesos-master --port=5050",
			Started{Image: "registry/mesos:1.11.0", Options: []string{"-v", "/data:/data"}}, "--port=5050"},
		{"an entrypoint", "docker run --privileged --pid host --memory 1g --entrypoint mesos-master registry/mesos@sha256:0 --port=5050",
			Started{Image: "registry/mesos@sha256:0", Options: []string{"--memory", "1g"}, Privileged: true}, "--port=5050"},
		{"another program", "/usr/sbin/nginx -g", Started{}, ""},
		{"another container", "docker run --rm nginx:1.27", Started{}, ""},
		{"another command of docker", "docker start -a mesos-master", Started{}, ""},
		{"nothing", "", Started{}, ""},
	} {
		f := plan.Facts{}
		q := steps.Process{Service: "mesos-master"}
		f[q.Key()] = steps.ProcessFact{PID: 1, Args: strings.Fields(c.line)}
		got, ok := StartedBy(f, "mesos-master")
		if ok != (c.want.Prefix+c.want.Image != "") || ok && strings.Join(got.Args, " ") != c.args {
			t.Errorf("%s: %v %+v", c.name, ok, got)
		}
		if got.Args, got.Env = nil, nil; ok && !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestInstallation(t *testing.T) {
	s := installation{"/usr/local", Program{Path: "sbin/mesos-master", Version: "1.11.0"}}
	h := conformance.NewHost()
	problem := func() string { return s.Diff(plan.Input{Facts: h.Answer(s.Queries())}).Problem() }
	if got := problem(); !strings.Contains(got, "There is no /usr/local/sbin/mesos-master") {
		t.Errorf("without the program: %q", got)
	}
	h.Files[s.path()] = conformance.Node{Kind: steps.Regular, Mode: 0o755, Owner: "root", Group: "root"}
	for said, want := range map[string]string{"mesos 1.11.0\n": "", "mesos 1.9.0\n": "has version 1.9.0, but 1.11.0 is declared", "": ""} {
		h.Outputs[s.said().Script] = func(*conformance.Host) steps.OutputFact { return steps.OutputFact{Stdout: []byte(said)} }
		if got := problem(); want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("%q: %q", said, got)
		}
	}
}

// Images of Marathon start it themselves, with the account and the directories of its service.
func TestStartedFramework(t *testing.T) {
	line := "docker run --rm --net host --user 999:999 -e MARATHON_HA= --volume /etc/marathon:/etc/marathon:ro --memory=1g marathon:v1.10.26 --master m1:5050"
	got, ok := StartedBy(plan.Facts{steps.Process{Service: "marathon"}.Key(): steps.ProcessFact{PID: 1, Args: strings.Fields(line)}}, "marathon")
	want := Started{Image: "marathon:v1.10.26", Options: []string{"--memory=1g"}, Args: []string{"--master", "m1:5050"}, Env: map[string]string{"MARATHON_HA": ""}}
	if !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("%v %+v", ok, got)
	}
}

// TestImage pulls an image that a host does not have.
func TestImage(t *testing.T) {
	h := conformance.NewHost()
	p := pull("mesos:1.11.0")
	c := p.Diff(plan.Input{Facts: plan.Facts{steps.Output{Script: p.Unless}.Key(): steps.OutputFact{Status: 1}}})
	if c.Action != plan.Create || len(c.Ops) != 1 || c.Ops[0].Describe() != "run pull mesos:1.11.0" {
		t.Fatalf("%+v", c)
	}
	if err := h.Do(c.Ops[0]); err != nil {
		t.Fatal(err)
	}
	if c := p.Diff(plan.Input{Facts: plan.Facts{steps.Output{Script: p.Unless}.Key(): steps.OutputFact{}}}); c.Action != plan.None {
		t.Errorf("pulled again: %+v", c)
	}
}
