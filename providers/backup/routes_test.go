package backup

import (
	"os"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/marathon"
	marathonapps "github.com/clusterform/clusterform/providers/marathon/apps"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/zookeeper"
	"github.com/clusterform/clusterform/steps/backupfile"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// releasedBackup opens one that release a40d71ae made of a real ZooKeeper. Its only app is /sleeper.
func releasedBackup(t *testing.T) *backupfile.File {
	const dir = "../../steps/backupfile/testdata/"
	passphrase, err := os.ReadFile(dir + "passphrase")
	if err != nil {
		t.Fatal(err)
	}
	key, err := age.NewScryptIdentity(strings.TrimSpace(string(passphrase)))
	if err != nil {
		t.Fatal(err)
	}
	f, err := backupfile.Open(dir+"quickstart.backup", []age.Identity{key}, func(backupfile.Entry) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

func TestRoutesOfAReleasedBackupAreCompared(t *testing.T) {
	f := releasedBackup(t)
	blocks := []providers.Provider{zookeeper.Provider(), new(marathonapps.Marathons).Of(marathon.Provider())}
	res, ds := conformance.Evaluate(t, t.TempDir(), blocks, map[string]string{"m1": "10.0.0.11"}, `
zookeeper "main" { hosts = host.m1 }
marathon "main" {
  hosts     = host.m1
  version   = "1.10.26"
  master    = "10.0.0.11:5050"
  zookeeper = zookeeper.main
}`)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	res.Desired.Name = f.Configuration
	copies, ds := Select(f, res.Desired, []string{"zookeeper.main"})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	r := Restore{Copies: copies}
	for want, limits := range map[string]map[string][]string{
		"": nil,
		"exposes the Traefik routes of /sleeper access": {"traefik.frontend.auth.basic": {"login"}},
	} {
		now := census.Workload{Name: "/sleeper", Traefik: census.Port{Routed: true, Limits: limits}}
		effects, _ := r.effects(r.schedulers(res.Desired)[0], view{workloads: workloads{now.Name: now}})
		if got := named(plan.Unannounced(nil, effects)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
