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

var othersPathGoes = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A deleted directory has paths of another configuration, also in a `destroy`."}

var ownersUnknown = plan.Rule{Kind: plan.Deletes, Needs: plan.AllowDataLoss,
	When: "A directory is deleted on a host with a ledger that can't be read, also in a `destroy`."}

// otherOwners finds what other configurations keep in a directory that goes with its contents.
type otherOwners struct{ dir string }

func (o otherOwners) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Ask(lane, allLedgers)
	found, read := allLedgers.In(f)
	ledgers, err := ledger.ParseAll(found.Stdout)
	for _, l := range ledgers {
		if l.Name == q.Name {
			continue
		}
		for _, addr := range slices.Sorted(maps.Keys(l.Owned)) {
			if c := l.Owned[addr]; inside(c.ID, o.dir) && c.Data["absent"] != "true" {
				effects = append(effects, othersPathGoes.On(c.ID,
					"it is "+addr+" of the configuration "+strconv.Quote(l.Name),
					"Remove it from that configuration first."))
			}
		}
	}
	if !read || found.Late || err != nil {
		e := ownersUnknown.On(o.dir, "it is unknown whether another configuration has files there",
			"Check that the login can read all files /var/lib/clusterform/*/ledger.json.")
		e.Contents = []string{}
		effects = append(effects, e)
	}
	return effects
}
