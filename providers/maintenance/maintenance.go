// Package maintenance takes whole hosts through a rollout: to patch them, reboot them, run a command on them, or drain
// them. It also restarts single daemons (restart.go). It has no block. It turns a configuration into another
// plan.Desired, in which the declared resources are only read, and each host has a few steps under the rules and the
// gates of all its groups. Start reading at Request.Desired.
package maintenance

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// The operations, as commands and the history name them.
const (
	Patch   = "patch"
	Reboot  = "reboot"
	Exec    = "exec"
	Drain   = "drain"
	Undrain = plan.Undrain
	Restart = plan.RestartDaemon
)

// When says which hosts reboot.
type When string

const (
	Never  When = "never"
	Needed When = "needed"
	Always When = "always"
)

// Request is what to do on which hosts.
type Request struct {
	Operation string
	Hosts     []string
	Command   []string // of Exec
	Reboot    When     // of Patch and Reboot
	Daemon    string   // the service of Restart
	// BootTimeout bounds a reboot, until the host has started its services.
	BootTimeout time.Duration
	Now         time.Time
	// Reinstalled: the host of an Undrain has lost its ledger since it was drained.
	Reinstalled bool
	// Strands is plan.Member.Strands.
	Strands bool

	// more: other hosts follow, so the markers stay.
	more bool
}

// Begun returns the part of a request that an earlier run began and didn't finish; ok is false if
// that is nothing, or all of it. It needs a plan of its own: until those hosts are back, the daemons
// of the others may be electing or restarting, and no further step could be proved.
func (r Request) Begun(d *plan.Desired, lanes map[string]plan.Facts) (part Request, ok bool) {
	h := host{job: r.job(d)}
	part = r
	part.more, part.Hosts = true, providers.Filter(r.Hosts, func(name string) bool {
		stage := h.progress(lanes[name]).Stage
		return stage != "" && stage != done
	})
	return part, len(part.Hosts) > 0 && len(part.Hosts) < len(r.Hosts)
}

func (r Request) digest() string {
	return plan.Hash(fmt.Appendf(nil, "%s %s %q%s", r.Operation, r.Reboot, r.Command, r.Daemon))[:16]
}

// CommandStep is the block of the step that runs Request.Command.
const CommandStep = "maintenance.command"

// allHosts is the group that puts the hosts of all other groups into one order.
const allHosts = "hosts"

// finished is the barrier of the last steps on all hosts.
const finished = "maintenance finished"

// job is a request for one configuration.
type job struct {
	Request
	declared *plan.Desired
	marker   steps.File
	work     string // digest of what is asked; a marker of other work doesn't count
	hosts    map[string]*host
	members  map[string][]string // hosts by group, as declared
	specs    map[string][]plan.Spec
}

func (r Request) job(d *plan.Desired) *job {
	return &job{Request: r, declared: d, hosts: map[string]*host{}, members: map[string][]string{},
		specs:  map[string][]plan.Spec{},
		marker: steps.File{Path: path.Join(steps.PathsFor(d.Name, "").Dir, "maintenance"), Content: 64 << 10},
		work:   r.digest()}
}

// Desired returns what the planner needs to carry out a request on the hosts of d.
func (r Request) Desired(d *plan.Desired) *plan.Desired {
	out := &plan.Desired{Name: d.Name, Unnamed: d.Unnamed, Digest: d.Digest, Members: d.Members, APIs: d.APIs,
		Checks: d.Checks, HostSource: d.HostSource, Base: d, Groups: d.Groups}
	if r.Operation == Restart {
		out.Resources = r.restarting(d)
	} else {
		j := r.job(d)
		out.Resources = j.resources()
		out.Groups = j.groups()
	}
	if d.Examiner != nil && r.Operation != Drain && r.Operation != Undrain {
		out.Examiner = func(_ *plan.Desired, foreign map[string][]plan.Claim) plan.Examiner {
			return d.Examiner(d, foreign)
		}
	}
	return out
}

// resources returns the steps of all hosts, and what their groups read.
func (j *job) resources() (list []*plan.Resource) {
	for _, name := range j.Hosts {
		j.hosts[name] = &host{job: j, name: name}
	}
	for _, res := range j.declared.Resources {
		if !j.take(res) && res.Group != "" {
			list = append(list, onlyRead(res))
		}
	}
	for _, name := range j.Hosts {
		list = append(list, j.hosts[name].resources()...)
	}
	return list
}

// take notes what a declared resource means for its host. It reports whether the resource is a gate
// that will follow the host's steps.
func (j *job) take(r *plan.Resource) bool {
	if len(r.Via) > 0 {
		return false
	}
	h := j.hosts[r.Lane]
	for _, group := range r.Groups() {
		member := plan.MemberKey(group, r.Lane)
		if j.specs[member] == nil {
			if j.members[group] = append(j.members[group], r.Lane); h != nil {
				h.groups = append(h.groups, group)
			}
		}
		j.specs[member] = append(j.specs[member], r.Spec)
	}
	if h == nil {
		return false
	}
	if p, ok := r.Spec.(linux.Package); ok && p.Pinned() {
		h.upgrade.Keep = append(append(h.upgrade.Keep, p.Name), p.Alternatives...)
	}
	if pair := minimum.LimitOf(r.Spec); pair != nil {
		h.limits = append(h.limits, pair)
	}
	if c := r.Spec.Claim(); !c.Shared {
		h.upgrade.Files = append(h.upgrade.Files, c.Paths()...)
	}
	if e, ok := r.Spec.(daemon.Evacuator); ok {
		h.evacuators, h.reads = append(h.evacuators, e), append(h.reads, r.Spec.Queries()...)
	}
	if s, runs := daemon.ServiceOf(r); runs {
		h.services = append(h.services, service{s, r.Group != ""})
	}
	if !r.Gate || r.Group == "" || j.Operation == Drain {
		return false
	}
	h.gates = append(h.gates, r)
	return true
}

// resources are the steps of a host, each after the one before.
func (h *host) resources() (list []*plan.Resource) {
	add := func(name string, diff func(plan.Input) plan.Change) *plan.Resource {
		r := h.step(name, diff)
		if len(list) > 0 {
			r.Needs = []string{list[len(list)-1].Key()}
		}
		list = append(list, r)
		return r
	}
	if h.Operation != Undrain {
		add("drain", h.drain)
	}
	last := "services"
	switch h.Operation {
	case Drain:
		return list
	case Patch:
		add("packages", h.patch)
		last = "restart"
	case Exec:
		add(strings.TrimPrefix(CommandStep, "maintenance."), h.run)
	case Reboot:
		last = "reboot"
	}
	started := add(last, h.start).Key()
	stays := slices.DeleteFunc(slices.Clone(h.gates), func(g *plan.Resource) bool { return g.Return })
	returns := slices.DeleteFunc(slices.Clone(h.gates), func(g *plan.Resource) bool { return !g.Return })
	for _, g := range append(stays, returns...) {
		list = append(list, &plan.Resource{Addr: g.Addr, Lane: g.Lane, Source: g.Source, Within: g.Within,
			Spec: triggered{g.Spec, h}, Gate: true, Return: g.Return, Group: g.Group, OtherGroups: []string{allHosts},
			Needs: []string{list[len(list)-1].Key()}, Triggers: []string{started},
			Words: plan.Words{Command: h.Operation, Verb: g.Words.Verb}})
	}
	if h.Operation != Undrain {
		list = append(list, h.ending(allHosts, []string{list[len(list)-1].Key()})...)
	}
	return list
}

func (h *host) step(name string, diff func(plan.Input) plan.Change) *plan.Resource {
	return &plan.Resource{Addr: plan.Addr(fmt.Sprintf("maintenance.%s[%q]", name, h.name)), Lane: h.name,
		Within: h.Operation, Spec: step{h, diff}, Group: allHosts, OtherGroups: h.groups,
		Words: plan.Words{Command: h.Operation, Verb: h.verb(name), Explain: h.explain}}
}

// ending returns the steps that note that the host is done, and forget that when all are.
func (h *host) ending(group string, needs []string) []*plan.Resource {
	done, tidy := h.step("done", h.finish), h.step("end", h.forget)
	done.Gate, done.Return, done.Group, done.OtherGroups = true, true, group, nil
	done.Needs, done.In = needs, []string{finished}
	tidy.Gate, tidy.Group, tidy.OtherGroups = true, "", nil
	tidy.Needs = []string{finished}
	return []*plan.Resource{done, tidy}
}

// verbs has what the order of a plan says of each step. The first row that fits counts; an empty column fits all.
var verbs = []struct {
	step, operation string
	reboot          When
	verb            string
}{
	{"drain", Drain, "", "take out of service"},
	{"packages", "", "", "upgrade"},
	{"command", "", "", "run the command"},
	{"reboot", "", "", "reboot"},
	{"restart", "", Always, "reboot"},
	{"restart", "", Needed, "restart its services or reboot"},
	{"restart", "", "", "restart its services"},
	{"services", Undrain, "", "return to service"},
	{"services", "", "", "check"},
}

// verb returns "" for a step that the order leaves out.
func (h *host) verb(step string) string {
	for _, row := range verbs {
		if row.step == step && cmp.Or(row.operation, h.Operation) == h.Operation &&
			cmp.Or(row.reboot, h.Reboot) == h.Reboot {
			return row.verb
		}
	}
	return ""
}

// explain leaves out the deltas that only repeat the name of the command. Packages and command lines stay.
func (h *host) explain(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	if d.Field == "rebooted" && h.Operation != Reboot {
		return plan.Edited("reboot", "", "after the upgrade"), true
	}
	return nil, slices.Contains([]string{"in_service", "drained", "rebooted"}, d.Field)
}

// reading is a spec that only has queries: groups and gates judge by their answers.
type reading []plan.Query

func onlyRead(r *plan.Resource) *plan.Resource {
	return &plan.Resource{Addr: r.Addr, Lane: r.Lane, Via: r.Via, Source: r.Source, Group: r.Group,
		OtherGroups: r.OtherGroups, Spec: reading(r.Spec.Queries())}
}

func (r reading) Queries() []plan.Query     { return r }
func (reading) Claim() plan.Claim           { return plan.Claim{} }
func (reading) Diff(plan.Input) plan.Change { return plan.NoChange() }

// triggered is a gate that does nothing on a host without work.
type triggered struct {
	plan.Spec
	host *host
}

func (g triggered) Diff(in plan.Input) plan.Change {
	if len(in.Changed) == 0 || g.host.awaitsApply(in.Facts) {
		return plan.NoChange()
	}
	return g.Spec.Diff(in)
}

// step is the spec of one step on a host.
type step struct {
	*host
	diff func(plan.Input) plan.Change
}

func (step) Claim() plan.Claim { return plan.Claim{} }

// Digest implements plan.Digester.
func (s step) Digest() string { return s.work }

// Diff implements plan.Spec. A step is an action, not a state, so there is nothing to verify.
func (s step) Diff(in plan.Input) plan.Change {
	if in.Lanes == nil {
		return plan.NoChange()
	}
	return s.diff(in)
}
