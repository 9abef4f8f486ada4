package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// TestUnit writes the file of whichever service manager a host has, and removes
// it again.
func TestUnit(t *testing.T) {
	u := Unit{Service: "mesos-slave", Title: "Mesos agent", Verb: "slave", Docker: true}
	for _, c := range []struct{ init, path, want, mode string }{
		{"systemd", "/etc/systemd/system/mesos-slave.service", "Wants=network-online.target docker.service\n\n[Service]\nExecStart=/usr/local/libexec/clusterform-mesos slave\n", "0644"},
		{"upstart", "/etc/init/mesos-slave.conf", "respawn limit unlimited\nlimit nofile 16384 16384\nexec /usr/local/libexec/clusterform-mesos slave\n", "0644"},
		{"sysv", "/etc/init.d/mesos-slave", "# Provides:          mesos-slave\n", "0755"},
	} {
		facts, removal := plan.Facts{}, removeUnit(plan.Orphan{Claim: u.Claim()})
		for _, q := range append(u.Queries(), removal.Queries()...) {
			switch q := q.(type) {
			case steps.System:
				facts[q.Key()] = steps.SystemFact{Init: c.init, Kernel: "3.13", User: "root"}
			case steps.File:
				facts[q.Key()] = steps.FileFact{}
			}
		}
		var ops []string
		var content string
		for _, op := range u.Diff(plan.Input{Facts: facts}).Ops {
			ops = append(ops, op.Describe())
			if w, ok := op.(steps.WriteFile); ok {
				content = string(w.Content)
				if want := map[string]uint32{"0644": 0o644, "0755": 0o755}[c.mode]; uint32(w.Mode) != want {
					t.Errorf("%s: mode %o", c.init, w.Mode)
				}
			}
		}
		if strings.Join(ops, "\n") != "write "+c.path || !strings.Contains(content, c.want) || !strings.Contains(content, madeMark) {
			t.Errorf("%s: %v\n%s", c.init, ops, content)
		}
		// The removal deletes the file that exists, but nothing that somebody else wrote.
		q := unitQuery(c.init, u.Service)
		facts[q.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte(content)}
		if got := removal.Diff(plan.Input{Facts: facts}); got.Action != plan.Delete || !slices.ContainsFunc(got.Ops, func(o plan.Operation) bool { return o.Describe() == "remove "+c.path }) ||
			(c.init == "sysv") != (got.Ops[0].Describe() == "take mesos-slave out of the runlevels") {
			t.Errorf("%s: the removal is %+v", c.init, got)
		}
		facts[q.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte("the package's own\n")}
		if got := removal.Diff(plan.Input{Facts: facts}); got.Action != plan.None {
			t.Errorf("%s: another's file is removed: %+v", c.init, got)
		}
	}
	for want, sys := range map[string]steps.SystemFact{
		"no supported service manager": {Init: "none", Kernel: "6.1"},
		"doesn't run Linux":            {Init: "none"},
	} {
		facts := plan.Facts{steps.System{}.Key(): sys}
		if got := u.Diff(plan.Input{Facts: facts}).Problem(); !strings.Contains(got, want) {
			t.Errorf("%+v: %q", sys, got)
		}
	}
}

// TestScript runs the script for /etc/init.d over a process.
func TestScript(t *testing.T) {
	for _, sh := range []string{"dash", "bash"} {
		t.Run(sh, func(t *testing.T) {
			dir := t.TempDir()
			text := string(Unit{Service: "mesos-master", Title: "Mesos master", Verb: "master"}.File("sysv").Content)
			for old, now := range map[string]string{StartPath: dir + "/start", "/var/run/": dir + "/", "/var/log/": dir + "/"} {
				text = strings.ReplaceAll(text, old, now)
			}
			put := func(name, text string) {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			put("script", text)
			put("start", "#!/bin/sh\necho \"started as $1\"\nexec sleep 60\n")
			do := func(verb string, want int) string {
				t.Helper()
				out, err := exec.Command(sh, dir+"/script", verb).CombinedOutput()
				code := 0
				if e, ok := err.(*exec.ExitError); ok {
					code = e.ExitCode()
				}
				if code != want {
					t.Errorf("%s ends with %d, want %d: %s", verb, code, want, out)
				}
				return string(out)
			}
			pid := func() string {
				b, _ := os.ReadFile(filepath.Join(dir, "mesos-master.pid"))
				return strings.TrimSpace(string(b))
			}
			defer exec.Command(sh, dir+"/script", "stop").Run()
			do("status", 3)
			do("start", 0)
			first := pid()
			do("start", 0)
			if out := do("status", 0); pid() != first || !strings.Contains(out, first) {
				t.Errorf("it was started twice: %s, %s", first, pid())
			}
			eventually := func(what string, is func() bool) {
				t.Helper()
				for range 1000 {
					if is() {
						return
					}
					time.Sleep(10 * time.Millisecond)
				}
				t.Errorf("after 10 s still not: %s", what)
			}
			logged := func(want string) func() bool {
				return func() bool {
					log, _ := os.ReadFile(filepath.Join(dir, "mesos-master.log"))
					return string(log) == want
				}
			}
			// If it is stopped earlier, it may not have logged anything.
			eventually("one start in the log", logged("started as master\n"))
			do("restart", 0)
			second := pid()
			if second == first {
				t.Error("it was not restarted")
			}
			eventually("two starts in the log", logged("started as master\nstarted as master\n"))
			kill := func(signal string) error { return exec.Command("sh", "-c", "kill "+signal+" "+second).Run() }
			if err := kill("-9"); err != nil {
				t.Fatal(err)
			}
			eventually("gone", func() bool { return kill("-0") != nil })
			do("status", 1)
			do("stop", 0)
			do("status", 3)
			do("nonsense", 2)
		})
	}
}

// TestContainerText runs the wrapper of daemons in containers with a docker that
// prints its arguments.
func TestContainerText(t *testing.T) {
	root := t.TempDir()
	write := func(p, text string) {
		t.Helper()
		p = filepath.Join(root, p)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write("bin/docker", "#!/bin/sh\n[ \"$1\" = rm ] && exit 1\nprintf '%s\\n' \"$@\"\n")
	write("etc/default/mesos", "LOGS=/var/log/mesos\nULIMIT=\"-n 8192\"\nLIBPROCESS_SSL_ENABLED=true\nSSL_KEY_FILE=/etc/mesos/ssl/key.pem\n")
	write("etc/default/mesos-slave", "MASTER=zk://10.0.0.11:2181/mesos\n")
	write("etc/mesos-master/work_dir", "/var/lib/mesos\n")
	write("etc/mesos-slave/work_dir", "/srv/mesos agent\n")
	write("etc/mesos-slave/attributes/disk", "ssd\n")
	write("etc/mesos-slave/docker_socket", "/run/other.sock\n")
	write("systemd/any", "")
	write("etc/mesos/credential.json", "")
	o := Origin{Source: &source.Source{Kind: source.Container, Image: "registry.example.com/mesos:1.11.0", Options: []string{"--volume", "/it's:/there"}}}
	script := strings.ReplaceAll(string(o.StartScript()), "/etc/default/", root+"/etc/default/")
	script = strings.ReplaceAll(script, `"/etc/mesos-$role"/`, `"`+root+`/etc/mesos-$role"/`)
	script = strings.ReplaceAll(script, `"/etc/mesos-$role/`, `"`+root+`/etc/mesos-$role/`)
	script = strings.ReplaceAll(script, "-d /etc/mesos ]", "-d "+root+"/etc/mesos ]")
	write("start", strings.ReplaceAll(script, "/run/systemd/system", root+"/systemd"))
	for role, want := range map[string]string{
		"master": "run --rm --name clusterform-mesos-master --net host --pid host --log-driver none --volume /etc/mesos-master:/etc/mesos-master:ro" +
			" --volume /var/lib/mesos:/var/lib/mesos --volume /var/log/mesos:/var/log/mesos --volume /etc/mesos:/etc/mesos:ro --ulimit nofile=8192 --env LIBPROCESS_SSL_ENABLED --env SSL_KEY_FILE" +
			" --volume /it's:/there --entrypoint mesos-master registry.example.com/mesos:1.11.0 --log_dir=/var/log/mesos --work_dir=/var/lib/mesos",
		"slave": "run --rm --name clusterform-mesos-slave --net host --pid host --log-driver none --volume /etc/mesos-slave:/etc/mesos-slave:ro" +
			" --volume /srv/mesos agent:/srv/mesos agent:shared --volume /var/log/mesos:/var/log/mesos --volume /etc/mesos:/etc/mesos:ro --ulimit nofile=8192 --privileged --volume /sys:/sys --volume /run/other.sock:/run/other.sock" +
			" --volume /var/run/mesos:/var/run/mesos" +
			" --env LIBPROCESS_SSL_ENABLED --env SSL_KEY_FILE --volume /it's:/there --entrypoint mesos-agent registry.example.com/mesos:1.11.0" +
			" --master=zk://10.0.0.11:2181/mesos --log_dir=/var/log/mesos --docker_socket=/run/other.sock --work_dir=/srv/mesos agent --attributes=disk:ssd",
	} {
		cmd := exec.Command("sh", filepath.Join(root, "start"), role)
		cmd.Env = []string{"PATH=" + root + "/bin:" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		got := strings.ReplaceAll(strings.TrimSuffix(string(out), "\n"), "\n", " ")
		if got = strings.ReplaceAll(got, root, ""); err != nil || sortedEnv(got) != sortedEnv(want) {
			t.Errorf("%s: %v\n%s\nwant\n%s", role, err, got, want)
		}
		// The flags of the running daemon can be read from the arguments of Docker's client.
		running, ok := settings.Running(steps.ProcessFact{PID: 1, Args: append([]string{"docker"}, strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")...)})
		if !ok || running["log_dir"] != "/var/log/mesos" || running["work_dir"] == "" || running["rm"] != "" {
			t.Errorf("%s: the flags of the container are read as %v", role, running)
		}
	}
}

// sortedEnv sorts the variables, which the environment lists in any order.
func sortedEnv(s string) string {
	a, b := "--env LIBPROCESS_SSL_ENABLED --env SSL_KEY_FILE", "--env SSL_KEY_FILE --env LIBPROCESS_SSL_ENABLED"
	return strings.Replace(s, b, a, 1)
}
