package agent

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// State is what an agent is to its cluster: it has tasks, which a change may move or end.
type State struct {
	WorkDir string
	Policy  string // reconfiguration_policy
	// Incompatible is what happens to an agent whose change its metadata does
	// not allow: "drain", "replace" or "refuse".
	Incompatible string
	MayKill      bool // the rollout block agrees to lose tasks
	Metrics      steps.HTTP
	Frameworks   steps.HTTP // asked if it may restart with tasks on it; no URL otherwise
	Window       *Window
	Masters      *MastersView      `json:"-"` // what the masters know of it
	Leave        map[string]string // for its removal
	// On a way back: failed says that its change has failed. replaced says that the change made it
	// a new agent, from flags that weren't recorded.
	failed, replaced bool
	// undone is the work_dir of the change that a way back undoes.
	undone string
}

func (a State) Latest() steps.File {
	return steps.File{Path: path.Join(a.WorkDir, "meta/slaves/latest")}
}

func (a State) Queries() []plan.Query {
	qs := []plan.Query{a.Latest(), a.metadata(), a.Metrics, tasksOf(a.Metrics), FrameworksOf(a.Metrics),
		AskAbilities(a.WorkDir)}
	if a.undone != "" {
		qs = append(qs, State{WorkDir: a.undone}.Latest())
	}
	if a.Window != nil {
		qs = append(qs, a.Window.Marker)
	}
	return qs
}

// Claim adds what leaving needs.
func (a State) Claim(cl plan.Claim) plan.Claim {
	if a.Leave != nil {
		cl.Data = maps.Collect(maps.All(cl.Data))
		maps.Copy(cl.Data, a.Leave)
	}
	return cl
}

// Refusal implements daemon.Role: executors must have tokens before agents require them (Mesos
// docs/authentication.md).
func (a State) Refusal(d process.Daemon, now process.Running, f plan.Facts) string {
	_, first := now.Flags["jwt_secret_key"]
	_, before := now.Flags["executor_secret_key"]
	name := d.SwitchesOn(now, "authenticate_http_executors")
	if !now.Read || first || before || name == "" || operator.HealthOf(f, a.Metrics).Tasks() == 0 {
		return ""
	}
	return fmt.Sprintf("%s runs without credentials, and %s would be switched on. Agents would reject executors that were started without a token. Apply with jwt_key but without %[2]s first, restart the tasks, then switch it on.", d.Service.Name, name)
}

func (a State) Weigh(d process.Daemon, c *plan.Change, now process.Running, in plan.Input) {
	h := operator.HealthOf(in.Facts, a.Metrics)
	switch {
	case now.Read && a.replaced && c.Risk.Level >= plan.Restart:
		id := idOf(a.Latest(), in.Facts)
		why := []string{"the rollout that is undone made it a new agent"}
		a.anew(d, c, id, h.Tasks(), why, ",", a.known(d, id, now.Flags, in), in)
	case now.Read && a.failed && !h.FoundLeader():
		a.Recovery(d, c, d.Want, in) // its tasks were started with the flags that it returns to
	case now.Read:
		a.Recovery(d, c, now.Flags, in)
	case now.PID == 0:
		a.resume(d, c, in)
	}
	a.findData(c, d.Want, now, in)
	// An agent that kept its tasks returns to service once it is restored: those with a volume can only start there.
	if a.failed && a.Window != nil && c.IsChange() && d.Jump.Drains(in.Facts) && a.Window.onlyAnnounced(in.Facts) {
		c.Ops = append(c.Ops, a.Window.unschedule())
	}
}

func (a State) Return(past plan.Snapshot, was, _ map[string]string) (process.Role, string) {
	if len(was) > 0 {
		a.Policy, a.failed = cmp.Or(was["reconfiguration_policy"], "equal"), past.Alone
		a.undone, a.WorkDir = a.WorkDir, cmp.Or(was["work_dir"], a.WorkDir)
		return a, ""
	}
	// It is unknown whether containers survive the previous flags, so the agent is drained.
	a.replaced = slices.ContainsFunc(past.Objects, func(t plan.ReplacedObject) bool { return t.ID == a.Latest().Path })
	if a.Window != nil {
		w := *a.Window
		w.Drain, a.Window = "always", &w
	}
	return a, ""
}
