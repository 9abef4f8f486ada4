package zookeeper

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
)

// order decides in which batches the servers of an ensemble are changed. It follows
// what was seen to keep the data with ZooKeeper 3.8 and the static configuration
// file:
//
//   - Servers that are down and have data come first: they disturb nobody.
//   - New, empty servers join before the others learn of them, unless fewer servers
//     serve than the quorum of the new size (1 to 3). In that case, just as many new
//     servers as the quorum lacks start together with all that have data: two empty
//     servers that find each other first would form a quorum of three and make the
//     third one discard its data.
//   - Servers that serve restart one by one, the leader last. A server that gets
//     another address is the first of them, even if it leads: until it restarts, it
//     listens only on the old address, where servers with the new list don't look,
//     and they need a quorum of votes to join.
//   - Some of the leaving servers stay until the others have the shorter list: as many
//     as the others need for the old quorum while one of them is down. If a leaving
//     server leads, all leaving servers stop first, because servers that start with the
//     shorter list couldn't follow it. They also stop first if only one server remains:
//     with its list of one, it would go on by itself beside the others. In both cases
//     the restarts interrupt the ensemble for a moment.
//   - If the remaining servers are then just a quorum of the running list, or fewer,
//     they restart together, with the last leaving server: each single restart would
//     interrupt all of them, an election that needs every vote may take as long as
//     initLimit, and servers too few for the old list never follow one with the new.
//   - Two servers restart together when they grow to three, and when only two remain. The
//     running list of two can't spare one, and a server that starts with a list of two
//     never follows a leader with a longer one: it hears only one vote for it.
//   - If no server serves and none has data, all start at once.
//
// runs is how many servers the running ensemble has, according to its members' files;
// 0 if they don't tell. It is larger than the number of members after an interrupted
// run that made the ensemble smaller: the remaining servers follow a leader with the
// old list until they have the shorter one.
//
// order returns nil if there is no safe order: new servers would replace several at
// once, or most of the ensemble (two applies, one to grow and one to shrink, do that
// safely); new servers would be needed for a quorum while an unreachable server may
// have data that the others lack; or more servers get new addresses than the others
// can do without.
func order(all []rolling.Server, moved map[string]bool, runs int) [][]string {
	r := rolling.Sort(all)
	quorum := rolling.Quorum(r.Stay())
	known := len(r.Serving) + len(r.Down)
	missing := min(max(0, quorum-known), len(r.New))
	leaving := idleFirst(r.Leaving)
	there := len(leaving) - countLost(leaving)
	switch {
	case len(r.New) > 0 && there > 0 && (there > 1 || len(r.Serving) < quorum):
		return nil
	case missing > 0 && len(r.Lost) > 0 && len(r.Serving) == 0:
		return nil
	}
	movers, others := cut(r.Serving, moved)
	if len(movers) > 0 && tooMany(movers, others, quorum) {
		return nil
	}
	var b rolling.Batches
	switch {
	case known == 0:
		b.Together(r.New)
	case len(r.Serving) < quorum, pairGrows(r, runs):
		// The ensemble of the new size does not run yet.
		b.Together(slices.Concat(r.Serving, r.Down, r.New[:missing]))
		b.OneByOne(r.New[missing:])
	default:
		b.Together(r.Down)
		n := len(leaving) - staying(r, runs)
		if bare(r, runs) {
			n = max(0, len(leaving)-1)
			b.OneByOne(leaving[:n])
			b.Together(slices.Concat(leaving[n:], r.Serving))
			leaving = nil
		} else {
			b.OneByOne(leaving[:n])
			leaving = leaving[n:]
			b.OneByOne(movers)
			b.Together(r.New)
			b.OneByOne(rolling.LeaderLast(others))
		}
	}
	b.OneByOne(leaving)
	return b
}

// apart says that the plan lacks some of the servers that have to start together.
func (e *ensemble) apart(ms []plan.Member) string {
	r := rolling.Sort(e.members(ms))
	known := len(r.Serving) + len(r.Down)
	i := slices.IndexFunc(ms, func(m plan.Member) bool { return m.LeftOut && !m.Leaving })
	if i < 0 || len(r.New) == 0 || known == 0 || known >= rolling.Quorum(r.Stay()) {
		return ""
	}
	return fmt.Sprintf("New servers are needed for the quorum and must start together with those that have the data: alone they would start empty, and the data would be lost. %s is left out of this plan. Make a plan without -limit and -target.", ms[i].Lane)
}

// cut separates the servers that get another address from the others.
func cut(all []rolling.Server, moved map[string]bool) (movers, others []rolling.Server) {
	movers = providers.Filter(all, func(s rolling.Server) bool { return moved[s.Lane] })
	return movers, providers.Filter(all, func(s rolling.Server) bool { return !moved[s.Lane] })
}

// tooMany reports whether too many servers get another address. A server that starts with the
// new list learns of the leader only from servers at the addresses in that list, and needs a
// quorum of them. If several servers move and one of them leads, the next leader may be another
// of them.
func tooMany(movers, others []rolling.Server, quorum int) bool {
	return len(others) < quorum || len(movers) > 1 && rolling.HasLeader(movers)
}

// refuseMoves says why the servers cannot move, once: for the first of them.
func (e *ensemble) refuseMoves(host string) func(map[string]plan.Facts) string {
	return func(facts map[string]plan.Facts) string {
		var ms []plan.Member
		for _, s := range e.servers {
			f := facts[s.host]
			ms = append(ms, plan.Member{Lane: s.host, Facts: f, Serving: f != nil && e.serving(f), Changing: true})
		}
		r := rolling.Sort(e.members(ms))
		movers, others := cut(r.Serving, e.moved(ms))
		if len(movers) == 0 || movers[0].Lane != host || !tooMany(movers, others, rolling.Quorum(r.Stay())) {
			return ""
		}
		names := providers.Map(movers, func(m rolling.Server) string { return m.Lane })
		return fmt.Sprintf("The servers on %s would get new addresses, and the others are too few without them. Until it restarts, a server listens for its peers only on its old address, so restarted servers wouldn't find it. Change the address of one server at a time, each in its own apply without adding servers. Or first make all servers listen on every address, in its own apply: config = { quorumListenOnAllIPs = \"true\" }.", strings.Join(names, ", "))
	}
}

// staying returns how many of the leaving servers stop only after the others have the shorter
// list.
func staying(r rolling.Roles, runs int) int {
	if r.Stay() == 1 || leaderLeaves(r) {
		return 0
	}
	missing := rolling.Quorum(size(r, runs)) + 1 - len(r.Serving)
	return max(0, min(countServing(r.Leaving), missing))
}

// bare reports whether the remaining servers get a shorter list and are no more than a quorum
// of the running one at that time, so that none of them can be spared.
func bare(r rolling.Roles, runs int) bool {
	was := size(r, runs)
	unaided := countServing(r.Leaving) == 0 || leaderLeaves(r) || r.Stay() == 2
	return r.Stay() < was && len(r.New) == 0 && len(r.Serving) <= rolling.Quorum(was) && unaided
}

// pairGrows reports whether servers join a running list of two. They may have data from earlier times.
func pairGrows(r rolling.Roles, runs int) bool {
	return runs == 2 && r.Stay() > 2 && len(r.Leaving) == 0
}

// size returns the number of servers in the running list.
func size(r rolling.Roles, runs int) int { return max(runs, r.Old()+len(r.Leaving)) }

// idleFirst sorts the leaving servers: those that serve come last.
func idleFirst(leaving []rolling.Server) []rolling.Server {
	return slices.Concat(providers.Filter(leaving, isIdle), providers.Filter(leaving, isServing))
}

func isServing(s rolling.Server) bool { return s.Serving }
func isIdle(s rolling.Server) bool    { return !s.Serving }

func countServing(list []rolling.Server) int { return len(providers.Filter(list, isServing)) }

func countLost(list []rolling.Server) int {
	return len(providers.Filter(list, func(s rolling.Server) bool { return s.Lost }))
}

// leaderLeaves reports whether the leader is one of the leaving servers: some remaining servers
// serve, so there is a leader, and it is none of them.
func leaderLeaves(r rolling.Roles) bool {
	return len(r.Leaving) > 0 && len(r.Serving) > 0 && !rolling.HasLeader(r.Serving)
}

// need returns how many servers must serve during a rollout: the quorum of the running ensemble
// or of the declared one, whichever is larger. It is never more than the number of remaining
// servers, because nobody's list has the last leaving ones any more. It is 0 if the change
// can't avoid a moment without service. If the servers that serve are just a quorum of the old
// list, because the others are lost permanently, lost servers that leave don't count.
func need(all []rolling.Server, runs int) int {
	r := rolling.Sort(all)
	before := size(r, runs)
	if serving := len(r.Serving) + countServing(r.Leaving); serving <= rolling.Quorum(before) {
		before = r.Old() + len(r.Leaving) - countLost(r.Leaving)
	}
	if before < 3 || r.Stay() < 3 || leaderLeaves(r) || bare(r, runs) || pairGrows(r, runs) {
		return 0
	}
	return min(rolling.Need(max(before, r.Stay())), r.Stay())
}

// moved returns the lanes whose server has yet to restart with another address: a zoo.cfg of
// the ensemble has the old one, and the server listens only there. The server's own zoo.cfg may
// be the new one already, if a run was interrupted before the restart.
func (e *ensemble) moved(ms []plan.Member) map[string]bool {
	out := map[string]bool{}
	for _, s := range e.servers {
		for _, m := range ms {
			if was := e.addressIn(m.Facts, s.id); was != "" && was != s.address && was != s.resolved {
				out[s.host] = true
			}
		}
	}
	for _, m := range ms {
		if !m.Changing {
			delete(out, m.Lane)
		}
	}
	return out
}

// runs returns the length of the longest list with which a serving member was started; 0 if all
// of them have the declared list.
func (e *ensemble) runs(ms []plan.Member) int {
	most := 0
	for _, m := range ms {
		if m.Serving {
			most = max(most, len(e.listIn(m.Facts)))
		}
	}
	return most
}

// keysOn reads the zoo.cfg of a host. It returns no keys if the file is as declared.
func (e *ensemble) keysOn(f plan.Facts) map[string]string {
	cfg, _ := e.running().In(f)
	if e.declares(cfg) {
		return nil
	}
	return keysIn(cfg.Content)
}

// listIn is the list of servers in the zoo.cfg of a host, by their numbers, where
// that file is another one than declared.
func (e *ensemble) listIn(f plan.Facts) map[string]string {
	out := map[string]string{}
	for key, value := range e.keysOn(f) {
		if id, ok := strings.CutPrefix(key, "server."); ok {
			out[id] = hostOf(value)
		}
	}
	return out
}

// addressIn is the address of a server in the zoo.cfg of a host; "" when it is not
// told, or when the servers listen on all addresses they have.
func (e *ensemble) addressIn(f plan.Facts, id int) string {
	config := e.keysOn(f)
	address := hostOf(config[fmt.Sprintf("server.%d", id)])
	if config[listenOnAll] == "true" || address == wildcard {
		return ""
	}
	return address
}

// hostOf is the address at the beginning of a server's line: host:2888:3888 or
// [host]:2888:3888.
func hostOf(line string) string {
	if rest, ok := strings.CutPrefix(line, "["); ok {
		host, _, _ := strings.Cut(rest, "]")
		return host
	}
	host, _, _ := strings.Cut(line, ":")
	return host
}

// members reads from the facts of the group's members what an order depends on. It sorts them
// by their numbers, leaving servers at the end: among equals ZooKeeper elects the highest
// number, so that server comes last if the leader isn't known yet.
func (e *ensemble) members(ms []plan.Member) []rolling.Server {
	number := map[string]int{}
	for _, m := range ms {
		number[m.Lane] = maxID + 1
	}
	for _, s := range e.servers {
		number[s.host] = s.id
	}
	// Leaving servers outside of the plan weren't read: the running lists tell more about them.
	ms = slices.DeleteFunc(slices.Clone(ms), func(m plan.Member) bool { return m.Leaving && m.LeftOut })
	slices.SortStableFunc(ms, func(a, b plan.Member) int {
		return cmp.Compare(number[a.Lane], number[b.Lane])
	})
	all := make([]rolling.Server, len(ms))
	for i, m := range ms {
		s := rolling.Of(m)
		mode := e.mode(m.Facts)
		s.Leads = mode == Leader || mode == Standalone
		s.Data, s.Lost = hasData(m.Facts, versionDirs(e.dataDir, e.dataLogDir))
		if m.Leaving {
			s.Lost = m.Facts == nil // it is not asked for its data
		}
		all[i] = s
	}
	return all
}
