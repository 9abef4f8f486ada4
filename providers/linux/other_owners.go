package linux

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// allLedgers prints the ledgers of all configurations on a host.
var allLedgers = steps.Output{Script: "cat /var/lib/clusterform/*/ledger.json 2>/dev/null; exit 0"}

// otherOwners finds what other configurations keep in a directory that goes with its contents.
type otherOwners struct{ dir string }

func (o otherOwners) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Facts(lane, allLedgers)
	found, read := allLedgers.In(f)
	unknown := plan.Effect{Kind: plan.Deletes, Object: o.dir, Needs: plan.AllowDataLoss,
		Detail: "it is unknown whether another configuration has files there"}
	if !read || found.Late {
		return []plan.Effect{unknown}
	}
	for text := json.NewDecoder(bytes.NewReader(found.Stdout)); text.More(); {
		var ledger struct {
			Name  string
			Owned map[string]plan.Claim
		}
		if text.Decode(&ledger) != nil {
			return append(effects, unknown)
		}
		if ledger.Name == q.Name {
			continue
		}
		for _, addr := range slices.Sorted(maps.Keys(ledger.Owned)) {
			if c := ledger.Owned[addr]; inside(c.ID, o.dir) && c.Data["absent"] != "true" {
				effects = append(effects, plan.Effect{Kind: plan.Deletes, Object: c.ID, Needs: plan.AllowDataLoss,
					Detail: "it is " + addr + " of the configuration " + strconv.Quote(ledger.Name),
					Remedy: "Remove it from that configuration first."})
			}
		}
	}
	return effects
}
