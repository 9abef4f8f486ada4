package view

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
)

// tiles is how many hosts of a state stand on the page by themselves.
const tiles = 60

// hosts is the map of groups and hosts. Each change counts for the group that bounds it,
// so that a master's restart doesn't show among the ZooKeeper servers of the same hosts.
func (g *pager) hosts() part {
	worst := map[[2]string]plan.Risk{} // by group and host
	changes := map[[2]string]bool{}
	for _, it := range g.p.Items {
		if !it.Action.IsChange() || inAPI(&it) {
			continue
		}
		k := [2]string{it.Group, it.Lane}
		changes[k] = true
		if r := worst[k]; it.Risk.Level > r.Level || it.Risk.Level == r.Level && it.Risk.Tasks > r.Tasks {
			worst[k] = it.Risk
		}
	}
	var cards parts
	member := map[string]bool{}
	card := func(group, name string, lanes []string) {
		by := map[plan.Level][]string{}
		for _, l := range lanes {
			k := [2]string{group, l}
			level := worst[k].Level
			switch {
			case g.p.Unreachable[l] != "":
				level = unreached
			case !changes[k]:
				level = unchanged
			}
			by[level] = append(by[level], l)
		}
		var states parts
		for _, level := range slices.Backward(slices.Sorted(maps.Keys(by))) {
			states = append(states, nl, g.state(level, by[level]))
		}
		cards = append(cards, nl,
			el("div", class("card"), el("h3", g.text(name), sp, el("small", number(len(lanes)))), states, nl))
	}
	for _, s := range g.p.Groups {
		for _, m := range s.Members {
			member[m] = true
		}
		card(s.Group, s.Group, s.Members)
	}
	var others []string
	for _, l := range g.p.Lanes {
		if !member[l] || changes[[2]string{"", l}] {
			others = append(others, l)
		}
	}
	for _, l := range slices.Sorted(maps.Keys(g.p.Unreachable)) {
		if !member[l] && !slices.Contains(others, l) {
			others = append(others, l)
		}
	}
	if len(others) > 0 {
		name := "Outside groups"
		if len(g.p.Groups) == 0 {
			name = "All hosts"
		}
		card("", name, others)
	}
	return when(cards != nil, chapter("hosts", "Hosts", el("div", class("cards"), cards, nl)))
}

// States of a host beside the levels of risk.
const (
	unchanged plan.Level = -1
	unreached plan.Level = 100
)

var stateTexts = map[plan.Level]shown{
	unchanged: "Unchanged", unreached: "Unreachable", plan.Safe: "Change without a restart", plan.Reload: "Reload",
	plan.Restart: "Restart", plan.Drains: "Tasks move", plan.Kills: "Tasks end",
	plan.Irreversible: "Irreversible change",
}

// state shows the hosts of a card to which the same happens. Many are named by ranges, and folded.
func (g *pager) state(level plan.Level, lanes []string) part {
	name := cmp.Or(map[plan.Level]string{unchanged: "none", unreached: "lost"}[level],
		riskClass(plan.Risk{Level: level}))
	text, names := parts{stateTexts[level], shown(": " + plural(len(lanes), "host"))}, el("ul", items(g.texts(lanes)))
	if len(lanes) > tiles {
		text = append(text, sp, el("small", g.text(hostRanges(lanes))))
		names = el("details", el("summary", shown("Each host")), names)
	}
	return el("div", class("state "+name), el("p", text), names)
}

var numbered = lazy.Compile(`^(.*?)(\d{1,9})(\D?)$`)

// hostRanges names hosts, and from a dozen on joins those with consecutive numbers: a1 to a9.
func hostRanges(names []string) string {
	if len(names) <= listedHosts {
		return strings.Join(names, ", ")
	}
	type host struct {
		name, before, after string
		n, digits           int
	}
	hosts := make([]host, len(names))
	for i, name := range names {
		hosts[i] = host{name: name, before: name, n: -1}
		if m := numbered.FindStringSubmatch(name); m != nil {
			n, _ := strconv.Atoi(m[2]) // nine digits at most
			hosts[i] = host{name, m[1], m[3], n, len(m[2])}
		}
	}
	slices.SortFunc(hosts, func(a, b host) int {
		return cmp.Or(cmp.Compare(a.before, b.before), cmp.Compare(a.after, b.after), cmp.Compare(a.n, b.n), cmp.Compare(a.name, b.name))
	})
	// a9 is followed by a10, and a09 too, but a09 is not followed by a010.
	follows := func(a, b host) bool {
		return a.n >= 0 && b.before == a.before && b.after == a.after && b.n == a.n+1 &&
			b.digits == max(a.digits, len(itoa(b.n)))
	}
	var parts []string
	for run := range RunsOf(hosts, follows) {
		if len(run) > 2 {
			parts = append(parts, run[0].name+" to "+run[len(run)-1].name)
			continue
		}
		for _, h := range run {
			parts = append(parts, h.name)
		}
	}
	return strings.Join(parts, ", ")
}
