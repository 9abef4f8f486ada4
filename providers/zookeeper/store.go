package zookeeper

import (
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/daemon"
)

// copyData copies the two newest snapshots, because the server may still be writing the newest, and
// falls back to the one before it. A snapshot has some of the transactions that arrived while it was
// written, and is consistent only with the logs that repeat them. So the logs are listed and copied
// afterwards, from the one that has the older snapshot's transaction. The name of each file ends with
// its first transaction, in hex (zookeeperAdmin.md, "Data File Management").
const copyData = `list() {
  for f in "$1/$2".*; do
    f=${f##*/}; zxid=${f#*.}; zxid=${zxid%%.*}
    case $zxid in '' | *[!0-9a-f]*) ;; *) echo "$((0x$zxid)) $f" ;; esac
  done | sort -n
}
set -- $(list "$data" snapshot | tail -n 2)
from=0
[ $# -lt 4 ] || from=$1
while [ $# -gt 0 ]; do cp "$data/$2" data/; shift 2; done
set -- $(list "$log" log)
while [ $# -gt 2 ] && [ "$3" -le "$from" ]; do shift 2; done
while [ $# -gt 0 ]; do
  appended "$log/$2" log
  [ "$(wc -c <"log/$2")" -ge 16 ] || rm "log/$2" # it has no header yet
  shift 2
done
[ ! -f "$data/acceptedEpoch" ] || cp "$data/acceptedEpoch" data/
`

// raiseEpoch makes the restored ensemble newer than anything that its clients have seen: servers
// reject a client that knows a later transaction than they do. The epoch is the upper half of a
// transaction's number, and each election since the backup has raised it by one.
const raiseEpoch = `epoch=0
[ ! -f "$data/acceptedEpoch" ] || epoch=$(cat "$data/acceptedEpoch")
for f in acceptedEpoch currentEpoch; do printf %d "$((epoch + age + 1000))" >"$data/$f"; done
`

// store describes the data of a server. Followers may lag, so a backup prefers the leader.
func (e *ensemble) store(name string, me member) daemon.Store {
	dirs, own := versionDirs(e.dataDir, e.dataLogDir), srvr(me.client)
	return daemon.Store{
		Name: name, Dirs: map[string]string{"data": dirs[0], "log": dirs[len(dirs)-1]},
		Ask: own, Copy: copyData, Prepare: raiseEpoch,
		Current: func(f plan.Facts) (int, string) {
			a, _ := own.In(f)
			return map[Mode]int{Leader: 2, Standalone: 2, Follower: 1}[ParseMode(a.Answer)], lastSeen(a)
		},
		Loses: "Everything that was written to ZooKeeper since the backup is lost. Frameworks that keep their " +
			"state there forget newer apps and jobs, and kill the tasks that started since the backup.",
	}
}
