//go:build acceptance

package mesos

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// never is a moment that doesn't come, so the run isn't killed.
var never = suite.KillPoint{Event: -1}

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
	suite.InTurn(t)
	names := []string{"h1", "h2", "h3"}
	s := suite.NewLab(t, "acckill", suite.SmallBase, names...)
	dirs := map[string]harness.Dir{}
	bare, first, second := map[string]string{}, map[string]string{}, map[string]string{}
	for _, h := range names {
		d := suite.NewDir(t, map[string]string{
			"settings.cf.hcl": "clusterform {\n  name = \"many\"\n}\n",
			"hosts.cf.hcl":    harness.HostsHCL(&lab.State{IdentityFile: s.IdentityFile, KnownHosts: s.KnownHosts, Hosts: []lab.Host{suite.Host(t, s, h)}}, lab.UserOps, true),
			"main.cf.hcl":     fmt.Sprintf(many, h, "one"),
		})
		dirs[h] = d
		// Download the package first: only its installation is compared.
		suite.On(t, s, h, "apt-get update -qq && apt-get install -y -qq --download-only tree >/dev/null")
		bare[h] = suite.EndState(t, s, h)
	}
	var events []string
	var took time.Duration
	suite.InParallel(names, func(h string) {
		began := time.Now()
		r := suite.ApplyAndKill(t, dirs[h], never)
		if r.Code != 0 {
			t.Errorf("an undisturbed apply ends with %d:\n%s", r.Code, r.Text)
		}
		if h == "h1" {
			events, took = r.Events, time.Since(began)
		}
		first[h] = suite.EndState(t, s, h)
		suite.Write(t, dirs[h], "main.cf.hcl", fmt.Sprintf(many, h, "two"))
		suite.Must(t, dirs[h], 0, "apply", "-auto-approve")
		second[h] = suite.EndState(t, s, h)
		suite.Must(t, dirs[h], 0, "destroy", "-auto-approve")
		unmake(t, s, h)
		if diff := suite.Difference(bare[h], suite.EndState(t, s, h)); diff != "" {
			t.Errorf("destroy left traces on %s:\n%s", h, diff)
		}
	})
	if t.Failed() {
		return
	}
	t.Logf("%d events in %s", len(events), took.Round(10*time.Millisecond))

	// Each point is a time or an event after which the run is killed. There is one event of
	// each type for each kind of resource.
	var points []suite.KillPoint
	once := map[string]bool{}
	for i, e := range events {
		if !once[e] {
			once[e] = true
			points = append(points, suite.KillPoint{Event: i + 1})
		}
	}
	const times = 12
	for i := 1; i <= times; i++ {
		points = append(points, suite.KillPoint{After: took * time.Duration(i) / time.Duration(times+1)})
	}
	points = harness.Sample(t, points)
	var mu sync.Mutex
	types := map[string]int{}
	suite.InParallel(names, func(h string) {
		d := dirs[h]
		for i, p := range points {
			if i%len(names) != slices.Index(names, h) {
				continue
			}
			// Every other run starts from nothing; the others change the first state into the
			// second.
			want := first[h]
			suite.Write(t, d, "main.cf.hcl", fmt.Sprintf(many, h, "one"))
			if i%2 == 1 {
				suite.Must(t, d, 0, "apply", "-auto-approve")
				suite.Write(t, d, "main.cf.hcl", fmt.Sprintf(many, h, "two"))
				want = second[h]
			}
			r := suite.ApplyAndKill(t, d, p)
			mu.Lock()
			if !r.Over {
				types[r.Last.Type+" "+suite.KindOf(r.Last.Hook.Resource.Addr)]++
			}
			mu.Unlock()
			again := suite.ApplyAndKill(t, d, never)
			if again.Code != 0 {
				t.Errorf("killed %s (%s); applied again: %d\n%s", p, r.Last.Message, again.Code, again.Text)
			}
			if diff := suite.Difference(want, suite.EndState(t, s, h)); diff != "" {
				t.Errorf("killed %s (%s); another end state:\n%s", p, r.Last.Message, diff)
			}
			if res := d.Run(t.Context(), "plan", "-detailed-exitcode"); res.Code != 0 {
				t.Errorf("killed %s (%s), and applied again: %s", p, r.Last.Message, res)
			}
			suite.Must(t, d, 0, "destroy", "-auto-approve")
			unmake(t, s, h)
			if diff := suite.Difference(bare[h], suite.EndState(t, s, h)); diff != "" {
				t.Errorf("killed %s (%s); destroy left traces:\n%s", p, r.Last.Message, diff)
			}
			if t.Failed() {
				return
			}
		}
	})
	t.Logf("%d points; killed after: %v", len(points), types)
	suite.WantNoSessions(t, s)
}

// unmake removes what the command of many created. clusterform doesn't own that, so destroy
// keeps it and its directory.
func unmake(t *testing.T, s *lab.State, host string) {
	t.Helper()
	suite.On(t, s, host, "rm -rf /srv/many")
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
	suite.InTurn(t)
	hosts := []string{"m1", "a1", "a2"}
	s := suite.NewLab(t, "acckillcore", suite.JavaBase, append(hosts, "m2", "m3")...)
	d := quickstart(t, s, hosts[:1], hosts[1:])
	bare, undisturbed := map[string]string{}, map[string]string{}
	for _, h := range hosts {
		bare[h] = suite.EndState(t, s, h)
	}
	open := map[string]bool{} // operations that no run was killed at yet
	r := suite.ApplyAndKill(t, d, suite.KillPoint{Event: -1, Of: func(e suite.Event) bool {
		if o := suite.Operation(e); o != "" {
			open[o] = true
		}
		return false
	}})
	if r.Code != 0 {
		t.Fatalf("an undisturbed apply ends with %d:\n%s", r.Code, r.Text)
	}
	for _, h := range hosts {
		undisturbed[h] = suite.EndState(t, s, h)
	}
	for _, h := range hosts {
		suite.On(t, s, h, pausing)
	}
	pause := suite.Difference(undisturbed[hosts[0]], suite.EndState(t, s, hosts[0]))
	suite.KeepSample(t, open)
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
		suite.Must(t, d, 0, "destroy", "-auto-approve")
		for ended := false; !ended; runs++ {
			r := suite.ApplyAndKill(t, d, suite.KillPoint{Event: 1, Of: func(e suite.Event) bool { return open[suite.Operation(e)] }})
			if ended = r.Over; ended && r.Code != 0 {
				t.Fatalf("run %d ended with %d:\n%s", runs, r.Code, r.Text)
			}
			for _, last := range r.Begun {
				for _, o := range last.Operations {
					if !ended {
						delete(open, o)
					}
				}
			}
		}
		for _, h := range hosts {
			if diff := suite.Difference(undisturbed[h], suite.EndState(t, s, h)); diff != pause {
				t.Errorf("another end state on %s:\n%s", h, diff)
			}
		}
		suite.Must(t, d, 0, "plan", "-detailed-exitcode")
		if idle++; len(open) < left {
			idle = 0
		}
		t.Logf("round %d: %d runs and %v so far, %d of %d operations are left", round, runs, time.Since(began).Round(time.Second), len(open), all)
	}
	for _, h := range hosts {
		suite.On(t, s, h, "rm /usr/local/sbin/sh /usr/local/sbin/pause")
	}
	mesostest.WantAgents(t, s, mesostest.Leader(t, s, "m1"), "a1", "a2")
	suite.WantNoSessions(t, s)

	// A master with a log must not be joined by masters with empty logs.
	members(t, d, s, []string{"m1", "m2", "m3"}, hosts[1:])
	refused := suite.Must(t, d, 7, "apply", "-auto-approve")
	suite.Want(t, refused.Stderr, "registry", "quorum", `main\.cf\.hcl line \d+`)
	members(t, d, s, hosts[:1], hosts[1:])
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	suite.Must(t, d, 0, "destroy", "-auto-approve")
	for _, h := range hosts {
		suite.WantGone(t, bare[h], suite.EndState(t, s, h), h)
	}
}

// pausing makes the shells of sessions wait before every operation of a batch.
const pausing = `cat >/usr/local/sbin/pause <<'E'
trap 'case ${cf_state-}$BASH_COMMAND in /*cf_m\ b:*) sleep 0.05 ;; esac' DEBUG
E
printf '#!/bin/sh\nBASH_ENV=/usr/local/sbin/pause exec bash "$@"\n' >/usr/local/sbin/sh
chmod 755 /usr/local/sbin/sh`
