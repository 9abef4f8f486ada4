package zookeeper

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"path"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile/inspect"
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

// addSnapshot gives a copy without a complete snapshot the empty one, from which its logs begin. Servers from 3.5.3 on
// need that; see trustEmpty.
const addSnapshot = `for f in "$data"/snapshot.*; do
  case $f in *.gz | *.snappy) empty= ;; esac
  [ ! -f "$f" ] || [ "$(tail -c 5 "$f" | od -An -tx1 | tr -d ' ')" != 000000012f ] || empty=
done
[ -z "$empty" ] || echo "$empty" | base64 -d >"$data/snapshot.0"
`

// places asks zoo.cfg where a server keeps its data and listens. The rest of the file may be secret.
func (p place) places() steps.Output {
	const sed = `sed -nE 's/^[ \t]*(dataDir|dataLogDir|clientPort)[ \t:=]+/\1=/p' `
	return steps.Output{Script: sed + steps.Quote(p.file)}
}

var (
	lastZxid      = lazy.Compile(`(?m)^Zxid: 0x([0-9a-f]+)`)
	serverVersion = lazy.Compile(`(?m)^Zookeeper version: (\d+\.\d+\.\d+)`)
)

// conf asks a server for the settings that it runs with. Its whitelist may lack the word.
func conf(address string) steps.TCP { return steps.TCP{Address: address, Send: "conf"} }

// store describes the data of a server.
func (e *ensemble) store(name string, me member) daemon.Store {
	queries := []plan.Query{srvr(me.client), conf(me.client), e.places()}
	installed := steps.Package{Name: e.pkg}
	if e.pkg != "" && e.pkg != archive {
		queries = append(queries, installed)
	}
	declared := storeDirs(e.dataDir, e.dataLogDir)
	return daemon.Store{
		Name: name, Dirs: declared, Copy: copyData,
		Prepare: "empty=" + base64.StdEncoding.EncodeToString(inspect.EmptySnapshot()) + "\n" + addSnapshot + raiseEpoch,
		Queries: queries,
		Read:    func(f plan.Facts) daemon.Replica { return e.readReplica(f, me.client) },
		Empty: func(q *plan.Inquiry, lane string) bool {
			// With snapshots alone, a server silently goes back to the newest one.
			return !holds(q.Known[lane], cmp.Or(e.dataLogDir, e.dataDir), "log.")
		},
		Essential: "its transaction logs",
		Rejects: func(f plan.Facts, version string) string {
			have, _ := installed.In(f)
			status, _ := srvr(me.client).In(f)
			return cmp.Or(tooOldFor(cmp.Or(have.Version, release(status.Answer)), version), e.otherClientPort(f))
		},
		Membership: func(r *plan.Resource) bool {
			_, is := r.Spec.(myID)
			return is && r.Lane == me.host
		},
		Repair: "Don't restart these servers: they may have the data only in memory. Add a server, which gets its " +
			"data from the leader, or wait for the next snapshot.",
		Loses: "Everything that was written to ZooKeeper since the backup is lost. Frameworks that keep their " +
			"state there forget newer apps and jobs, kill newer tasks, and destroy newer persistent volumes.",
	}
}

func storeDirs(dataDir, logDir string) map[string]string {
	if !path.IsAbs(dataDir) {
		return nil
	}
	dirs := versionDirs(dataDir, logDir)
	return map[string]string{"data": dirs[0], "log": dirs[len(dirs)-1]}
}

// readReplica prefers the leader, because followers may lag.
func (p place) readReplica(f plan.Facts, address string) daemon.Replica {
	status, _ := srvr(address).In(f)
	r := daemon.Replica{Why: lastSeen(status)}
	r.Rank = map[Mode]int{Leader: 3, Follower: 2, Standalone: 1}[ParseMode(status.Answer)]
	if found := serverVersion.FindSubmatch(status.Answer); found != nil {
		r.Version = string(found[1])
	}
	if found := lastZxid.FindSubmatch(status.Answer); found != nil {
		// A new leader reports the start of its epoch, which is in no log.
		if zxid, _ := strconv.ParseUint(string(found[1]), 16, 64); uint32(zxid) > 0 {
			r.Last = zxid
		}
	}
	file, _ := p.places().In(f)
	written := keysIn(file.Stdout)
	r.AtStart = storeDirs(written["dataDir"], written["dataLogDir"])
	answer, _ := conf(address).In(f)
	if running := keysIn(answer.Answer); running["dataLogDir"] != "" { // both end with version-2
		r.InUse = storeDirs(path.Dir(running["dataDir"]), path.Dir(running["dataLogDir"]))
	}
	return r
}

// tooOldFor refuses data with the kinds of transactions that came with 3.5, such as containers.
func tooOldFor(installed, copied string) string {
	if copied == "" || !since(copied, "3.5.0") || since(installed, "3.5.0") {
		return ""
	}
	return fmt.Sprintf("The backup is of ZooKeeper %s, and the installed version %s may not load it. "+
		"Upgrade the servers first, or restore onto new hosts.", copied, installed)
}

func (e *ensemble) otherClientPort(f plan.Facts) string {
	file, _ := e.places().In(f)
	port := keysIn(file.Stdout)["clientPort"]
	if port == "" || port == strconv.Itoa(e.clientPort) {
		return ""
	}
	return fmt.Sprintf("The server has the client port %s, and a restore changes no settings. "+
		"Set client_port = %[1]s until the restore is done.", port)
}
