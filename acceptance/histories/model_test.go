package histories

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/acceptance/world"
)

// invariants must hold after every run of clusterform. Each returns what is wrong, "" for nothing.
var invariants = []struct {
	name   string
	broken func(*trial, *outcome) string
}{
	{"the exit code tells what happened", func(_ *trial, o *outcome) string {
		if !slices.Contains(o.exits, o.exit) {
			return fmt.Sprintf("the exit code is %d, want one of %v", o.exit, o.exits)
		}
		return ""
	}},
	{"nothing foreign is touched", values(foreign)},
	{"the plan names each difference", allNamed},
	{"the overview has each change and each restart", overviewIsComplete},
	{"the proxy grants what marathon-lb did", doorsHold},
	{"names lead to the platforms of their apps", namesHold},
	{"the data of volumes survives", volumesSurvive},
	{"no plan, saved plan, page or error contains a secret, present or past", secretsStayHidden},
	{"files have the right content", values(kind(fileOf))},
	{"daemons have the right command line", values(kind(flagOf))},
	{"apps have the right definition", values(kind(appOf))},
	{"jobs have the right definition", values(kind(jobOf))},
	{"routes lead to their apps", values(kind(routeOf))},
	{"daemons run, and restart only for a reason", daemonsStay},
	{"members only restart in a simulated step", restartsAreSimulated},
	{"tasks end only for a reason", tasksStay},
	{"no app falls below its budget", budgets},
	{"a run that succeeds leaves everything serving", servesAtExit},
	{"a complete run leaves no agent drained or in maintenance", noneDrained},
	{"no run leaves a file on the workstation", noStateFile},
	{"exactly the tasks of the apps run", noOrphans},
	{"a second plan is empty", func(t *trial, o *outcome) string {
		// After a restore, ledgers still list newer apps.
		if !o.complete || o.restores {
			return ""
		}
		out, elsewhere := &output{}, t.command("plan", "-detailed-exitcode")
		elsewhere.OnLaptop = !o.OnLaptop
		if exit := t.w.Run(elsewhere, nil, out); exit != 0 {
			return fmt.Sprintf("the next plan, on another workstation, exited with %d:\n%s", exit, out)
		}
		return ""
	}},
	{"another workstation sees the same plan", samePlanElsewhere},
}

// may allows the values of a snapshot beside those that are allowed already.
func (o *outcome) may(s snapshot) {
	for k, v := range s {
		o.allowed[k] = append(o.allows(k), v)
	}
}

// must allows only the values of a snapshot.
func (o *outcome) must(s snapshot) {
	for k, v := range s {
		o.allowed[k] = []string{v}
	}
}

func (o *outcome) allows(k key) []string {
	if list, set := o.allowed[k]; set {
		return list
	}
	return []string{o.before[k]}
}

// mayChange reports whether the run may have changed one of some values.
func (o *outcome) mayChange(fits func(key) bool) bool {
	for k, list := range o.allowed {
		if fits(k) && slices.ContainsFunc(list, func(v string) bool { return v != o.before[k] }) {
			return true
		}
	}
	return false
}

func kind(name string) func(key) bool { return func(k key) bool { return k.kind == name } }

func foreign(k key) bool {
	return slices.Contains(foreignFiles, k.name) || k.name == "/etc/other.conf" || strings.HasPrefix(k.name, teamsDir) ||
		inVolume(k) || k.kind == appOf && !slices.Contains(appNames, appName(k.of))
}

// ofMesos selects the settings of a host's Mesos daemon.
func ofMesos(host string) func(key) bool {
	return func(k key) bool {
		isFile := k.kind == fileOf && strings.Contains(k.name, "/mesos") && !inVolume(k)
		return k.of == host && (k.kind == flagOf || isFile)
	}
}

// moves reports whether a host may have joined or left the cluster, wholly or in part.
func (o *outcome) moves(host string) bool {
	k := key{flagOf, host, "attributes/rack"}.file()
	if slices.Contains(o.retired, host) { // its files stay, so they don't tell
		return true
	}
	list := append([]string{o.before[k]}, o.allows(k)...)
	outside := slices.Contains(list, "") || o.before[key{fileOf, host, "/etc/mesos/zk"}] == ""
	inside := slices.Max(list) != "" || len(o.before.where(ofMesos(host))) > 0
	return isAgent(host) && outside && inside
}

// values compares some of the values after a run with those that the model allows.
func values(selected func(key) bool) func(*trial, *outcome) string {
	return func(t *trial, o *outcome) string {
		keys := differences(o.before, o.after)
		for k := range o.allowed {
			keys = append(keys, k)
		}
		proxies := o.before.runs("m2", "haproxy") && o.after.runs("m2", "haproxy")
		var wrong []string
		for _, k := range keys {
			_, decided := o.allowed[k]
			switch daemon := mesosDaemon(k.of); {
			case !selected(k), k.kind == pidOf, k.kind == taskOf, inVolume(k), slices.Contains(o.allows(k), o.after[k]):
			case k.kind == flagOf && (!o.after.runs(k.of, daemon) || !decided && !o.before.runs(k.of, daemon)):
			case k.kind == routeOf && !o.complete && !proxies:
			case !decided && ofMesos(k.of)(k) && (o.moves(k.of) || t.unfinished && !o.before.runs(k.of, daemon)):
			case !decided && t.respells(o, k):
			default:
				wrong = append(wrong, fmt.Sprintf("%s is %q, want one of %q; before the run it was %q",
					k, o.after[k], o.allows(k), o.before[k]))
			}
		}
		slices.Sort(wrong)
		return strings.Join(slices.Compact(wrong), "\n")
	}
}

// respells reports whether a run may write a setting of an adopted daemon in its own way. The observer
// checks that none is lost.
func (t *trial) respells(o *outcome, k key) bool {
	daemon := key{pidOf, k.of, mesosDaemon(k.of)}
	switch {
	case strings.HasPrefix(k.name, world.ZooCfg):
		daemon.name = "zookeeper"
	case k.name == "/etc/default/marathon":
		daemon.name = "marathon"
	case !ofMesos(k.of)(k):
		return false
	}
	return t.declared.adopted != "" && !o.restores && (t.restarts(o, daemon) || o.before[daemon] == "" || t.unfinished)
}

// staleFlag names a flag with which the Mesos daemon of a host doesn't run as its files say.
func staleFlag(s snapshot, host string) string {
	for k, v := range s.where(kind(fileOf)) {
		name, isFlag := strings.CutPrefix(k.name, "/etc/"+mesosDaemon(host)+"/")
		if k.of == host && isFlag && !strings.HasPrefix(name, "resources") && s[key{flagOf, host, name}] != v {
			return name
		}
	}
	return ""
}

// restarts reports whether a run has a reason to restart a daemon.
func (t *trial) restarts(o *outcome, daemon key) bool {
	zookeeper := func(k key) bool { return strings.HasPrefix(k.name, world.ZooCfg) }
	settings := key{fileOf, daemon.of, "/etc/default/marathon"}
	reconfigured := daemon.name == "marathon" && o.before[settings] != o.after[settings]
	if reconfigured || slices.Contains(o.maintained, daemon.of) {
		return true
	}
	switch daemon.name {
	case "zookeeper":
		return o.restores || o.mayChange(zookeeper)
	case "marathon", "metronome": // they exit when they lose ZooKeeper or the master
		return t.restarts(o, key{pidOf, "m1", "zookeeper"}) || t.restarts(o, key{pidOf, "m1", "mesos-master"})
	case "mesos-master": // it exits when its session with the only ZooKeeper server expires
		return o.restores || o.mayChange(zookeeper) || o.mayChange(ofMesos(daemon.of))
	case "haproxy":
		return false
	}
	// A rollback restarts what the rollout restarted, also if a later run of that rollout took its flag back.
	hadOtherFlags := len(o.undone.where(kind(flagOf)).where(ofMesos(daemon.of))) > 0
	return hadOtherFlags || o.mayChange(ofMesos(daemon.of)) || isAgent(daemon.of) && t.declared.badFlag != ""
}

func daemonsStay(t *trial, o *outcome) string {
	for _, k := range differences(o.before.where(kind(pidOf)), o.after.where(kind(pidOf))) {
		switch {
		case o.before[k] == "", o.moves(k.of), slices.Contains(o.allows(k), o.after[k]):
		case o.after[k] == "" && (o.exit == 0 || o.exit == 1):
			return fmt.Sprintf("%s on %s no longer runs", k.name, k.of)
		case !t.restarts(o, k) && !t.unfinished:
			return fmt.Sprintf("%s on %s was restarted or stopped", k.name, k.of)
		}
	}
	if !o.complete {
		return ""
	}
	for _, h := range hosts {
		if runs := o.after.runs(h, mesosDaemon(h)); runs != (h == "m1" || slices.Contains(t.declared.agents, h)) {
			return fmt.Sprintf("%s on %s runs: %v", mesosDaemon(h), h, runs)
		} else if name := staleFlag(o.after, h); runs && name != "" {
			return fmt.Sprintf("%s on %s doesn't run with its file %s", mesosDaemon(h), h, name)
		}
	}
	return ""
}

// tasksStay compares the ids of tasks. A task ends when its app gets another version or fewer
// instances, or when its agent changes; no history consents to more.
func tasksStay(t *trial, o *outcome) string {
	ended := map[string]int{}
	for k, host := range o.before.where(kind(taskOf)) {
		version := key{appOf, k.of, "version"}
		switch {
		case o.after[k] != "" && o.complete && o.after[version] != o.before[version]:
			return fmt.Sprintf("%s has another version, and its task %s is still there", k.of, k.name)
		case o.after[k] != "", o.before[version] == world.Broken, t.stopped != key{}:
		case o.mayChange(func(x key) bool { return x == version }),
			t.declared.apps[appName(k.of)].version == world.Broken:
		case slices.Contains(o.reverts, appName(k.of)):
		case t.restarts(o, key{pidOf, host, "mesos-slave"}), t.rerouted(o, appName(k.of)):
		default:
			ended[k.of]++
		}
	}
	for id, n := range ended {
		k := key{appOf, id, "instances"}
		if fewer := number(o.before[k]) - number(o.after[k]); n > fewer {
			return fmt.Sprintf("%d tasks of %s ended, whose version and agents stay", n, id)
		}
	}
	return ""
}

// rerouted reports whether an app may get another route, which is a part of its definition.
func (t *trial) rerouted(o *outcome, name string) bool {
	route := key{routeOf, "m2", t.declared.apps[name].route}
	mayLose := o.mayChange(func(k key) bool { return k == route }) && slices.Contains(o.Args, "-rollback")
	return route.name != "" && (mayLose || t.unfinished || o.before[route] != name || o.after[route] != name)
}

func number(text string) int {
	n, _ := strconv.Atoi(text) // 0 for what doesn't exist
	return n
}

// instances is the smallest number of instances that an app has before or after a run.
func (o *outcome) instances(name string) int {
	in := func(s snapshot) (n int) {
		for platform := range world.Marathons {
			n = max(n, number(s[key{appOf, platform + "/" + name, "instances"}]))
		}
		return n
	}
	return min(in(o.before), in(o.after))
}

// budgets holds every app to its upgrade strategy: half of its instances serve.
func budgets(_ *trial, o *outcome) string {
	for name, served := range o.served {
		if slices.Contains(o.reverts, name) {
			continue
		}
		if least := min(served, (o.instances(name)+1)/2); o.fewest[name] < least {
			return fmt.Sprintf("%d tasks of %s answered at the worst moment, want %d; before the run, %d did",
				o.fewest[name], name, least, served)
		}
	}
	return ""
}

func servesAtExit(t *trial, o *outcome) string {
	if o.exit != 0 {
		return ""
	}
	for name, served := range o.served {
		if want := min(served, o.instances(name)); o.atExit[name] < want {
			return fmt.Sprintf("%d tasks of %s answered when the run ended, want %d", o.atExit[name], name, want)
		}
	}
	if len(o.silent) > 0 {
		return fmt.Sprintf("the Marathons %v answered before the run, and not when it ended", o.silent)
	}
	return ""
}

func noneDrained(t *trial, o *outcome) string {
	var list struct {
		Slaves []struct {
			PID         string
			Deactivated bool
		}
	}
	at := t.w.Site().Addresses
	if !o.complete || !get(t.w, "http://"+at["m1"]+":5050/slaves", &list) {
		return ""
	}
	for _, a := range list.Slaves {
		for _, host := range t.declared.agents {
			if a.Deactivated && strings.Contains(a.PID, "@"+at[host]+":") {
				return "the agent on " + host + " is deactivated"
			}
		}
	}
	var schedule struct{ Windows []any }
	if get(t.w, "http://"+at["m1"]+":5050/maintenance/schedule", &schedule); len(schedule.Windows) > 0 {
		return fmt.Sprint("the maintenance schedule has ", schedule.Windows)
	}
	return ""
}

func noOrphans(_ *trial, o *outcome) string {
	var want []string
	for k, version := range o.after.where(func(k key) bool { return k.kind == appOf && k.name == "version" }) {
		instances := number(o.after[key{appOf, k.of, "instances"}])
		want = append(want, slices.Repeat([]string{"/" + appName(k.of) + " " + version}, instances)...)
	}
	slices.Sort(want)
	if got := slices.Sorted(slices.Values(o.answers)); o.complete && !slices.Equal(got, want) {
		return fmt.Sprintf("the tasks answer %q, want %q", got, want)
	}
	return ""
}
