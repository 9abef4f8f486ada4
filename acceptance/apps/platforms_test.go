//go:build acceptance

package acceptance

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/apptest"
	"github.com/clusterform/clusterform/steps/lab"
	"github.com/clusterform/clusterform/steps/ssh"
)

const oneMetronomeHCL = `
metronome "main" {
  hosts   = host.m1
  version = "0.6.48"
  source  = package_source.metronome
  mesos   = mesos.prod
  heap    = "256MB"
}
`

// oneHost reaches the lab host m1.
type oneHost struct {
	*ssh.Lanes
	ctx context.Context
}

func (h oneHost) Shell(_ []string, line string) (int, error) {
	return h.Execute(h.ctx, "m1", line, ssh.Terminal{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard})
}

// TestAcceptancePlatforms holds Marathon and Metronome to the contract for platforms.
func TestAcceptancePlatforms(t *testing.T) {
	inTurn(t)
	l := newLab(t, "accplatforms", javaBase, "m1")
	target := apptest.Target{Providers: all.Providers, Apps: "marathon.main", Jobs: "metronome.main"}
	config := harness.HostsHCL(l, lab.UserOps, true) + fmt.Sprintf(oneHostHCL, packageOf(t, coreVersion)) +
		oneMarathonHCL + archiveHCL(t, "marathon", "1.10.26")
	if _, err := os.Stat(releaseOf(t, "metronome", "0.6.48")); err == nil {
		config += oneMetronomeHCL + archiveHCL(t, "metronome", "0.6.48")
	} else {
		t.Log("no cases for jobs: there is no Metronome among the real frameworks")
		target.Jobs = ""
	}
	must(t, at(t, map[string]string{"main.cf.hcl": config}), 0, "apply", "-auto-approve")

	target.Config = regexp.MustCompile(`clusterform \{[^}]*\}`).ReplaceAllString(config, "")
	target.Connect = func(res *eval.Result) apptest.Hosts {
		h := res.Hosts["m1"]
		m1 := ssh.Target{Name: h.Name, Address: h.Address, User: h.SSH.User.V, Sudo: true,
			Identities: h.SSH.Identity.V, KnownHosts: h.SSH.KnownHosts.V, ConfigFile: h.SSH.ConfigFile.V}
		lanes := ssh.New(map[string]ssh.Target{"m1": m1}, ssh.Options{Name: res.Name, Secrets: res.Secrets})
		return oneHost{lanes, t.Context()}
	}
	apptest.Run(t, target)
}
