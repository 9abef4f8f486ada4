package zookeeper

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/steps"
)

// Mode is the role that a server reports; "" if it doesn't serve, and Silent if it runs but
// isn't allowed to answer.
type Mode string

const (
	Leader     Mode = "leader"
	Follower   Mode = "follower"
	Observer   Mode = "observer"
	Standalone Mode = "standalone"
	Silent     Mode = "silent"
)

func (m Mode) serves() bool { return m != "" }

// ParseMode reads the answer to the four-letter word srvr. A server without a quorum answers
// too, but has no mode. A server whose whitelist lacks srvr refuses to answer. It is assumed to
// serve: if it were taken for one that is down, it would restart together with others.
func ParseMode(answer []byte) Mode {
	if strings.HasPrefix(string(answer), "srvr is not executed because") {
		return Silent
	}
	for line := range strings.SplitSeq(string(answer), "\n") {
		v, ok := strings.CutPrefix(strings.TrimSpace(line), "Mode: ")
		if ok && slices.Contains([]Mode{Leader, Follower, Observer, Standalone}, Mode(v)) {
			return Mode(v)
		}
	}
	return ""
}

// srvr asks a server what it does. The word is allowed by every version's
// default whitelist.
func srvr(address string) steps.TCP { return steps.TCP{Address: address, Send: "srvr"} }

// own returns a member's own answer: of all servers' addresses, only its own was asked on its lane.
func (e *ensemble) own(f plan.Facts) (a steps.TCPFact, asked bool) {
	for _, s := range e.servers {
		if a, ok := srvr(s.client).In(f); ok {
			return a, true
		}
	}
	return a, false
}

func (e *ensemble) mode(f plan.Facts) Mode {
	a, _ := e.own(f)
	return ParseMode(a.Answer)
}

// askAll asks every server what it does.
func (e *ensemble) askAll() []plan.Query {
	return providers.Map(e.servers, func(m member) plan.Query { return srvr(m.client) })
}

// health judges a server. A leaving one isn't asked with srvr: it serves if its service runs.
func (e *ensemble) health(in plan.Input) plan.Health {
	host, f, lanes := in.Lane, in.Facts, in.Lanes
	service, _ := e.asksService().In(f)
	a, asked := e.own(f)
	mode := ParseMode(a.Answer)
	h := plan.Health{State: plan.Serves, Leads: mode == Leader || mode == Standalone, Restarts: service.Restarts}
	switch me, _ := e.member(host); {
	case !asked && !service.Running():
		h.State = plan.Down
	case a.Late:
		return e.daemon().Silent(h.As(plan.Down, lastSeen(a)), in, srvr(me.client))
	case asked && !mode.serves():
		return h.As(plan.Down, lastSeen(a))
	case mode == Silent:
		h.State = plan.Unclear
	case mode == Follower && e.uncounted(f) != "":
		return h.As(plan.Uncounted, e.uncounted(f))
	case e.beside(host, lanes) != "":
		h.Leads = false
		return h.As(plan.Uncounted, e.beside(host, lanes))
	}
	return h
}

// serving reports whether a server serves by its own word.
func (e *ensemble) serving(f plan.Facts) bool {
	return e.health(plan.Input{Lanes: map[string]plan.Facts{"": f}}.On("")).Counts()
}

// electing says that enough servers run for a quorum and none of them serves: they are electing
// a leader, or have lost the one they had.
func (e *ensemble) electing(ms []plan.Member) string {
	waiting, size := 0, len(e.servers)
	for _, m := range ms {
		size = max(size, len(e.listIn(m.Facts)))
		for _, s := range e.servers {
			if a, ok := srvr(s.client).In(m.Facts); ok && a.Open && !ParseMode(a.Answer).serves() {
				waiting++
			}
		}
		if m.Serving {
			return ""
		}
	}
	if waiting < rolling.Quorum(size) {
		return ""
	}
	return fmt.Sprintf("%d of its servers run, and none of them leads.", waiting)
}

// ask is what health must know of one member.
func (e *ensemble) ask(host string) []plan.Query {
	if s, ok := e.member(host); ok {
		return append(e.askMetrics(), srvr(s.client), e.asksService())
	}
	return []plan.Query{e.asksService()}
}

// mntr asks a server for its metrics. It only answers if four_letter_words allows that.
func mntr(address string) steps.TCP { return steps.TCP{Address: address, Send: "mntr"} }

func (e *ensemble) askMetrics() []plan.Query {
	return providers.Map(e.servers, func(m member) plan.Query { return mntr(m.client) })
}

// uncounted says that the leader has fewer followers than say that they follow it; "" if it has all, or may not tell.
// It doesn't name them, so this speaks against each follower.
func (e *ensemble) uncounted(f plan.Facts) string {
	leader, synced, followers := "", 0.0, 0
	for _, m := range e.servers {
		a, _ := mntr(m.client).In(f)
		if Mode(said(a.Answer, "zk_server_state")) == Follower {
			followers++
		} else if n, err := strconv.ParseFloat(said(a.Answer, "zk_synced_followers"), 64); err == nil && n >= synced {
			leader, synced = m.host, n
		}
	}
	if leader == "" || int(synced) >= followers {
		return ""
	}
	return fmt.Sprintf("the leader on %s counts only %d of %d followers", leader, int(synced), followers)
}

// hasData reports whether a server keeps transactions or a snapshot of some. A server that
// never saw a client writes snapshot.0, which is empty. If its directory can't be read, the
// server is assumed to have data, and lost is true.
func hasData(f plan.Facts, versionDirs []string) (data, lost bool) {
	for _, dir := range versionDirs {
		l, read := steps.Listing{Path: dir}.In(f)
		if !read || l.Error != "" {
			return true, true
		}
		for _, x := range l.Entries {
			if strings.HasPrefix(x.Name, "log.") || strings.HasPrefix(x.Name, "snapshot.") && x.Name != "snapshot.0" {
				return true, false
			}
		}
	}
	return false, false
}

// healthy is the gate of one server: it serves, exactly one server leads, and the leader counts it. Servers that are
// not up yet do not count against it.
func (e *ensemble) healthy(s member) (qs []plan.Query, until func(plan.Facts) (bool, string)) {
	return append(e.askAll(), e.askMetrics()...), func(f plan.Facts) (bool, string) {
		own, leaders, up, silent := Mode(""), 0, 0, false
		seen := ""
		for _, m := range e.servers {
			a, _ := srvr(m.client).In(f)
			mode := ParseMode(a.Answer)
			if m.host == s.host {
				own, seen = mode, lastSeen(a)
			}
			if mode.serves() {
				up++
			}
			if mode == Leader || mode == Standalone && m.host == s.host {
				leaders++
			}
			silent = silent || mode == Silent
		}
		switch {
		case own == "":
			return false, fmt.Sprintf("%s; %d of %d serving, quorum %d", seen, up, len(e.servers), rolling.Quorum(len(e.servers)))
		case leaders != 1 && !(leaders == 0 && silent):
			return false, fmt.Sprintf("this server is %s, and %d servers lead", own, leaders)
		case own == Follower && e.uncounted(f) != "":
			return false, e.uncounted(f)
		}
		return true, string(own)
	}
}

// rejoined waits for the servers that served before and run without a quorum now: after an
// election one may try to follow the wrong leader until initLimit is over, and the next
// step would begin with one server less than the plan counts on. A server that is lost
// isn't waited for. A timeout doesn't fail the gate, because the changed server can't be spared
// for a restore then. The walk looks at all servers next, and fails the run.
func (e *ensemble) rejoined(s member) func(lanes map[string]plan.Facts) []plan.Operation {
	return func(lanes map[string]plan.Facts) []plan.Operation {
		var others []member
		w := steps.WaitFor{What: "the other ZooKeeper servers to serve", Timeout: e.start, Anyway: true}
		for _, m := range e.servers {
			if m.host != s.host && e.mode(lanes[m.host]).serves() && !e.awaitsMembers(m, s, lanes) {
				others, w.Queries = append(others, m), append(w.Queries, srvr(m.client))
			}
		}
		w.Until = func(f plan.Facts) (bool, string) {
			for _, m := range others {
				if a, _ := srvr(m.client).In(f); a.Open && !ParseMode(a.Answer).serves() {
					return false, "on " + m.host + " " + lastSeen(a)
				}
			}
			return true, ""
		}
		if len(others) == 0 {
			return nil
		}
		return []plan.Operation{w}
	}
}

// awaitsMembers reports whether a server's file lacks a declared one, while the changed server's lacked it too. It may
// then only rejoin by its own restart.
func (e *ensemble) awaitsMembers(m, changed member, lanes map[string]plan.Facts) bool {
	lacksOne := func(host string) bool {
		list := e.listIn(lanes[host])
		unlisted := func(s member) bool { return list[strconv.Itoa(s.id)] == "" }
		return len(list) > 0 && slices.ContainsFunc(e.servers, unlisted)
	}
	return lacksOne(m.host) && lacksOne(changed.host)
}

func lastSeen(a steps.TCPFact) string {
	switch {
	case turnsAway(a):
		return "the server " + turnedAway
	case a.Error != "":
		return a.Error
	case !a.Open:
		return "no answer on the client port"
	case strings.Contains(string(a.Answer), "not currently serving"):
		return "the server runs without a quorum"
	}
	return "the server doesn't report its state"
}

const turnedAway = "closes the connection without an answer, as it does beyond max_client_connections"

func turnsAway(a steps.TCPFact) bool { return a.Open && a.Error == "" && len(a.Answer) == 0 }
