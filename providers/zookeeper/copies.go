package zookeeper

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/steps"
)

// copies returns the checks for a server that changes to other directories, and can't get from the other servers
// what these lack. cfg is the key of its zoo.cfg.
func (e *ensemble) copies(me member, cfg string) func(plan.Input) []plan.Guard {
	return func(in plan.Input) (finders []plan.Guard) {
		keys := e.keysOn(in.Facts)
		if !slices.Contains(in.Changed, cfg) || keys["dataDir"] == "" || !e.used(in.Facts) ||
			e.othersServing(me.host, in.Lanes) >= rolling.Quorum(len(e.servers)) {
			return nil
		}
		own, _ := srvr(me.client).In(in.Facts)
		for _, c := range []dataCopy{
			{kind: "snapshot", from: keys["dataDir"], to: e.dataDir},
			{kind: "log", from: cmp.Or(keys["dataLogDir"], keys["dataDir"]), to: cmp.Or(e.dataLogDir, e.dataDir),
				growing: own.Open},
		} {
			if path.Clean(c.from) != path.Clean(c.to) {
				finders = append(finders, c)
			}
		}
		return finders
	}
}

var copyIncomplete = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When: "A server of ZooKeeper gets another directory whose copy of the data lacks the newest snapshot or " +
		"log, or was made while the server runs."}

// dataCopy finds whether the new directory of a server has the newest snapshot or log of the old one.
type dataCopy struct {
	kind, from, to string
	growing        bool // the server still writes to the old one
}

// compareNewest prints "same" for two names of one directory, and "copy" if the new one lacks nothing.
const compareNewest = `from=%s/version-2 to=%s/version-2
if [ "$from" -ef "$to" ]; then echo same; exit; fi
newest=$(ls -t "$from" 2>/dev/null | grep '^%s[.]' | head -n 1)
if [ -z "$newest" ] || cmp -s "$from/$newest" "$to/$newest"; then echo copy; fi`

func (c dataCopy) query() steps.Output {
	return steps.Output{Script: fmt.Sprintf(compareNewest, steps.Quote(c.from), steps.Quote(c.to), c.kind)}
}

func (c dataCopy) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	f, _ := q.Ask(lane, c.query())
	answer, _ := c.query().In(f)
	return c.lost(answer.String())
}

func (c dataCopy) lost(answer string) []plan.Effect {
	detail := c.to + " doesn't have the newest one"
	switch {
	case answer == "same", answer == "copy" && !c.growing:
		return nil
	case answer == "copy":
		detail = "the server still writes there, so the copy in " + c.to + " may lack transactions"
	}
	return []plan.Effect{copyIncomplete.On("the "+c.kind+"s of ZooKeeper in "+c.from, detail,
		"Stop the server, then copy its data again.")}
}
