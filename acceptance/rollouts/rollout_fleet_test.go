//go:build acceptance

package rollouts

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/workload"
	"github.com/clusterform/clusterform/steps/lab"
)

// fleet is a cluster in use: its hosts, its configuration, and the tasks that a framework keeps
// running.
type fleet struct {
	t   *testing.T
	top *testing.T // whose directories outlive those of its subtests
	lab *lab.State
	dir harness.Dir

	zookeeper, masters, agents []string
	version                    string
	isolators                  string
	rack                       string
	flags                      string // of the agents: a = "1", b = "2"
	rollout                    string // lines of the rollout block
	more                       string // further blocks of the cluster
	tasks                      *workload.Workload
	changes                    int             // see another
	forgetful                  bool            // the tasks do not outlive their agent
	login                      workload.Config // the framework's principal and secret, where masters require them
	// together allows ZooKeeper's servers to restart at the same time, which interrupts the
	// ensemble.
	together bool
}

const fleetHCL = `
clusterform {
  name = "fleet"
}

package_source "mesos" {
  deb {
    file = %q
  }
}

zookeeper "main" {
  open = true
  hosts = [%s]
  ids   = { %s }
  heap  = "128MB"
}

mesos "prod" {
  open = true
  version   = %q
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = [%s]
  }

  agents "default" {
    hosts          = [%s]
    containerizers = ["mesos"]
    isolators      = [%s]
    launcher       = "posix"
    attributes     = { rack = %q }
    resources      = { cpus = 1, mem = "512MB", disk = "1GB", ports = "31000-32000" }
    flags          = { %s }
  }
%s
  rollout {
    drain_timeout = "1m"
%s
  }
}
`

// newFleet declares a cluster; nothing is applied yet.
func newFleet(t *testing.T, s *lab.State, version string, masters, agents []string) *fleet {
	t.Helper()
	if real, err := suite.RealMesos(); err != nil {
		t.Fatal(err)
	} else if real.File != "" {
		version = real.Version
	}
	f := &fleet{t: t, top: t, lab: s, zookeeper: masters, masters: masters, agents: agents, version: version, isolators: `"posix/cpu", "posix/mem"`,
		rack: "r1", flags: `executor_registration_timeout = "5mins"`, rollout: `    max_unavailable = 2`}
	f.elsewhere()
	return f
}

func hostList(names []string) string { return "host." + strings.Join(names, ", host.") }

// write writes the configuration with the current settings.
func (f *fleet) write() {
	f.t.Helper()
	var ids []string
	for _, h := range f.zookeeper {
		ids = append(ids, fmt.Sprintf("%s = %s", h, strings.TrimLeft(h, "abcdefghijklmnopqrstuvwxyz")))
	}
	rollout := f.rollout
	if !strings.Contains(rollout, "drain =") { // by default, it would depend on where the tasks have gathered
		rollout += "\n    drain = \"always\""
	}
	suite.Write(f.t, f.dir, "main.cf.hcl", fmt.Sprintf(fleetHCL, mesostest.PackageOf(f.t, f.version), hostList(f.zookeeper), strings.Join(ids, ", "), f.version,
		hostList(f.masters), hostList(f.agents), f.isolators, f.rack, f.flags, f.more, rollout))
}

// elsewhere is the same configuration in another directory, as on the workstation
// of a colleague.
func (f *fleet) elsewhere() {
	f.t.Helper()
	f.dir = suite.NewDir(f.top, map[string]string{"hosts.cf.hcl": strings.Replace(harness.HostsHCL(f.lab, lab.UserOps, true), "  sudo ", "  connect_timeout = \"5s\"\n  sudo ", 1)})
	f.write()
}

// use starts n tasks, and waits until they run.
func (f *fleet) use(n int, obeys bool) {
	f.t.Helper()
	var masters []string
	for _, h := range f.masters {
		masters = append(masters, "http://"+suite.Address(f.t, f.lab, h)+":5050")
	}
	f.tasks = workload.Start(workload.Config{Masters: masters, Tasks: n, Obeys: obeys, Forgetful: f.forgetful, Principal: f.login.Principal, Secret: f.login.Secret, Dial: eitherWay})
	f.t.Cleanup(func() { f.stop() })
	f.settled()
}

func (f *fleet) stop() {
	f.t.Helper()
	if f.tasks == nil {
		return
	}
	if err := f.tasks.Stop(); err != nil {
		f.t.Error(err)
	}
	f.tasks = nil
}

// settled waits until all tasks and masters run. A master ends when the ensemble is down for
// longer than the master's session, and its service starts it again.
func (f *fleet) settled() {
	f.t.Helper()
	if err := f.tasks.Wait(time.Minute); err != nil {
		f.t.Fatal(err)
	}
	for _, h := range f.masters {
		suite.On(f.t, f.lab, h, "for i in $(seq 60); do systemctl -q is-active mesos-master && break; sleep 1; done")
	}
}

// name is the host of an address.
func (f *fleet) name(address string) string {
	for _, h := range f.lab.Hosts {
		if h.Address.String() == address {
			return h.Name
		}
	}
	return address
}

// processes are the tasks' processes of hosts.
func (f *fleet) processes(hosts ...string) string {
	f.t.Helper()
	var b strings.Builder
	for _, h := range hosts {
		fmt.Fprintf(&b, "%s: %s\n", h, suite.On(f.t, f.lab, h, "echo $(pgrep -x sleep -a | sed -n 's/ sleep 86399//p')"))
	}
	return b.String()
}

// announced is what a plan says about a rollout.
type announced struct {
	changes []plannedChange
	steps   []plannedStep
}

type plannedChange struct {
	Resource   suite.Resource
	Action     string
	Risk       string
	Operations []string
	Notes      []string
}

type plannedStep struct {
	Lanes  []string
	Groups []struct {
		Group         string
		Working, Down []string
		Serving, Need int
	}
}

// plan runs plan, which must find something to do.
func (f *fleet) plan() announced {
	f.t.Helper()
	r := suite.Must(f.t, f.dir, 2, "plan", "-detailed-exitcode", "-json")
	out := announcedIn(f.t, r.Stdout)
	if r := f.dir.Run(f.t.Context(), "plan"); r.Code == 0 {
		f.t.Logf("plan:\n%s", tail(r.Stdout, 3000))
	}
	return out
}

// announcedIn collects the plans of all passes from the JSON lines of a run.
func announcedIn(t *testing.T, text string) announced {
	t.Helper()
	var out announced
	for l := range strings.Lines(text) {
		var e struct {
			Type    string
			Change  plannedChange
			Rollout plannedStep
		}
		if err := json.Unmarshal([]byte(l), &e); err != nil {
			t.Fatalf("not a JSON line: %v: %s", err, l)
		}
		switch e.Type {
		case "planned_change":
			out.changes = append(out.changes, e.Change)
		case "rollout_step":
			out.steps = append(out.steps, e.Rollout)
		}
	}
	return out
}

func tail(s string, n int) string { return s[max(0, len(s)-n):] }

// moves returns how many tasks the plan drains or kills, by host.
func (a announced) moves() map[string]int {
	out := map[string]int{}
	for _, c := range a.changes {
		var n int
		for _, form := range []string{"drains %d task", "kills %d task"} {
			if k, _ := fmt.Sscanf(c.Risk, form, &n); k == 1 {
				out[c.Resource.Host] += n
			}
		}
	}
	return out
}

// together returns how many members of a group are down at the same time at most. group is the
// end of the group's name.
func (a announced) together(group string) int {
	n := 0
	for _, s := range a.steps {
		for _, g := range s.Groups {
			if strings.HasSuffix(g.Group, group) {
				n = max(n, len(g.Down))
			}
		}
	}
	return n
}

// rolled is what was seen of a rollout.
type rolled struct {
	announced
	harness.Result
	seen    *fleetWatch
	records []workload.Record // of tasks
}

// roll plans and applies the current configuration while a watcher looks at the cluster, and
// compares what was announced with what happened.
func (f *fleet) roll(what string) rolled {
	f.t.Helper()
	f.write()
	before := f.tasks.On()
	r := rolled{announced: f.plan()}
	old := len(f.tasks.Records())
	r.seen = f.watch()
	if r.Result = f.dir.Run(f.t.Context(), "apply", "-auto-approve"); r.Code != 0 {
		f.evidence()
		f.t.Fatalf("want exit status 0: %s", r.Result)
	}
	f.t.Logf("applied after %v", r.Elapsed.Round(10*time.Millisecond))
	f.settled()
	r.seen.end()
	r.records = f.tasks.Records()[old:]
	f.compare(what, r, before)
	suite.Must(f.t, f.dir, 0, "plan", "-detailed-exitcode")
	return r
}

// evidence logs the last messages of masters and agents, and the history of all tasks.
func (f *fleet) evidence() {
	f.t.Helper()
	for _, h := range f.masters {
		f.t.Logf("master on %s:\n%s", h, suite.On(f.t, f.lab, h, "journalctl -q -n 60 --no-pager -o cat -u mesos-master; { printf 'GET /frameworks HTTP/1.0\\r\\n\\r\\n'; sleep 1; } | bash -c 'exec 3<>/dev/tcp/127.0.0.1/5050; cat >&3; cat <&3' || :"))
	}
	for _, h := range f.agents {
		f.t.Logf("agent on %s:\n%s", h, suite.On(f.t, f.lab, h, "journalctl -q -n 40 --no-pager -o cat -u mesos-slave"))
	}
	for _, r := range f.tasks.Records() {
		f.t.Logf("%s %s", r.At.Format(time.TimeOnly), r)
	}
}

// compare fails if something happened to the cluster that the plan didn't announce.
func (f *fleet) compare(what string, r rolled, before map[string]int) {
	f.t.Helper()
	moves := r.moves()
	for h, n := range moves {
		if had := before[suite.Address(f.t, f.lab, h)]; n != had {
			f.t.Errorf("%s: the plan moves %d tasks of %s, which had %d", what, n, h, had)
		}
	}
	moved := map[string]int{}
	for _, k := range r.records {
		h := f.name(k.Host)
		if k.Lost() {
			f.t.Errorf("%s: a task was lost: %s", what, k)
		}
		if k.Ran && k.State == "TASK_KILLED" {
			if moved[h]++; moves[h] == 0 && before[k.Host] > 0 {
				f.t.Errorf("%s: a task was killed on a host of which the plan says nothing: %s", what, k)
			}
		}
	}
	for h, n := range moves {
		if moved[h] < n {
			f.t.Errorf("%s: %d tasks of %s were moved, and %d announced", what, moved[h], h, n)
		}
	}
	r.seen.check(what, r.announced)
	f.t.Logf("%s: %s; announced moves %v, seen %v; at most %d agents and %d masters down together, announced %d and %d; fewest tasks %d of %d",
		what, r.Elapsed.Round(100*time.Millisecond), moves, moved, r.seen.agentsDown, r.seen.mastersDown, r.together(".agents"), r.together(".masters"), r.seen.fewest, f.tasks.Running())
}

// ids returns the ids of the active agents, by host.
func (f *fleet) ids() map[string]string {
	f.t.Helper()
	out := map[string]string{}
	for a, v := range mesostest.WantAgents(f.t, f.lab, mesostest.Leader(f.t, f.lab, f.masters...), f.agents...) {
		out[f.name(a)] = v.ID
	}
	return out
}

// sameIDs fails unless exactly these hosts' agents have another id than before.
func (f *fleet) sameIDs(what string, before map[string]string, other ...string) {
	f.t.Helper()
	now := f.ids()
	for _, h := range slices.Sorted(maps.Keys(now)) {
		if was, ok := before[h]; ok && (was != now[h]) != slices.Contains(other, h) {
			f.t.Errorf("%s: the agent of %s was %s and is %s", what, h, was, now[h])
		}
	}
}

// wantInService fails when an agent is out of service, or anything of a rollout is
// left on a host or with the masters.
func (f *fleet) wantInService() {
	f.t.Helper()
	for _, h := range f.lab.Hosts {
		if left := suite.On(f.t, f.lab, h.Name, "ls /var/lib/clusterform/*/window 2>/dev/null || :"); left != "" {
			f.t.Errorf("a marker is left on %s: %s", h.Name, left)
		}
	}
	lead := mesostest.Leader(f.t, f.lab, f.masters...)
	var view struct {
		Slaves []struct {
			Hostname    string
			Deactivated bool
			Drain       json.RawMessage `json:"drain_info"`
		}
	}
	base := "http://" + suite.Address(f.t, f.lab, lead) + ":5050"
	if err := mesostest.GetJSON(base+"/slaves", &view); err != nil {
		f.t.Fatal(err)
	}
	for _, a := range view.Slaves {
		if a.Deactivated || len(a.Drain) > 0 {
			f.t.Errorf("the agent of %s is out of service: %+v", f.name(a.Hostname), a)
		}
	}
}

// wantSchedule fails unless this is the masters' maintenance schedule.
func (f *fleet) wantSchedule(text string) {
	f.t.Helper()
	var want, got struct{ Windows []any }
	if err := json.Unmarshal([]byte(text), &want); err != nil {
		f.t.Fatal(err)
	}
	if err := mesostest.GetJSON("http://"+suite.Address(f.t, f.lab, mesostest.Leader(f.t, f.lab, f.masters...))+":5050/maintenance/schedule", &got); err != nil {
		f.t.Fatal(err)
	}
	if len(want.Windows)+len(got.Windows) > 0 && !reflect.DeepEqual(want, got) {
		f.t.Errorf("the maintenance schedule is\n%v\nwant\n%v", got, want)
	}
}
