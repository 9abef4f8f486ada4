package zookeeper

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/steps"
)

// refuse says why the zoo.cfg of a server can't change to what is declared, given its current
// content and the other servers.
func (e *ensemble) refuse(host string) func(map[string]plan.Facts) *plan.Refusal {
	moves := e.refuseMoves(host)
	return func(facts map[string]plan.Facts) *plan.Refusal {
		return plan.Impossible(cmp.Or(e.reopens(facts[host]), e.deafens(facts[host]), e.empties(host, facts),
			moves(facts)))
	}
}

// deafens refuses another client port for a running server. Its clients know only the old port.
// Once the last server has changed, they would lose the ensemble: masters would exit, and
// agents would be given up before all of them have the new address.
func (e *ensemble) deafens(f plan.Facts) string {
	was := e.keysOn(f)["clientPort"]
	service, _ := e.asksService().In(f)
	if was == "" || was == strconv.Itoa(e.clientPort) || !service.Running() {
		return ""
	}
	return fmt.Sprintf("This server listens for clients on port %s, but client_port is %d. Clients keep using the old port until they restart, so they would lose the ensemble: masters would exit and agents would be lost. Keep client_port = %s. If you accept the outage, stop the service %s on all servers by hand, then apply: they start together with the new port.", was, e.clientPort, was, e.service)
}

// empties refuses another data directory if the other servers couldn't restore what the server
// has in the old one.
func (e *ensemble) empties(host string, facts map[string]plan.Facts) string {
	f := facts[host]
	data := e.keysOn(f)["dataDir"]
	if data == "" || !e.used(f) {
		return ""
	}
	logs := cmp.Or(e.keysOn(f)["dataLogDir"], data)
	newLogs := cmp.Or(e.dataLogDir, e.dataDir)
	if (data == e.dataDir || holds(f, e.dataDir, "snapshot.")) && (logs == newLogs || holds(f, newLogs, "log.")) {
		return ""
	}
	others, quorum := e.othersServing(host, facts), rolling.Quorum(len(e.servers))
	if others >= quorum {
		return ""
	}
	why := fmt.Sprintf("restoring it takes %d other servers, and %d serve", quorum, others)
	if len(e.servers) == 1 {
		why = "no other server has it"
	}
	copies := fmt.Sprintf("from %s/version-2 to %s/version-2", data, e.dataDir)
	if logs != data || newLogs != e.dataDir {
		copies = fmt.Sprintf("snapshots and epochs %s, logs from %s/version-2 to %s/version-2", copies, logs, newLogs)
	}
	return fmt.Sprintf("This server's data is in %s, but it would start empty in %s. The data would be lost: %s. "+
		"Stop the server, copy the data by hand with its owner, then apply: %s.",
		both(data, logs), both(e.dataDir, newLogs), why, copies)
}

func (e *ensemble) othersServing(host string, facts map[string]plan.Facts) (others int) {
	for _, s := range e.servers {
		if f := facts[s.host]; s.host != host && f != nil && e.serving(f) && e.beside(s.host, facts) == "" {
			others++
		}
	}
	return others
}

func both(a, b string) string {
	if a == b {
		return a
	}
	return a + " and " + b
}

// used reports whether a server belongs to an ensemble, or has data that somebody wrote. A
// server that its package started by itself has neither.
func (e *ensemble) used(f plan.Facts) bool {
	if len(e.listIn(f)) > 0 {
		return true
	}
	for _, s := range e.servers {
		if a, ok := srvr(s.client).In(f); ok && strings.Contains(string(a.Answer), "Zxid: ") {
			return !strings.Contains(string(a.Answer), "Zxid: 0x0\n")
		}
	}
	return false
}

// holds reports whether a directory has files of a kind, or may have some.
func holds(f plan.Facts, dir, prefix string) bool {
	l, read := steps.Listing{Path: path.Join(dir, "version-2")}.In(f)
	return !read || l.Error != "" || slices.ContainsFunc(l.Entries, func(x steps.Entry) bool {
		return strings.HasPrefix(x.Name, prefix) && x.Name != "snapshot.0"
	})
}
