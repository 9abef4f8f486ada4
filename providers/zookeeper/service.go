package zookeeper

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// voter is the role of a server. Other servers may fail after the plan was made. So right before a
// serving server restarts, the others are checked once more: the restart waits while they need
// this server, and is given up before anything stops.
type voter struct {
	cfg   steps.File
	own   steps.TCP
	spare steps.WaitFor
	dirs  string // as declared, see dataDirs
	// copies checks the data in directories that are new to the server.
	copies func(plan.Input) []plan.Guard
	// ensemble and host tell whether the server has left its ensemble.
	ensemble *ensemble
	host     string
	service  *linux.Service
	// scripted: the service may be an init script, which systemd keeps active after its server has died.
	scripted bool
}

// askGone prints "gone" if no server runs.
var askGone = steps.Output{Script: `grep -qsa 'zookeeper[.]server[.].*Main' /proc/[0-9]*/cmdline || echo gone`}

func (v voter) Queries() []plan.Query {
	if v.scripted {
		return []plan.Query{v.cfg, v.own, askGone}
	}
	return []plan.Query{v.cfg, v.own}
}

// died reports whether the service counts as running without a server.
func (v voter) died(f plan.Facts) bool {
	if !v.scripted {
		return false
	}
	unit, _ := steps.Service{Name: v.service.Name}.In(f)
	answer, _ := askGone.In(f)
	own, _ := v.own.In(f)
	return unit.Sub == "exited" && string(answer.Stdout) == "gone\n" && !own.Open
}

// strays reports whether the server runs standalone, although its zoo.cfg lists an ensemble.
func (v voter) strays(f plan.Facts) bool {
	e := v.ensemble
	return e != nil && len(e.servers) > 1 && e.mode(f) == Standalone && e.hasList(f)
}

// whyRestart returns a reason for a restart that the service manager doesn't see, "" for none.
func (v voter) whyRestart(f plan.Facts) string {
	switch {
	case v.died(f):
		return "its server has died, and systemd doesn't notice that with an init script"
	case v.strays(f):
		return "it runs standalone, although its zoo.cfg lists an ensemble"
	}
	return ""
}

func (v voter) Weigh(c *plan.Change, in plan.Input) {
	if why := v.whyRestart(in.Facts); !c.IsChange() && why != "" {
		*c = v.service.Diff(plan.Input{Facts: in.Facts, Owned: in.Owned, Changed: []string{"server"}})
		c.Why = []string{why}
	}
	if v.copies != nil && c.IsChange() {
		c.Guards = append(c.Guards, v.copies(in)...)
	}
	if v.ensemble != nil && daemon.Starts(c.Ops) {
		v.ensemble.rejoin(v.host, c, in)
	}
	own, _ := v.own.In(in.Facts)
	votes := slices.Contains([]Mode{Leader, Follower, Silent}, ParseMode(own.Answer))
	if at := daemon.Stops(c.Ops); at >= 0 && votes && len(v.spare.Queries) > 2 && !v.paired(in.Facts) {
		c.Ops = slices.Insert(c.Ops, at, plan.Operation(v.spare))
	}
}

// paired reports whether the server runs with a list of two. Neither can ever be spared.
func (v voter) paired(f plan.Facts) bool {
	cfg, _ := v.cfg.In(f)
	servers := 0
	for key := range keysIn(cfg.Content) {
		if strings.HasPrefix(key, "server.") {
			servers++
		}
	}
	return servers == 2
}

// notedDirs is the key under which the ledger records the directories of a server before a change.
const notedDirs = "directories"

// notedStray is set if the server ran outside its ensemble before a change.
const notedStray = "stray"

var (
	_ daemon.Returner   = voter{}
	_ minimum.Dependent = voter{}
)

// RefuseStart implements minimum.Dependent. Only apply sets the data of a standalone server aside.
func (v voter) RefuseStart(f plan.Facts) *plan.Refusal {
	if !v.strays(f) {
		return nil
	}
	return plan.Unsafe("Its ZooKeeper server runs standalone, and a restart would make it join its ensemble with " +
		"other data. Apply first.")
}

// Note implements daemon.Returner.
func (v voter) Note(in plan.Input) map[string]string {
	cfg, _ := v.cfg.In(in.Facts)
	keys := keysIn(cfg.Content)
	if keys["dataDir"] == "" {
		return nil
	}
	noted := map[string]string{notedDirs: dataDirs(keys["dataDir"], keys["dataLogDir"])}
	if v.ensemble != nil && v.ensemble.ranAlone(in.Facts) && len(v.ensemble.formerPeers(v.host, in.Lanes)) > 0 {
		noted[notedStray] = "true"
	}
	return noted
}

// Return implements daemon.Returner. The previous directories lack everything that was written since,
// and a server doesn't start with logs among its snapshots if it has a directory for logs.
func (v voter) Return(past plan.Snapshot) (daemon.Role, string) {
	if past.Noted[notedStray] != "" {
		return v, "This server ran standalone before the last rollout. With its previous settings, it would leave " +
			"its ensemble again."
	}
	if was := past.Noted[notedDirs]; was != "" && was != v.dirs && !past.Alone {
		return v, fmt.Sprintf("This server had its data in %s before the last rollout, and has it in %s now. "+
			"A rollback doesn't move data: the previous directories are out of date.", was, v.dirs)
	}
	return v, ""
}

// dataDirs names the directories of snapshots and logs. logs may be empty.
func dataDirs(data, logs string) string {
	return both(path.Clean(data), path.Clean(cmp.Or(logs, data)))
}

func withoutSystemd(sys steps.SystemFact) string {
	own := "zookeeperd"
	if sys.Packages != "apt" {
		own = yumPackage
	}
	return fmt.Sprintf("clusterform's ZooKeeper unit needs systemd, but this host has %s. "+
		"Set package = %q, which has its own service, and remove service.", sys.Init, own)
}

// spare waits until the ensemble can do without a server.
func (e *ensemble) spare(s member) steps.WaitFor {
	return steps.WaitFor{
		What:    fmt.Sprintf("the other ZooKeeper servers to keep a quorum without %s", s.host),
		Queries: e.askAll(), Timeout: e.start,
		Until: func(f plan.Facts) (bool, string) { return e.canSpare(s, f) },
		Hint:  "This server wasn't restarted and still serves. Make the others serve, then run the same command again: it plans a new order.",
	}
}

// canSpare reports whether the servers of the new list can do without one. If fewer than the
// quorum of that list serve even with it, the ensemble of the new size doesn't run yet, and the
// servers that begin it start together.
func (e *ensemble) canSpare(s member, f plan.Facts) (bool, string) {
	own, others, running, led := Mode(""), 0, 0, false
	cause := ""
	for _, m := range e.servers {
		a, _ := srvr(m.client).In(f)
		if turnsAway(a) {
			cause = "; " + m.host + " " + turnedAway
		}
		mode := ParseMode(a.Answer)
		led = led || mode == Leader || mode == Silent
		switch {
		case m.host == s.host:
			own = mode
		case mode == Standalone: // it has no vote
		case mode.serves():
			others++
			running++
		case a.Open:
			running++
		}
	}
	quorum := rolling.Quorum(len(e.servers))
	switch {
	case own == "" && !led && running < quorum: // it served when its step began, and has lost its leader since
		return false, fmt.Sprintf("the election needs this server: %d of the %d others run, but the quorum is %d",
			running, len(e.servers)-1, quorum)
	case own == "", others+1 < quorum:
		return true, ""
	case others < quorum:
		return false, fmt.Sprintf("%d of the %d others serve, but the quorum is %d%s",
			others, len(e.servers)-1, quorum, cause)
	case !led:
		// It would start with a list that the leader is not in, and could
		// not follow it.
		return false, "none of the remaining servers leads: another one was elected since the plan was made"
	}
	return true, ""
}
