package zookeeper

import (
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Masters, agents and frameworks (the readers) list the servers in an address, zk://…, that
// they read when they start. When servers are added, readers learn of them after the new
// servers serve, because whatever refers to the ensemble comes after it in any plan. When
// servers only leave, readers come first, in a pass of its own: they get the shorter list while
// all servers still serve. When one server replaces another, readers change once, after the new
// one serves. Until then one of their servers is down, as during a restart, and they use the
// others.

// readersFirst is the pass in which readers get the shorter list.
func (e *ensemble) readersFirst(in *providers.Instance) *plan.Sequence {
	return &plan.Sequence{Block: in.Addr, Source: in.Range, Passes: func(facts map[string]plan.Facts) ([]plan.Pass, diag.List) {
		gone := e.onlyLeave(facts)
		if !slices.ContainsFunc(gone, func(client string) bool { return known(facts, client) }) {
			return nil, nil
		}
		return []plan.Pass{{
			Title: "clients learn the remaining servers",
			Why:   "Masters, agents and frameworks would keep connecting to servers that leave. They get the shorter list while all servers still serve.",
			First: []string{string(in.Addr)},
		}}, nil
	}}
}

// onlyLeave returns the client addresses of the leaving servers, according to the files of the
// remaining ones. It returns none if the same plan adds or moves servers.
func (e *ensemble) onlyLeave(facts map[string]plan.Facts) []string {
	was := map[string]bool{}
	for _, s := range e.servers {
		for _, a := range e.listIn(facts[s.host]) {
			was[a] = true
		}
	}
	for _, s := range e.servers {
		if !was[s.address] {
			return nil
		}
		delete(was, s.address)
	}
	var out []string
	for _, a := range slices.Sorted(maps.Keys(was)) {
		out = append(out, net.JoinHostPort(a, strconv.Itoa(e.clientPort)))
	}
	return out
}

// known reports whether a fact of any host contains the address of a server: a file that is
// about to change, or the command line of a process.
func known(facts map[string]plan.Facts, client string) bool {
	for _, f := range facts {
		for _, fact := range f {
			switch x := fact.(type) {
			case steps.FileFact:
				if mentions(string(x.Content), client) {
					return true
				}
			case steps.ProcessFact:
				if slices.ContainsFunc(x.Args, func(a string) bool { return mentions(a, client) }) {
					return true
				}
			}
		}
	}
	return false
}

// mentions reports whether a text contains an address, and not just as part of a longer one:
// 10.0.0.1:2181 is not in 110.0.0.1:21811.
func mentions(text, client string) bool {
	return strings.Contains(text, client) &&
		regexp.MustCompile(`(^|[^A-Za-z0-9.-])`+regexp.QuoteMeta(client)+`($|\D)`).MatchString(text)
}
