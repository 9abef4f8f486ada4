package histories

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/world"
)

// rollout is what a rollback may undo.
type rollout struct {
	// ways holds the values that it replaced. Runs that were cut short give several ways back: with
	// another configuration, the next run may count as a part of their rollout or as a new one.
	ways []snapshot
	// mayRefuse says that the manual lets clusterform refuse the rollback.
	mayRefuse bool
	// keepsApps says that Marathon didn't answer, so that the earlier versions of apps are unknown.
	keepsApps bool
}

// record adds a run to the last rollout, or begins a new one.
func (t *trial) record(o *outcome) {
	replaced, changed := snapshot{}, false
	for _, k := range differences(o.before, o.after) {
		changed = changed || k.kind != taskOf
		switch {
		case k.kind == taskOf, k.kind == pidOf && o.before[k] != "":
		case k.kind == flagOf && !o.before.runs(k.of, mesosDaemon(k.of)):
		case o.before[k] == world.BrokenValue, o.before[key{appOf, k.of, "version"}] == world.Broken:
			replaced[k] = o.worked[k] // nobody wants back what never worked
		default:
			replaced[k] = o.before[k]
		}
	}
	r := &t.rollout
	switch {
	case t.unfinished && changed:
		for _, way := range r.ways {
			for k, v := range replaced {
				if _, earlier := way[k]; !earlier {
					way[k] = v
				}
			}
		}
		r.ways = append(r.ways, replaced)
	case changed:
		*r = rollout{ways: []snapshot{replaced}}
	case t.unfinished || o.exit != 0: // it may have begun a rollout
		r.ways = append(r.ways, replaced)
	}
	r.mayRefuse = r.mayRefuse || slices.ContainsFunc(agents, o.moves)
	r.keepsApps = r.keepsApps || !o.before.runs("m1", "marathon")
	t.unfinished = !o.complete
	// The proxy's host is a member that joins or leaves.
	r.mayRefuse = r.mayRefuse || strings.Contains(o.said.json(), `"addr":"proxy.edge.follower"`)
}

// rollBack undoes the last rollout. The operator may also take back the last edit.
func (t *trial) rollBack(n int, at cut) {
	o := t.run(t.command("apply", "-rollback"), at)
	killed := o.exit == -1 && at.signal != nil
	switch {
	case o.exit == 7 && (t.rollout.mayRefuse || t.namesStopped(o) || o.keepsAName()):
		o.exits = []int{7}
	case killed:
		o.exits = []int{-1}
		for _, way := range t.rollout.ways {
			o.partly(way)
			o.may(flagsIn(way))
		}
	default:
		o.exits = []int{0}
		t.allowClosest(o)
	}
	t.judge(o)
	for k := range o.before.where(kind(pidOf)) {
		// A stopped Marathon decides what later runs may refuse, so another daemon doesn't replace it.
		if !killed && o.after[k] == "" && !o.moves(k.of) && t.stopped.name != "marathon" {
			t.stopped = k // as it was before the rollout
		}
	}
	if killed {
		t.unfinished = true
		t.rollBack(n, cut{})
	} else if o.exit == 0 {
		if t.rollout = (rollout{}); n%2 == 0 {
			t.declared = t.earlier
		}
	}
}

// allowClosest allows the way back that explains most of what a rollback did.
func (t *trial) allowClosest(o *outcome) {
	var best map[key][]string
	fewest := 0
	for _, way := range t.rollout.ways {
		o.allowed = map[key][]string{}
		t.allowWay(o, way)
		wrong := values(func(key) bool { return true })(t, o)
		if best == nil || len(wrong) < fewest {
			best, fewest, o.undone = o.allowed, len(wrong), way
		}
	}
	o.allowed = best
}

func (t *trial) allowWay(o *outcome, way snapshot) {
	for k, v := range way {
		switch k.kind {
		case jobOf: // a rollback leaves jobs as they are
		case pidOf: // the rollout started it
			o.may(snapshot{k: ""})
		case routeOf: // its app may not come back
			o.partly(snapshot{k: v})
		case appOf:
			if o.must(snapshot{k: v}); t.appStays(o, way, k.of) {
				o.may(snapshot{k: o.before[k]})
			}
		case flagOf:
			o.must(snapshot{k: v})
			if _, replaced := way[k.file()]; !replaced { // a restart has only made it read a file edited by hand
				o.may(snapshot{k: o.before[k.file()]})
			}
		default:
			o.must(snapshot{k: v})
		}
	}
	o.may(flagsIn(way))
	for _, h := range hosts { // a daemon that restarts reads its files, also those edited by hand
		if o.mayChange(ofMesos(h)) || t.unfinished {
			for k := range t.declared.expected(t.w.Site()).where(kind(flagOf)) {
				if _, decided := o.allowed[k]; k.of == h && !decided {
					o.may(snapshot{k: o.before[k.file()]})
				}
			}
		}
	}
}

// appStays reports whether a rollback may leave an app alone: if it was removed or moved, or if
// Marathon doesn't answer.
func (t *trial) appStays(o *outcome, way snapshot, id string) bool {
	for k, v := range way.where(kind(appOf)) {
		if appName(k.of) == appName(id) && k.name == "version" && (k.of != id || v != "" && o.before[k] == "") {
			return true
		}
	}
	for k := range o.before.where(kind(appOf)) {
		if appName(k.of) == appName(id) && k.of != id { // its move was cut short
			return true
		}
	}
	declared := t.declared.apps[appName(id)]
	return t.rollout.keepsApps || !o.before.runs("m1", "marathon") || declared.platform+"/"+appName(id) != id
}

// flagsIn returns the flags that the files of Mesos daemons become.
func flagsIn(files snapshot) snapshot {
	out := snapshot{}
	for k, v := range files {
		if name, isFlag := strings.CutPrefix(k.name, "/etc/"+mesosDaemon(k.of)+"/"); isFlag {
			out[key{flagOf, k.of, name}] = v
		}
	}
	return out
}

// namesStopped reports whether a refusal is about the daemon that was stopped by hand.
func (t *trial) namesStopped(o *outcome) bool {
	said := o.said.String()
	return t.stopped != key{} && strings.Contains(said, t.stopped.of) && !strings.Contains(said, "added this host")
}
