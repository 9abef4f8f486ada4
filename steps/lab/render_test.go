package lab

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps"
)

func exampleState(dir string) *State {
	spec, _ := Spec{Name: "dev", Dir: dir, Hosts: wanted("m1", "a1.rack2")}.complete()
	s := newState(spec, prefix("10.77.0.0/16"))
	addresses, _ := allocate(s.Network, nil, spec.Hosts)
	s.merge(spec, addresses)
	return s
}

func TestSSHConfig(t *testing.T) {
	got := sshConfig(exampleState("/l"))
	want := `# Hosts of lab "dev", written by clusterform lab up.
# Other users of every host: ops (sudo without a password), opspw (sudo with the password in /l/password).

Host m1
    HostName 10.77.0.11

Host a1.rack2
    HostName 10.77.0.12

Host m1 a1.rack2 10.77.0.11 10.77.0.12
    User root
    Port 22
    IdentityFile /l/id_ed25519
    IdentitiesOnly yes
    UserKnownHostsFile /l/known_hosts
    GlobalKnownHostsFile /dev/null
    StrictHostKeyChecking yes
`
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestContainerCommand(t *testing.T) {
	s := exampleState("/l")
	s.Hosts[1].Engine = true
	for i, want := range []bool{false, true} {
		args := containers{}.command(s, s.Hosts[i])
		for _, a := range []string{"SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1", "--system-call-filter=@keyring bpf", "--bind=/l/hosts/a1.rack2/docker:/var/lib/docker"} {
			if slices.Contains(args, a) != want {
				t.Errorf("host %d: %s is missing or too much in %q", i, a, args)
			}
		}
		if args[0] != "env" || args[len(args)-1] != "--boot" {
			t.Errorf("host %d: %q", i, args)
		}
	}
}

func TestKnownHosts(t *testing.T) {
	got := knownHosts(Host{Name: "m1", Address: addr("10.77.0.11")}, []string{"ssh-ed25519 AAAAC3 root@m1\n", "\n", "ecdsa-sha2-nistp256 AAAAE2 root@m1\n"})
	want := "m1,10.77.0.11 ssh-ed25519 AAAAC3\nm1,10.77.0.11 ecdsa-sha2-nistp256 AAAAE2\n"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEtcHosts(t *testing.T) {
	s := exampleState("/l")
	first := etcHosts("", s.Hosts[:1])
	if want := "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n# begin of the lab's hosts\n10.77.0.11 m1\n# end of the lab's hosts\n"; first != want {
		t.Errorf("got:\n%s\nwant:\n%s", first, want)
	}
	own := strings.Replace(first, "# begin", "192.0.2.9 elsewhere\n# begin", 1) + "192.0.2.10 below"
	second := etcHosts(own, s.Hosts)
	want := "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n192.0.2.9 elsewhere\n192.0.2.10 below\n# begin of the lab's hosts\n10.77.0.11 m1\n10.77.0.12 a1.rack2 a1\n# end of the lab's hosts\n"
	if second != want {
		t.Errorf("got:\n%s\nwant:\n%s", second, want)
	}
	if again := etcHosts(second, s.Hosts); again != second {
		t.Errorf("the second time gives something else:\n%s", again)
	}
}

func TestSSHCommand(t *testing.T) {
	s := exampleState("/l")
	for target, want := range map[string]string{
		"m1":     "ssh -F /l/ssh_config m1 -- uptime -p",
		"ops@m1": "ssh -F /l/ssh_config ops@m1 -- uptime -p",
	} {
		argv, err := s.SSH(target, "uptime", "-p")
		if got := strings.Join(argv, " "); err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
	if _, err := s.SSH("m2"); err == nil || !strings.Contains(err.Error(), `Did you mean "m1"?`) {
		t.Errorf("got %v", err)
	}
}

// The supervisor boots again after status 133 only, each time in a control
// group of its own, and hands the last status on.
func TestRunScript(t *testing.T) {
	for name, c := range map[string]struct {
		statuses string
		boots    int
		status   int
	}{
		"power off":                 {"0", 1, 0},
		"two reboots and power off": {"133 133 0", 3, 0},
		"a container that fails":    {"1", 1, 1},
		"fails after a reboot":      {"133 7", 2, 7},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := exampleState(filepath.Join(dir, "l'ab"))
			groups := []string{filepath.Join(dir, "cg one"), filepath.Join(dir, "cg2")}
			script := filepath.Join(dir, "run.sh")
			for _, d := range append([]string{hostDir(s.Dir, "m1")}, groups...) {
				if err := os.MkdirAll(d, 0o755); err != nil {
					t.Fatal(err)
				}
			}
			// Stands in for systemd-nspawn: takes the next status off a list.
			fake := "#!/bin/sh\necho \"$*\" >>" + steps.Quote(dir+"/calls") + "\nread -r first rest <" + steps.Quote(dir+"/statuses") + "\necho \"$rest\" >" + steps.Quote(dir+"/statuses") + "\nexit \"$first\"\n"
			for file, text := range map[string]string{script: runScript(s, s.Hosts[0], groups), dir + "/systemd-nspawn": fake, dir + "/statuses": c.statuses + "\n"} {
				if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			cmd := exec.Command("/bin/sh", script)
			cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
			out, err := cmd.CombinedOutput()
			var exit *exec.ExitError
			if err != nil && !errors.As(err, &exit) || cmd.ProcessState.ExitCode() != c.status {
				t.Fatalf("got status %d, %v, want %d; it wrote %s", cmd.ProcessState.ExitCode(), err, c.status, out)
			}
			calls, err := os.ReadFile(dir + "/calls")
			if err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(string(calls), "\n"); n != c.boots {
				t.Errorf("booted %d times, want %d", n, c.boots)
			}
			if want := "--directory=" + s.Dir + "/hosts/m1/root --machine=cfl.dev.m1 --hostname=m1"; !strings.Contains(string(calls), want) {
				t.Errorf("%s lacks %s", calls, want)
			}
			for _, g := range groups {
				for _, sub := range []string{"sup", "boot-1"} {
					if data, err := os.ReadFile(filepath.Join(g, sub, "cgroup.procs")); err != nil || string(data) != "0\n" {
						t.Errorf("group %s/%s was not entered: %q, %v", g, sub, data, err)
					}
				}
			}
		})
	}
}

func TestParseRules(t *testing.T) {
	saved := `*nat
:POSTROUTING ACCEPT [0:0]
-A POSTROUTING -s 10.77.0.0/16 ! -o cf11br -j MASQUERADE
-A POSTROUTING -s 10.78.0.0/16 ! -o cf22br -j MASQUERADE
COMMIT
*filter
-A FORWARD -i cf11br -j ACCEPT
-A FORWARD -i cf11br2 -j ACCEPT
COMMIT
`
	var got []string
	for _, r := range parseRules(saved, "cf11br") {
		got = append(got, strings.Join(r, " "))
	}
	want := "-t nat -A POSTROUTING -s 10.77.0.0/16 ! -o cf11br -j MASQUERADE\n-t filter -A FORWARD -i cf11br -j ACCEPT"
	if s := strings.Join(got, "\n"); s != want {
		t.Errorf("got:\n%s\nwant:\n%s", s, want)
	}
}

func TestStartedFor(t *testing.T) {
	for line, want := range map[string]bool{
		"/bin/sh /l/hosts/m1/run.sh":                                 true,
		"systemd-nspawn --quiet --directory=/l/hosts/m1/root --boot": true,
		"/usr/bin/clusterform lab relay /l/hosts/m1/relay.json":      true,
		"qemu-system-x86_64 -pidfile /l/hosts/m1/vm.pid -m 512":      true,
		"vi /l/hosts/m1/vm.pid":                                      false,
		"/bin/sh /l2/hosts/m1/run.sh":                                false,
		"vi /l/hosts/m1/run.sh":                                      false,
		"ssh -F /l/ssh_config m1":                                    false,
		"find --directory=/l/hosts/m1/root":                          false,
	} {
		if got := startedFor(strings.Fields(line), "/l/hosts/*"); got != want {
			t.Errorf("%s: got %v", line, got)
		}
	}
}

func TestHierarchies(t *testing.T) {
	root := t.TempDir()
	put := func(path string) {
		full := filepath.Join(root, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(full), 0o755), os.WriteFile(full, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	show := func() string { return strings.ReplaceAll(strings.Join(hierarchies(root), " "), root, "") }
	put("systemd/cgroup.procs")
	put("cpu,cpuacct/cgroup.procs")
	put("memory/cgroup.procs")
	put("pids/other")
	for _, c := range []string{"cpu", "cpuacct"} {
		if err := os.Symlink("cpu,cpuacct", filepath.Join(root, c)); err != nil {
			t.Fatal(err)
		}
	}
	if got := show(); got != "/systemd /memory /cpu,cpuacct" {
		t.Errorf("version 1: %s", got)
	}
	put("cgroup.controllers")
	if got := hierarchies(root); len(got) != 1 || got[0] != root {
		t.Errorf("version 2: %q", got)
	}
}
