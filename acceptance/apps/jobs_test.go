//go:build acceptance

package apps

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// metronomeHCL builds Metronome from source on one host. For the stand-in, building means
// copying.
const metronomeHCL = `
package_source "metronome" {
  source {
    file     = %q
    builders = host.m1
    prefix   = "/opt/metronome"
    script   = "cp -R . \"$OUT\""
  }
}

metronome "main" {
  open = true
  hosts      = [host.m1, host.m2]
  version    = "0.6.48"
  source     = package_source.metronome
  mesos      = mesos.prod
  credential = "metronome"
  heap       = "128MB"
  flags      = { zk_session_timeout = "5s" }
}

job "tick" {
  platform = metronome.main
  command  = "true"
  cpus     = 0.1
  memory   = "32MiB"

  schedule {
    cron     = "* * * * SUN-SAT"
    timezone = "Europe/Berlin"
  }
}

job "report" {
  platform = metronome.main
  name     = "reports.daily"
  command  = "test \"$TOKEN\" = open-sesame-job && sleep 1"
  cpus     = 0.1
  memory   = "32MiB"
  env      = { TOKEN = sensitive("open-sesame-job") }

  metronome {
    placement = { constraints = [{ attribute = "hostname", operator = "LIKE", value = "10[.].*" }] }
  }
}
`

// runJobs takes jobs through their life, on a Metronome of two instances.
func runJobs(t *testing.T, s *lab.State, d harness.Dir) {
	said := func(r harness.Result, patterns ...string) {
		t.Helper()
		if strings.Contains(r.Stdout+r.Stderr, "open-sesame") {
			t.Errorf("a secret shows in\n%s", r)
		}
		suite.Want(t, r.Stdout+r.Stderr, patterns...)
	}
	suite.Want(t, suite.AdoptCopy(t, s, "marathon"), `prefix = "/opt/metronome"`, `metronome "main"`, `credential += "metronome"`, `job "daily"`, `name += "reports\.daily"`, `cron += "\* \* \* \* SUN-SAT"\s+timezone = "Europe/Berlin"`)
	said(suite.Must(t, d, 0, "job", "run", "report", "-wait=1m"), `\d{14}\w+ +SUCCESS`)

	// A change only updates the definition. A job that fails is noticed when it runs, and an
	// invalid schedule when the configuration is validated.
	suite.Edit(t, d, "jobs.cf.hcl", "&& sleep 1", "&& echo no data && exit 3")
	said(suite.Must(t, d, 0, "apply", "-auto-approve"), `job\.report`)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	said(suite.Must(t, d, 1, "job", "run", "reports.daily", "-wait=1m"), `(?s)Run \d{14}\w+ of job\.report failed.*no data`)
	said(suite.Must(t, d, 0, "job", "logs", "report"), "no data")
	said(suite.Must(t, d, 2, "status"), "reports.daily: its last run failed", "Metronomes +2/2")
	back := suite.Edit(t, d, "jobs.cf.hcl", "* * * * SUN-SAT", "* * 30 2 *")
	said(suite.Must(t, d, 1, "validate"), `jobs\.cf\.hcl line \d+`, "a day that doesn't exist")
	back()

	suite.Eventually(t, "a run by the schedule", func() bool {
		return strings.Contains(suite.Must(t, d, 0, "job", "history", "tick").Stdout, "SUCCESS")
	})

	// The leader is killed during a run. The other instance takes over and knows the run.
	suite.Edit(t, d, "jobs.cf.hcl", "&& exit 3", "&& sleep 1000")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	said(suite.Must(t, d, 0, "job", "run", "report"), "ACTIVE|STARTING")
	leader, other := "m1", "m2"
	if jobLeader(t, suite.Address(t, s, leader)) != "" {
		leader, other = other, leader
	}
	suite.On(t, s, leader, "systemctl kill -s KILL metronome; systemctl stop metronome")
	suite.Eventually(t, other+" to lead", func() bool { return jobLeader(t, suite.Address(t, s, other)) == "" })
	said(suite.Must(t, d, 0, "job", "list"), `job\.report +1 running +1 succeeded, 1 failed`)
	suite.On(t, s, leader, "systemctl start metronome")
	said(suite.Must(t, d, 0, "job", "stop", "report", "-auto-approve"), `run \d{14}\w+`, "kills 1 task")
	said(suite.Must(t, d, 0, "job", "history", "report"), `(?s)FAILED.*FAILED.*SUCCESS`)
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
}

// jobLeader returns the leader that the Metronome at an address names: "" if it leads itself,
// and "?" while it doesn't know.
func jobLeader(t *testing.T, address string) string {
	t.Helper()
	resp, err := (&http.Client{Timeout: 2 * time.Second}).Get("http://" + address + ":9000/info")
	if err != nil {
		return "?"
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "?"
	}
	return resp.Header.Get("X-Leader")
}
