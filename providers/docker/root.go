package docker

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// The data root has the volumes and containers of an engine, and the state of its swarm.
const defaultRoot = "/var/lib/docker"

// These match a setting in daemon.json, on a command line and in a unit.
var (
	rootSetting  = lazy.Compile(`(?:"(?:data-root|graph)"\s*:\s*"|(?:--data-root|--graph| -g)[= ])([^"\s]+)`)
	remapSetting = lazy.Compile(`(?:"userns-remap"\s*:\s*"|--userns-remap[= ])([^"\s]+)`)
)

// root is where an engine keeps its data. With userns-remap, it uses a directory below dir.
type root struct{ dir, remap string }

// rootOf returns the root of an engine with these settings.
func rootOf(text string) root {
	r := root{dir: defaultRoot}
	if m := rootSetting.FindStringSubmatch(text); m != nil {
		r.dir = path.Clean(m[1])
	}
	if m := remapSetting.FindStringSubmatch(text); m != nil {
		r.remap = m[1]
	}
	return r
}

// contents lists everything in the root that can't be pulled again.
func (r root) contents() steps.Output {
	return steps.Output{Script: "cd " + steps.Quote(r.dir) + ` &&
ls -d volumes/*/ containers/*/ swarm/certificates *.*/volumes/*/ *.*/containers/*/`}
}

var rootIsLeft = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "An engine with volumes, containers or a swarm gets another `data-root` or `userns-remap`, also because " +
		"its block is removed or destroyed while the engine stays.",
	Unless: "The directory needs it once for all its volumes."}

// leftFor returns the effect of an engine that moves to another root.
func (r root) leftFor(next root, q *plan.Inquiry, lane string) []plan.Effect {
	if r == next {
		return nil
	}
	list := r.contents()
	f, read := q.Ask(lane, list)
	have, _ := list.In(f)
	if read && !have.Late && len(have.Stdout) == 0 {
		return nil
	}
	e := rootIsLeft.On(r.dir,
		"with another data-root or userns-remap, the engine starts without its volumes, containers and swarm",
		"Declare the present setting, or stop the engine and move the data first.")
	if len(have.Stdout) == 0 {
		e = e.Assumed(noAnswer)
	}
	effects := []plan.Effect{e}
	for dir := range strings.FieldsSeq(string(have.Stdout)) {
		if strings.Contains(dir, "volumes/") {
			effects = append(effects, rootIsLeft.On("the volume "+path.Base(dir), "", "").Waived())
		}
	}
	return effects
}

// relocation finds the data that an engine no longer sees when it starts with the declared settings.
type relocation struct{ *Engine }

var settingsText = textOf(settingsPath)

// textOf prints a file, also through a link.
func textOf(file string) steps.Output { return steps.Output{Script: "cat " + steps.Quote(file)} }

func (r relocation) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	if q.Rollback { // it returns to the root that was left behind
		return nil
	}
	now, next := r.allSettings(q, lane)
	return rootOf(now).leftFor(rootOf(next), q, lane)
}

// allSettings returns daemon.json with the command line, as they are and as the plan leaves them.
func (e *Engine) allSettings(q *plan.Inquiry, lane string) (now, next string) {
	command := steps.Output{Script: e.commandLine()}
	f, _ := q.Ask(lane, command, settingsText)
	file := output(settingsText, f)
	line := output(command, f)
	now = file + " " + line
	if e.settings != nil {
		file = string(e.settings.Content)
	}
	if e.dropIn != nil {
		line = string(e.dropIn.Content)
	}
	return now, file + " " + line
}

func output(q steps.Output, f plan.Facts) string {
	answer, _ := q.In(f)
	return string(answer.Stdout)
}

// orphans makes the removals of an engine's parts, in each kind of block that declares engines.
func orphans() map[string]func(plan.Orphan) plan.Spec {
	out := map[string]func(plan.Orphan) plan.Spec{}
	for _, prefix := range []string{"docker.", "swarm.manager.docker_", "swarm.worker.docker_", "mesos.agent.docker_"} {
		out[prefix+"data"] = removeRoot
		out[prefix+"daemon"] = removeSettings
		out[prefix+"unit"] = removeSettings
	}
	out["container.start"] = removeContainer
	return out
}

// examined is a removal with finders.
type examined struct {
	plan.Spec
	finders []plan.Guard
}

func (x examined) Diff(in plan.Input) plan.Change {
	c := x.Spec.Diff(in)
	if c.Action == plan.Delete {
		c.Guards = append(c.Guards, x.finders...)
	}
	return c
}

// examine returns the usual removal of a file or a directory, with finders.
func examine(c plan.Orphan, finders ...plan.Guard) plan.Spec {
	return examined{linux.Provider().Orphans[c.Kind](c), finders}
}

func removeSettings(c plan.Orphan) plan.Spec {
	return examine(c, lostSettings{c.Claim}, loadedSettings{c})
}

// lostSettings is relocation for an engine that stays while one of its files goes.
type lostSettings struct{ claim plan.Claim }

func (l lostSettings) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	stays := slices.ContainsFunc(q.DeclaredOn(lane), func(r *plan.Resource) bool {
		_, isEngine := daemon.RoleOf[restart](r.Spec)
		return isEngine && !q.Destroys(r)
	})
	if !stays && (q.Rollback || endsEngine(q, lane)) {
		return nil
	}
	file := textOf(l.claim.ID)
	original := textOf(l.claim.Data["original"])
	f, _ := q.Ask(lane, file, original)
	effects := rootOf(output(file, f)).leftFor(rootOf(output(original, f)), q, lane)
	if !stays && effects != nil {
		effects[0].Remedy = "The engine stays on the host. Keep its block, or copy " + l.claim.ID +
			" now and put it back before the engine restarts."
	}
	return effects
}

// endsEngine reports whether a plan stops or uninstalls Docker. An engine that existed before clusterform outlives
// its block.
func endsEngine(q *plan.Inquiry, lane string) bool {
	for id := range q.Ended {
		if id.Lane == lane && (id.Kind == "service" || id.Kind == "package") && strings.Contains(id.ID, defaultService) {
			return true
		}
	}
	return false
}

func removeRoot(c plan.Orphan) plan.Spec { return examine(c, managerState{c.ID}, foreignVolumes{c.ID}) }

// foreignVolumes finds the named volumes that a destroy deletes although no container block has them. In
// other plans, package linux asks for consent for all volumes.
type foreignVolumes struct{ root string }

var volumeGoesWithEngine = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A `destroy` removes an engine with files in a named volume that no `container` block has."}

func (v foreignVolumes) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	if !q.Destroy {
		return nil
	}
	search := steps.Search{Dir: path.Join(v.root, "volumes"), Depth: 2} // NAME/_data
	// managerState reports a host that can't be read
	f, _ := q.Ask(lane, search)
	for _, dir := range search.Holders(f) {
		m := mounted{Name: path.Base(path.Dir(dir))}
		declared := slices.ContainsFunc(q.DeclaredOn(lane), func(r *plan.Resource) bool {
			role, _ := daemon.RoleOf[replacement](r.Spec)
			return role.mounts(m)
		})
		if path.Base(dir) == "_data" && !declared && !anonymous.MatchString(m.Name) {
			effects = append(effects, volumeGoesWithEngine.On(m.String(), "it has files, and goes with the engine",
				"Copy the data first."))
		}
	}
	return effects
}

// LeavesSwarm is among the Ends of a change that takes an engine out of its swarm.
var LeavesSwarm = plan.End{Kind: "swarm-node", ID: "engine"}

// managerState finds a swarm whose manager is removed with its engine, without leaving first.
type managerState struct{ root string }

var swarmGoesWithEngine = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "An engine is removed that manages a swarm, and doesn't leave it first."}

func (m managerState) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	if q.Ends(plan.Ident{Lane: lane, Kind: LeavesSwarm.Kind, ID: LeavesSwarm.ID}) {
		return nil
	}
	raft := path.Join(m.root, "swarm/raft")
	return ifFiles(q, lane, raft, swarmGoesWithEngine.On(raft,
		"the services, secrets and configs of the swarm that this engine manages",
		"Start the engine, and take it out of its swarm first."))
}

const noAnswer = "no answer"

// hasFiles is also true for a directory that can't be read.
func hasFiles(q *plan.Inquiry, lane, dir string) (has, answered bool) {
	files := steps.Search{Dir: dir}
	f, answered := q.Ask(lane, files)
	return !answered || len(files.Holders(f)) > 0, answered
}

// ifFiles returns an effect unless a directory is known to have no files.
func ifFiles(q *plan.Inquiry, lane, dir string, e plan.Effect) []plan.Effect {
	switch has, answered := hasFiles(q, lane, dir); {
	case !answered:
		return []plan.Effect{e.Assumed(noAnswer)}
	case has:
		return []plan.Effect{e}
	}
	return nil
}
