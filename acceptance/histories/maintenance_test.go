package histories

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/world"
)

// settle applies the configuration if a rollback or a hand edit has left differences, with which a
// daemon would start.
func (t *trial) settle() {
	if t.repair(); t.w.Run(t.command("plan", "-detailed-exitcode"), nil, &output{}) != 0 {
		t.apply(succeeds, cut{})
	}
}

// maintain reboots or patches hosts, or runs a command on them. The operator repeats a killed run.
// Nothing that a rollback would undo may be forgotten, so the rollout of the model stays.
func (t *trial) maintain(n int, at cut) {
	t.settle()
	targets := slices.Concat(t.declared.agents, []string{"m1", "m2"})
	if n/3%2 == 1 {
		targets = targets[n/6%len(targets):][:1]
	}
	flags := []string{"-auto-approve", "-lock-timeout=2m", "-limit=" + strings.Join(targets, ",")}
	c := t.command(append([]string{"reboot"}, flags...)...)
	switch {
	case n%3 == 1 && t.w.OfferUpgrade(targets[0]):
		c.Args[0], targets = "patch", targets[:1]
	case n%3 != 0:
		c.Args = append(append([]string{"exec"}, c.Args[1:]...), "-rolling", "--", "sync")
	}
	before := t.boots()
	for ; ; at = (cut{}) {
		o := t.run(c, at)
		if o.maintained = targets; t.finishes(o, at) {
			break
		}
	}
	for host, id := range t.boots() {
		may := c.Args[0] != "exec" && slices.Contains(targets, host)
		if rebooted := id != before[host]; rebooted && !may || !rebooted && may && c.Args[0] == "reboot" {
			text := fmt.Sprintf("after %q, %s has rebooted: %v", c.Args, host, rebooted)
			panic(violation{"the right hosts reboot", text})
		}
	}
}

// mend restarts one daemon, replaces one task, or spreads an app. A rollback still undoes the change before that.
// If the run is cut short, the next apply must return everything to service.
func (t *trial) mend(n int, at cut) {
	t.settle()
	host := t.declared.agents[n/4%len(t.declared.agents)]
	args, touched := []string{"app", "restart", "web", "-spread"}, t.declared.agents
	switch n % 4 {
	case 0:
		args, touched = []string{"reboot", "-daemon=mesos-agent", "-limit=" + host}, []string{host}
	case 1:
		args, touched = []string{"reboot", "-daemon=marathon", "-limit=m1"}, []string{"m1"}
	case 2:
		id := t.declared.apps["web"].platform + "/web" // during a move, the other Marathon has tasks too
		own := t.seen.where(func(k key) bool { return k.kind == taskOf && k.of == id })
		first := slices.MinFunc(slices.Collect(maps.Keys(own)), func(a, b key) int {
			return cmp.Compare(a.name, b.name)
		})
		args[3], touched = "-task="+first.name, []string{own[first]}
	}
	o := t.run(t.command(append(args, "-auto-approve", "-lock-timeout=2m")...), at)
	if o.maintained = touched; !t.finishes(o, at) {
		o = t.run(t.command("apply"), cut{})
		o.maintained = touched
		t.finishes(o, cut{})
	}
}

// cutTurn cuts a rollout with commands around its turns short. After another change, no host is owed its second one.
func (t *trial) cutTurn(n int, at cut) {
	t.settle()
	t.edit(func(c *config) { c.hooks = true })
	t.change(changeNamed("rack"), n, at)
	t.change(changeNamed("timeout"), n, cut{})
	for _, host := range t.declared.agents {
		files, _ := t.w.Inspect(host, world.Turns)
		if !strings.HasSuffix(files[world.Turns], "after succeeded\n") {
			panic(violation{"each turn is finished", fmt.Sprintf("%s noted %q", host, files[world.Turns])})
		}
	}
	t.edit(func(c *config) { c.hooks = false })
}

// finishes judges a run that must succeed unless it is cut short, and reports whether it has.
func (t *trial) finishes(o *outcome, at cut) bool {
	o.exits, o.complete = []int{0}, true
	if at.signal == os.Kill && o.exit == -1 || at.signal == os.Interrupt && o.exit == 130 {
		o.exits, o.complete = []int{o.exit}, false
	}
	t.judge(o)
	return o.complete
}

func (t *trial) boots() map[string]string {
	out := map[string]string{}
	for _, h := range hosts {
		out[h] = t.w.Boot(h)
	}
	return out
}

// drain takes an agent out of service. A change must leave it alone, and reach it after undrain.
func (t *trial) drain(n int) {
	t.settle()
	host := t.declared.agents[n%len(t.declared.agents)]
	o := t.run(t.command("drain", host, "-reason=a test", "-auto-approve"), cut{})
	o.maintained, o.exits = []string{host}, []int{0, 7} // apps with a host port may have nowhere to run
	if t.judge(o); o.exit == 7 {
		return
	}
	idle := func() {
		for k, on := range t.seen.where(kind(taskOf)) {
			if on == host {
				panic(violation{"a drained host has no tasks", fmt.Sprintf("%s runs on %s", k, host)})
			}
		}
	}
	idle()

	t.earlier = t.declared
	t.edit(func(c *config) { c.banner = next(c.banner, 5, n) })
	o = t.run(t.command("apply"), cut{})
	o.exits = []int{0}
	o.must(t.declared.expected(t.w.Site()).where(func(k key) bool { return k.of != host }))
	t.judge(o)
	t.record(o)
	t.unfinished = false
	idle()

	o = t.run(t.command("undrain", host, "-auto-approve"), cut{})
	o.exits = []int{0}
	t.judge(o)
	t.apply(succeeds, cut{})
}
