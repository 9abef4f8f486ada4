package docker

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

// inspected is a container on a host.
type inspected struct {
	Name, Restart       string
	Running, AutoRemove bool
	Paused              bool
	Mounts              []mounted
	Networks            map[string]attachment
	Ports               map[string][]binding
	PublishAll          bool
	NetworkMode         string
}

// isTask reports whether Swarm or Mesos has started it.
func (x inspected) isTask() bool {
	return swarmTask.MatchString(x.Name) || strings.HasPrefix(x.Name, "mesos-")
}

type mounted struct {
	Type, Name, Source, Destination string
	RW                              bool
}

// anonymous matches the names that Docker gives to volumes.
var anonymous = lazy.Compile(`^[0-9a-f]{64}$`)

// HasUnnamedData reports whether Docker has chosen the name of a volume in a data root, and the volume has files.
func HasUnnamedData(q *plan.Inquiry, lane, dataRoot, volume string) bool {
	if !anonymous.MatchString(volume) {
		return false
	}
	has, _ := hasFiles(q, lane, path.Join(dataRoot, "volumes", volume, "_data"))
	return has
}

// inspect prints an inspected in each line. It leaves out the variables, which may be secret.
func (e *Engine) inspect() steps.Output {
	const format = `{"Name":{{json .Name}},"Restart":{{json .HostConfig.RestartPolicy.Name}},` +
		`"Networks":{{json .NetworkSettings.Networks}},"Ports":{{json .HostConfig.PortBindings}},` +
		`"PublishAll":{{.HostConfig.PublishAllPorts}},"NetworkMode":{{json .HostConfig.NetworkMode}},` +
		`"Running":{{.State.Running}},"Paused":{{.State.Paused}},` +
		`"AutoRemove":{{.HostConfig.AutoRemove}},"Mounts":{{json .Mounts}}}`
	return steps.Output{Script: e.query(fmt.Sprintf("ps -aq | xargs -r %s inspect -f '%s'", e.client(), format))}
}

// containerEffects returns the effects on each container of a host. An engine that doesn't run has none.
func (e *Engine) containerEffects(q *plan.Inquiry, lane string, of func(inspected) []plan.Effect) []plan.Effect {
	f, read := q.Ask(lane, e.inspect())
	answer, _ := e.inspect().In(f)
	if !read || answer.Late {
		e := unnamedVolumeIsDeleted.On("the unnamed volumes of containers",
			"the engine doesn't say whether there are any", "")
		return []plan.Effect{e.Assumed(noAnswer)}
	}
	var effects []plan.Effect
	for _, line := range slices.Sorted(strings.Lines(string(answer.Stdout))) {
		var x inspected
		if json.Unmarshal([]byte(line), &x) == nil {
			x.Name = strings.TrimPrefix(x.Name, "/")
			effects = append(effects, of(x)...)
		}
	}
	return effects
}

var unnamedVolumeIsDeleted = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A run stops a container of a `container` block or of `docker run --rm` that has files in a volume " +
		"without a name; `live-restore` spares only the latter, from Docker 25."}

// deletedVolumes returns the data that Docker deletes when a container of docker run --rm stops.
func (x inspected) deletedVolumes(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	for _, m := range x.Mounts {
		if x.AutoRemove && anonymous.MatchString(m.Name) {
			e := unnamedVolumeIsDeleted.On(fmt.Sprintf("the data in %s of the container %s", m.Destination, x.Name),
				"its volume has no name, so it ends with the container",
				"Copy the data to a named volume, and mount that.")
			effects = append(effects, ifFiles(q, lane, m.Source, e)...)
		}
	}
	return effects
}

// Effects implements plan.Guard for a restart that ends containers. The engine's clients account
// for the tasks of Mesos and Swarm.
func (r restart) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	return r.ending(q, lane, func(inspected) bool { return true })
}

// Interruption returns the finder of what a stop of the engine on a host does to single containers.
func (e *Engine) Interruption(host string) plan.Guard { return restart{e, host} }

// liveRestart finds the containers that end despite live-restore: those of container blocks, and before
// Docker 25 all of docker run --rm (moby/moby, pull request 46857).
type liveRestart struct{ restart }

func (r liveRestart) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	server := r.info("ServerVersion")
	f, _ := q.Ask(lane, server)
	have, err := version.NewVersion(output(server, f))
	old := err != nil || have.Segments()[0] < 25
	return r.ending(q, lane, func(x inspected) bool {
		return x.AutoRemove && (old || r.clients[r.host][x.Name] != nil)
	})
}

var containerIsRevived = plan.Rule{Kind: plan.Opens,
	When: "An engine restarts, and starts a stopped container with the restart policy `always`."}

// ending returns the effects of a restart that ends some of the running containers.
func (r restart) ending(q *plan.Inquiry, lane string, ends func(inspected) bool) []plan.Effect {
	var ended, revived []inspected
	ofContainers := r.containerEffects(q, lane, func(x inspected) []plan.Effect {
		if !x.Running && x.Restart == "always" {
			revived = append(revived, x)
			return []plan.Effect{containerIsRevived.On("the ports of the stopped container "+x.Name,
				"Docker starts it, because its restart policy is always", "")}
		}
		if !x.Running || !ends(x) || x.isTask() {
			return nil
		}
		ended = append(ended, x)
		effects := x.deletedVolumes(q, lane)
		if r.clients[r.host][x.Name] == nil {
			effects = append(effects, x.interruption())
		}
		return effects
	})
	f, _ := q.Ask(lane, firewallRules)
	rules := strings.Split(output(firewallRules, f), "\n")
	return slices.Concat(ofContainers, contestedPorts(ended, revived), lapsingRules(rules, ended),
		r.dependentUnits(q, lane), r.unreadEffects(q, lane))
}

var (
	containerRestarts = plan.Rule{Kind: plan.Restarts,
		When: "An engine restarts, and starts somebody else's container again."}
	containerStaysDown = plan.Rule{Kind: plan.Stops,
		When: "An engine restarts, and somebody else's container has no restart policy that starts it again, or has " +
			"the network of another container."}
)

// interruption says what becomes of a container that stops with its engine.
func (x inspected) interruption() plan.Effect {
	rule, detail := containerRestarts, "it loses the contents of its memory and of tmpfs mounts"
	switch {
	case x.AutoRemove:
		rule, detail = containerStaysDown, "Docker deletes it with its files, because it was started with --rm"
	case x.Restart != "always" && x.Restart != "unless-stopped":
		rule, detail = containerStaysDown, "Docker doesn't start it again"
	case strings.HasPrefix(x.NetworkMode, "container:"):
		rule = containerStaysDown
		detail = "it has the network of another container, and stays down unless that one starts first"
	case slices.ContainsFunc(slices.Collect(maps.Values(x.Networks)), attachment.fixed):
		detail = "it stays down if another container gets its fixed address first"
	case x.Paused:
		detail = "it is paused now, and runs afterwards"
	case x.publishes(binding.picked):
		detail = "Docker picks its host ports again, and others may get the present ones"
	}
	return rule.On("the container "+x.Name, detail, "")
}

// Evacuate implements daemon.Evacuator. Single containers can't move.
func (r restart) Evacuate(plan.Input) daemon.Evacuation {
	return daemon.Evacuation{Restarted: []plan.Guard{r},
		Rebooted: []plan.Guard{temporaryMounts{r.Engine}}}
}

// emptiedAtBoot matches the paths of a host that systemd's tmpfiles.d or a tmpfs usually empties.
var emptiedAtBoot = lazy.Compile(`^(/tmp|/dev/shm)(/|$)`)

// temporaryMounts finds the files of containers and of Swarm's tasks that a reboot may delete. Such paths are meant for
// temporary files, so this needs no consent.
type temporaryMounts struct{ engine *Engine }

var rebootEmptiesMount = plan.Rule{Kind: plan.Deletes,
	When: "A host reboots while a container mounts a path in `/tmp` or `/dev/shm`."}

// Effects implements plan.Guard.
func (t temporaryMounts) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	f, _ := q.Ask(lane, t.engine.inspect())
	if answer, read := t.engine.inspect().In(f); !read || answer.Late { // restart names that
		return nil
	}
	return t.engine.containerEffects(q, lane, func(x inspected) (effects []plan.Effect) {
		for _, m := range x.Mounts {
			if x.Running && !strings.HasPrefix(x.Name, "mesos-") && emptiedAtBoot.MatchString(m.Source) {
				effects = append(effects, rebootEmptiesMount.On("the files in "+m.Source+" of the container "+x.Name,
					"most hosts empty that place in a reboot, and a task of Swarm can't start without it", ""))
			}
		}
		return effects
	})
}

// replacement is the role of a container's service: each start deletes the container with its name.
type replacement struct {
	engine *Engine
	name   string
	// arguments are those of docker run that may mount something.
	arguments []string
}

func (replacement) Queries() []plan.Query { return nil }

func (r replacement) Weigh(c *plan.Change, _ plan.Input) {
	if daemon.Starts(c.Ops) {
		c.Guards = append(c.Guards, r)
	}
}

var (
	containerNameIsTaken = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowTakeover,
		When: "A `container` block has the name of somebody else's container."}
	mountIsDropped = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "A `container` block no longer mounts a writable volume or directory with files."}
)

func (r replacement) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	unit, _ := steps.Service{Name: r.name}.In(q.Known[lane])
	return r.engine.containerEffects(q, lane, func(x inspected) []plan.Effect {
		if x.Name != r.name {
			return r.sharedWith(x)
		}
		effects := x.deletedVolumes(q, lane)
		if !unit.Loaded || !x.AutoRemove {
			effects = append(effects, containerNameIsTaken.On("the container "+x.Name, "clusterform didn't make it",
				"Use another name."))
		}
		for _, m := range x.Mounts {
			deleted := x.AutoRemove && anonymous.MatchString(m.Name)
			if m.RW && m.Source != "" && !deleted && !r.mounts(m) {
				e := mountIsDropped.On(m.String(), "the new container doesn't mount it", "Keep it in volumes.")
				effects = append(effects, ifFiles(q, lane, m.Source, e)...)
			}
		}
		return effects
	})
}

var mountIsShared = plan.Rule{Kind: plan.Shares,
	When: "A `container` block can write to the data of a running container or task."}

// sharedWith names the data that both the new container and a running one can write. Containers often share a volume
// on purpose, so this needs no consent.
func (r replacement) sharedWith(other inspected) (effects []plan.Effect) {
	r.arguments = providers.Filter(r.arguments, func(argument string) bool {
		return !strings.HasSuffix(argument, ":ro") && !strings.HasPrefix(argument, "--volumes-from")
	})
	for _, m := range other.Mounts {
		isData := m.Name != "" || m.Source != "" && providers.UseOf(m.Source) == providers.DataPath
		if other.Running && m.RW && isData && r.mounts(m) {
			effects = append(effects, mountIsShared.On(m.String(),
				"the container "+other.Name+" can write to it too", ""))
		}
	}
	return effects
}

// mounts reports whether the new container has a mount's source.
func (r replacement) mounts(m mounted) bool {
	return slices.ContainsFunc(r.arguments, func(argument string) bool {
		sources, _, _ := strings.Cut(argument, ":")
		words := strings.FieldsFunc(sources, func(c rune) bool { return c == '=' || c == ',' })
		return slices.ContainsFunc(words, func(word string) bool {
			return word == m.Name || path.Clean(word) == m.Source || word == "--volumes-from"
		})
	})
}

func (m mounted) String() string {
	if m.Name != "" {
		return "the volume " + m.Name
	}
	return m.Source
}

// removeContainer removes the script that starts a container.
func removeContainer(c plan.Orphan) plan.Spec { return examine(c, removedContainer{c.ID}) }

// removedContainer finds the data that goes with a container block. Its named volumes stay.
type removedContainer struct{ script string }

// removesItself matches the line of that script with the socket and the name.
var removesItself = lazy.Compile(`-H unix://(\S+) rm -f (\S+)`)

func (r removedContainer) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	script := steps.Output{Script: "head -n 2 " + steps.Quote(r.script)}
	f, _ := q.Ask(lane, script)
	m := removesItself.FindStringSubmatch(output(script, f))
	if m == nil || !unitWord.MatchString(m[1]) || !validName.MatchString(m[2]) {
		return nil
	}
	e := &Engine{Socket: m[1], service: m[2]} // the engine runs if the container's service does
	return e.containerEffects(q, lane, func(x inspected) []plan.Effect {
		if x.Name != m[2] {
			return nil
		}
		return x.deletedVolumes(q, lane)
	})
}
