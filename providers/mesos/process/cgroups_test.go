package process

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

func TestWaysOnCgroups2(t *testing.T) {
	const (
		controllers = "/proc/cgroups:cpu\t0\t1\t1\n/proc/cgroups:freezer\t0\t1\t1\n"
		debian12    = controllers + "/proc/cgroups:memory\t0\t1\t1\nsystemd 252 (252.39-1~deb12u1)\n"
		debian13    = controllers + "systemd 257 (257.8-1~deb13u2)\n"
		ubuntu2604  = controllers + "systemd 259 (259.5-0ubuntu3)\n"
		clusterD    = "1.11.0+clusterd.0.9.0"
	)
	limited := map[string]string{"isolation": "cgroups/cpu,cgroups/mem,disk/du"}
	docker := map[string]string{"launcher": "posix", "containerizers": "docker,mesos"}
	for _, c := range []struct {
		name, version, host, mount string
		flags                      map[string]string
		says, omits                []string
	}{
		{"Debian 12", "1.11.0", debian12, unified, limited, []string{
			`Use ClusterD, the maintained fork: declare its packages (docs/platforms/packages.md), and add ` +
				`systemd_enable_support = "false" and agent_subsystems = "cpu,memory" to flags. Marathon`,
			`set launcher = "posix", and remove cgroups/cpu, cgroups/mem from isolators, and add ` +
				`systemd_enable_support = "false" to flags. Tasks then have no limits`,
			"Boot the host with systemd.unified_cgroup_hierarchy=0.",
		}, []string{"no memory controller"}},
		{"Debian 13", "1.11.0", debian13, unified, limited, []string{
			"=0 SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1, and remove cgroups/mem from isolators.", "no memory controller",
		}, nil},
		{"systemd without v1", "1.11.0", ubuntu2604, unified, limited, []string{"ClusterD"}, []string{"Boot"}},
		{"Docker", "1.11.0", debian12, unified, docker,
			[]string{"v1 for the Docker containerizer.", `set containerizers = ["mesos"]`}, []string{"launcher"}},
		{"Docker on Debian 13", "1.11.0", debian13, unified, docker, []string{"DOCKER_API_VERSION", "a reboot"}, nil},
		{"only the flag is missing", "1.11.0", debian12, unified, map[string]string{"launcher": "posix"},
			[]string{`add systemd_enable_support = "false" to flags. Its tasks have no limits`}, []string{"Boot"}},
		{"ClusterD", clusterD, debian13, unified, limited,
			[]string{`systemd_enable_support = "false" and agent_subsystems`}, []string{"Boot", "no limits"}},
		{"ClusterD with both versions", clusterD, controllers, unified + "/unified", limited,
			[]string{`hierarchy=1, and add systemd_enable_support = "false" and agent_subsystems`}, nil},
	} {
		p := Preflight{Version: version.Must(version.NewVersion(c.version)), Of: release.Agent, Want: c.flags}
		problem, _ := p.Look(plan.Facts{
			steps.System{}.Key(): steps.SystemFact{Init: "systemd", Cgroup2: c.mount, Kernel: "6.12.48"},
			hostState.Key():      steps.OutputFact{Stdout: []byte(c.host)},
		}, false, false)
		for _, text := range c.says {
			if !strings.Contains(problem, text) {
				t.Errorf("%s: %q is missing in:\n%s", c.name, text, problem)
			}
		}
		for _, text := range c.omits {
			if strings.Contains(problem, text) {
				t.Errorf("%s: %q is in:\n%s", c.name, text, problem)
			}
		}
	}
}

func TestControllersForTasks(t *testing.T) {
	for _, c := range []struct{ version, flags, want string }{
		{"1.11.0+clusterd.0.9.0", "agent_subsystems=cpu,memory", "mkdir -p mesos && for c in cpu memory;"},
		{"1.11.0+clusterd.0.9.0", "agent_subsystems=memory cgroups_root=tasks", "+$$c >tasks/cgroup.subtree_control"},
		{"1.11.0+clusterd.0.9.0", "agent_subsystems=cpu cgroups_root=a'b", ""},
		{"1.11.0+clusterd.0.9.0", "agent_subsystems=cpu launcher=posix", ""},
		{"1.11.0+clusterd.0.9.0", "", ""},
		{"1.11.0", "agent_subsystems=cpu", ""},
	} {
		p := Preflight{Version: version.Must(version.NewVersion(c.version)), Of: release.Agent,
			Want: map[string]string{"systemd_enable_support": "false"}}
		for flag := range strings.FieldsSeq(c.flags) {
			name, value, _ := strings.Cut(flag, "=")
			p.Want[name] = value
		}
		file, needed := p.Controllers("mesos-agent")
		if needed != (c.want != "") || !strings.Contains(string(file.Content), c.want) {
			t.Errorf("%+v: %v\n%s", c, needed, file.Content)
		}
	}
}
