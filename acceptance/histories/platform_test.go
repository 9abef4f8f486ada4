package histories

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clusterform/clusterform/cmd/inprocess"
	"github.com/clusterform/clusterform/examples"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh"
)

var platformSize = flag.Int("agents", 5, "the agents of TestPlatform, which has twice as many apps")

const platformHCL = `
clusterform { name = "test" }

locals {
  masters = [host.m1, host.m2, host.m3, host.m4, host.m5]
}

zookeeper "main" {
  hosts = host.m1
}

mesos "prod" {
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

// TestPlatform applies a configuration with five masters, TLS, credentials and routed apps. It then
// logs what each command costs on recorded answers, so without the work of the simulated hosts.
// "go run ./acceptance/bench platform" compares two sizes.
func TestPlatform(t *testing.T) {
	t.Chdir(t.TempDir())
	answers := &recording{readings: map[string]*plan.Reading{}}
	var recorded time.Time
	synctest.Test(t, func(t *testing.T) {
		w := newPlatform(t, *platformSize)
		answers.live = &session{w: w, disks: w.disks["test"], calls: ssh.New(nil, ssh.Options{Name: "test"})}
		mustSay(t, answers.live, "apply -auto-approve", "")
		for _, c := range platformCommands {
			mustSay(t, answers, c.args, c.says)
		}
		recorded = time.Now()
	})
	if t.Failed() {
		return
	}
	answers.live = nil
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(recorded))
		for _, c := range platformCommands {
			cpu, peak := costOf(t, func() {
				pprof.Do(t.Context(), pprof.Labels("command", c.name), func(context.Context) {
					mustSay(t, answers, c.args, c.says)
				})
			})
			t.Logf("cost of %s: %d ms, %d MB", c.name, cpu.Milliseconds(), peak>>20)
		}
	})
}

// newPlatform returns empty hosts, and writes their configuration into the working directory.
func newPlatform(t *testing.T, agents int) *memory {
	names := []string{"m1", "m2", "m3", "m4", "m5"}
	var members []string
	for n := range agents {
		names = append(names, fmt.Sprint("a", n+1))
		members = append(members, fmt.Sprint("host.a", n+1))
	}
	w := newMemory(t, names, nil)
	w.at.startup = 0
	hcl := []byte(w.at.hcl(names) + w.at.sources)
	hcl = fmt.Appendf(hcl, platformHCL, strings.Join(members, ", "))
	for n := range 2 * agents {
		hcl = fmt.Appendf(hcl, platformAppHCL, n)
	}
	keys, err := fs.Sub(examples.FS, "production/tls")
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

// costOf returns the CPU time of a function, and the most memory that the process had meanwhile.
// Only Linux tells the latter.
func costOf(t *testing.T, f func()) (cpu time.Duration, peak int64) {
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			t.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	debug.FreeOSMemory()
	const resetPeak = "5"
	resets := os.WriteFile("/proc/self/clear_refs", []byte(resetPeak), 0) == nil
	before := used()
	f()
	cpu = used() - before
	if status, err := os.ReadFile("/proc/self/status"); err == nil && resets {
		_, kB, _ := strings.Cut(string(status), "VmHWM:")
		_, _ = fmt.Sscan(kB, &peak) // it stays 0 without that line
	}
	return cpu, peak << 10
}

// recording is lanes that remember what the live ones answer, and repeat it once those are gone.
type recording struct {
	live     *session
	mu       sync.Mutex
	readings map[string]*plan.Reading
}

func (r *recording) Join(string, plan.MemberRef) {}

func (r *recording) Execute(context.Context, string, string, ssh.Terminal) (int, error) {
	return 0, errors.ErrUnsupported
}

func (r *recording) Open(ctx context.Context, name string) (_ plan.Lane, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.readings[name] == nil {
		r.readings[name] = &plan.Reading{Facts: plan.Facts{}}
	}
	l := recordedLane{known: r.readings[name]}
	if r.live != nil {
		l.Lane, err = r.live.Open(ctx, name)
	}
	return l, err
}

type recordedLane struct {
	plan.Lane // nil when it repeats
	known     *plan.Reading
}

func (l recordedLane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	if l.Lane != nil {
		r, err := l.Lane.Read(ctx, qs)
		maps.Copy(l.known.Facts, r.Facts)
		if r.Ledger != nil {
			l.known.Ledger = r.Ledger
		}
		return r, err
	}
	r := plan.Reading{Facts: make(plan.Facts, len(qs)), Ledger: l.known.Ledger}
	for _, q := range qs {
		fact, known := l.known.Facts[q.Key()]
		if !known {
			return r, fmt.Errorf("no recorded answer to %v", q.Key())
		}
		r.Facts[q.Key()] = fact
	}
	return r, nil
}

func (recordedLane) States(ops []plan.Operation, facts plan.Facts) []plan.ReplacedObject {
	return steps.States(ops, facts)
}

func (recordedLane) Close() error { return nil }
