package minimum

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/plantest"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

var update = flag.Bool("update", false, "write docs/reference/limits.md")

func TestDocument(t *testing.T) {
	const file, generated = "../../../docs/reference/limits.md", "<!-- generated -->\n"
	want := "\n| block | needs | for | checked by |\n|---|---|---|---|\n"
	for _, r := range Rows() {
		by := "`validate`"
		if r == OCIImages {
			by = "`plan`"
		} else if r.Remedy != "" || r == WriteApps {
			by = "`plan`, `doctor`"
		}
		want += fmt.Sprintf("| `%s` | %s %s | %s | %s |\n", r.Block, r.Program, r.From, r.For, by)
	}
	want += "\n## Pairs\n\n[Where Mesos comes from](../platforms/packages.md#what-works-together) has the " +
		"combinations that work.\n\n| program | needs | otherwise |\n|---|---|---|\n"
	for _, p := range Pairs() {
		want += fmt.Sprintf("| %s | %s | %s |\n", p.Program, p.Needs, p.Otherwise)
	}
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	head, got, _ := strings.Cut(string(page), generated)
	if *update {
		if err := os.WriteFile(file, []byte(head+generated+want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("%s differs from the table. Run: go test ./providers/kit/minimum -update", file)
	}
}

func TestGuard(t *testing.T) {
	for _, c := range []struct {
		installed, offered, declared string
		repository, stale, refused   bool
	}{
		{installed: "1.10.3-0ubuntu6", offered: "18.09.7-0ubuntu1", refused: true},
		{installed: "1.10.3-0ubuntu6", offered: "18.09.7-0ubuntu1", declared: ">= 18"},
		{installed: "2:1.13.1-209.git7d71120.el7"},
		{offered: "1.10.3-0ubuntu6", refused: true},
		{offered: "1.10.3-0ubuntu6", declared: ">= 1.12", refused: true},
		{offered: "1.10.3-0ubuntu6", repository: true},
		{offered: "1.10.3-0ubuntu6", stale: true},
		{declared: "1.11.2", repository: true, refused: true},
	} {
		spec, facts, now := linux.Package{Name: "docker.io", Version: c.declared}, plan.Facts{}, time.Now()
		for _, q := range spec.Queries() {
			switch q.(type) {
			case steps.Package:
				offered := strings.Fields(c.offered)
				facts[q.Key()] = steps.PackageFact{Version: c.installed, Available: offered, NoLists: c.stale}
			case steps.System:
				facts[q.Key()] = steps.SystemFact{Packages: "apt"}
			case steps.Clock:
				facts[q.Key()] = steps.ClockFact{Now: now}
			case steps.File:
				facts[q.Key()] = steps.FileFact{Kind: steps.Dir, ModTime: now}
			}
		}
		pkg := &plan.Resource{Lane: "w1", Spec: spec}
		if c.repository {
			pkg.Triggers = []string{"repository"}
		}
		Swarm.Guard(pkg, pkg)
		if why := plantest.Guarded(pkg, map[string]plan.Facts{"w1": facts}); (why != nil) != c.refused {
			t.Errorf("%+v: %v", c, why)
		}
	}
}

func TestLoginsThatNeedSudoForTheSocket(t *testing.T) {
	const tools = `stat() { false; }; id() { echo "$2 sudo"; }; ` // each user has a group of its name
	for login, want := range map[string]bool{"": false, "SUDO_UID=0 SUDO_USER=root": false,
		"SUDO_UID=1 SUDO_USER=docker": false, "SUDO_UID=1 SUDO_USER=docker-ops": true} {
		c := exec.Command("sh", "-c", tools+SwarmWithSudo.Where)
		c.Env = append(strings.Fields(login), "PATH=")
		if out, err := c.Output(); err != nil || (len(out) > 0) != want {
			t.Errorf("%s: %q, %v", login, out, err)
		}
	}
}

func TestDockerIsVerifiedAfterItsInstallation(t *testing.T) {
	l := limit{Pair: DockerImages, role: newRole{}, pkg: &plan.Resource{Spec: linux.Package{Name: "docker.io"}}}
	script := l.verify(plan.Input{})[0].(steps.Command).Script
	for said, fails := range map[string]bool{"26.1.5+dfsg1, build 4": true, "20.10.24, build 5": false, "": false} {
		out, err := exec.Command("sh", "-c", "dockerd() { echo Docker version "+said+"; }\n"+script).CombinedOutput()
		if (err != nil) != fails || fails && !strings.Contains(string(out), DockerImages.Remedy) {
			t.Errorf("%q: %v %s", said, err, out)
		}
	}
}

// newRole is a daemon that no host has yet.
type newRole struct{ Limited }

func (newRole) HadLimit(plan.Facts) bool { return false }
