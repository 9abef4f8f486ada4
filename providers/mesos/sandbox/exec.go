package sandbox

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/steps"
)

// inside runs a command beside a task. Its arguments are the id of the container, the process
// that the agent started, -t for a terminal, and the command.
//
// Docker containers have the id in their names. Without Docker,
// the task is the first process that Mesos' own executor has started, or the agent's process
// itself if it isn't an executor. xargs replaces the exit status of the command, so the status
// is passed around it.
const inside = `box=$1 p=$2 tty=$3; shift 3
c=$(docker ps -q --filter "name=$box\$" 2>/dev/null | head -n 1)
[ -z "$c" ] || exec docker exec -i $tty "$c" "$@"
while case $(tr '\0' ' ' </proc/$p/cmdline) in mesos-*|/*/mesos-*) ;; *) false ;; esac; do
  c=$(cat /proc/$p/task/*/children | tr ' ' '\n' | grep . | sort -n | head -n 1)
  [ -n "$c" ] || break
  p=$c
done
[ -r /proc/$p/environ ] || { echo "The task has ended." >&2; exit 1; }
[ -z "$tty" ] || set -- "TERM=$TERM" "$@"
exec 4>&1
status=$(xargs -x -0 -a /proc/$p/environ sh -c '
p=$1 n=$2; shift 2
while [ $n -gt 0 ]; do set -- "$@" "$1"; shift; n=$((n-1)); done
nsenter -t $p -m -u -i -n -p -r -w -S $(stat -c %u /proc/$p) -G $(stat -c %g /proc/$p) -- env -i "$@" 3>&-
echo $? >&3
' sh $p $# "$@" 3>&1 >&4 4>&-)
exit ${status:-1}`

// Exec implements app.App.Exec.
func (c Cluster) Exec(console app.Console, task app.Instance, command []string) (int, error) {
	boxes, err := c.locate(console.Ask, []app.Instance{task})
	if err != nil {
		return 0, err
	}
	b := boxes[0]
	pid, err := b.process(console.Ask)
	if err != nil {
		return 0, fmt.Errorf("the agent %s doesn't show its containers: %w", task.Host, err)
	}
	tty := ""
	if console.Terminal {
		tty = "-t"
	}
	var words []string
	for _, w := range append([]string{"sh", "-c", inside, "sh", b.container, fmt.Sprint(pid), tty}, command...) {
		words = append(words, steps.Quote(w))
	}
	host := []string{task.Host}
	if u, err := url.Parse(b.agent.Servers[0].URL); err == nil {
		host = append(host, u.Hostname())
	}
	return console.Shell(host, strings.Join(words, " "))
}

// process returns the process that the agent has started for a container, 0 if it doesn't say. Only
// its newer API lists the containers of pods.
func (b *sandbox) process(ask app.Ask) (int, error) {
	type status struct {
		ID  message.ID `json:"container_id"`
		PID int        `json:"executor_pid"`
	}
	var view struct {
		Call struct {
			Containers []struct {
				Status status
				Nested status `json:"container_status"`
			}
		} `json:"get_containers"`
	}
	var err error
	if b.task.Container != "" {
		err = read(ask, post(b.agent, `{"type":"GET_CONTAINERS","get_containers":{"show_nested":true}}`), &view)
	} else {
		err = read(ask, steps.Ask{API: b.agent, Path: "/containers"}, &view.Call.Containers)
	}
	for _, c := range view.Call.Containers {
		if s := cmp.Or(c.Nested, c.Status); s.ID.Value == b.container {
			return s.PID, err
		}
	}
	return 0, err
}
