//go:build acceptance

package install

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/steps/lab"
)

const productionVariables = `
secrets             = { agent = "sesame-1", marathon = "sesame-2", operator = "sesame-3", api = "sesame-4" }
clusterd_mirror     = { url = "%[1]s", key_url = "%[1]s/key.asc" }
clusterd_key_sha256 = %[2]q
marathon_deb        = %[3]q
libmesos_deb        = %[4]q
busybox             = "%[5]s/busybox:1"
`

// The recommended cluster passes its own test, with local servers instead of the vendor's and Docker Hub.
func TestAcceptanceProduction(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	servers, files := suite.NewLab(t, "accvendor", lab.BaseSpec{}, "idle"), t.TempDir()
	fixture.ClusterDRepository(t, files, mesostest.ClusterDPackage(t, "0.9.0"))
	hub := fixture.StartRegistry(t, servers)
	if err := rig.PushBusybox(t.Context(), hub+"/busybox:1"); err != nil {
		t.Fatal(err)
	}
	libmesos, marathon := mesostest.StandIns(t)

	d := suite.NewDir(t, nil)
	suite.Want(t, suite.Must(t, d, 1, "init").Stderr, `-from=production`)
	suite.Must(t, d, 0, "init", "-from=production")
	suite.Write(t, d, "my.auto.cfvars.hcl", fmt.Sprintf(productionVariables, fixture.ServeDir(t, servers, files),
		fixture.Digest(t, filepath.Join(files, "key.asc")), marathon, libmesos, hub))
	suite.Rewrite(t, d, "hosts.cf.hcl", `, m2 = "192.0.2.12", m3 = "192.0.2.13"`, "")
	suite.Rewrite(t, d, "main.cf.hcl", `insecure-registries = [`, `insecure-registries = ["http://`+hub+`", `)
	suite.Rewrite(t, d, "app.cf.hcl", `[local.registry]`, `[local.registry, "`+hub+`"]`)
	suite.Want(t, suite.Must(t, d, 0, "test", "-vm=false", "-suite=bookworm").Stdout,
		`The hosts run Debian GNU/Linux 12`, `serves the app`)
}
