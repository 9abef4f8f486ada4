package standin_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// standalone starts a master without ZooKeeper as in the captures.
func standalone(t *testing.T, args ...string) (base string, port int, p *process) {
	t.Helper()
	port = freePort(t)
	p = start(t, "mesos-master", nil, append([]string{"--ip=127.0.0.1", "--port=" + strconv.Itoa(port), "--cluster=facts", "--work_dir=" + t.TempDir(), "--no-hostname_lookup"}, args...)...)
	base = "http://127.0.0.1:" + strconv.Itoa(port)
	waitFor(t, "the master to lead", func() bool { return ready(base) })
	return base, port, p
}

// startMaster starts a master of another version, which leads at once.
func startMaster(t *testing.T, version string, port int, args ...string) string {
	t.Helper()
	startVersion(t, version, "mesos-master", nil, append([]string{"--ip=127.0.0.1", "--port=" + strconv.Itoa(port), "--no-hostname_lookup"}, args...)...)
	base := "http://127.0.0.1:" + strconv.Itoa(port)
	waitFor(t, "the master to lead", func() bool { return ready(base) })
	return base
}

// agentArgs are those of the captured agent, with a work directory and ports.
func agentArgs(work string, port, master int) []string {
	return []string{"--ip=127.0.0.1", "--port=" + strconv.Itoa(port), "--work_dir=" + work, "--runtime_dir=" + work + "-run", "--master=127.0.0.1:" + strconv.Itoa(master),
		"--no-hostname_lookup", "--no-systemd_enable_support", "--launcher=posix", "--attributes=rack:r1;zone:z1", "--resources=cpus:2;mem:1024;disk:2048;ports:[31000-31100]"}
}

// registered waits until the newest agent at an address has got its first answer. None of its metrics says so.
func registered(t *testing.T, base string) {
	t.Helper()
	p, _ := listeners.Load(base[strings.LastIndexByte(base, ':')+1:])
	p.(*process).says("egistered with master ")
}

// TestHTTP replays requests to a real master and a real agent.
func TestHTTP(t *testing.T) {
	base, at, m := standalone(t)
	work, port := filepath.Join(t.TempDir(), "a"), freePort(t)
	agentBase := "http://127.0.0.1:" + strconv.Itoa(port)
	start(t, "mesos-agent", nil, agentArgs(work, port, at)...)
	registered(t, agentBase)
	for _, c := range captures(t, "master.txtar") {
		t.Run("master/"+c.name, func(t *testing.T) { c.replay(t, base) })
	}
	for _, c := range captures(t, "agent.txtar") {
		t.Run("agent/"+c.name, func(t *testing.T) { c.replay(t, agentBase) })
	}
	for _, c := range captures(t, "quota.txtar") {
		t.Run("quota/"+c.name, func(t *testing.T) { c.replay(t, base) })
	}
	// The v1 calls were captured on another agent.
	other := freePort(t)
	work = filepath.Join(t.TempDir(), "a")
	start(t, "mesos-agent", nil, "--ip=127.0.0.1", "--port="+strconv.Itoa(other), "--work_dir="+work, "--runtime_dir="+work+"-run", "--master=127.0.0.1:"+strconv.Itoa(at),
		"--hostname=a1.example", "--no-systemd_enable_support", "--launcher=posix", "--resources=cpus:2;mem:1024;disk:2048;ports:[31000-31100]")
	otherBase := "http://127.0.0.1:" + strconv.Itoa(other)
	registered(t, otherBase)
	for _, c := range captures(t, "agent-v1.txtar") {
		t.Run("agent-v1/"+c.name, func(t *testing.T) { c.replay(t, otherBase) })
	}
	// Weights and quota were set by the replay; they survive the master.
	want := request(t, http.MethodGet, base+"/weights", nil, "").body
	quota := request(t, http.MethodGet, base+"/quota", nil, "").body
	m.signal(syscall.SIGTERM)
	if s := m.status(5 * time.Second); s != 143 {
		t.Errorf("SIGTERM: exit status %d, want 143", s)
	}
	m2 := start(t, "mesos-master", nil, m.cmd.Args[1:]...)
	m2.says("Recovered 2 agents from the registry")
	if got := request(t, http.MethodGet, base+"/weights", nil, "").body; got != want {
		t.Errorf("weights after a restart: %s, want %s", got, want)
	}
	if got := request(t, http.MethodGet, base+"/quota", nil, "").body; got != quota || !strings.Contains(quota, "r2") {
		t.Errorf("quota after a restart: %s, want %s", got, quota)
	}
	if got := request(t, http.MethodGet, base+"/slaves", nil, "").body; !strings.Contains(got, `"slaves":[],"recovered_slaves":[{"id":`) {
		t.Errorf("slaves after a restart: %s", got)
	}
}

// TestReconfiguration goes through the restarts of one agent that were tried on
// the real one, in the same order.
func TestReconfiguration(t *testing.T) {
	_, at, _ := standalone(t)
	work, port := filepath.Join(t.TempDir(), "a"), freePort(t)
	replace := func(old, with string) []string {
		args := agentArgs(work, port, at)
		for i := range args {
			args[i] = strings.Replace(args[i], old, with, 1)
		}
		return args
	}
	same := replace("", "")
	id := ""
	const incompatible = "EXIT with status 1: Failed to perform recovery: Incompatible agent info detected. "
	const additive = "--reconfiguration_policy=additive"
	steps := []struct {
		name string
		args []string
		say  string // empty: it registers again under its id
	}{
		{"same", same, ""},
		{"attribute changed", replace("rack:r1", "rack:r2"), incompatible},
		{"attribute added", replace("zone:z1", "zone:z1;new:1"), "rm -f " + work + "/meta/slaves/latest"},
		{"isolation changed", append(same, "--isolation=posix/cpu"), ""},
		{"more resources", replace("cpus:2", "cpus:4"), incompatible},
		{"hostname changed", append(same, "--hostname=other"), incompatible},
		{"port changed", replace(strconv.Itoa(port), strconv.Itoa(freePort(t))), incompatible},
		{"additive, attribute added", append(replace("zone:z1", "zone:z1;new:1"), additive), ""},
		{"additive, attribute changed", append(replace("rack:r1;zone:z1", "rack:r2;zone:z1;new:1"), additive), "Configuration change not permitted under 'additive' policy: Value of text attribute 'rack' changed from r1 to r2"},
		{"additive, fewer resources", append(replace("cpus:2;", "cpus:1;"), additive, "--attributes=x:y"), "Value of scalar resource 'cpus' decreased from 2 to 1"},
		{"additive, more resources", append(replace("zone:z1", "zone:z1;new:1"), additive, "--default_role=*"), ""},
		{"bad policy", append(same, "--reconfiguration_policy=any"), "EXIT with status 1: Unknown option for 'reconfiguration_policy' flag any. Please run the agent with '--help' to see the valid options."},
	}
	for _, s := range steps {
		args := dedupe(s.args)
		p := start(t, "mesos-agent", nil, args...)
		if s.say != "" {
			if got := p.status(10 * time.Second); got != 1 {
				t.Fatalf("%s: exit status %d, want 1", s.name, got)
			}
			if !strings.Contains(p.out.String(), s.say) {
				t.Fatalf("%s: it did not say:\n%s", s.name, s.say)
			}
			continue
		}
		registered(t, "http://127.0.0.1:"+strconv.Itoa(port))
		if now := latest(t, work); id != "" && now != id {
			t.Fatalf("%s: id %s, want %s", s.name, now, id)
		} else {
			id = now
		}
		p.signal(syscall.SIGTERM)
		if got := p.status(5 * time.Second); got != 143 {
			t.Fatalf("%s: SIGTERM gives %d", s.name, got)
		}
	}
	fresh := func(name string, prepare func()) {
		prepare()
		p := start(t, "mesos-agent", nil, replace("rack:r1", "rack:r9")...)
		registered(t, "http://127.0.0.1:"+strconv.Itoa(port))
		now := latest(t, work)
		if now == id {
			t.Errorf("%s: the id is still %s", name, id)
		}
		id = now
		p.signal(syscall.SIGUSR1)
		if got := p.status(10 * time.Second); got != 0 {
			t.Errorf("%s: SIGUSR1 gives %d, want 0", name, got)
		}
	}
	fresh("after a reboot", func() {
		if err := os.WriteFile(filepath.Join(work, "meta", "boot_id"), []byte("another"), 0o644); err != nil {
			t.Fatal(err)
		}
	})
	fresh("latest removed", func() {
		if err := os.Remove(filepath.Join(work, "meta", "slaves", "latest")); err != nil {
			t.Fatal(err)
		}
	})
}

// dedupe keeps the last of two equal flags.
func dedupe(args []string) []string {
	var out []string
	at := map[string]int{}
	for _, a := range args {
		name, _, _ := strings.Cut(a, "=")
		if i, ok := at[name]; ok {
			out[i] = a
			continue
		}
		at[name] = len(out)
		out = append(out, a)
	}
	return out
}

func latest(t *testing.T, work string) string {
	t.Helper()
	dir, err := os.Readlink(filepath.Join(work, "meta", "slaves", "latest"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "slave.info")); err != nil {
		t.Fatal(err)
	}
	return filepath.Base(dir)
}

// A lost agent is inactive at once and unreachable after the pings run out.
func TestAgentLost(t *testing.T) {
	base, at, _ := standalone(t, "--agent_ping_timeout=1secs", "--max_agent_ping_timeouts=2")
	port := freePort(t)
	p := start(t, "mesos-agent", nil, agentArgs(filepath.Join(t.TempDir(), "a"), port, at)...)
	registered(t, "http://127.0.0.1:"+strconv.Itoa(port))
	p.signal(syscall.SIGTERM)
	waitFor(t, "the agent to be inactive", func() bool { return metric(base, "master/slaves_inactive") == 1 })
	waitFor(t, "the agent to be unreachable", func() bool {
		return metric(base, "master/slaves_unreachable") == 1 && metric(base, "master/slaves_inactive") == 0
	})
}

// A frozen agent becomes unreachable; when it goes on, it comes back under its id.
func TestAgentFrozen(t *testing.T) {
	base, at, _ := standalone(t, "--agent_ping_timeout=1secs", "--max_agent_ping_timeouts=2")
	port := freePort(t)
	p := start(t, "mesos-agent", nil, agentArgs(filepath.Join(t.TempDir(), "a"), port, at)...)
	registered(t, "http://127.0.0.1:"+strconv.Itoa(port))
	p.signal(syscall.SIGSTOP)
	waitFor(t, "the agent to be unreachable", func() bool { return metric(base, "master/slaves_unreachable") == 1 })
	p.signal(syscall.SIGCONT)
	p.says("Re-registered with master")
	waitFor(t, "the agent to be active", func() bool {
		return metric(base, "master/slaves_active") == 1 && metric(base, "master/slaves_unreachable") == 0
	})
}

func TestAuthentication(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		p := filepath.Join(dir, name)
		if err := os.WriteFile(p, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return p
	}
	creds := file("creds", `{"credentials":[{"principal":"admin","secret":"s"},{"principal":"agent1","secret":"pw"}]}`)
	port := freePort(t)
	start(t, "mesos-master", nil, "--ip=127.0.0.1", fmt.Sprintf("--port=%d", port), "--registry=in_memory", "--credentials="+creds, "--authenticate_agents", "--authenticate_http_readonly", "--authenticate_http_readwrite")
	base := fmt.Sprintf("http://127.0.0.1:%d", port)
	waitFor(t, "the master", func() bool { _, err := try(http.MethodGet, base+"/health", nil, ""); return err == nil })
	for path, realm := range map[string]string{"/health": "", "/version": "", "/redirect": "", "/maintenance/status": "readonly", "/maintenance/schedule": "readwrite", "/state": "readonly", "/flags": "readonly", "/metrics/snapshot": "readonly", "/weights": "readwrite", "/api/v1": "readwrite"} {
		a := request(t, http.MethodGet, base+path, nil, "")
		if realm == "" {
			if a.status == http.StatusUnauthorized {
				t.Errorf("%s: 401", path)
			}
			continue
		}
		if want := fmt.Sprintf(`Basic realm="mesos-master-%s"`, realm); a.status != 401 || a.header.Get("WWW-Authenticate") != want || a.body != "401 Unauthorized." {
			t.Errorf("%s: %d %s %s", path, a.status, a.header.Get("WWW-Authenticate"), a.body)
		}
	}
	req, _ := http.NewRequest(http.MethodGet, base, nil)
	req.SetBasicAuth("admin", "s")
	if a := request(t, http.MethodGet, base+"/state", req.Header, ""); a.status != 200 {
		t.Errorf("with a password: %d", a.status)
	}
	bad := start(t, "mesos-agent", nil, append(agentArgs(filepath.Join(dir, "bad"), freePort(t), port), "--credential="+file("bad.json", `{"principal":"agent1","secret":"no"}`))...)
	if s := bad.status(10 * time.Second); s != 1 || !strings.Contains(bad.out.String(), "refused authentication") {
		t.Errorf("wrong secret: %d", s)
	}
	good := freePort(t)
	start(t, "mesos-agent", nil, append(agentArgs(filepath.Join(dir, "good"), good, port), "--credential="+file("good.json", `{"principal":"agent1","secret":"pw"}`))...)
	registered(t, fmt.Sprintf("http://127.0.0.1:%d", good))
}
