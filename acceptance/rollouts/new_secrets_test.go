//go:build acceptance

package rollouts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/workload"
)

// TestAcceptanceNewSecrets changes the operator's secret and then a framework's, on masters
// that require credentials from everybody. clusterform uses the secret that is currently valid,
// and stops before the masters would reject the framework.
func TestAcceptanceNewSecrets(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	masters, agents := []string{"m1", "m2", "m3"}, []string{"a1", "a2"}
	s := suite.NewLab(t, "accsecret", suite.JavaBase, append(masters[:3:3], agents...)...)
	f := newFleet(t, s, mesostest.Version, masters, agents)
	f.rollout = "    max_unavailable = 1\n    drain = \"needed\""
	declare := func(ops, jobs string) {
		f.more = fmt.Sprintf(`
  credential "ops" { secret = sensitive(%q) }
  credential "jobs" { secret = sensitive(%q) }

  authentication {
    http_frameworks = true
    http_readonly   = true
    http_readwrite  = true
    operator        = "ops"
  }
`, ops, jobs)
		f.write()
	}
	declare(mesostest.OperatorSecrets[0], "sesame-jobs")
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	f.login = workload.Config{Principal: "jobs", Secret: "sesame-jobs"}
	f.use(4, false)
	ids, processes := f.ids(), f.processes(agents...)
	undisturbed := func(what string, r rolled) {
		t.Helper()
		f.sameIDs(what, ids)
		if now := f.processes(agents...); now != processes || len(r.moves())+len(r.records) > 0 {
			t.Errorf("%s: tasks did not go on:\n%sbecame\n%sannounced %v, seen %v", what, processes, now, r.moves(), r.records)
		}
	}

	leads := mesostest.Leader(t, s, masters...)
	declare(mesostest.OperatorSecrets[1], "sesame-jobs")
	r := f.roll("new secret of the operator")
	undisturbed("new secret of the operator", r)
	last := ""
	for _, d := range r.seen.restarts {
		if h, ok := strings.CutPrefix(d, "master "); ok {
			last = h
		}
	}
	if last != leads {
		t.Errorf("%s led and was not the last master to be restarted: %v", leads, r.seen.restarts)
	}

	declare(mesostest.OperatorSecrets[1], "sesame-jobs-new")
	suite.Want(t, suite.Must(t, f.dir, 2, "plan", "-detailed-exitcode").Stdout, "frameworks need new secrets", "Connected now: workload")
	suite.Must(t, f.dir, 0, "apply", "-auto-approve")
	if strings.Contains(suite.On(t, s, "m1", "cat /etc/mesos/credentials.json"), "sesame-jobs-new") {
		t.Error("the masters have the new secret before the framework does")
	}
	f.tasks.Learn("sesame-jobs-new")
	undisturbed("new secret of the framework", f.roll("new secret of the framework"))
	if left := suite.On(t, s, "m1", "ls /var/lib/clusterform/fleet"); strings.Contains(left, "new-secrets") {
		t.Errorf("what was told is still there: %s", left)
	}
}
