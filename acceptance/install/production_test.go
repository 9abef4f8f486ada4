//go:build acceptance

package install

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/steps/lab"
)

const productionVariables = `
clusterd_mirror     = { url = "%[1]s", key_url = "%[1]s/key.asc" }
clusterd_key_sha256 = %[2]q
marathon_image      = "%[3]s/marathon"
busybox             = "%[3]s/busybox:1"
`

// hostsPrograms gives the image of the stand-in the shell and the libraries of its host.
const hostsPrograms = `container {
  image   = "${var.marathon_image}:v${var.marathon_version}"
  options = [for dir in ["/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/etc/java-17-openjdk"] : "--volume=${dir}:${dir}:ro"]
}`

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
	layer, err := tarball.LayerFromFile(mesostest.ReleaseOf(t, "marathon", "1.10.26"))
	if err != nil {
		t.Fatal(err)
	}
	fixture.PushLayer(t, hub+"/marathon:v1.10.26", layer, v1.Config{Entrypoint: []string{"/marathon-1.10.26/bin/marathon"},
		User: "65534", Env: []string{"PATH=/usr/bin", "MESOS_NATIVE_JAVA_LIBRARY=/usr/lib/libmesos.so"}}, authn.Anonymous)

	d := suite.NewDir(t, nil)
	suite.Want(t, suite.Must(t, d, 1, "init").Stderr, `-from=production`)
	suite.Must(t, d, 0, "init", "-from=production")
	suite.Write(t, d, "my.auto.cfvars.hcl", fmt.Sprintf(productionVariables, fixture.ServeDir(t, servers, files),
		fixture.Digest(t, filepath.Join(files, "key.asc")), hub))
	suite.Rewrite(t, d, "hosts.cf.hcl", `, m2 = "192.0.2.12", m3 = "192.0.2.13"`, "")
	plain := `insecure-registries = ["http://` + hub + `"]`
	suite.Rewrite(t, d, "main.cf.hcl", `log-driver = "local"`, plain)
	suite.Rewrite(t, d, "marathon.cf.hcl", `{ on = host.m }`, "{\non = host.m\ndaemon = { "+plain+" }\n}",
		`container { image = "${var.marathon_image}:v${var.marathon_version}" }`, hostsPrograms)
	suite.Rewrite(t, d, "app.cf.hcl", `  dynamic "registry"`, `registry "`+hub+`" { plain_http = true }`+"\n"+`dynamic "registry"`)
	suite.Want(t, suite.Must(t, d, 0, "test", "-vm=false", "-suite=bookworm").Stdout,
		`The hosts run Debian GNU/Linux 12`, `serves the app`)
}
