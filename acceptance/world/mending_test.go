package world

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/clusterform/clusterform/cmd/inprocess"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/sample"
)

var hooks = []string{"rollout {", "rollout {\n before = \"note before\"\n after = \"note after\""}

// wantTurns wants the lines that the hooks have written on a host since the last call.
func (c *cluster) wantTurns(host string, lines ...string) {
	c.t.Helper()
	files, _ := c.Inspect(host, Turns)
	if got, want := strings.TrimSpace(files[Turns]), strings.Join(lines, "\n"); got != want {
		c.t.Errorf("the hooks on %s wrote %q, want %q", host, got, want)
	}
	c.Erase(host, Turns)
}

func TestHooks(t *testing.T) {
	playAll(t, []scenario{
		{"around each turn", hooksAroundTurns},
		{"after a failure", func(c *cluster) {
			c.edit(hooks...)
			undo := c.edit(withFlag(UselessFlag, BrokenValue)...)
			c.must(1, apply, `the command after its turn ran with the outcome "failed"`, "a1 was restored")
			c.wantTurns("a1", "before", "after failed")
			c.wantTurns("a2")
			undo()
			c.must(0, apply)
			c.wantTurns("a1", "after succeeded")
		}},
		{"a failed hook stops the rollout", func(c *cluster) {
			before := c.state()
			c.edit("rollout {", "rollout {\n before = \"test ! -e /run/busy\"\n after = \"note after\"")
			c.edit(restart...)
			c.Write("a2", map[string]string{"/run/busy": ""})
			c.must(1, apply, "exit status 1")
			c.wantChanged("a1", before.pids, c.state().pids)
			c.wantTurns("a2", "after failed")
			c.Erase("a2", "/run/busy")
			c.must(0, apply)
		}},
		{"killed", func(c *cluster) {
			c.edit(slices.Concat(hooks, restart)...)
			c.mustKillAt("the tasks on a1 to end")
			c.wantTurns("a1", "before")
			c.must(0, apply)
			c.wantTurns("a1", "before", "after succeeded")
		}},
		{"interrupted", func(c *cluster) {
			c.edit(slices.Concat(hooks, restart)...)
			signals := make(chan os.Signal, 1)
			var once sync.Once
			c.noted = func(string) { once.Do(func() { signals <- os.Interrupt }) }
			if code := c.run(apply, signals, &bytes.Buffer{}); code != 130 {
				c.t.Errorf("exit code %d", code)
			}
			c.wantTurns("a1", "before", "after interrupted")
			c.must(0, apply)
		}},
		{"maintenance", func(c *cluster) {
			c.edit(hooks...)
			c.must(0, "reboot -auto-approve -limit=a1")
			c.wantTurns("a1", "before", "after succeeded")
			undo := c.edit("instances = 3", "instances = 2")
			c.least = nil
			c.must(0, apply)
			c.must(0, "drain a2 -auto-approve -reason=disk")
			c.must(0, apply)
			c.wantTurns("a2", "before")
			c.must(0, "undrain a2 -auto-approve", "run after")
			c.wantTurns("a2", "after succeeded")
			undo()
			c.must(0, apply)
			c.must(0, "reboot -auto-approve -daemon=mesos-master")
			c.wantTurns("m1", "before", "after succeeded")
		}},
	})
}

func hooksAroundTurns(c *cluster) {
	c.edit(hooks...)
	c.must(0, "plan -detailed-exitcode")
	var order []string
	c.noted = func(line string) {
		if a := slices.IndexFunc(c.mesos.registry, func(a *admitted) bool { return a.deactivated }); a >= 0 {
			line += " while an agent is out of service"
		}
		order = append(order, line)
	}
	undo := c.edit(restart...)
	c.must(0, apply, `2days\s+Order`, "run before, move 3 tasks, restart, test, run after")
	c.must(0, apply+" -rollback")
	undo()
	const turns = "a1 before, a1 after, a2 before, a2 after, a3 before, a3 after"
	if got := strings.Join(order, ", "); got != turns+", "+turns {
		c.t.Errorf("the hooks ran in the order %s", got)
	}
}

// taskOn returns the short and the whole id of a task of an app, as status lists them.
func (c *cluster) taskOn(app, host string) (short, whole string) {
	c.t.Helper()
	var out bytes.Buffer
	c.run("status -json "+app, nil, &out)
	found := regexp.MustCompile(`"host":"` + host + `","id":"([^"]+)".*"kind":"task","name":"([^"]+)"`).
		FindStringSubmatch(out.String())
	if found == nil {
		c.t.Fatalf("no task on %s in\n%s", host, &out)
	}
	return found[2], found[1]
}

func TestMending(t *testing.T) {
	const restartApp = "app restart -auto-approve "
	playAll(t, []scenario{
		{"one task", func(c *cluster) {
			before := c.state()
			_, id := c.taskOn("web", "a2")
			c.must(0, restartApp+"web -dry-run -task="+id, `on a2 -> replaced note: `, "at least 2 of 3 keep serving")
			c.wantChanged("", before.tasks, c.state().tasks)
			c.must(0, restartApp+"web -task="+id)
			c.wantChanged("a2", before.tasks, c.state().tasks)
			c.must(1, restartApp+"web -task=nope", `has no task "nope"`)
		}},
		{"the only task", func(c *cluster) {
			c.more = app("single", "1", 1,
				`marathon { constraints = [["hostname", "CLUSTER", "`+c.At.Addresses["a1"]+`"]] }`)
			c.must(0, apply)
			id, _ := c.taskOn("single", "a1")
			c.must(7, restartApp+"single -task="+id, "-allow=kills")
			c.must(0, restartApp+"single -allow=kills -task="+id)
		}},
		{"spread", spreadTasks},
		{"one daemon", func(c *cluster) {
			c.edit(inPlace...)
			undo := c.edit(restart...)
			c.must(0, apply)
			before := c.state()
			c.must(0, "reboot -auto-approve -daemon=mesos-agent -limit=a2")
			c.wantChanged("a2", before.pids, c.state().pids)
			c.wantChanged("", before.tasks, c.state().tasks)
			c.must(1, "reboot -daemon=zookeeper -limit=a2", "The declared daemons there are mesos-slave")

			other := c.edit(newRack...)
			c.must(7, "reboot -auto-approve -daemon=mesos-agent", "Run clusterform apply")
			other()
			c.must(0, restartApp+"web")
			c.must(0, apply+" -rollback", "gc_delay")
			undo()
		}},
		{"status of one thing", func(c *cluster) {
			c.must(0, "status web", `a2 ready \S+ \S+ 16/64 0.50/0.2`, "the oldest that Marathon keeps")
			c.must(0, "status a2", `mesos-slave running \S+ 0`, "web ready", "apply succeeded mesos.prod")
			c.must(0, "status web -limit=a2", `CPUS \S+ a2 ready \S+ \S+ \S+ \S+ VERSION`)
			c.must(1, "status wep", "Did you mean web")
			c.Write("a3", map[string]string{Greedy: ""})
			c.must(0, "status", "1 note", "app web: a task uses 95% of its memory limit on a3")
			c.must(0, "app scale -auto-approve web 2")
			c.must(0, "status web", "instances 3 -> 2")
			c.must(0, apply)
		}},
	})
}

func spreadTasks(c *cluster) {
	c.crowd()
	c.least = map[string]int{"/api": 4}
	c.must(0, "status", "app api: all its 5 tasks run on a1", "app restart -spread api")
	c.must(0, "app restart -auto-approve -spread api", "replaces three tasks; at least 4 of 5 keep serving")
	for host, tasks := range c.state().tasks {
		if n := strings.Count(tasks, "api."); n < 1 || n > 2 {
			c.t.Errorf("%s has %d tasks", host, n)
		}
	}
	c.must(0, "app restart -spread api", "no agent has more than its share")
}

// counted notes the hosts that a run opens.
type counted struct {
	inprocess.Lanes
	mu     sync.Mutex
	opened map[string]bool
}

func (c *counted) Open(ctx context.Context, name string) (plan.Lane, error) {
	c.mu.Lock()
	c.opened[name] = true
	c.mu.Unlock()
	return c.Lanes.Open(ctx, name)
}

func TestStatusOfOneAppAsksFewHosts(t *testing.T) {
	t.Parallel()
	agents := 12
	if sample.Long() {
		agents = 1000
	}
	synctest.Test(t, func(t *testing.T) {
		names := []string{"m1"}
		for n := range agents {
			names = append(names, fmt.Sprint("a", n+1))
		}
		text, err := os.ReadFile("testdata/cluster.hcl")
		if err != nil {
			t.Fatal(err)
		}
		c := &cluster{Memory: NewMemory(t, names, nil), hcl: string(text)}
		c.edit("host.a1, host.a2, host.a3", "host."+strings.Join(names[1:], ", host."))
		command := Command{Name: "test", HCL: c.At.HCL(names) + c.At.Sources + c.hcl, Args: strings.Fields(apply)}
		var out bytes.Buffer
		if code := c.Run(command, nil, &out); code != 0 {
			t.Fatalf("exit code %d\n%s", code, &out)
		}
		out.Reset()
		lanes := &counted{Lanes: c.Lanes("test"), opened: map[string]bool{}}
		code := inprocess.Run(t.Context(), lanes, nil, &out, "status", "web", c.At.Path(command))
		want := append(slices.Sorted(maps.Keys(c.state().tasks)), "m1")
		if got := slices.Sorted(maps.Keys(lanes.opened)); code != 0 || len(want) != 4 || !slices.Equal(got, want) {
			t.Errorf("exit code %d; it asked %v, want %v\n%s", code, got, want, &out)
		}
	})
}

func TestDriftBesideAnEdit(t *testing.T) {
	playAll(t, []scenario{{"of another flag", func(c *cluster) {
		c.Write("a1", map[string]string{"/etc/mesos-slave/work_dir": "/srv/mesos\n"})
		c.edit(restart...)
		var out bytes.Buffer
		c.run("plan", nil, &out)
		marked := regexp.MustCompile(`(?m)^.*undoes a change made outside clusterform`).FindAllString(out.String(), -1)
		if len(marked) != 1 || !strings.Contains(marked[0], "/srv/mesos") {
			c.t.Errorf("want a remark on work_dir alone:\n%s", &out)
		}
		c.must(0, apply)
	}}})
}
