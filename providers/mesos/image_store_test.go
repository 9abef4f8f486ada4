package mesos

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

func TestOldAPINeedsClassicStore(t *testing.T) {
	const needs = "classic image store"
	site := func(engine args, answer string) *site {
		s := dockerSite(t, engine)
		s.agents["env"] = object1("DOCKER_API_VERSION", "1.44")
		prints(s.w.hosts["a1"], process.AskImageStore(docker.DefaultSocket, "1.44").Output, answer)
		return s
	}
	if _, ds := site(args{"version": str("5:29.1.3-1")}, "").desired(); len(ds) != 1 || ds.HasErrors() {
		t.Errorf("validate says %v", ds)
	}
	if text := conformance.Render(site(args{}, "").plan()); !strings.Contains(text, needs) {
		t.Error("a new engine isn't checked")
	}
	site(args{}, "unfit\n").refused(needs)
	site(args{"daemon": "{ features = { containerd-snapshotter = false } }"}, "unfit\n").plan()
}

func TestEngineTellsItsStore(t *testing.T) {
	const engine = `systemctl() { :; }
docker() { case $1 in info) echo '%s' ;; *) echo '%s' ;; esac; }
`
	const containerd = " [[driver-type io.containerd.snapshotter.v1]]"
	for _, c := range []struct {
		info, image string
		fit         bool
	}{
		{"29.1.3 [[Backing Filesystem extfs]]", "", true},
		{"29.1.3" + containerd, "", false},
		{"26.1.5" + containerd, "", true},
		{"26.1.5" + containerd, `"ContainerConfig": {`, true},
		{"28.0.0" + containerd, `"Config": {`, false},
	} {
		check := process.AskImageStore(t.TempDir()+"/socket", "1.44").Verify().(steps.Command)
		out, err := exec.Command("sh", "-c", fmt.Sprintf(engine, c.info, c.image)+check.Script).CombinedOutput()
		if (err == nil) != c.fit {
			t.Errorf("%+v: %s", c, out)
		}
	}
}
