package histories

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/acceptance/world"
)

// trial takes a world through a history, and remembers what the model must know of the past.
type trial struct {
	w   world.World
	log func(format string, args ...any)

	declared, earlier config   // now, and before the last edit
	seen              snapshot // after the last step
	// working has each agent as it last served with its files, and each app as it last served.
	working snapshot
	rollout rollout // the last one
	// unfinished says that the last run failed or was cut short.
	unfinished bool
	stopped    key // the daemon that was stopped by hand
	counter    int // gives values that nothing had before
	// onlyMain says that the Marathon "spare" and Metronome don't exist yet.
	onlyMain bool
	// retired are the adopted agents that were undeclared in the last complete run, or in one since.
	retired   []string
	handEdits []snapshot
	// revived are the apps that a restore has brought back. They count as adopted, so steps keep their blocks.
	revived []string
	// adoptedFiles are the names of the files that adopt wrote.
	adoptedFiles []string
}

// violation ends a trial, as a panic.
type violation struct{ invariant, text string }

// outcome is a run of clusterform, with what the model allows it.
type outcome struct {
	world.Command
	exit          int
	said          *output
	before, after snapshot
	worked        snapshot // see trial.working
	retired       []string // see trial.retired
	// served counts the tasks of each app that answered when the run began, fewest the least that
	// did while it ran, and atExit when it ended. answers are those after the cluster came to rest.
	served, fewest, atExit map[string]int
	answers                []string
	silent                 []string // the Marathons that answered before the run, and not at its end

	exits   []int
	allowed map[key][]string // values, where they may differ from those before
	// maintained are the hosts that the run may take down.
	maintained []string
	// undone is the way back that a rollback took.
	undone snapshot
	// restores says that the run may restart the daemons that have the data of a backup.
	restores bool
	// reverts are the names of the apps that differ from the backup.
	reverts []string
	// continues is the output of a killed run, whose effects may only show after this one.
	continues string
	// complete says that the run must leave nothing to do.
	complete bool
}

// cut sends a signal to a run: after a share of its progress, and a delay.
type cut struct {
	signal  os.Signal // nil for none
	percent int
	delay   time.Duration
}

var delays = []time.Duration{0, 30, 70, 150, 400, 1200, 4000, 12000} // ms

func cutAt(signal os.Signal, n int) cut {
	return cut{signal, n % 100, delays[n/100%len(delays)] * time.Millisecond}
}

// output reads the JSON lines of a run, and cuts the run short.
type output struct {
	cut     cut
	signals chan os.Signal

	mu               sync.Mutex
	partial          []byte
	lines            [][]byte
	planned, reached int
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.partial = append(o.partial, p...)
	for {
		line, rest, whole := bytes.Cut(o.partial, []byte("\n"))
		if !whole {
			return len(p), nil
		}
		o.partial, o.lines = rest, append(o.lines, line)
		has := func(kind string) bool { return bytes.Contains(line, []byte(`"type":"`+kind+`"`)) }
		if has("planned_change") {
			o.planned += 2 // it starts and completes
		} else if o.cut.signal != nil && (has("apply_start") || has("apply_complete")) {
			if o.reached++; o.reached*100 > o.cut.percent*(o.planned-1) {
				signal := o.cut.signal
				time.AfterFunc(o.cut.delay, func() { o.signals <- signal })
				o.cut.signal = nil
			}
		}
	}
}

func (o *output) json() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return string(bytes.Join(o.lines, []byte("\n")))
}

// String returns what the run said, for people.
func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	var b strings.Builder
	last := ""
	for _, text := range o.lines {
		var l struct {
			Type       string
			Message    string `json:"@message"`
			Diagnostic struct{ Detail string }
			Hook       struct{ Operation, Line string }
			Change     struct {
				Reasons, Notes  []string
				Deltas, Effects json.RawMessage
			}
		}
		if json.Unmarshal(text, &l) != nil {
			l.Message = string(text)
		} else if (l.Type == "apply_progress" || l.Type == "apply_start") && !*verbose {
			continue
		}
		parts := append([]string{l.Message, l.Diagnostic.Detail, l.Hook.Operation, l.Hook.Line}, l.Change.Reasons...)
		parts = append(parts, string(l.Change.Effects), fmt.Sprintf("%.400s", l.Change.Deltas))
		parts = slices.DeleteFunc(append(parts, l.Change.Notes...), func(s string) bool { return s == "" })
		if line := strings.Join(parts, " | "); line != last {
			fmt.Fprintln(&b, line)
			last = line
		}
	}
	return b.String()
}

// command returns a command for the configuration as it is declared.
func (t *trial) command(args ...string) world.Command {
	if args[0] == "apply" {
		args = append(args, "-auto-approve", "-lock-timeout=2m")
	}
	return world.Command{Name: "test", HCL: t.declared.hcl(t.w.Site()), Args: append(args, "-json")}
}

// run runs a command while it watches the apps, and observes the cluster when it has come to rest.
// Until the caller allows more, nothing may have changed.
func (t *trial) run(c world.Command, at cut) *outcome {
	c.OnLaptop = t.unfinished && c.Name == "test"
	o := &outcome{Command: c, before: t.seen, worked: maps.Clone(t.working), allowed: map[key][]string{}}
	t.retired = slices.Concat(t.retired, t.declared.retired())
	o.retired = t.retired
	o.served = count(t.w.Answers())
	o.fewest = maps.Clone(o.served)
	silent := func(platform string) bool { return !t.answers(platform) }
	answered := slices.DeleteFunc(slices.Sorted(maps.Keys(world.Marathons)), silent)
	stop := t.w.Watch(func(answers []string) {
		now := count(answers)
		for name, n := range o.fewest {
			o.fewest[name] = min(n, now[name])
		}
	})
	began, out := time.Now(), &output{cut: at, signals: make(chan os.Signal, 1)}
	o.exit = t.w.Run(c, out.signals, out)
	o.atExit, o.silent = count(t.w.Answers()), slices.DeleteFunc(answered, t.answers)
	t.log("    %s: exit %d after %v", strings.Join(c.Args, " "), o.exit, time.Since(began).Round(time.Second))
	if o.said = out; *verbose {
		t.log("%s", o.said)
	}
	t.look()
	stop()
	o.after, o.answers = t.seen, t.w.Answers()
	return o
}

func (t *trial) answers(platform string) bool {
	status, _ := t.w.Request("GET", marathonURL(t.w, platform)+"/v2/leader", "", "")
	return status == 200
}

func count(answers []string) map[string]int {
	out := map[string]int{}
	for _, a := range answers {
		out[appName(a)]++
	}
	return out
}

// look waits until the cluster is at rest, and observes it. A cluster that lacks agents may never
// get there; the invariants decide whether that is wrong.
func (t *trial) look() {
	s := t.w.Site()
	for limit := time.Now().Add(90*time.Second + s.Limit); !t.atRest() && time.Now().Before(limit); {
		time.Sleep(s.Interval)
	}
	t.seen = observe(t.w, t.seen)
}

func (t *trial) atRest() bool {
	type listed struct {
		PID                 string
		Active, Deactivated bool
	}
	var list struct{ Slaves []listed }
	get(t.w, "http://"+t.w.Site().Addresses["m1"]+":5050/slaves", &list)
	for _, h := range agents {
		address := t.w.Site().Addresses[h] + ":5051"
		connected := func(a listed) bool { return strings.HasSuffix(a.PID, "@"+address) && (a.Active || a.Deactivated) }
		if get(t.w, "http://"+address+"/metrics/snapshot", &struct{}{}) && !slices.ContainsFunc(list.Slaves, connected) {
			return false
		}
	}
	want, unsure := map[string]int{}, map[string]bool{}
	for platform, host := range world.Marathons {
		apps, answered := appsOf(t.w, platform)
		if t.stopped == (key{pidOf, host, "marathon"}) && !answered {
			_, processes := t.w.Inspect(host)
			return processes["marathon"].PID == ""
		} else if !answered && (platform == "main" || !t.onlyMain) {
			return false
		}
		for _, a := range apps {
			name := appName(a.ID)
			want[name] += a.Instances
			if a.Env["VERSION"] == world.Broken { // its deployment never ends
				unsure[name] = true
			} else if a.TasksHealthy != a.Instances || len(a.Deployments) > 0 {
				return false
			}
		}
	}
	if s := t.w.Site(); !s.NoJobs && !t.onlyMain && !get(t.w, "http://"+s.Addresses["m2"]+":9000/info", &struct{}{}) {
		return false
	}
	have := count(t.w.Answers())
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(have)), maps.Keys(want)) {
		// A stopped agent keeps tasks that Marathon has replaced.
		if extra := have[name] - want[name]; !unsure[name] && (extra < 0 || extra > 0 && !isAgent(t.stopped.of)) {
			return false
		}
	}
	return true
}

// judge checks all invariants, and remembers what works.
func (t *trial) judge(o *outcome) {
	var v violation
	for _, i := range invariants {
		if text := i.broken(t, o); text != "" {
			v.invariant, v.text = cmp.Or(v.invariant, i.name), v.text+fmt.Sprintf("- %s: %s\n", i.name, text)
		}
	}
	if v.invariant != "" {
		v.text += fmt.Sprintf("\nclusterform %s exited with %d:\n%s", strings.Join(o.Args, " "), o.exit, o.said)
		panic(v)
	}
	if t.seen.runs(t.stopped.of, t.stopped.name) {
		t.stopped = key{}
	}
	if o.complete {
		t.retired = t.declared.retired()
	}
	replace := func(part func(key) bool) {
		maps.DeleteFunc(t.working, func(k key, _ string) bool { return part(k) })
		maps.Copy(t.working, t.seen.where(part))
	}
	type listed struct {
		Hostname string
		Active   bool
	}
	var master struct{ Slaves []listed }
	addresses := t.w.Site().Addresses
	get(t.w, "http://"+addresses["m1"]+":5050/slaves", &master)
	for _, h := range agents {
		serves := t.seen.runs(h, "mesos-slave") && slices.Contains(master.Slaves, listed{addresses[h], true})
		removed := t.seen[key{flagOf, h, "attributes/rack"}.file()] == "" || slices.Contains(t.retired, h) && !serves
		if removed || serves && staleFlag(t.seen, h) == "" {
			replace(func(k key) bool { return k.of == h })
		}
	}
	for platform := range world.Marathons {
		for _, name := range appNames {
			if id := platform + "/" + name; t.seen[key{appOf, id, "version"}] != world.Broken {
				replace(func(k key) bool { return k.of == id })
			}
		}
	}
}

// fresh returns a value that nothing had before.
func (t *trial) fresh() string {
	t.counter++
	return strconv.Itoa(t.counter)
}
