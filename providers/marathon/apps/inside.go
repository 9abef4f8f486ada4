package apps

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// inside runs a command beside a task. Its arguments are the id of the container, the process
// that the agent started, -t for a terminal, and the command.
//
// Marathon's API can't do that. Docker containers have the id in their names. Without Docker,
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

func (a App) Inside(ask app.Ask, which app.Which, command []string, terminal bool) (app.Inside, error) {
	boxes, err := a.sandboxes(ask)
	if err != nil {
		return app.Inside{}, err
	}
	switch names := containerNames(a.def); {
	case which.Container == "" && len(names) > 1:
		return app.Inside{}, fmt.Errorf("it has several containers; choose one with -container: %s", strings.Join(names, ", "))
	case which.Container != "" && !slices.Contains(names, which.Container):
		return app.Inside{}, fmt.Errorf("it has no container %q", which.Container)
	case which.Container != "":
		boxes = slices.DeleteFunc(boxes, func(b *sandbox) bool { return b.container != which.Container })
	}
	if which.Instance < 1 || which.Instance > len(boxes) {
		return app.Inside{}, fmt.Errorf("there is no instance %d; it has %s", which.Instance, providers.Count(len(boxes), "running task"))
	}
	slices.SortFunc(boxes, func(x, y *sandbox) int { return cmp.Or(cmp.Compare(x.host, y.host), cmp.Compare(x.task, y.task)) })
	b := boxes[which.Instance-1]
	pid, err := b.process(ask)
	if err != nil {
		return app.Inside{}, err
	}
	tty := ""
	if terminal {
		tty = "-t"
	}
	var words []string
	for _, w := range append([]string{"sh", "-c", inside, "sh", b.id, fmt.Sprint(pid), tty}, command...) {
		words = append(words, steps.Quote(w))
	}
	out := app.Inside{Task: b.task, Hosts: []string{b.host}, Line: strings.Join(words, " ")}
	if u, err := url.Parse(b.api.Servers[0].URL); err == nil {
		if host, _, err := net.SplitHostPort(u.Host); err == nil {
			out.Hosts = append(out.Hosts, host)
		}
	}
	return out, nil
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
	q, into := steps.Ask{API: b.api, Path: "/containers"}, any(&view.Call.Containers)
	if b.container != "" {
		q, into = steps.Ask{API: b.api, Method: http.MethodPost, Path: "/api/v1", ContentType: "application/json", Body: `{"type":"GET_CONTAINERS","get_containers":{"show_nested":true}}`}, &view
	}
	f, err := ask(q)
	if err != nil {
		return 0, err
	}
	if why, _ := operator.Read(f, q, into); why != "" {
		return 0, fmt.Errorf("the agent %s doesn't show its containers: %s", b.host, why)
	}
	for _, c := range view.Call.Containers {
		if s := cmp.Or(c.Nested, c.Status); s.ID.Value == b.id {
			return s.PID, nil
		}
	}
	return 0, nil
}
