package agent

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// Recovery decides what the change means for the agent's tasks, and takes the agent out of service
// where they have to move.
func (a State) Recovery(s process.Daemon, c *plan.Change, running map[string]string, in plan.Input) {
	f := in.Facts
	s.Want = s.Wanted(running)
	latest, _ := a.Latest().In(f)
	id, left := path.Base(latest.Target), a.leaves(running)
	switch metrics, _ := a.Metrics.Where(f); {
	case left != "":
		id = a.Masters.At(in.Lanes, metrics.URL, running["advertise_ip"], running["advertise_port"])
		id = cmp.Or(idOf(State{WorkDir: left}.Latest(), f), id) // in a restore, the masters' list is older
	case latest.Kind == steps.Absent:
		return
	}
	if !c.IsChange() || c.Risk.Level < plan.Restart {
		return // the agent keeps running, so Mesos compares nothing
	}
	h := operator.HealthOf(f, a.Metrics)
	tasks := h.Tasks()
	known := a.known(s, id, running, in)
	was, now, registered := a.compared(s, running, known, h, in.Facts)
	kind, reasons := Classify(a.Policy, was, now)
	if _, differs := Classify("equal", infoOf(running), infoOf(s.Want)); registered && kind == Incompatible && len(differs) == 0 {
		reasons = append(reasons, "Mesos compares with the values at the agent's first registration, not with those it runs with")
	}
	if left != "" {
		why, note := a.empty(left)
		kind, reasons, c.Notes = Incompatible, append(reasons, why), append(c.Notes, note)
	}
	can := a.Window != nil && a.Window.Drains(s.Jump.Drains(f), known.View)
	drains, stays := a.Window.drains(can, id, in.Lanes)
	moves := unbearable(running, s.Want)
	if !drains {
		moves = append(moves, a.forgetful(f)...)
	}
	if needsTokens(s.Want) && !needsTokens(running) && tasks > 0 && !OnlyPlainTasks(f, a.Metrics) {
		moves = append(moves, "executors that are older than jwt_key have no token, and the agent would reject them")
	}
	if h.Hidden && a.Window == nil && !a.MayKill && a.Incompatible != "replace" && (kind == Incompatible || len(moves) > 0) {
		c.Refusal = plan.Unsafef("The number of tasks on this agent is unknown (%s), and this change would kill them: %s. Find out why the agent doesn't answer; to change it anyway, set %s.",
			h.Last, strings.Join(append(reasons, moves...), ", "), AgreeToKills)
		return
	}
	if kind == Incompatible {
		a.anew(s, c, id, tasks, reasons, additiveHint(a.Policy, was, now), known, in)
		return
	}
	if len(reasons) > 0 {
		c.Notes = append(c.Notes, "the agent keeps its id: "+strings.Join(reasons, ", "))
	}
	if a.Window.cutOff(f) {
		if c.Ops = slices.Insert(c.Ops, 0, a.Window.anew(id, f)); tasks > 0 {
			c.Why = append(c.Why, "its executors reject both the old and the new certificate")
			a.ends(c, tasks)
		}
		return
	}
	// After a restore onto new hosts, the leader that the agent has found is one of the former masters.
	elsewhere := running["master"] != s.Want["master"] && known.Address == ""
	if !known.connected || elsewhere || h.Closed || a.Window == nil {
		if len(moves) > 0 && tasks > 0 {
			c.Why = append(c.Why, moves...)
			a.ends(c, tasks) // nobody could move them
		}
		return
	}
	drains = drains || len(moves) > 0
	byDraining := drains && can
	if p := a.foreign(known, byDraining, f); p != "" {
		c.Refusal = plan.Unsafe(p)
		return
	}
	if !drains {
		if tasks > 0 && strings.Contains(running["containerizers"], "docker") {
			c.Notes = append(c.Notes, "tasks of the containerizer docker may end when the agent stops (MESOS-10066); drain = \"always\" in the rollout block moves them first")
		}
		if stays != "" {
			c.Notes = append(c.Notes,
				"the agent restarts with its tasks, which is gentler than a drain: "+stays)
		}
		window := a.Window.Announce(known.Machine, f)
		if len(window) > 0 && a.Window.Apps != nil && a.Window.Apps.HasUndeclared(in.Lanes, id) {
			c.Notes = append(c.Notes, "frameworks that follow inverse offers may move their tasks during the window")
		}
		c.Ops = append(window, c.Ops...)
		return
	}
	orphans := a.Masters.orphanTasks(in, a.Metrics)
	if byDraining && orphans.Running+orphans.Unheard > 0 && a.Incompatible == "drain" {
		// Under its old id it couldn't be reactivated.
		a.anew(s, c, id, tasks, append(moves, "masters keep a drained agent out of service until the frameworks of all its tasks reconnect; this doesn't apply to a new agent"), "", known, in)
		return
	}
	c.Why = append(c.Why, moves...)
	a.drained(c, tasks)
	if byDraining {
		orphans.cost(c, a.MayKill)
	}
	metrics, _ := a.Metrics.Where(f)
	schedule := Maintenance
	if len(moves) > 0 {
		schedule = Vacating // none is left, or the block agrees to lose them
	}
	way, must := wayOut(byDraining, Drained, schedule), len(moves) > 0 && !a.MayKill
	c.Ops = append(a.Window.Leave(in, id, known.Machine, metrics, way, must), c.Ops...)
}

func needsTokens(flags map[string]string) bool {
	return settings.IsOn(flags["authenticate_http_executors"])
}

// compared are both sides of what Mesos compares when an agent that runs starts again: what
// it was and what it would be. It was what it first registered with, since slave.info isn't
// written again when an agent with other flags registers again (Slave::registered in
// src/slave/slave.cpp). Where that file can't be read, the flags and metrics of the
// process have to do, and registered is false.
func (a State) compared(s process.Daemon, running map[string]string, known standing, h operator.Health, f plan.Facts) (was, now Info, registered bool) {
	runs, now := infoOf(running), infoOf(s.Want)
	file, _ := a.metadata().In(f)
	had, registered := readMetadata(file.Content)
	if registered {
		sys, _ := steps.System{}.In(f)
		// The agent will get the same result for resources that it measures itself, whatever
		// clusterform reads on the host.
		resources := message.ParseResources(runs.Resources)
		if !names(resources, "cpus") {
			sys.CPUs = 0
		}
		if !names(resources, "mem") {
			sys.MemTotal = 0
		}
		now.Resources = withRole(now.Resources, s.Want["default_role"])
		was, now = had.beside(now, sys)
		was.ip = runs.ip
	} else {
		was = runs.measured(now, running["default_role"], h)
	}
	if known.Address != "" {
		was.ip = cmp.Or(was.ip, known.Machine.IP)
		if !registered {
			was.Hostname = known.Machine.Hostname
		}
	}
	return was, now, registered
}

// forgetful names the frameworks on the agent that don't checkpoint: their tasks end when the agent
// stops, even for a moment (Mesos docs/agent-recovery.md).
func (a State) forgetful(f plan.Facts) []string {
	var out []string
	list, _ := readFrameworks(f, a.Frameworks)
	for _, x := range list {
		if !x.Checkpoint {
			out = append(out, fmt.Sprintf("tasks of the framework %q end with their agent, because the framework doesn't checkpoint", x.Name))
		}
	}
	return providers.SortedSet(out)
}

// drained adds the risk of draining to a change.
func (a State) drained(c *plan.Change, tasks int) {
	if tasks > 0 && c.Risk.Level < plan.Drains {
		c.Risk = plan.Risk{Level: plan.Drains, Tasks: tasks}
	}
}

// ends says that tasks are lost: they end with the agent, and nobody moves them
// beforehand.
func (a State) ends(c *plan.Change, tasks int) {
	c.Risk, c.Agreed, c.Agree = plan.Risk{Level: plan.Kills, Tasks: tasks}, a.MayKill, AgreeToKills
}

// standing is the state of an agent as the masters see it.
type standing struct {
	View
	mode string // of its machine
	// connected: the masters can move its tasks, as far as they and the agent tell.
	connected bool
}

// known returns the standing of a running agent. Its machine is the one that the masters list: they
// register an agent without the flag hostname under the name that its address resolves to, and an
// agent that advertises another address under that one.
func (a State) known(s process.Daemon, id string, running map[string]string, in plan.Input) standing {
	view, listed := a.Masters.listing(in.Lanes, id)
	// On the way back from a failure, the masters' list is from before the change.
	lost := listed && !a.failed && (view.Gone || view.Away)
	out := standing{View: view, connected: !lost && operator.HealthOf(in.Facts, a.Metrics).FoundLeader()}
	if out.Machine.Hostname == "" {
		out.Machine = machineOf(running, s.Want)
	}
	out.mode = a.Masters.mode(in.Lanes, out.Machine)
	return out
}

func machineOf(running, want map[string]string) Machine {
	of := func(name string) string { return cmp.Or(running[name], want[name]) }
	return Machine{Hostname: of("hostname"), IP: cmp.Or(running["advertise_ip"], of("ip"))}
}

// foreign reports that somebody else has taken the agent out of service. Only the masters can tell:
// the agent's own drain.config outlives a drain for as long as an executor without tasks is left
// (src/slave/slave.cpp, updateDrainStatus).
func (a State) foreign(known standing, byDraining bool, f plan.Facts) string {
	if way, _ := a.Window.Mark(f); way != "" {
		return ""
	}
	what := ""
	switch {
	case known.Deactivated:
		what = "This agent is " + known.Service()
	case byDraining && known.mode != "":
		what = "The machine of this agent is in the maintenance schedule, during which agents can't be drained"
	default:
		return ""
	}
	return what + " by somebody else. Wait until they return it to service (REACTIVATE_AGENT, or a schedule without it), or skip it: -limit='!" + a.Window.Host + "'."
}

// Barred reports that the masters reject the agent because somebody else took its machine down
// (Mesos docs/maintenance.md): the agent exits each time it is started.
func (a State) Barred(s process.Daemon, in plan.Input) string {
	if a.Masters.mode(in.Lanes, machineOf(nil, s.Want)) != machineDown {
		return ""
	}
	return "somebody else took its machine down for maintenance: masters reject the agent until the machine is up again (/machine/up), so it is left unchanged"
}

// fixedDefaults are the same in all supported releases, and for all users.
var fixedDefaults = map[string]string{"docker_socket": "/var/run/docker.sock", "cgroups_root": "mesos",
	"cgroups_hierarchy": "/sys/fs/cgroup"}

// unbearable names changes that running containers don't survive. The list comes from the code of
// the containerizers, since Mesos has no rule for this.
func unbearable(running, want map[string]string) []string {
	var out []string
	for _, name := range []string{"work_dir", "runtime_dir", "launcher", "cgroups_root", "cgroups_hierarchy", "docker_socket", "image_provisioner_backend"} {
		was, is := running[name], want[name]
		if cmp.Or(was, fixedDefaults[name]) != cmp.Or(is, fixedDefaults[name]) {
			out = append(out, fmt.Sprintf("containers don't survive a change of %s from %s to %s", name, shown(was), shown(is)))
		}
	}
	if why := executorsApart(running, want); why != "" {
		out = append(out, why)
	}
	list := func(f map[string]string, name string) []string {
		return strings.FieldsFunc(f[name], func(r rune) bool { return r == ',' || r == ' ' })
	}
	for _, x := range list(running, "containerizers") {
		if !slices.Contains(list(want, "containerizers"), x) {
			out = append(out, "containers of the containerizer "+x+" would be lost")
		}
	}
	was, is := list(running, "isolation"), list(want, "isolation")
	for _, x := range was {
		if !slices.Contains(is, x) {
			out = append(out, "containers run with the isolator "+x+", which is removed")
		}
	}
	for _, x := range is {
		if !slices.Contains(was, x) && (strings.HasPrefix(x, "filesystem/") || strings.HasPrefix(x, "network/")) {
			out = append(out, "containers run without the isolator "+x)
		}
	}
	return out
}

// executorsApart reports that running executors may be unable to talk to their agent when it comes
// back: they were started without TLS and the agent no longer accepts plain connections, or they
// use TLS and the agent no longer does. The environment that an agent gives to executors shows
// which connections it accepts.
func executorsApart(running, want map[string]string) string {
	tls := func(f map[string]string) (on, alone bool) {
		var env map[string]string
		if json.Unmarshal([]byte(f[executorVariables]), &env) != nil {
			return false, false
		}
		for _, prefix := range []string{"LIBPROCESS_SSL_", "SSL_"} {
			if settings.Truth(cmp.Or(env[prefix+"ENABLED"], "false")) == "true" {
				on, alone = true, settings.Truth(cmp.Or(env[prefix+"SUPPORT_DOWNGRADE"], "false")) != "true"
			}
		}
		return on, alone
	}
	was, wasAlone := tls(running)
	is, alone := tls(want)
	switch {
	case alone && !wasAlone:
		return "executors that were started without TLS can't register again with a TLS-only agent"
	case was && !is:
		return "executors that were started with TLS can't register again with an agent without TLS"
	case was && ownKey.MatchString(running[executorVariables]) != ownKey.MatchString(want[executorVariables]):
		return "running executors keep their old certificate, which the agent would reject"
	case unverified.MatchString(running[executorVariables]) && verified.MatchString(want[executorVariables]) &&
		!verified.MatchString(running[executorVariables]):
		return "executors may still have an old certificate, which the agent would reject"
	}
	return ""
}

const executorVariables = "executor_environment_variables"

// These match executorVariables. Verification is switched off, and not just unset, in the pass that replaces a rejected
// certificate.
var (
	unverified = lazy.Compile(`SSL_VERIFY_(SERVER_)?CERT":"false"`)
	verified   = lazy.Compile(`SSL_(VERIFY|REQUIRE)_\w*CERT":"true"`)
)

// ownKey matches executorVariables with signed_by.
var ownKey = lazy.Compile(`/executors\.key"`)

// anew replaces an agent that won't recover: it comes back as a new one, without its previous
// tasks.
func (a State) anew(s process.Daemon, c *plan.Change, id string, tasks int, reasons []string, hint string, known standing, in plan.Input) {
	f := in.Facts
	h := operator.HealthOf(f, a.Metrics)
	drain := a.Incompatible == "drain" && a.Window != nil
	switch {
	case a.Incompatible == "refuse", drain && tasks > 0 && (!h.FoundLeader() || id != "" && !known.connected):
		c.Refusal = plan.Unsafef("This agent would fail to start: %s. Once registered, an agent must keep its attributes and resources (Mesos docs/agent-recovery.md); it now runs %s. Undo the change%s or set on_incompatible = \"replace\" in the agents block: the agent then ends its tasks and comes back as a new one.",
			strings.Join(reasons, ", "), providers.Count(tasks, "task"), hint)
		return
	case drain && id == "" && h.FoundLeader() && !h.Closed:
		c.Refusal = plan.Unsafef("This agent comes back as a new one (%s) and must be drained first, but the masters don't list it. Plan again when a master leads.", strings.Join(reasons, ", "))
		return
	}
	c.Action = plan.Replace
	c.Why = append(c.Why, reasons...)
	c.Deltas = append(c.Deltas, plan.Delta{Field: "agent_id", Before: id, After: "(new)", Effect: true})
	if c.Risk.Level < plan.Restart {
		c.Risk = plan.Risk{Level: plan.Restart}
	}
	var out, stopped []plan.Operation
	switch {
	case drain && known.connected && !h.Closed:
		byDraining := a.Window.Drains(s.Jump.Drains(f), known.View)
		if p := a.foreign(known, byDraining, f); p != "" {
			c.Refusal = plan.Unsafe(p)
			return
		}
		a.drained(c, tasks)
		if byDraining {
			a.Masters.orphanTasks(in, a.Metrics).cost(c, a.MayKill)
		}
		metrics, _ := a.Metrics.Where(f)
		out = a.Window.Leave(in, id, known.Machine, metrics, wayOut(byDraining, Replacing, Vacating), true)
		stopped = a.Window.yield(in, id) // a new agent is offered as soon as it registers
	case a.Window != nil:
		out = append(a.Window.ready(in, id), a.Window.anew(id, f))
	}
	switch {
	case a.Incompatible == "replace":
		c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: tasks}, true
	case c.Risk.Level < plan.Drains && tasks > 0:
		a.ends(c, tasks)
	}
	unit := s.Service.Name
	out = append(out,
		steps.Command{Label: "end " + unit + " with its tasks", Script: endAgent},
		steps.ServiceDo{Name: unit, Verb: steps.Stop},
		steps.Remove{Path: a.Latest().Path},
	)
	if !daemon.Starts(c.Ops) {
		c.Ops = append(c.Ops, steps.ServiceDo{Name: unit, Verb: steps.Start, Settle: s.Service.Settle})
	}
	c.Ops = slices.Concat(out, stopped, c.Ops)
}

// additiveHint suggests the policy additive where it would allow the change.
func additiveHint(policy string, old, now Info) string {
	if kind, _ := Classify("additive", old, now); policy != "additive" && kind == Safe {
		return ", allow additions with flags = { reconfiguration_policy = \"additive\" } (Mesos 1.5 and later),"
	}
	return ","
}
