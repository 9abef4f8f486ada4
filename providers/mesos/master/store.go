package master

import (
	"cmp"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// copyLog copies the LevelDB database of a running master. Its tables never change, its *.log files
// only grow, and its MANIFEST says which of them count. So a copy is what a crash would have left,
// if the list of files and the MANIFEST were the same before and after it (LevelDB, doc/impl.md).
const copyLog = `version() { ls "$log"; cat "$log"/CURRENT "$log"/MANIFEST-* 2>/dev/null | cksum; }
before=$(version)
for f in "$log"/*; do
  case ${f##*/} in
  LOCK | LOG | LOG.old) ;;
  *.log) appended "$f" log ;;
  *) cp "$f" log/ ;;
  esac
done
[ "$(version)" = "$before" ] || { echo "the registry changed while it was copied" >&2; exit 1; }
`

// Store describes the replicated log. Only the leader's replica is sure to have no gaps: a master
// fills them when it is elected (Mesos docs/replicated-log-internals.md). Masters that all start with
// that replica agree on every position.
//
// workDir is the file of that flag, or the zero value if the service of the master may not read it.
func (m State) Store(name string, process steps.Process, workDir steps.File) daemon.Store {
	queries := []plan.Query{m.Metrics, process, settings.AskProcesses}
	if workDir.Path != "" {
		queries = append(queries, workDir)
	}
	return daemon.Store{
		Name: name, Dirs: storeDirs(m.WorkDir), Queries: queries, Copy: copyLog, Empty: m.lostLog,
		Read: func(f plan.Facts) daemon.Replica {
			h := operator.HealthOf(f, m.Metrics)
			file, _ := workDir.In(f)
			r := daemon.Replica{Why: cmp.Or(h.Last, "it doesn't lead"), InUse: storeDirs(runsIn(f, process)),
				AtStart: storeDirs(strings.TrimSpace(string(file.Content)))}
			if h.Leads() && h.Recovered() {
				// Masters don't tell their position, but each write of the registry takes at least one.
				r.Rank, r.Last = 1, uint64(h.Metrics["registrar/state_store_ms/count"])
			}
			return r
		},
		Repair: "Only the leading master is sure to have the whole registry. If there are other masters, stop this " +
			"one, so that another leads.",
		Loses: "Changes of quotas, weights, maintenance and drains since the backup are lost. " +
			"Agents register again with their tasks, including agents that were marked gone since then.",
	}
}

func storeDirs(workDir string) map[string]string {
	if !path.IsAbs(workDir) {
		return nil
	}
	return map[string]string{"log": State{WorkDir: workDir}.Log().Path}
}

// runsIn returns the work_dir of the running master, which may be a child of its service's process.
func runsIn(f plan.Facts, process steps.Process) string {
	main, _ := process.In(f)
	for _, p := range settings.Processes(f) {
		if !settings.IsMaster(main) && settings.IsMaster(p.ProcessFact) {
			main = p.ProcessFact
		}
	}
	flags, _ := settings.Running(main)
	return flags["work_dir"]
}

// lostLog reports whether the master has no log, unless a rebuild of the registry has removed it.
func (m State) lostLog(q *plan.Inquiry, lane string) bool {
	if m.Rebuild != nil {
		if mark, _ := m.Rebuild.Marker.In(q.Known[lane]); mark.Kind == steps.Regular {
			return false
		}
	}
	files := steps.Listing{Path: m.Log().Path}
	if log, _ := m.Log().In(q.Known[lane]); log.Kind == steps.Absent {
		return true
	}
	f, _ := q.Ask(lane, files)
	log, _ := files.In(f)
	return len(log.Entries) == 0 && log.Error == ""
}
