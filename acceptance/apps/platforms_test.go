//go:build acceptance

package apps

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/providertest/apptest"
	"github.com/clusterform/clusterform/steps/lab"
	"github.com/clusterform/clusterform/steps/ssh"
)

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
	suite.InTurn(t)
	l := suite.NewLab(t, "accplatforms", suite.JavaBase, "m1")
	target := apptest.Target{Providers: all.Providers, Apps: "marathon.main", Jobs: "metronome.main"}
	config := harness.HostsHCL(l, lab.UserOps, true) + fmt.Sprintf(oneHostHCL, mesostest.PackageOf(t, mesostest.Version)) +
		oneMarathonHCL + mesostest.ArchiveHCL(t, "marathon", "1.10.26")
	if mesostest.HasMetronome(t) {
		config += mesostest.OneMetronomeHCL + mesostest.ArchiveHCL(t, "metronome", "0.6.48")
	} else {
		target.Jobs = ""
	}
	suite.Must(t, suite.NewDir(t, map[string]string{"main.cf.hcl": config}), 0, "apply", "-auto-approve")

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
