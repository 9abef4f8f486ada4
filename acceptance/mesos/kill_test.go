//go:build acceptance

package acceptance

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/steps/lab"
)

// killed is how an apply that was to be killed ended.
type killed struct {
	events []string         // type and kind of resource of each
	last   line             // the last event
	begun  map[string]began // the last operation that began, by host
	over   bool             // it ended before it was killed
	code   int
	text   string
}

// began are operations that began together: a host works on several files at once, and reports
// them in one line.
type began struct {
	at         time.Time
	operations []string
}

// asOne is shorter than the pause of a pausing shell between operations: what begins within it
// began together.
const asOne = 20 * time.Millisecond

// when is a moment of a run: some time after an event, or after its start when
// event is 0.
type when struct {
	event int // counted from 1
	after time.Duration
	// of, when not nil, says which events count.
	of func(line) bool
}

func (w when) String() string {
	return fmt.Sprintf("%s after event %d", w.after.Round(time.Millisecond), w.event)
}

// never is a moment that doesn't come, so the run isn't killed.
var never = when{event: -1}

// applyAndKill runs apply and kills it -9.
func applyAndKill(t *testing.T, d harness.Dir, at when) killed {
	t.Helper()
	return runAndKill(t, d, at, "apply")
}

// runAndKill is applyAndKill for any command that changes hosts.
func runAndKill(t *testing.T, d harness.Dir, at when, command string, more ...string) killed {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	cmd := d.Command(ctx, append([]string{command, "-auto-approve", "-json", "-lock-timeout=60s"}, more...)...)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Error(err)
		return killed{over: true, code: -1}
	}
	if err := cmd.Start(); err != nil {
		t.Error(err)
		return killed{over: true, code: -1}
	}
	if at.event == 0 {
		defer time.AfterFunc(at.after, func() { cmd.Process.Kill() }).Stop()
	}
	r := killed{begun: map[string]began{}}
	count := 0
	in := bufio.NewScanner(out)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		r.text += in.Text() + "\n"
		var e line
		if json.Unmarshal(in.Bytes(), &e) != nil || e.Hook.Resource.Addr == "" {
			continue
		}
		r.events = append(r.events, e.Type+" "+kindOf(e.Hook.Resource.Addr))
		r.last = e
		if o := operation(e); o != "" {
			last := r.begun[e.Hook.Resource.Host]
			if time.Since(last.at) > asOne {
				last = began{}
			}
			r.begun[e.Hook.Resource.Host] = began{time.Now(), append(last.operations, o)}
		}
		if at.of != nil && !at.of(e) {
			continue
		}
		if count++; count == at.event && at.after == 0 {
			cmd.Process.Kill()
		} else if count == at.event {
			defer time.AfterFunc(at.after, func() { cmd.Process.Kill() }).Stop()
		}
	}
	cmd.Wait()
	r.code = cmd.ProcessState.ExitCode()
	r.over = r.code >= 0
	return r
}

// many is a configuration that has one of each operation that is quick, on one
// host.
const many = `
directory "srv" {
  on   = host.%[1]s
  path = "/srv/many"
}

file "unit" {
  on      = host.%[1]s
  path    = "/etc/systemd/system/many.service"
  content = "[Service]\nExecStart=/bin/sh -c 'exec sleep 100000'\n[Install]\nWantedBy=multi-user.target\n"
}

file "f" {
  for_each   = toset(["a", "b", "c"])
  on         = host.%[1]s
  path       = "/srv/many/${each.key}"
  content    = "%[2]s ${each.key}\n"
  depends_on = [directory.srv]
}

file "motd" {
  on      = host.%[1]s
  path    = "/etc/motd"
  content = "%[2]s\n"
}

group "many" {
  on   = host.%[1]s
  name = "many"
}

user "many" {
  on    = host.%[1]s
  name  = "many"
  group = "many"
  shell = "/usr/sbin/nologin"
  home  = "/srv/many"
  depends_on = [group.many]
}

package "many" {
  on   = host.%[1]s
  name = "tree"
}

service "many" {
  on         = host.%[1]s
  name       = "many"
  enabled    = true
  running    = true
  restart_on = [file.unit, file.f]
}

command "made" {
  on         = host.%[1]s
  command    = "echo made > /srv/many/made.new; sleep 0.3; mv /srv/many/made.new /srv/many/made"
  creates    = "/srv/many/made"
  depends_on = [directory.srv]
}
`

// TestAcceptanceKilledAnywhere kills clusterform after every event, and at times
// in between, and applies again: the hosts shall end as after an undisturbed run,
// with nothing left running and no lock held. Outside long, it kills at a sample of these points.
func TestAcceptanceKilledAnywhere(t *testing.T) {
	inTurn(t)
	names := []string{"h1", "h2", "h3"}
	s := newLab(t, "acckill", smallBase, names...)
	dirs := map[string]harness.Dir{}
	bare, first, second := map[string]string{}, map[string]string{}, map[string]string{}
	for _, h := range names {
		d := at(t, map[string]string{
			"settings.cf.hcl": "clusterform {\n  name = \"many\"\n}\n",
			"hosts.cf.hcl":    harness.HostsHCL(&lab.State{IdentityFile: s.IdentityFile, KnownHosts: s.KnownHosts, Hosts: []lab.Host{host(t, s, h)}}, lab.UserOps, true),
			"main.cf.hcl":     fmt.Sprintf(many, h, "one"),
		})
		dirs[h] = d
		// Download the package first: only its installation is compared.
		on(t, s, h, "apt-get update -qq && apt-get install -y -qq --download-only tree >/dev/null")
		bare[h] = endState(t, s, h)
	}
	var events []string
	var took time.Duration
	each(names, func(h string) {
		began := time.Now()
		r := applyAndKill(t, dirs[h], never)
		if r.code != 0 {
			t.Errorf("an undisturbed apply ends with %d:\n%s", r.code, r.text)
		}
		if h == "h1" {
			events, took = r.events, time.Since(began)
		}
		first[h] = endState(t, s, h)
		write(t, dirs[h], "main.cf.hcl", fmt.Sprintf(many, h, "two"))
		must(t, dirs[h], 0, "apply", "-auto-approve")
		second[h] = endState(t, s, h)
		must(t, dirs[h], 0, "destroy", "-auto-approve")
		unmake(t, s, h)
		if diff := difference(bare[h], endState(t, s, h)); diff != "" {
			t.Errorf("destroy left traces on %s:\n%s", h, diff)
		}
	})
	if t.Failed() {
		return
	}
	t.Logf("%d events in %s", len(events), took.Round(10*time.Millisecond))

	// Each point is a time or an event after which the run is killed. There is one event of
	// each type for each kind of resource.
	var points []when
	once := map[string]bool{}
	for i, e := range events {
		if !once[e] {
			once[e] = true
			points = append(points, when{event: i + 1})
		}
	}
	const times = 12
	for i := 1; i <= times; i++ {
		points = append(points, when{after: took * time.Duration(i) / time.Duration(times+1)})
	}
	points = harness.Sample(t, points)
	var mu sync.Mutex
	types := map[string]int{}
	each(names, func(h string) {
		d := dirs[h]
		for i, p := range points {
			if i%len(names) != slices.Index(names, h) {
				continue
			}
			// Every other run starts from nothing; the others change the first state into the
			// second.
			want := first[h]
			write(t, d, "main.cf.hcl", fmt.Sprintf(many, h, "one"))
			if i%2 == 1 {
				must(t, d, 0, "apply", "-auto-approve")
				write(t, d, "main.cf.hcl", fmt.Sprintf(many, h, "two"))
				want = second[h]
			}
			r := applyAndKill(t, d, p)
			mu.Lock()
			if !r.over {
				types[r.last.Type+" "+kindOf(r.last.Hook.Resource.Addr)]++
			}
			mu.Unlock()
			again := applyAndKill(t, d, never)
			if again.code != 0 {
				t.Errorf("killed %s (%s); applied again: %d\n%s", p, r.last.Message, again.code, again.text)
			}
			if diff := difference(want, endState(t, s, h)); diff != "" {
				t.Errorf("killed %s (%s); another end state:\n%s", p, r.last.Message, diff)
			}
			if res := d.Run(t.Context(), "plan", "-detailed-exitcode"); res.Code != 0 {
				t.Errorf("killed %s (%s), and applied again: %s", p, r.last.Message, res)
			}
			must(t, d, 0, "destroy", "-auto-approve")
			unmake(t, s, h)
			if diff := difference(bare[h], endState(t, s, h)); diff != "" {
				t.Errorf("killed %s (%s); destroy left traces:\n%s", p, r.last.Message, diff)
			}
			if t.Failed() {
				return
			}
		}
	})
	t.Logf("%d points; killed after: %v", len(points), types)
	wantQuiet(t, s)
}

// unmake removes what the command of many created. clusterform doesn't own that, so destroy
// keeps it and its directory.
func unmake(t *testing.T, s *lab.State, host string) {
	t.Helper()
	on(t, s, host, "rm -rf /srv/many")
}

// TestAcceptanceKilledCore kills an apply of the quickstart at every operation. It kills the
// run as soon as an operation begins at which no run was killed before, and applies again,
// until nothing is left to do. So each operation is once the last one that a killed run began
// on its host, and the one before it the last one that ended. The host still finishes an
// operation that has begun; its shells pause between operations, so that they notice in time
// that clusterform is gone. Some operations are only needed if no run was killed earlier,
// because a package brings what they would create: these are the targets of another round from
// the start. After every round the hosts must be as after one undisturbed run, and in the end
// the cluster, too. Outside long, it kills at a sample of the operations.
func TestAcceptanceKilledCore(t *testing.T) {
	inTurn(t)
	hosts := []string{"m1", "a1", "a2"}
	s := newLab(t, "acckillcore", javaBase, append(hosts, "m2", "m3")...)
	d := quickstart(t, s, hosts[:1], hosts[1:])
	bare, undisturbed := map[string]string{}, map[string]string{}
	for _, h := range hosts {
		bare[h] = endState(t, s, h)
	}
	open := map[string]bool{} // operations that no run was killed at yet
	r := applyAndKill(t, d, when{event: -1, of: func(e line) bool {
		if o := operation(e); o != "" {
			open[o] = true
		}
		return false
	}})
	if r.code != 0 {
		t.Fatalf("an undisturbed apply ends with %d:\n%s", r.code, r.text)
	}
	for _, h := range hosts {
		undisturbed[h] = endState(t, s, h)
	}
	for _, h := range hosts {
		on(t, s, h, pausing)
	}
	pause := difference(undisturbed[hosts[0]], endState(t, s, hosts[0]))
	keepSample(t, open)
	all, runs, idle, began := len(open), 0, 0, time.Now()
	for round := 1; len(open) > 0; round++ {
		// A gate that has been waited for once may not have to wait again.
		if idle == 1 {
			maps.DeleteFunc(open, func(o string, _ bool) bool { return strings.Contains(o, ".gate: ") })
		}
		if idle == 3 {
			t.Errorf("no run was killed at: %s", slices.Sorted(maps.Keys(open)))
			break
		}
		left := len(open)
		must(t, d, 0, "destroy", "-auto-approve")
		for ended := false; !ended; runs++ {
			r := applyAndKill(t, d, when{event: 1, of: func(e line) bool { return open[operation(e)] }})
			if ended = r.over; ended && r.code != 0 {
				t.Fatalf("run %d ended with %d:\n%s", runs, r.code, r.text)
			}
			for _, last := range r.begun {
				for _, o := range last.operations {
					if !ended {
						delete(open, o)
					}
				}
			}
		}
		for _, h := range hosts {
			if diff := difference(undisturbed[h], endState(t, s, h)); diff != pause {
				t.Errorf("another end state on %s:\n%s", h, diff)
			}
		}
		must(t, d, 0, "plan", "-detailed-exitcode")
		if idle++; len(open) < left {
			idle = 0
		}
		t.Logf("round %d: %d runs and %v so far, %d of %d operations are left", round, runs, time.Since(began).Round(time.Second), len(open), all)
	}
	for _, h := range hosts {
		on(t, s, h, "rm /usr/local/sbin/sh /usr/local/sbin/pause")
	}
	wantAgents(t, s, leader(t, s, "m1"), "a1", "a2")
	wantQuiet(t, s)

	// A master with a log must not be joined by masters with empty logs.
	members(t, d, s, []string{"m1", "m2", "m3"}, hosts[1:])
	refused := must(t, d, 7, "apply", "-auto-approve")
	want(t, refused.Stderr, "registry", "quorum", `main\.cf\.hcl line \d+`)
	members(t, d, s, hosts[:1], hosts[1:])
	must(t, d, 0, "plan", "-detailed-exitcode")

	must(t, d, 0, "destroy", "-auto-approve")
	for _, h := range hosts {
		wantGone(t, bare[h], endState(t, s, h), h)
	}
}

// keepSample reduces the operations at which runs are killed to those of harness.Sample.
func keepSample(t *testing.T, operations map[string]bool) {
	t.Helper()
	keep := harness.Sample(t, slices.Sorted(maps.Keys(operations)))
	maps.DeleteFunc(operations, func(o string, _ bool) bool { return !slices.Contains(keep, o) })
}

// pausing makes the shells of sessions wait before every operation of a batch.
const pausing = `cat >/usr/local/sbin/pause <<'E'
trap 'case ${cf_state-}$BASH_COMMAND in /*cf_m\ b:*) sleep 0.05 ;; esac' DEBUG
E
printf '#!/bin/sh\nBASH_ENV=/usr/local/sbin/pause exec bash "$@"\n' >/usr/local/sbin/sh
chmod 755 /usr/local/sbin/sh`

// operation returns the operation that an event is about, or "". Operations of both agents
// count as the same.
func operation(e line) string {
	if e.Hook.Operation == "" {
		return ""
	}
	return strings.NewReplacer("a1", "a", "a2", "a").Replace(e.Hook.Resource.Addr) + ": " + e.Hook.Operation
}

func kindOf(addr string) string { k, _, _ := strings.Cut(addr, "."); return k }

func host(t *testing.T, s *lab.State, name string) lab.Host {
	t.Helper()
	h, ok := s.Host(name)
	if !ok {
		t.Fatalf("no host %s", name)
	}
	return h
}

func each(names []string, do func(string)) {
	var all sync.WaitGroup
	for _, n := range names {
		all.Go(func() { do(n) })
	}
	all.Wait()
}

// endState is a snapshot with the contents of configured files, the services and the accounts.
// It leaves out what daemons write themselves and what differs between ledgers.
func endState(t *testing.T, s *lab.State, host string) string {
	t.Helper()
	more := on(t, s, host, `find /etc/mesos* /etc/zookeeper /etc/default /etc/motd /etc/systemd /srv -type f -exec sha256sum {} + 2>/dev/null
for u in zookeeper mesos-master mesos-slave many; do
  systemctl show -p ActiveState,SubState,UnitFileState $u 2>/dev/null | sed "s/^/$u /"
done
dpkg-query -W -f '${Package} ${db:Status-Abbrev} ${Version}\n' | grep -v '^ca-certificates-java '
cut -d: -f1,6,7 /etc/passwd; cut -d: -f1 /etc/group
for f in /var/lib/clusterform/*/ledger.json; do [ -e $f ] && sed '/^"last": {/,$d; /^"history": \[/,$d; /"run":/d; /"path": "[0-9a-f]\{16\}"/d; /"at":/d; /"id": "[0-9a-f]\{16\}"/d; /"digest":/d; /"existed":/d; /"adopted":/d; /"order":/d; s/,$//' $f; done; :`)
	// The backups for a rollback and the cache of digests depend on where the run was killed.
	state := slices.DeleteFunc(strings.Split(owned(steady(snapshot(t, s, host, false))), "\n"), func(l string) bool {
		return strings.Contains(l, "/var/lib/clusterform/") &&
			(strings.Contains(l, "/backup") || strings.Contains(l, "/digests "))
	})
	return strings.Join(state, "\n") + "\n" + more
}
