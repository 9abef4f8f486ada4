package histories

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clusterform/clusterform/acceptance/world"
	"github.com/clusterform/clusterform/cmd/inprocess"
	"github.com/clusterform/clusterform/examples"
)

var (
	platformSize = flag.Int("agents", 5, "the agents of TestPlatform, which has twice as many apps")
	platformDir  = flag.String("platform", "", "a directory in which TestPlatform keeps its files for later runs")
	replayed     = flag.String("replay", "", "the one command that TestPlatform runs, on the answers in -platform")
)

const platformHCL = `
clusterform { name = "test" }

locals {
  masters = [host.m1, host.m2, host.m3, host.m4, host.m5]
}

zookeeper "main" {
  open = true
  hosts = host.m1
}

mesos "prod" {
  open = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = local.masters
  }

  agents "default" {
    hosts          = [%s]
    credential     = "agent"
    containerizers = ["mesos"]
    isolators      = ["cgroups/cpu", "cgroups/mem", "disk/du"]
    attributes     = { disk = "ssd" }
    resources      = { cpus = 16, mem = "64GB", disk = "200GB", ports = "10000-32000" }
  }

  ssl {
    certificate = file("tls/cert.pem")
    key         = sensitive(file("tls/key.pem"))
    ca          = file("tls/cert.pem")
  }

  credential "agent" {
    secret = sensitive("secret-of-agents")
  }

  authentication {
    agents = true
  }
}

marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  flags   = { enable_features = "task_killing" }
}

proxy "edge" {
  on        = host.m1
  platforms = [marathon.main]
}
`

const platformAppHCL = `
app "app%d" {
  platform  = marathon.main
  command   = "exec serve --port $PORT_HTTP"
  env       = { VERSION = "1", REGION = "eu" }
  instances = 2
  cpus      = 0.1
  memory    = "64MiB"

  port "http" {
    route { host = "app%[1]d.example.com" }
  }

  health { http = "/" }
}
`

// platformCommands only read. Each says something that shows that it has seen the whole platform.
var platformCommands = []struct{ name, args, says string }{
	{"validate", "validate", "is valid"},
	{"plan", "plan", "Nothing to do."},
	{"status", "status", "app0"},
	{"check-move", "app check-move -to=swarm", "needs work"},
}

// readAt is when recorded answers are read, on the clock of synctest: a day after its apply began.
var readAt = time.Date(2000, 1, 2, 0, 0, 0, 0, time.UTC)

// TestPlatform applies a configuration with five masters, TLS, credentials and routed apps. It then logs what each
// command costs in a process of its own, on recorded answers: so without the time and memory of the simulated hosts.
// "go run ./acceptance/bench platform" compares two sizes.
func TestPlatform(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(cmp.Or(*platformDir, t.TempDir()))
	if *replayed != "" {
		inprocess.CollectRarely()
		synctest.Test(t, replayCommand)
		return
	}
	if _, err := os.Stat("answers"); errors.Is(err, fs.ErrNotExist) {
		synctest.Test(t, recordCommands)
	}
	for _, c := range platformCommands {
		child := exec.CommandContext(t.Context(), self, "-test.run=^TestPlatform$", "-platform=.", "-replay="+c.name)
		out, err := child.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		cpu := child.ProcessState.UserTime() + child.ProcessState.SystemTime()
		_, peak, _ := strings.Cut(string(out), peakField)
		kB := 0
		_, _ = fmt.Sscan(peak, &kB) // only Linux tells it
		t.Logf("cost of %s: %d ms, %d MB", c.name, cpu.Milliseconds(), kB>>10)
	}
}

// peakField is the most memory that a process has had. The figure of getrusage includes that of its parent.
const peakField = "VmHWM:"

func recordCommands(t *testing.T) {
	w := newPlatform(t, *platformSize)
	live := w.Lanes("test")
	mustSay(t, live, "apply -auto-approve", "")
	for _, c := range platformCommands {
		mustSay(t, recording{command: c.name, live: live}, c.args, c.says)
	}
}

func replayCommand(t *testing.T) {
	time.Sleep(time.Until(readAt))
	for _, c := range platformCommands {
		if c.name == *replayed {
			mustSay(t, recording{command: c.name}, c.args, c.says)
		}
	}
	status, _ := os.ReadFile("/proc/self/status")
	fmt.Printf("%s", status)
}

// newPlatform returns empty hosts, and writes their configuration into the working directory.
func newPlatform(t *testing.T, agents int) *world.Memory {
	names := []string{"m1", "m2", "m3", "m4", "m5"}
	var members []string
	for n := range agents {
		names = append(names, fmt.Sprint("a", n+1))
		members = append(members, fmt.Sprint("host.a", n+1))
	}
	w := world.NewMemory(t, names, nil)
	w.At.Startup = 0
	hcl := []byte(w.At.HCL(names) + w.At.Sources)
	hcl = fmt.Appendf(hcl, platformHCL, strings.Join(members, ", "))
	for n := range 2 * agents {
		hcl = fmt.Appendf(hcl, platformAppHCL, n)
	}
	keys, err := fs.Sub(examples.FS, "tls/tls")
	if err == nil {
		err = errors.Join(os.CopyFS("tls", keys), os.WriteFile("main.cf.hcl", hcl, 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func mustSay(t *testing.T, lanes inprocess.Lanes, args, text string) {
	var out bytes.Buffer
	code := inprocess.Run(t.Context(), lanes, nil, &out, strings.Fields(args)...)
	if args == "status" && code == 2 {
		code = 0 // it finds the clocks of recorded answers wrong
	}
	if code != 0 || !bytes.Contains(out.Bytes(), []byte(text)) {
		t.Fatalf("%s: exit code %d, want 0 and %q:\n%s", args, code, text, out.Bytes()[max(0, out.Len()-4000):])
	}
}
