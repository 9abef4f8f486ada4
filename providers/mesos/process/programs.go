package process

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Origin is where the programs of a role's hosts come from: the cluster's package source, or the
// role's own. A nil source means the repositories of the hosts.
type Origin struct {
	*source.Source
	// Declared is the version of the cluster.
	Declared string
}

// Family says which packages' files the start wrapper reads.
func (o Origin) Family() source.Family { return o.FamilyFor(o.Declared) }

func (o Origin) Layout() source.Layout { return o.Family().Layout() }

// Release is the cluster's version v, with the release of ClusterD if the programs are ClusterD's.
func (o Origin) Release(v *version.Version) *version.Version {
	return cmp.Or(o.ClusterD(o.Declared), v)
}

// OwnUnits reports that the source contains only programs, so that clusterform writes the start
// wrapper and the units.
func (o Origin) OwnUnits() bool {
	return o.Source != nil && o.Bare()
}

// An archive, a build or an image contains only programs. clusterform adds a start wrapper and
// units that read the same files as those of Mesosphere's packages, so that everything else works
// the same way.

// startText turns the files into flags as the packages' wrapper does.
const startText = `#!/bin/sh
# Made by clusterform. Starts a daemon of Mesos, master or slave, with flags from
# /etc/default/mesos, /etc/default/mesos-ROLE and the files of /etc/mesos-ROLE.
role=$1
shift
set -a
for f in /etc/default/mesos "/etc/default/mesos-$role"; do
	[ -r "$f" ] && . "$f"
done
set +a
[ -z "$ULIMIT" ] || ulimit $ULIMIT || exit 1
[ "$role" != master ] || set -- "$@" ${ZK:+"--zk=$ZK"} ${PORT:+"--port=$PORT"}
[ "$role" != slave ] || set -- "$@" ${MASTER:+"--master=$MASTER"}
set -- "$@" ${LOGS:+"--log_dir=$LOGS"}
for f in "/etc/mesos-$role"/*; do
	[ -f "$f" ] || continue
	n=${f##*/}
	case $n in
	\?*) set -- "$@" "--${n#\?}" ;;
	*) set -- "$@" "--$n=$(cat "$f")" ;;
	esac
done
for d in attributes resources; do
	all=
	for f in "/etc/mesos-$role/$d"/*; do
		[ -s "$f" ] && all="$all${all:+;}${f##*/}:$(cat "$f")"
	done
	[ -z "$all" ] || set -- "$@" "--$d=$all"
done
`

// programText ends the wrapper of programs that are below a prefix. Builds with CMake have them in bin.
const programText = `prefix=%s
LD_LIBRARY_PATH=$prefix/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
export LD_LIBRARY_PATH
program=$prefix/sbin/mesos-$role
[ -x "$program" ] || [ "$role" != slave ] || program=$prefix/sbin/mesos-agent
[ -x "$program" ] || program=$prefix/bin/${program##*/}
exec "$program" "$@"
`

// Master is the program by which an installation is recognised.
var Master = source.Program{Path: "sbin/mesos-master", Or: "bin/mesos-master"}

// StartFile is the file of StartScript.
func (o Origin) StartFile() linux.File {
	return linux.File{Path: StartPath, Content: o.StartScript(), Mode: 0o755, Parents: true}
}

// containerText is the end of the wrapper for daemons in containers. They use the host's network
// and processes, and see the directories that they share with the host under the same paths. Their
// output goes to the log of the service, so Docker keeps no second copy. The agent starts other
// containers through Docker's socket, sees the cgroups of the host in /sys, and finds in
// runtime_dir what it ran before. Docker must also see what the agent mounts below its work_dir,
// the volumes of tasks; that takes a shared mount, which all are under systemd. Agents before 1.0.2
// stop every container called mesos-… that isn't theirs. These containers once had such a name, so
// one that still does is removed.
const containerText = `container=clusterform-mesos-$role
docker rm -f "$container" "mesos-$role" >/dev/null 2>&1
work=$(cat "/etc/mesos-$role/work_dir") || exit 1
given=
for v in $(env | sed -n 's/^\([A-Z][A-Z0-9_]*\)=.*/\1/p'); do
	case $v in MESOS_* | LIBPROCESS_* | SSL_* | GLOG_*) given="$given --env $v" ;; esac
done
more= shared=
[ ! -d /etc/mesos ] || more='--volume /etc/mesos:/etc/mesos:ro'
case $ULIMIT in '-n '*[!0-9]*) ;; '-n '?*) more="$more --ulimit nofile=${ULIMIT#-n }" ;; esac
if [ "$role" = slave ]; then
	socket=$(cat "/etc/mesos-$role/docker_socket" 2>/dev/null) || socket=/var/run/docker.sock
	state=$(cat "/etc/mesos-$role/runtime_dir" 2>/dev/null) || state=/var/run/mesos
	more="$more%s --volume /sys:/sys --volume $socket:$socket --volume $state:$state"
	[ ! -d /run/systemd/system ] || shared=:shared
	container_program=mesos-agent
else
	container_program=mesos-master
fi
exec docker run --rm --name "$container" --net host --pid host --log-driver none \
	--volume "/etc/mesos-$role:/etc/mesos-$role:ro" \
	--volume "$work:$work$shared" ${LOGS:+--volume "$LOGS:$LOGS"} \
	$more $given %s--entrypoint "$container_program" %s "$@"
`

// StartScript is the start wrapper for programs of a source that has none.
func (o Origin) StartScript() []byte {
	if o.Kind != source.Container {
		return fmt.Appendf([]byte(startText), programText, steps.Quote(o.Prefix))
	}
	var options strings.Builder
	for _, a := range o.Options {
		options.WriteString(steps.Quote(a) + " ")
	}
	rights := " --privileged"
	if o.Unprivileged {
		rights = ""
	}
	return fmt.Appendf([]byte(startText), containerText, rights, options.String(), steps.Quote(o.Image))
}
