package process

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// goodHost answers as a host of 10.0.0.21 with control groups of version 1 does.
const goodHost = `/proc/net/fib_trie-           |-- 10.0.0.21
/proc/net/fib_trie:              /32 host LOCAL
--
/proc/net/fib_trie-           |-- 127.0.0.1
/proc/net/fib_trie:              /32 host LOCAL
--
/proc/net/tcp:   0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1
/proc/net/tcp6:   1: 00000000000000000000000000000000:0016 00000000000000000000000000000000:0000 0A 00000000:00000000
--
/proc/cgroups:cpu	3	1	1
/proc/cgroups:cpuacct	4	1	1
/proc/cgroups:memory	5	1	0
/proc/cgroups:freezer	6	1	1
`

// TestPreflight: what a daemon needs of its host, in a plan. The cases with a
// number in testdata/startup.json were seen with a real one.
func TestPreflight(t *testing.T) {
	for _, c := range []struct {
		name, version string
		of            release.Component
		want          map[string]string
		ip            string
		port          int
		system        steps.SystemFact
		files         map[string]string // by flag
		there         []string          // those of them that exist
		state         string
		ephemeral     [][2]uint64
		local         string   // ports of the kernel
		mounts        []string // disks; the host has /data/1
		up, settled   bool
		problem       string
		notes         []string
	}{
		{name: "good", want: map[string]string{"isolation": "cgroups/cpu,posix/mem"}},
		{name: "address of another host", ip: "10.99.99.99", problem: "listen on 10.99.99.99, but the host has only 10.0.0.21, so"},
		{name: "addresses not readable", ip: "10.99.99.99", state: "\n"},
		{name: "port in use", port: 22, problem: "something else listens on port 22"},
		{name: "port in use on another address", port: 8080},
		{name: "its own port", port: 22, up: true},
		{name: "control groups of version 2", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup"}, problem: "only cgroups v2"},
		{name: "version 2, posix launcher", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup"}, want: map[string]string{"launcher": "posix"}},
		{name: "version 2, a master", of: release.Master, system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup"}},
		{name: "version 2, Docker alone", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup"}, want: map[string]string{"containerizers": "docker", "executor_registration_timeout": "5mins"}, there: []string{"/var/run/docker.sock"}, problem: "needs v1 for the Docker containerizer"},
		{name: "version 2, a Mesos that knows it", version: "1.12.0", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup"},
			notes: []string{"agent_subsystems"}},
		{name: "version 2, Docker in a Mesos that knows it", version: "1.12.0", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup"},
			want:  map[string]string{"containerizers": "docker", "executor_registration_timeout": "5mins"},
			there: []string{"/var/run/docker.sock"}, notes: []string{"Docker containerizer needs cgroups v1"}},
		{name: "version 2, a controller that /proc/cgroups does not name", version: "1.12.0", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup"}, want: map[string]string{"isolation": "cgroups/hugetlb,posix/mem", "agent_subsystems": "cpu"}},
		{name: "version 2, an isolator of version 1", version: "1.12.0", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup"}, want: map[string]string{"isolation": "posix/cpu,cgroups/net_cls"}, problem: "needs v1 for cgroups/net_cls"},
		{name: "version 2, an agent that looks for systemd's groups", version: "1.12.0", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup", Init: "systemd"}, want: map[string]string{"launcher": "posix"}, problem: `systemd_enable_support = "false"`},
		{name: "version 2, one that does not", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup", Init: "systemd"}, want: map[string]string{"launcher": "posix", "systemd_enable_support": "false"}},
		{name: "version 2, one that runs already", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup", Init: "systemd"}, want: map[string]string{"launcher": "posix"}, up: true},
		{name: "both versions, ClusterD", version: "1.11.0+clusterd.0.9.0", problem: "ClusterD 0.9.0 fails to start",
			system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup/unified"}},
		{name: "version 2, ClusterD", version: "1.11.0+clusterd.0.9.0", system: steps.SystemFact{Cgroup2: unified},
			want:  map[string]string{"containerizers": "docker,mesos", "executor_registration_timeout": "5mins"},
			there: []string{"/var/run/docker.sock"}, notes: []string{"agent_subsystems"}},
		{name: "both versions", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup/unified"}},
		{name: "both versions, a Mesos that refuses them", version: "1.12.0", system: steps.SystemFact{Cgroup2: "/sys/fs/cgroup/unified"}, want: map[string]string{"launcher": "posix"}, problem: "cgroups v1 and v2"},
		{name: "kernel too old", system: steps.SystemFact{Kernel: "3.13.0-170-generic"}, want: map[string]string{"isolation": "posix/cpu,posix/mem,linux/nnp,network/port_mapping"}, problem: "network/port_mapping needs Linux 3.15; this host runs 3.13.0-170"},
		{name: "a kernel without the subsystem", system: steps.SystemFact{Kernel: "3.13.0-170-generic"}, want: map[string]string{"isolation": "posix/cpu,posix/mem,cgroups/pids"}, problem: "needs the cgroup subsystem pids, which this host's kernel"},
		{name: "an old number with what came later, as CentOS 7 has it", system: steps.SystemFact{Kernel: "3.10.0-1160.el7.x86_64"}, want: map[string]string{"isolation": "posix/cpu,posix/mem,cgroups/pids", "image_provisioner_backend": "overlay"},
			state: goodHost + "/proc/cgroups:pids\t7\t1\t1\n"},
		{name: "SELinux and containers", system: steps.SystemFact{Enforcing: true}, want: map[string]string{"containerizers": "docker,mesos", "executor_registration_timeout": "5mins"}, there: []string{"/var/run/docker.sock"},
			notes: []string{"--selinux-enabled"}},
		{name: "SELinux without Docker", system: steps.SystemFact{Enforcing: true}},
		{name: "the first CentOS 7", system: steps.SystemFact{Kernel: "3.10.0-123.el7.x86_64"}, want: map[string]string{"image_provisioner_backend": "overlay"}, problem: "needs Linux 4.0"},
		{name: "a kernel without a place for control groups", system: steps.SystemFact{Kernel: "2.6.32-754.el6.x86_64"}, problem: `launcher = "posix"`},
		{name: "an early agent on it", version: "0.28.2", system: steps.SystemFact{Kernel: "2.6.32-754.el6.x86_64"}, problem: `launcher = "posix"`},
		{name: "the launcher that needs none", system: steps.SystemFact{Kernel: "2.6.32-754.el6.x86_64"}, want: map[string]string{"launcher": "posix"}},
		{name: "control groups elsewhere", system: steps.SystemFact{Kernel: "2.6.32-754.el6.x86_64"}, want: map[string]string{"cgroups_hierarchy": "/cgroup"}},
		{name: "memory switched off", want: map[string]string{"isolation": "cgroups/cpu,cgroups/mem"}, problem: "cgroup_enable=memory"},
		{name: "no such subsystem", want: map[string]string{"isolation": "posix/cpu,cgroups/hugetlb"}, problem: "subsystem hugetlb, which this host's kernel doesn't have"},
		{name: "overlay on an old kernel", system: steps.SystemFact{Kernel: "3.16.0-4-amd64"}, want: map[string]string{"image_provisioner_backend": "overlay"}, problem: "needs Linux 4.0"},
		{name: "no Docker", want: map[string]string{"containerizers": "docker,mesos", "executor_registration_timeout": "5mins"}, notes: []string{"Docker does not listen at /var/run/docker.sock"}},
		{name: "pulls within a minute", want: map[string]string{"containerizers": "docker,mesos"}, there: []string{"/var/run/docker.sock"}, notes: []string{"5mins is safer"}},
		{name: "modules file missing", files: map[string]string{"modules": "/nonexistent.json"}, notes: []string{"modules refers to /nonexistent.json"}},
		{name: "modules file there", files: map[string]string{"modules": "/m.json"}, there: []string{"/m.json"}},
		{name: "notes are for starts", files: map[string]string{"modules": "/nonexistent.json"}, settled: true, up: true},
		{name: "a build of its own", want: map[string]string{"isolation": "posix/cpu,network/ports"}, notes: []string{"--enable-network-ports-isolator", "libnl3"}},
		{name: "ports of the kernel", ephemeral: [][2]uint64{{40000, 41000}}, local: "32768\t60999", notes: []string{"and 32768-60999"}},
		{name: "ports beside the kernel's", ephemeral: [][2]uint64{{61000, 62000}}, local: "32768\t60999"},
		{name: "disk that is mounted", mounts: []string{"/data/1"}},
		{name: "disk that is a directory", mounts: []string{"/data/1", "/data/2"}, notes: []string{"nothing is mounted at /data/2 yet"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := &Preflight{Version: version.Must(version.NewVersion(cmp.Or(c.version, "1.11.0"))), Of: release.Agent, IP: cmp.Or(c.ip, "10.0.0.21"), Port: 5051, Want: c.want, Files: c.files, Ephemeral: c.ephemeral, Mounts: c.mounts}
			if c.of != "" {
				p.Of = c.of
			}
			if c.port != 0 {
				p.Port = c.port
			}
			if c.system.Kernel == "" {
				c.system.Kernel = "6.1.0-18-amd64"
			}
			facts := plan.Facts{steps.System{}.Key(): c.system, hostState.Key(): steps.OutputFact{Stdout: []byte(cmp.Or(c.state, goodHost))}}
			for _, q := range p.Queries() {
				switch q := q.(type) {
				case steps.File:
					fact := steps.FileFact{}
					if slices.Contains(c.there, q.Path) {
						fact.Kind = steps.Regular
					}
					facts[q.Key()] = fact
				case steps.Sysctl:
					facts[q.Key()] = steps.SysctlFact{Exists: true, Value: c.local}
				}
			}
			facts[mountPoints.Key()] = steps.OutputFact{Stdout: []byte("/\n/data/1\n")}
			problem, notes := p.Look(facts, c.up, c.settled)
			if problem == "" {
				notes = append(notes, p.advice(c.system)...)
			}
			if (problem == "") != (c.problem == "") || !strings.Contains(problem, c.problem) {
				t.Errorf("the problem is %q, want %q in it", problem, c.problem)
			}
			if len(notes) != len(c.notes) {
				t.Fatalf("notes are %q, want %q", notes, c.notes)
			}
			for i, n := range notes {
				if !strings.Contains(n, c.notes[i]) {
					t.Errorf("note %d is %q, want %q in it", i, n, c.notes[i])
				}
			}
		})
	}
}

// A real shell understands the script, and readHost its output.
func TestHostState(t *testing.T) {
	h := readHost(plan.Facts{hostState.Key(): steps.OutputFact{Stdout: []byte(goodHost)}})
	if got := slices.Sorted(maps.Keys(h.Addresses)); !slices.Equal(got, []string{"10.0.0.21", "127.0.0.1"}) {
		t.Errorf("addresses are %v", got)
	}
	if got := slices.Sorted(maps.Keys(h.Listens)); !slices.Equal(got, []string{"0.0.0.0:22", "127.0.0.1:8080"}) {
		t.Errorf("listening sockets are %v", got)
	}
	if !h.Cgroups["cpu"] || h.Cgroups["memory"] {
		t.Errorf("subsystems are %v", h.Cgroups)
	}
}

func TestHostFiles(t *testing.T) {
	v := version.Must(version.NewVersion("1.11.0"))
	got := HostFiles(release.Agent, map[string]string{
		"modules": "/a.json", "executor_environment_variables": "file:///b.json", "runtime_dir": "/var/run/mesos", "seccomp_config_dir": "/seccomp",
		"credential": "/etc/mesos/credential.json", "docker_config": `{"auths":{}}`, "master": "zk://a:2181/mesos", "docker_socket": "/var/run/docker.sock",
	}, v)
	if want := map[string]string{"modules": "/a.json", "executor_environment_variables": "/b.json", "seccomp_config_dir": "/seccomp"}; !maps.Equal(got, want) {
		t.Errorf("files are %v, want %v", got, want)
	}
}
