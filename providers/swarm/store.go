package swarm

import (
	"path"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/daemon"
	"github.com/clusterform/clusterform/providers/docker"
)

// copyRaft copies the state of a running manager: its certificates with the key of the raft log, the
// snapshots, and the log, which only grows. A new snapshot, log file or key changes the version. The
// directory worker has only the host's own tasks.
const copyRaft = `version() { ls "$swarm"/raft/*; cat "$swarm"/certificates/* | cksum; }
before=$(version)
cp -R "$swarm/certificates" "$swarm"/*.json swarm/
for f in "$swarm"/raft/*/*; do
  to=swarm/${f#"$swarm"/}; to=${to%/*}; mkdir -p "$to"
  case $f in
  *.snap) cp "$f" "$to/" ;;
  *.wal) appended "$f" "$to" ;;
  esac
done
[ "$(version)" = "$before" ] || { echo "the raft log changed while it was copied" >&2; exit 1; }
`

const withAutolock = "Docker can't force a new cluster on a manager with autolock, " +
	"so clusterform can't restore this swarm."

// unlocked ends a restore before anything stops.
const unlocked = `! grep -q ENCRYPTED "$swarm/certificates/swarm-node.key" ||
  { echo "` + withAutolock + `" >&2; exit 1; }
`

// store describes the raft state of a manager. A copy has the identity of that manager, so only one
// host can get it.
func (m member) store(e *docker.Engine) daemon.Store {
	s := daemon.Store{
		Name: m.Swarm.Name, Dirs: map[string]string{"swarm": path.Join(e.DataRoot, "swarm")},
		Ask: m.local("/nodes"), Copy: copyRaft, Prepare: unlocked, Address: m.Address,
		Started: []plan.Operation{operator{m, m.API()}.force()},
		Current: func(f plan.Facts) (int, string) {
			all, err := Read[nodes](f, m.local("/nodes"))
			me, _ := all.find(func(n node) bool { return n.address() == m.Address && n.reachable() })
			switch {
			case err != nil:
				return 0, err.Error()
			case me.leads():
				return 2, ""
			case me.ID != "":
				return 1, ""
			}
			return 0, "no reachable manager has the address " + m.Address + "; correct it in addresses"
		},
		Loses: "Services, secrets, configs and nodes go back to the backup, and the swarm ends the tasks that " +
			"started since then. Containers on the manager stop.",
	}
	if m.rules.autolock.V {
		s.Caveat = withAutolock
	}
	return s
}
