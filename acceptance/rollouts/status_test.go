//go:build acceptance

package rollouts

import (
	"encoding/json"
	"strings"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// reported is a line of status -json or doctor -json.
type reported struct {
	Kind, Name, Host string
	Well             bool
	Facts            map[string]any
	Findings         []struct{ Problem, Remedy string }
}

// reports returns the lines of one kind. The findings about hosts depend on this machine, whose
// disk may be full, so the exit code is 0 or 2.
func (f *fleet) reports(command, kind string) []reported {
	f.t.Helper()
	r := f.dir.Run(f.t.Context(), command, "-json")
	if r.Code != 0 && r.Code != 2 {
		f.t.Fatalf("want exit status 0 or 2: %s", r)
	}
	var out []reported
	for line := range strings.Lines(r.Stdout) {
		var x reported
		if err := json.Unmarshal([]byte(line), &x); err != nil {
			f.t.Fatalf("%v: %s", err, line)
		}
		if x.Kind == kind {
			out = append(out, x)
		}
	}
	return out
}

// lookedAfter checks that doctor finds every connection of a new cluster and changes nothing,
// and that status reports a standby master that was stopped.
func (f *fleet) lookedAfter() {
	f.t.Helper()
	before := suite.Snapshot(f.t, f.lab, "a1", true)
	connections := f.reports("doctor", "connection")
	// Each server of ZooKeeper needs two ports of each other one, each master the other
	// masters, the agents and ZooKeeper, each agent the masters and ZooKeeper.
	z, m, a := len(f.zookeeper), len(f.masters), len(f.agents)
	if n := 2*z*(z-1) + m*(m-1+a+z) + a*(m+z); len(connections) != n {
		f.t.Errorf("%d connections were checked, want %d", len(connections), n)
	}
	for _, c := range connections {
		if !c.Well {
			f.t.Errorf("%s %s: %+v", c.Host, c.Name, c.Findings)
		}
	}
	if d := suite.Difference(before, suite.Snapshot(f.t, f.lab, "a1", true)); d != "" {
		f.t.Errorf("doctor changed a host:\n%s", d)
	}
	standby := ""
	for _, x := range f.reports("status", "master") {
		if x.Facts["role"] == "standby" {
			standby = x.Host
		}
	}
	suite.On(f.t, f.lab, standby, "systemctl stop mesos-master")
	r := suite.Must(f.t, f.dir, 2, "status")
	suite.Want(f.t, r.Stdout, standby+": master: the service mesos-master isn't running",
		"Start it: clusterform apply", "Masters +2/3", `Agents +2/2.*in service`, "Last change: .*Z, by ")
	suite.Must(f.t, f.dir, 0, "apply", "-auto-approve")
	for _, x := range f.reports("status", "master") {
		if !x.Well {
			f.t.Errorf("after apply, %s: %+v", x.Host, x.Findings)
		}
	}
}
