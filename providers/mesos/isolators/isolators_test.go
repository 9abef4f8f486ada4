package isolators

import (
	"slices"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
)

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		name, version string
		isolators     []string
		launcher      string
		docker        bool
		modules       []string
		providers     []string
		flags         map[string]string
		resources     map[string]string
		want          []string
	}{
		{name: "plain", version: "1.11.0", isolators: []string{"cgroups/cpu", "cgroups/mem", "disk/du"}},
		{name: "misspelt", version: "1.11.0", isolators: []string{"cgroup/cpu", "cgroups/mem"}, want: []string{`1 error Unknown isolator: Did you mean "cgroups/cpu"?`}},
		{name: "a blank", version: "1.11.0", isolators: []string{"posix/cpu, posix/mem"}, want: []string{"1 error Unknown isolator: its own entry"}},
		{name: "twice", version: "1.11.0", isolators: []string{"posix/cpu", "posix/mem", "posix/cpu"}, want: []string{"1 error Isolator named twice"}},
		{name: "later", version: "1.0.0", isolators: []string{"cgroups/pids", "posix/cpu"}, want: []string{"1 error Isolator of a later version: 1.2.0"}},
		{name: "launcher", version: "1.11.0", isolators: []string{"cgroups/cpu", "posix/mem"}, launcher: "posix", want: []string{"2 error Launcher and isolators don't match"}},
		{name: "Cookbook's list", version: "1.11.0", isolators: []string{"cgroups/cpu", "cgroups/mem", "namespaces/pid"}, want: []string{"1 error Isolator needs another one: filesystem/linux"}},
		{name: "Cookbook's list in its time", version: "1.0.1", isolators: []string{"cgroups/cpu", "cgroups/mem", "namespaces/pid"}},
		{name: "two file systems", version: "1.11.0", isolators: []string{"posix/cpu", "filesystem/linux", "filesystem/shared"}, want: []string{"1 error Conflicting isolators: filesystem/linux and filesystem/shared"}},
		{name: "only disk", version: "1.11.0", isolators: []string{"disk/du"}, want: []string{"1 warning Neither CPU nor memory is isolated"}},
		{name: "port mapping", version: "1.11.0", isolators: []string{"posix/cpu", "network/port_mapping"}, want: []string{"1 error Isolator needs a resource: ephemeral_ports"}},
		{name: "ports beside cni", version: "1.11.0", isolators: []string{"posix/cpu", "network/ports", "network/cni"}},
		{name: "images", version: "1.11.0", isolators: []string{"posix/cpu"}, providers: []string{"DOCKER"}, want: []string{"3 error Images need an isolator: filesystem/linux", "3 error Images need an isolator: docker/runtime"}},
		{name: "images as they should be", version: "1.11.0", isolators: []string{"posix/cpu", "filesystem/linux", "docker/runtime"}, providers: []string{"docker"}},
		{name: "a module's", version: "1.11.0", isolators: []string{"posix/cpu", "com_example_isolator"}, flags: map[string]string{"modules": "/etc/m.json"}, want: []string{"1 warning Unknown isolator"}},
		{name: "a module's that is declared", version: "1.11.0", isolators: []string{"posix/cpu", "com_example_isolator"}, modules: []string{"com_example_isolator"}, flags: map[string]string{"modules": "/etc/m.json"}},
		{name: "flag that the Docker containerizer reads", version: "1.11.0", isolators: []string{"posix/cpu", "posix/mem"}, docker: true, flags: map[string]string{"cgroups_enable_cfs": "true"}},
		{name: "disks measured twice", version: "1.11.0", isolators: []string{"posix/cpu", "disk/du", "disk/xfs"}, want: []string{"1 warning Isolators overlap: disk/du"}},
		{name: "of Windows", version: "1.11.0", isolators: []string{"posix/mem", "windows/cpu"}, want: []string{"1 error Isolator of another system: Windows"}},
		{name: "measured twice", version: "1.11.0", isolators: []string{"posix/cpu", "cgroups/cpu", "cgroups/mem"}, want: []string{"1 warning Isolators overlap: posix/cpu"}},
		{name: "flag that nothing reads", version: "1.11.0", isolators: []string{"posix/cpu", "posix/mem"}, flags: map[string]string{"cgroups_enable_cfs": "true"}, want: []string{"11 warning Flag has no effect: cgroups/cpu"}},
		{name: "graphics without their devices", version: "1.11.0", isolators: []string{"posix/cpu", "gpu/nvidia"}, want: []string{"1 error Isolator needs another one: filesystem/linux", "1 error Isolator needs another one: cgroups/devices"}},
		{name: "graphics", version: "1.11.0", isolators: []string{"posix/cpu", "filesystem/linux", "cgroups/devices", "gpu/nvidia"}},
		{name: "graphics before their time", version: "0.28.2", isolators: []string{"posix/cpu", "filesystem/linux", "gpu/nvidia"}, want: []string{"1 error Isolator of a later version: 1.0.0"}},
		{name: "XFS's projects without its isolator", version: "1.11.0", isolators: []string{"posix/cpu", "disk/du"}, flags: map[string]string{"xfs_project_range": "[5000-10000]"}, want: []string{"11 warning Flag has no effect: disk/xfs"}},
		{name: "XFS", version: "1.11.0", isolators: []string{"posix/cpu", "disk/xfs"}, flags: map[string]string{"xfs_project_range": "[5000-10000]", "enforce_container_disk_quota": "true"}},
		{name: "interval of what is not measured", version: "1.11.0", isolators: []string{"posix/cpu", "posix/mem"}, flags: map[string]string{"container_disk_watch_interval": "30secs"}, want: []string{"11 warning Flag has no effect: disk/du"}},
		{name: "shared directories", version: "1.11.0", isolators: []string{"posix/cpu", "filesystem/shared"}, flags: map[string]string{"default_container_info": "{}"}},
		{name: "perf without events", version: "1.11.0", isolators: []string{"posix/cpu", "cgroups/perf_event"}, want: []string{"1 error Isolator needs a flag: perf_events"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := Agents{Isolators: attrtest.Of(1, providers.StringList(c.isolators)), Flags: attrtest.Map(10, c.flags)}
			if a.Modules = c.modules; c.docker {
				a.Containerizers = attrtest.Of(4, providers.StringList{"docker", "mesos"})
			}
			if c.launcher != "" {
				a.Launcher = attrtest.Of(2, c.launcher)
			}
			if c.providers != nil {
				a.ImageProviders = attrtest.Of(3, providers.StringList(c.providers))
			}
			set := settings.Flags{}
			for k, v := range c.flags {
				set.Set(k, v)
			}
			attrtest.Expect(t, Check(a, set, c.resources, version.Must(version.NewVersion(c.version))), c.want...)
		})
	}
}

func TestCompanions(t *testing.T) {
	for _, c := range []struct {
		isolators, images []string
		want              []string
	}{
		{[]string{"filesystem/linux"}, []string{"DOCKER"}, []string{"docker/runtime"}},
		{[]string{"filesystem/linux", "docker/runtime"}, []string{"docker"}, nil},
		{[]string{"filesystem/linux"}, []string{"docker", "appc"}, []string{"docker/runtime", "appc/runtime"}},
		{[]string{"posix/cpu"}, []string{"docker"}, nil},
		{[]string{"filesystem/linux"}, nil, nil},
	} {
		a := Agents{Isolators: attrtest.Of(1, providers.StringList(c.isolators)), ImageProviders: attrtest.Of(2, providers.StringList(c.images))}
		if got := Companions(a, version.Must(version.NewVersion("1.11.0"))); !slices.Equal(got, c.want) {
			t.Errorf("%v with images %v: %v added, want %v", c.isolators, c.images, got, c.want)
		}
	}
}
