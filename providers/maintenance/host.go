package maintenance

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/steps"
)

// host is one of the hosts of a job, with what is declared on it.
type host struct {
	*job
	name       string
	groups     []string
	services   []service
	evacuators []daemon.Evacuator
	reads      []plan.Query // of the evacuators
	gates      []*plan.Resource
	upgrade    steps.Upgrade
	limits     []*minimum.Pair // of its daemons
}

// service is declared to run.
type service struct {
	daemon.Service
	member bool // of a group, which counts on it afterwards
}

func (s service) isAbsentMember(f plan.Facts) bool {
	have, _ := steps.Service{Name: s.Name}.In(f)
	return s.member && !have.Loaded
}

// progress is the content of a host's marker. The next run with the same request continues from it.
type progress struct {
	Work  string    `json:"work"`
	Stage string    `json:"stage"`
	At    time.Time `json:"at"`
	// Boot is the boot that a reboot must end.
	Boot string `json:"boot"`
	// Healthy are the services that worked before the host's turn. No other service can fail it,
	// except a member of a group.
	Healthy []string `json:"healthy,omitempty"`
}

// The stages of a host. It has none before its turn.
const (
	drained = "drained"
	worked  = "worked" // its packages are upgraded, or the command has succeeded
	done    = "done"
)

// memory is how long a marker counts. After that, the same request is new work.
const memory = 24 * time.Hour

func (h *host) Queries() []plan.Query {
	qs := append([]plan.Query{h.marker, steps.Boot}, h.reads...)
	if h.Reboot == Needed {
		qs = append(qs, steps.RebootReasons)
	}
	if h.Reboot != Never {
		qs = append(qs, steps.Inhibitors)
	}
	if h.Operation == Patch {
		qs = append(qs, h.upgrade.Query())
	}
	for _, s := range h.services {
		qs = append(append(qs, steps.Service{Name: s.Name}), s.Check.Queries()...)
	}
	return qs
}

// progress returns the marker, or what a new one would record.
func (h *host) progress(f plan.Facts) progress {
	var p progress
	file, _ := h.marker.In(f)
	if json.Unmarshal(file.Content, &p) != nil || h.outdated(p, f) {
		p = progress{Work: h.work, At: h.Now.UTC().Truncate(time.Second)}
		for _, s := range h.services {
			if ok, _ := s.Healthy(f); ok {
				p.Healthy = append(p.Healthy, s.Name)
			}
		}
	}
	if p.Stage != worked {
		p.Boot, _ = steps.BootOf(f)
	}
	return p
}

// outdated reports whether a marker no longer counts. A host that was patched may have new upgrades.
func (h *host) outdated(p progress, f plan.Facts) bool {
	pending, _ := h.upgrade.Pending(f) // drain reports the error
	return p.Work != h.work || h.Now.Sub(p.At) > memory || p.Stage == done && len(pending) > 0
}

func (h *host) mark(p progress, stage string) steps.Command {
	p.Stage = stage
	text, _ := json.Marshal(p) // strings and a time
	return steps.Mark("note the progress", h.marker.Path, string(text))
}

// reboots reports whether the host reboots or has rebooted, with the reasons if it has any.
func (h *host) reboots(f plan.Facts) (yes bool, reasons []string) {
	if answer, _ := steps.RebootReasons.In(f); h.Reboot == Needed && len(answer.Stdout) > 0 {
		reasons = strings.Split(strings.TrimSpace(string(answer.Stdout)), "\n")
	}
	return h.Reboot == Always || reasons != nil || h.rebooted(f), reasons
}

func (h *host) rebooted(f plan.Facts) bool {
	now, _ := steps.BootOf(f)
	return h.progress(f).Boot != now
}

// active reports whether the host has work. One whose turn has begun must finish it.
func (h *host) active(f plan.Facts) bool {
	if _, read := h.marker.In(f); !read {
		return false
	}
	if stage := h.progress(f).Stage; stage != "" {
		return stage != done
	}
	switch reboots, _ := h.reboots(f); h.Operation {
	case Patch:
		pending, _ := h.upgrade.Pending(f)
		return reboots || len(pending) > 0
	case Reboot:
		return reboots
	}
	return true
}

// evacuation combines what all members on the host need before it goes down.
func (h *host) evacuation(in plan.Input) (all daemon.Evacuation) {
	all.Downtime = map[string]string{}
	for _, x := range h.evacuators {
		e := x.Evacuate(in)
		maps.Copy(all.Downtime, e.Downtime)
		all.Ops, all.Moved = append(all.Ops, e.Ops...), append(all.Moved, e.Moved...)
		all.Started = append(all.Started, e.Started...)
		all.Restarted = append(all.Restarted, e.Restarted...)
		all.Rebooted = append(all.Rebooted, e.Rebooted...)
		all.Returned = append(all.Returned, e.Returned...)
		all.Why, all.Notes = append(all.Why, e.Why...), append(all.Notes, e.Notes...)
		all.Effects = append(all.Effects, e.Effects...)
		all.Guards = append(all.Guards, e.Guards...)
		all.Refusal = cmp.Or(all.Refusal, e.Refusal)
		all.Transition = cmp.Or(all.Transition, e.Transition)
		if e.Risk.Level > all.Risk.Level || e.Risk.Level == plan.Kills && !e.Agreed {
			all.Risk, all.Agreed, all.Agree = e.Risk, e.Agreed, e.Agree
		}
	}
	return all
}

// drain moves the host's tasks away.
func (h *host) drain(in plan.Input) plan.Change {
	p := h.progress(in.Facts)
	if p.Stage == done {
		return skipped(p)
	}
	pending, err := h.upgrade.Pending(in.Facts)
	if err != nil {
		return plan.Change{Action: plan.None, Refusal: plan.Impossiblef("Its upgrades are unknown: %v.", err)}
	}
	for _, pair := range h.limits {
		if why := pair.RefuseUpgrades(pending); why != "" {
			return plan.Change{Action: plan.None, Refusal: plan.Impossible(why)}
		}
	}
	if !h.active(in.Facts) || h.rebooted(in.Facts) {
		return plan.NoChange()
	}
	e := h.evacuation(in)
	c := e.Change
	c.Action, c.Deltas = plan.Update, []plan.Delta{{Field: "in_service", Before: "true", After: "false"}}
	if len(c.Ops) > 0 && c.Risk.Level < plan.Restart {
		c.Risk.Level = plan.Restart
	}
	if h.Operation == Drain {
		c.Ops = append(c.Ops, e.Moved...)
		return c
	}
	if reboots, _ := h.reboots(in.Facts); reboots {
		c.Guards = slices.Concat(c.Guards, e.Restarted, e.Rebooted)
	} else if h.Operation == Patch {
		c.Guards = append(c.Guards, e.Restarted...)
	}
	c.Refusal = cmp.Or(c.Refusal, h.missing(in.Facts))
	stage := cmp.Or(p.Stage, drained)
	if h.Operation == Reboot {
		stage = worked
	}
	// A drain may take long. Ending the batch here makes the next step read the quorums again.
	note := h.mark(p, stage)
	note.Long = true
	c.Ops = append(c.Ops, note)
	return c
}

func skipped(p progress) plan.Change {
	return plan.Change{Action: plan.None, Notes: []string{fmt.Sprintf("it is skipped: the unfinished run of %s "+
		"has done this here", p.At.Format(time.RFC3339))}}
}

// missing refuses a host whose gates could never pass.
func (h *host) missing(f plan.Facts) *plan.Refusal {
	for _, s := range h.services {
		if s.isAbsentMember(f) {
			return plan.Impossiblef("The service %s is declared, but isn't installed. Apply the configuration first, "+
				"or skip the host: -limit='!%s'.", s.Name, h.name)
		}
		if role, ok := s.Role.(minimum.Dependent); ok {
			// A command may be the repair of a daemon that can't start.
			if r := role.RefuseStart(f); r != nil && (h.Operation != Exec || r.Unsafe) {
				return r
			}
		}
	}
	if id, _ := steps.BootOf(f); id == "" && h.Reboot != Never {
		return plan.Impossible("The host has no boot id in /proc, so clusterform can't tell when it has rebooted.")
	}
	return nil
}

func (h *host) patch(in plan.Input) plan.Change {
	pending, _ := h.upgrade.Pending(in.Facts) // drain reports the error
	c := h.workOnce(in, h.upgrade)
	if c.IsChange() && len(pending) == 0 && h.progress(in.Facts).Stage == "" {
		c.Why = append(c.Why, "no upgrades are pending")
	} else if c.IsChange() {
		c.Deltas = pending
		c.Effects = h.upgrade.Obsolete(in.Facts)
	} else if len(pending) > 0 {
		c.Notes = append(c.Notes, "an unfinished run upgraded it, and there are new upgrades since; patch it again")
	}
	if names := h.upgrade.KeptBack(in.Facts); names != nil {
		c.Notes = append(c.Notes, "apt keeps back the upgrades of "+strings.Join(names, ", ")+
			": they are on hold, phased, or conflict with installed packages")
	}
	return c
}

func (h *host) run(in plan.Input) plan.Change {
	line := shellescape.QuoteCommand(h.Command)
	c := h.workOnce(in, steps.Command{Label: "run " + h.Command[0], Script: "exec " + line + " </dev/null", Long: true})
	if c.IsChange() {
		c.Deltas = []plan.Delta{{Field: "command", After: line}}
	}
	return c
}

// workOnce carries out an operation, unless an earlier run has seen it succeed.
func (h *host) workOnce(in plan.Input, op plan.Operation) plan.Change {
	p := h.progress(in.Facts)
	if !h.active(in.Facts) || p.Stage == worked {
		return plan.NoChange()
	}
	return h.guarded(in, plan.Change{Ops: []plan.Operation{op, h.mark(p, worked)}})
}

// start reboots the host or restarts its services, and waits for those that must work. After a
// patch, the diff is repeated when the step begins, and only then knows if a reboot is needed.
func (h *host) start(in plan.Input) plan.Change {
	if !h.active(in.Facts) {
		return plan.NoChange()
	}
	var c plan.Change
	p, verb := h.progress(in.Facts), steps.Start
	switch reboots, reasons := h.reboots(in.Facts); {
	case reboots && h.Reboot != Never:
		c.Why, c.Ops = reasons, []plan.Operation{steps.Reboot{From: p.Boot, Timeout: h.BootTimeout}}
		c.Deltas = []plan.Delta{{Field: "rebooted", Before: "false", After: "true"}}
		if h.rebooted(in.Facts) {
			c.Why, c.Deltas = []string{"an earlier run rebooted it, and didn't see it healthy"}, nil
		} else if blockers := steps.ShutdownBlockers(in.Facts); blockers != "" {
			c.Notes = []string{"the reboot waits while shutdown is blocked by " + blockers}
			c.Ops = slices.Insert(c.Ops, 0, plan.Operation(steps.Uninhibited(h.BootTimeout)))
		}
	case h.Operation == Patch:
		verb, c.Why = steps.RestartIt, []string{"the declared services must restart to use new libraries"}
		if h.Reboot == Needed {
			c.Notes = []string{"the host reboots instead if the upgrade makes that necessary"}
		}
	default:
		c.Why = []string{"its services must run, and pass their checks"}
	}
	if h.Reboot != Never && !h.rebooted(in.Facts) {
		c.Guards = []plan.Guard{volatile{h.services}}
	}
	var checks []plan.Operation
	for _, s := range h.services {
		if why := s.MustNotStart(in.Facts); why != "" {
			c.Refusal = plan.Unsafe(why)
		}
		if s.member || slices.Contains(p.Healthy, s.Name) {
			start := steps.ServiceDo{Name: s.Name, Verb: verb, Settle: cmp.Or(s.Settle, time.Second)}
			if s.Exits { // after a quick reboot, its old session with ZooKeeper may still exist
				start.Settle = 0
			}
			c.Ops = append(c.Ops, start)
			checks = append(checks, s.Wait())
		}
	}
	e := h.evacuation(in)
	c.Ops = slices.Concat(c.Ops, e.Started, checks)
	c.Guards = append(c.Guards, e.Returned...)
	c.Transition = e.Transition
	if h.Operation == Undrain {
		return h.undrain(in, c)
	}
	return h.guarded(in, c)
}

// undrain completes the start of a host that returns to service.
func (h *host) undrain(in plan.Input, c plan.Change) plan.Change {
	c.Deltas = []plan.Delta{{Field: "in_service", Before: "false", After: "true"}}
	if h.awaitsApply(in.Facts) {
		c = plan.Change{Deltas: []plan.Delta{{Field: "drained", Before: "true", After: "false"}},
			Notes: []string{"the host lacks its ledger or a declared service, so this only ends its drain; " +
				"run clusterform apply to return it to service"}}
	}
	c.Action = plan.Update
	for _, x := range h.evacuators {
		first := x.Evacuate(in).Undrain
		c.Ops, c.Notes = slices.Concat(first.Ops, c.Ops), append(c.Notes, first.Notes...)
		c.Refusal, c.Effects = cmp.Or(c.Refusal, first.Refusal), append(c.Effects, first.Effects...)
	}
	return c
}

// awaitsApply reports whether undrain must leave the start of a host to apply, which skips it while it is drained.
func (h *host) awaitsApply(f plan.Facts) bool {
	absent := func(s service) bool { return s.isAbsentMember(f) }
	return h.Operation == Undrain && (h.Reinstalled || slices.ContainsFunc(h.services, absent))
}

// guarded completes a change that takes the host down. The plan has proved the quorums; once the
// host's turn has begun, another member may have failed since.
func (h *host) guarded(in plan.Input, c plan.Change) plan.Change {
	if c.Action = plan.Update; h.rebooted(in.Facts) && h.Reboot != Never {
		return c // it only waits
	}
	if c.Risk.Level = plan.Restart; h.progress(in.Facts).Stage == "" {
		return c
	}
	for _, g := range h.declared.Groups {
		if !isQuorum(g) || g.Size < 3 || !slices.Contains(h.groups, g.Name) {
			continue
		}
		if g.HealthOf(h.name, map[string]plan.Facts{h.name: in.Facts}).State == plan.Down {
			continue
		}
		others := 0
		for _, lane := range h.members[g.Name] {
			if lane != h.name && g.HealthOf(lane, in.Lanes).Counts() {
				others++
			}
		}
		if others <= g.Size/2 {
			c.Refusal = plan.Unsafef("Without %s, only %d of the %d members of %s would serve, which "+
				"is no quorum. Bring the others back first.", h.name, others, g.Size, g.Name)
		}
	}
	return c
}

// finish notes that the host has passed its gates.
func (h *host) finish(in plan.Input) plan.Change {
	if !h.active(in.Facts) {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Wait, Ops: []plan.Operation{h.mark(h.progress(in.Facts), done)}}
}

// forget removes the marker when all hosts are done.
func (h *host) forget(in plan.Input) plan.Change {
	if h.more || !h.active(in.Facts) && h.progress(in.Facts).Stage == "" {
		return plan.NoChange()
	}
	return plan.Change{Action: plan.Wait, Ops: []plan.Operation{steps.Unmark("note the end", h.marker.Path)}}
}
