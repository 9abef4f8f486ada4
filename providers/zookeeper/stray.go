package zookeeper

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/steps"
)

// A server that has lost its list of servers runs standalone, and numbers its own transactions as its ensemble numbers
// others. When it returns, the leader only sends it later ones, so it keeps different data (seen with 3.8.0).

// beside says that a server runs standalone while another one leads; "" if not.
func (e *ensemble) beside(host string, lanes map[string]plan.Facts) string {
	if e.mode(lanes[host]) != Standalone {
		return ""
	}
	for _, s := range e.servers {
		if e.mode(lanes[s.host]) == Leader {
			return "it runs standalone, outside the ensemble that " + s.host + " leads"
		}
	}
	return ""
}

// diverges says that a follower has other data than the leader at the same transaction; "" if not, or unknown.
func (e *ensemble) diverges(answer []byte, lanes map[string]plan.Facts) string {
	for _, s := range e.servers {
		leader, _ := srvr(s.client).In(lanes[s.host])
		own, theirs := said(answer, "Node count: "), said(leader.Answer, "Node count: ")
		if ParseMode(leader.Answer) == Leader && zxid(answer) == zxid(leader.Answer) && own != theirs {
			return fmt.Sprintf("it has other data than the leader: %s nodes instead of %s", own, theirs)
		}
	}
	return ""
}

// ranAlone reports whether a server may have written to its declared directory without an ensemble.
func (e *ensemble) ranAlone(f plan.Facts) bool {
	data, unread := hasData(f, e.dirs())
	keys := e.keysOn(f)
	if !data || unread || len(e.servers) == 1 || path.Clean(cmp.Or(keys["dataDir"], e.dataDir)) != e.dataDir {
		return false
	}
	return e.mode(f) == Standalone || e.mode(f) == "" && len(keys) > 0 && !e.hasList(f)
}

func (e *ensemble) dirs() []string { return versionDirs(e.dataDir, e.dataLogDir) }

// hasList reports whether the zoo.cfg of a host lists servers, itself or in another file.
func (e *ensemble) hasList(f plan.Facts) bool {
	cfg, _ := e.running().In(f)
	return e.declares(cfg) || len(e.listIn(f)) > 0 || e.keysOn(f)["dynamicConfigFile"] != ""
}

// formerPeers returns the other servers that have the data of an ensemble. Those that weren't read count if the
// server was ever a member of one. There are none if a single server grows into an ensemble.
func (e *ensemble) formerPeers(host string, lanes map[string]plan.Facts) (peers []string) {
	wasMember := holds(lanes[host], e.dataDir, "currentEpoch")
	for _, s := range e.servers {
		f := lanes[s.host]
		data, unread := hasData(f, e.dirs())
		hasShare := data && !unread && e.hasList(f) || data && wasMember && holds(f, e.dataDir, "currentEpoch")
		if s.host != host && (e.votes(f) || hasShare) {
			peers = append(peers, s.host)
		}
	}
	return peers
}

func (e *ensemble) votes(f plan.Facts) bool {
	return slices.Contains([]Mode{Leader, Follower, Silent}, e.mode(f))
}

var strayData = plan.Rule{Kind: plan.LeavesBehind,
	When: "A server of ZooKeeper that has run standalone returns to its ensemble. Its own data is set aside, and it " +
		"copies that of the leader."}

// rejoin completes the start of a server that has run outside its ensemble.
func (e *ensemble) rejoin(host string, c *plan.Change, in plan.Input) {
	if !e.ranAlone(in.Facts) {
		return
	}
	peers := e.formerPeers(host, in.Lanes)
	if len(peers) == 0 {
		return
	}
	voters := providers.Filter(peers, func(peer string) bool { return e.votes(in.Lanes[peer]) })
	if len(voters) < rolling.Quorum(len(e.servers)) {
		c.Refusal = e.refuseReturn("the others have no quorum", "Start the others first, or decide")
		return
	}
	var theirs []transaction
	for _, lane := range append(voters, host) {
		if f, _ := in.Ask(lane, e.logStarts()); lane != host {
			theirs = append(theirs, e.transactions(f)...)
		}
	}
	own := e.transactions(in.Facts)
	if len(own) == 0 || !sharesHistory(theirs, own) {
		c.Refusal = e.refuseReturn("the data of the others doesn't come from the same history", "Decide")
		return
	}
	e.setAside(c, ".standalone-"+strings.TrimLeft(own[len(own)-1].zxid, "0"))
}

func (e *ensemble) refuseReturn(why, decide string) *plan.Refusal {
	return plan.Unsafef("This server has run standalone, outside its ensemble, and %s. It may have the only good "+
		"data. %s which data to keep: stop the servers that have the other data, move their %s away, and apply "+
		"again.", why, decide, strings.Join(e.dirs(), " and "))
}

// setAside renames the directories before the server stops, so that no interrupted run lets it join with them.
func (e *ensemble) setAside(c *plan.Change, suffix string) {
	var script strings.Builder
	for _, dir := range e.dirs() {
		script.WriteString(fmt.Sprintf("[ ! -d %s ] || mv %[1]s %s\n", steps.Quote(dir), steps.Quote(dir+suffix)))
		c.Effects = append(c.Effects, strayData.On(dir+suffix,
			"the data of this server, which has run standalone; it gets the data of the leader instead", ""))
	}
	c.Ops = slices.Insert(c.Ops, 0, plan.Operation(steps.Command{Label: "set the data aside", Script: script.String()}))
}

// logStarts prints the number and the time of the first transaction in each log (FileTxnLog.java).
func (e *ensemble) logStarts() steps.Output {
	return steps.Output{Script: "for dir in " + shellescape.QuoteCommand(e.dirs()) + `; do
  for log in "$dir"/log.*; do od -An -tx1 -j40 -N16 "$log" 2>/dev/null | tr -d ' '; done
done`}
}

// transaction has numbers with 16 hexadecimal digits, so they compare as text.
type transaction struct{ zxid, time string }

// firstOfEnsemble is the number of the first transaction of any ensemble. A standalone server begins at 1.
const firstOfEnsemble = "0000000100000001"

// transactions returns those with which the logs of a server begin, in order.
func (e *ensemble) transactions(f plan.Facts) (all []transaction) {
	answer, _ := e.logStarts().In(f)
	for _, line := range slices.Sorted(strings.FieldsSeq(answer.String())) {
		if len(line) == 32 && strings.Trim(line, "0") != "" {
			all = append(all, transaction{line[:16], line[16:]})
		}
	}
	return all
}

// sharesHistory reports whether the logs of an ensemble can follow from those of a server that has left it. They don't
// if the ensemble has started again without data: it has then used the same numbers at a later time.
func sharesHistory(theirs, own []transaction) bool {
	if len(theirs) == 0 {
		return false
	}
	first := slices.MinFunc(theirs, func(a, b transaction) int { return strings.Compare(a.time, b.time) })
	asMember, _ := providers.First(own, func(t transaction) bool { return t.zxid >= firstOfEnsemble })
	mine := cmp.Or(asMember, transaction{firstOfEnsemble, own[0].time})
	return first.zxid > mine.zxid || first.time <= mine.time
}
