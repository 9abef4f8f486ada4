package linux

import (
	"maps"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/steps"
)

var allLedgers = ledgersIn("/var/lib/clusterform")

// ledgersIn prints the ledgers of all configurations on a host, and a word that isn't JSON for each
// one that can't be read.
func ledgersIn(dir string) steps.Output {
	return steps.Output{Script: "top=" + steps.Quote(dir) + `
[ -e "$top" ] || exit 0
{ [ -r "$top" ] && [ -x "$top" ]; } || echo unreadable
for dir in "$top"/*/; do
  [ -d "$dir" ] || continue
  [ -x "$dir" ] || echo unreadable
  [ -e "$dir/ledger.json" ] || [ -L "$dir/ledger.json" ] || continue
  { [ -s "$dir/ledger.json" ] && cat "$dir/ledger.json"; } || echo unreadable
done`}
}

// otherOwners finds what other configurations keep in a directory that goes with its contents.
type otherOwners struct{ dir string }

func (o otherOwners) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Facts(lane, allLedgers)
	found, read := allLedgers.In(f)
	ledgers, err := ledger.ParseAll(found.Stdout)
	for _, l := range ledgers {
		if l.Name == q.Name {
			continue
		}
		for _, addr := range slices.Sorted(maps.Keys(l.Owned)) {
			if c := l.Owned[addr]; inside(c.ID, o.dir) && c.Data["absent"] != "true" {
				effects = append(effects, plan.Effect{Kind: plan.Deletes, Object: c.ID, Needs: plan.AllowDataLoss,
					Detail: "it is " + addr + " of the configuration " + strconv.Quote(l.Name),
					Remedy: "Remove it from that configuration first."})
			}
		}
	}
	if !read || found.Late || err != nil {
		effects = append(effects, plan.Effect{Kind: plan.Deletes, Object: o.dir, Needs: plan.AllowDataLoss,
			Detail: "it is unknown whether another configuration has files there", Contents: []string{},
			Remedy: "Check that the login can read all files /var/lib/clusterform/*/ledger.json."})
	}
	return effects
}
