package master

import (
	"cmp"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/daemon"
	"github.com/clusterform/clusterform/providers/mesos/operator"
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
func (m State) Store(name string) daemon.Store {
	return daemon.Store{
		Name: name, Dirs: map[string]string{"log": m.Log().Path}, Ask: m.Metrics, Copy: copyLog,
		Current: func(f plan.Facts) (int, string) {
			h := operator.HealthOf(f, m.Metrics)
			if h.Leads() && h.Recovered() {
				return 1, ""
			}
			return 0, cmp.Or(h.Last, "it doesn't lead")
		},
		Loses: "Changes of quotas, weights, maintenance and drains since the backup are lost. " +
			"Agents register again with their tasks, including agents that were marked gone since then.",
	}
}
