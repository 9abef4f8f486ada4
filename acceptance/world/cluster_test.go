package world

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clusterform/clusterform/plan/sample"
)

// cluster is testdata/cluster.hcl in memory. Its methods fail the test.
type cluster struct {
	*Memory
	hcl  string
	more string // further blocks
	// least is how many tasks of each app must answer at any time.
	least map[string]int
}

type scenario struct {
	name string
	play func(*cluster)
}

// playAll gives each scenario a new cluster. In the end, that must be in service and as declared.
func playAll(t *testing.T, scenarios []scenario) {
	t.Parallel()
	for _, s := range sample.Of(scenarios, 1) {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				s.play(c)
				c.wantInService()
				c.must(0, "plan -detailed-exitcode")
			})
		})
	}
}

const apply = "apply -auto-approve"

var hosts = []string{"m1", "m2", "a1", "a2", "a3", "a4"}

func newCluster(t *testing.T) *cluster {
	text, err := os.ReadFile("testdata/cluster.hcl")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{Memory: NewMemory(t, hosts, nil), hcl: string(text), least: map[string]int{"/web": 2}}
	c.At.Startup = 10 * time.Second
	c.must(0, apply)
	return c
}

// app returns the block of an app that can run anywhere.
func app(name, version string, instances int, more string) string {
	return fmt.Sprintf(`
app %q {
  platform  = marathon.main
  command   = "serve"
  env       = { VERSION = %q }
  instances = %d
  cpus      = 0.1
  memory    = "32MiB"
  timeout   = "1m"
  port "http" {}
  health {
    http     = "/"
    interval = "2s"
  }
  %s
}
`, name, version, instances, more)
}

// edit replaces texts, given as pairs of old and new.
func (c *cluster) edit(pairs ...string) (undo func()) {
	c.t.Helper()
	before := c.hcl
	for pair := range slices.Chunk(pairs, 2) {
		if strings.Count(c.hcl, pair[0]) != 1 {
			c.t.Fatalf("%q must be in the configuration once", pair[0])
		}
		c.hcl = strings.Replace(c.hcl, pair[0], pair[1], 1)
	}
	return func() { c.hcl = before }
}

func (c *cluster) run(args string, signals <-chan os.Signal, out io.Writer) int {
	c.t.Helper()
	var shortage string
	stop := c.Watch(func(answers []string) {
		for app, least := range c.least {
			if count(answers, app) < least {
				shortage = fmt.Sprintf("%s needs %d tasks, and the answers were %q", app, least, answers)
			}
		}
	})
	hcl := c.At.HCL(hosts) + c.At.Sources + c.hcl + c.more
	code := c.Run(Command{Name: "test", HCL: hcl, Args: strings.Fields(args)}, signals, out)
	stop()
	if shortage != "" {
		c.t.Errorf("%s: %s", args, shortage)
	}
	return code
}

// must wants an exit code, and patterns in the output. Any white space there counts as one space.
func (c *cluster) must(code int, args string, patterns ...string) {
	c.t.Helper()
	var out bytes.Buffer
	if got := c.run(args, nil, &out); got != code {
		c.t.Fatalf("%s: exit code %d, want %d\n%s", args, got, code, &out)
	}
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(text) {
			c.t.Errorf("%s: %q is missing in\n%s", args, p, &out)
		}
	}
}

// operations is the output of a run with -json. In memory, it hears of waits, calls, and the first operation of
// each batch.
type operations func(host, what string)

func (begins operations) Write(text []byte) (int, error) {
	for line := range bytes.Lines(text) {
		var e struct {
			Hook struct {
				Operation string
				Resource  struct{ Host string }
			}
		}
		if json.Unmarshal(line, &e) == nil && e.Hook.Operation != "" {
			begins(e.Hook.Resource.Host, e.Hook.Operation)
		}
	}
	return len(text), nil
}

// killAt kills an apply at the first operation that fits, and reports whether there was one.
func (c *cluster) killAt(fits func(host, what string) bool) (killed bool) {
	c.t.Helper()
	signals := make(chan os.Signal, 1)
	code := c.run(apply+" -json", signals, operations(func(host, what string) {
		if !killed && fits(host, what) {
			killed = true
			signals <- os.Kill
		}
	}))
	if code > 0 {
		c.t.Fatalf("apply: exit code %d", code)
	}
	return killed
}

func (c *cluster) mustKillAt(operation string) {
	c.t.Helper()
	if !c.killAt(func(_, what string) bool { return strings.Contains(what, operation) }) {
		c.t.Fatalf("the run had no operation %q", operation)
	}
}

func count(answers []string, prefix string) (n int) {
	for _, a := range answers {
		if strings.HasPrefix(a, prefix) {
			n++
		}
	}
	return n
}

func (c *cluster) wantAnswers(prefix string, n int) {
	c.t.Helper()
	if answers := c.Answers(); count(answers, prefix) != n {
		c.t.Errorf("want %d times %q in %q", n, prefix, answers)
	}
}

// ask sends a request to a port and a path of a host, such as ":5050/slaves".
func (c *cluster) ask(method, host, at, body string) string {
	c.t.Helper()
	status, answer := c.Request(method, "http://"+c.At.Addresses[host]+at, "", body)
	if status/100 != 2 {
		c.t.Fatalf("%s %s%s: %d %s", method, host, at, status, answer)
	}
	return string(answer)
}

// state has values by host. A host without an agent has none.
type state struct {
	ids, pids, tasks map[string]string
	deactivated      []string
}

func (c *cluster) state() state {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := state{ids: map[string]string{}, pids: map[string]string{}, tasks: map[string]string{}}
	for _, a := range c.mesos.registry {
		s.ids[a.m.name] = a.ID.Value
		s.pids[a.m.name] = a.m.processes["mesos-slave"].PID
		if a.deactivated {
			s.deactivated = append(s.deactivated, a.m.name)
		}
	}
	for _, t := range c.mesos.tasks {
		if t.active() {
			s.tasks[t.m.name] += t.ID.Value + " "
		}
	}
	return s
}

// wantChanged wants other values on exactly these hosts.
func (c *cluster) wantChanged(want string, before, after map[string]string) {
	c.t.Helper()
	changed := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return before[h] == after[h] })
	if strings.Join(changed, " ") != want {
		c.t.Errorf("want changes on %q, but %v became %v", want, before, after)
	}
}

// wantInService fails if a rollout has left anything on a host or with the master.
func (c *cluster) wantInService() {
	c.t.Helper()
	c.wantAnswers("/web", 3)
	if out := c.state().deactivated; out != nil {
		c.t.Errorf("%v are out of service", out)
	}
	schedule := c.ask(http.MethodGet, "m1", ":5050/maintenance/schedule", "")
	for _, h := range hosts {
		markers, _ := c.Inspect(h, "/var/lib/clusterform/test/window")
		if len(markers) > 0 || strings.Contains(schedule, c.At.Addresses[h]) {
			c.t.Errorf("%s is still in maintenance: %v %s", h, markers, schedule)
		}
	}
}
