package mesos

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/scheduler"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// tests makes tasks that need what the apps need, as far as an agent could provide that before its change. None runs
// the program of an app.
type tests struct {
	could agent.Abilities
	needs []workload.Need // those that it meets come first
	// registries are those whose credentials it tries.
	registries []string
	compared   bool // see occasion
}

// newTests adds the needs that the agent itself reports: the masters may not tell any.
func newTests(could agent.Abilities, needs []workload.Need) tests {
	own := providers.Map(could.Containers, workload.NeedOf)
	for i := range own {
		own[i].Met = true
	}
	slices.SortFunc(own, func(a, b workload.Need) int {
		return cmp.Or(strings.Compare(a.Image, b.Image), strings.Compare(a.Mode+a.Network, b.Mode+b.Network))
	})
	return tests{could: could, needs: append(own, needs...)}
}

// testTask is a task of a test.
type testTask struct {
	scheduler.Task
	written bool // its command is that of the rollout block
	// unproven: the agent runs no task with this image. failing: such tasks have failed there before.
	unproven, failing bool
}

// mostTasks limits a round.
const mostTasks = 6

// checkHTTP does what an executor does for an HTTP health check: it has curl connect to 127.0.0.1, in the executor's
// environment (src/checks/checker_process.cpp). Nothing listens on port 1, so curl must name it in its error.
const checkHTTP = `said=$(curl -sS -m 10 -o /dev/null http://127.0.0.1:1/ 2>&1)
case $said in *'127.0.0.1 port 1'[!0-9]* | *127.0.0.1:1[!0-9]*) exit 0 ;; esac
echo "HTTP health checks need curl in PATH, and no proxy for 127.0.0.1 (no_proxy): ${said:-a proxy answers}" >&2
exit 1`

// These checks find their tools whatever the PATH of tasks is.
const (
	checkSandbox = `echo '#!/bin/sh' >probe && command -p chmod +x probe && ./probe ||
{ echo "tasks can't write and execute a file in their sandbox: is work_dir full, or mounted noexec?" >&2; exit 1; }
`
	checkPath = `(cd "$MESOS_SANDBOX") ||
{ echo "tasks of the user $user can't enter $MESOS_SANDBOX: check the modes of the directories above it" >&2; exit 1; }
`
	checkUser = `user=%s; [ "$(command -p id -u)" = "$(command -p id -u "$user")" ] ||
{ echo "tasks of the user $user run as $(command -p id -un): is switch_user off?" >&2; exit 1; }
`
	// curl binds the port as a server would. The kernel checks the permission before it looks whether a port is free.
	checkPort = `port=%d; said=$(LC_ALL=C command -p curl -sS -m 10 --local-port $port http://127.0.0.1:1/ 2>&1)
case $said in *'bind failed'*denied*)
  echo "tasks of the user $user may not listen on port $port: see net.ipv4.ip_unprivileged_port_start" >&2; exit 1
esac
`
)

func (t tests) usesMesos() bool {
	return slices.ContainsFunc(t.needs, func(n workload.Need) bool { return !n.Docker })
}

func (t tests) needsCurl() bool {
	return slices.ContainsFunc(t.needs, func(n workload.Need) bool { return n.ChecksHTTP && (n.Met || t.could.Curl) })
}

// inMesos returns the tasks for Mesos' own containerizer: one as root, one for each further user, and one for each
// network and for an image that the agent has in use.
func (t tests) inMesos() []testTask {
	sandbox := ""
	if t.could.Executes && t.usesMesos() {
		sandbox = checkSandbox
	}
	root := testTask{Task: defaultTask}
	if t.needsCurl() {
		root.Command = checkHTTP
	}
	root.Command = sandbox + root.Command
	round := []testTask{root}
	for _, n := range t.needs {
		x := testTask{Task: defaultTask}
		switch {
		case n.Docker:
		case n.Image != "" || n.Network != "":
			if x.Image, x.Network = n.Image, n.Network; n.Met {
				round = withTask(round, x)
			}
		case n.User == "" || n.User == "root":
		case !t.could.SwitchesUser: // it has started the tasks of any user
			x.User = n.User
			round = withTask(round, x)
		case n.Met || slices.Contains(t.could.Users, n.User):
			x.User, x.Command = n.User, fmt.Sprintf(checkUser, steps.Quote(n.User))+sandbox
			if t.could.OpenPath {
				x.Command += checkPath
			}
			if port := t.portOf(n.User); port > 0 {
				x.Command += fmt.Sprintf(checkPort, port)
			}
			round = withTask(round, x)
		}
	}
	return round
}

// fetching returns a task for each user, which fetches the files of its apps from the host.
func (t tests) fetching() (round []testTask) {
	for _, n := range t.needs {
		if n.Files == "" || !n.Met && !t.compared {
			continue
		}
		at := slices.IndexFunc(round, func(x testTask) bool { return x.User == n.User })
		if at < 0 {
			at, round = len(round), append(round, testTask{Task: defaultTask})
		}
		round[at].User = n.User
		for file := range strings.SplitSeq(n.Files, "\n") {
			if uri := (scheduler.URI{Value: file}); !slices.Contains(round[at].Fetch, uri) {
				round[at].Fetch = append(round[at].Fetch, uri)
			}
		}
	}
	return round[:min(len(round), mostTasks)]
}

// firstUserPort is the lowest port that needs no capability, by default. An app may have one that a test lacks.
const firstUserPort = 1024

// portOf returns a port of the host on which tasks of a user listen, 0 for none.
func (t tests) portOf(user string) (port uint64) {
	for _, n := range t.needs {
		if n.User == user && !n.Docker && n.Network == "" && n.Port >= firstUserPort {
			port = max(port, n.Port)
		}
	}
	return port
}

// inDocker returns a task for each network. All take the first image, because one that the agent runs needs neither a
// registry nor its credentials.
func (t tests) inDocker() (round []testTask) {
	needs := providers.Filter(t.needs, func(n workload.Need) bool { return n.Docker })
	for _, n := range needs {
		x := testTask{Task: defaultTask, unproven: !needs[0].Met, failing: !n.Met && t.could.DockerFails}
		x.Docker, x.Image, x.Mode = true, needs[0].Image, "HOST"
		if n.Met || n.Network == "" { // the agent may never have had a network of that name
			x.Mode, x.Network = cmp.Or(n.Mode, "HOST"), n.Network
		}
		if x.Mode == "BRIDGE" { // a port needs Docker's chains, which a firewall may have flushed
			x.Parameters = []scheduler.Parameter{{Key: "publish", Value: "127.0.0.1::9"}}
		}
		round = withTask(round, x)
	}
	// Each registry is asked for an image, even if the agent has it.
	for _, registry := range t.registries {
		n, found := providers.First(needs, func(n workload.Need) bool { return registryOf(n.Image) == registry })
		if found {
			x := testTask{Task: defaultTask}
			x.Docker, x.Image, x.Pull = true, n.Image, true
			round = append(round, x)
		}
	}
	return round
}

// changedLogins returns the registries whose credentials go, and all declared ones if their file changes.
func changedLogins(before, declared []string, rewritten bool) (registries []string) {
	for _, registry := range before {
		if registry = strings.TrimPrefix(registry, "index."); !slices.Contains(declared, registry) {
			registries = append(registries, registry)
		}
	}
	if rewritten {
		registries = append(registries, declared...)
	}
	return registries
}

// repositoryOf returns the image without its tag, and its registry; "" for an invalid image.
func repositoryOf(image string) (repository, registry string) {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return "", ""
	}
	return named.Name(), reference.Domain(named)
}

func registryOf(image string) string {
	_, registry := repositoryOf(image)
	return registry
}

// registryChecks returns, by registry, the query whether an engine can pull the images that tasks need from it.
func registryChecks(e *docker.Engine, needs []workload.Need) map[string]steps.Output {
	first := map[string]string{}
	for _, n := range needs {
		if repository, registry := repositoryOf(n.Image); n.Docker && registry != "" {
			first[registry] = min(cmp.Or(first[registry], repository), repository)
		}
	}
	checks := map[string]steps.Output{}
	for registry, repository := range first {
		checks[registry] = e.Reaches(repository)
	}
	return checks
}

// askRegistries returns the checks that have passed in f, or all of them.
func askRegistries(checks map[string]steps.Output, f plan.Facts, all bool) (ops []plan.Operation) {
	for _, registry := range slices.Sorted(maps.Keys(checks)) {
		if before, asked := checks[registry].In(f); all || asked && before.Status == 0 && !before.Late {
			ops = append(ops, steps.Command{Label: "ask the registry " + registry, Script: checks[registry].Script,
				Incidental: true})
		}
	}
	return ops
}

// deniesLogin matches what Docker says when a registry rejects its credentials. It has no status for that.
var deniesLogin = lazy.Compile(`(?i)unauthorized|no basic auth credentials|authentication required|access denied`)

// withTask adds a task to a round that has room, and none like it.
func withTask(round []testTask, x testTask) []testTask {
	if len(round) == mostTasks || slices.ContainsFunc(round, func(y testTask) bool {
		return x.User == y.User && x.Mode == y.Mode && x.Network == y.Network && (x.Image == "") == (y.Image == "")
	}) {
		return round
	}
	return append(round, x)
}

// onHost checks what tasks in Docker need from their host, and can't see from their container.
func (t tests) onHost() (ops []plan.Operation) {
	check := func(could bool, needs func(workload.Need) bool, label, condition, otherwise string) {
		if could && slices.ContainsFunc(t.needs, needs) {
			ops = append(ops, steps.Command{Label: label, Incidental: true,
				Script: condition + " || { echo " + steps.Quote(otherwise) + " >&2; exit 1; }"})
		}
	}
	check(t.could.Curl, func(n workload.Need) bool { return n.Docker && n.ChecksHTTP }, "look for curl", agent.HasCurl,
		"The HTTP health checks of tasks need curl, which the host no longer has.")
	check(t.could.Forwards, func(n workload.Need) bool { return n.Mode == "BRIDGE" }, "check IP forwarding",
		agent.Forwards, "Other hosts can't reach tasks on Docker's bridge: net.ipv4.ip_forward is no longer 1.")
	return ops
}

// excuses reports whether the failure of the task says nothing against the change.
func (t testTask) excuses(r scheduler.Result) bool {
	var late *scheduler.Late
	stillPulls := errors.As(r.Err, &late) && r.Offered > 0 && r.Started == 0
	switch {
	case t.Pull:
		return !deniesLogin.MatchString(r.Message)
	case t.Docker:
		return lacksShell(r) || t.failing && r.Offered > 0 ||
			t.unproven && (stillPulls || workload.PullFailed(r.Message))
	case t.Image != "": // it may lack a shell
		return r.Started > 0 || stillPulls
	}
	return t.User != "" && r.State == "TASK_ERROR" // the masters' own rules deny the user
}

// lacksShell reports whether Docker has set up a container, and found no sh in its image (docker run exits with 127).
// If it is the executor that can't start, the agent reports the same status after "Failed to launch container".
func lacksShell(r scheduler.Result) bool {
	return r.State == "TASK_FAILED" && strings.HasPrefix(r.Message, "Container exited with status 127")
}

// circumstances begins the error of a task with what sets it apart.
func (t testTask) circumstances() (text string) {
	for _, part := range [][2]string{
		{"as the user ", t.User}, {"with the image ", t.Image}, {"in the network ", cmp.Or(t.Network, t.Mode)},
	} {
		if part[1] != "" {
			text += part[0] + part[1] + ", "
		}
	}
	return text
}
