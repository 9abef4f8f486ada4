package zookeeper

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

func TestStatusOfData(t *testing.T) {
	for _, c := range []struct {
		files, mntr string
		purge       int
		want        string
	}{
		{"3 70000000 1000 9000000", "zk_approximate_data_size\t44\n", 1, ""},
		{"3 70000000 1000 9000000", "zk_approximate_data_size\t209715200\n", 1, "its 200 MB fill 39% of the heap"},
		{"3 70000000 209715200 9000000", "mntr is not executed because", 1, "its 200 MB fill 39% of the heap"},
		{"3 70000000 1000 102400", "", 1, "its disk has 100 MB left, and two more snapshots with their logs need 128 MB"},
		{"500 5368709120 1000 9000000", "", 0, "nothing removes its 500 snapshots, which take 5120 MB with their logs"},
		{"500 5368709120 1000 9000000", "", 24, ""},
	} {
		g := gate{ensemble: &ensemble{heap: 512 << 20, purgeInterval: c.purge, purgeRetain: 3}}
		got := g.data(plan.Facts{g.ensemble.files().Key(): steps.OutputFact{Stdout: []byte(c.files)},
			g.mntr().Key(): steps.TCPFact{Answer: []byte(c.mntr)}})
		if text := providers.Map(
			got[0].Findings,
			func(f plan.Finding) string { return f.Problem },
		); strings.Join(
			text,
			"; ",
		) != c.want {
			t.Errorf("%q %q: %q", c.files, c.mntr, text)
		}
	}
}

func TestScriptOfData(t *testing.T) {
	e := &ensemble{heap: 512 << 20, dataDir: t.TempDir(), dataLogDir: t.TempDir()}
	run := func() []plan.Report {
		out, _ := exec.Command("sh", "-c", e.files().Script).Output()
		return gate{ensemble: e}.data(plan.Facts{e.files().Key(): steps.OutputFact{Stdout: out}})
	}
	if got := run(); got != nil {
		t.Errorf("before the first start: %+v", got)
	}
	dirs := versionDirs(e.dataDir, e.dataLogDir)
	for i, name := range []string{"snapshot.1", "log.1"} {
		if err := os.Mkdir(dirs[i], 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(dirs[i]+"/"+name, make([]byte, 10+i), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if f := run()[0].Facts; fmt.Sprint(f[0].Value, f[2].Value, f[4].Value) != "10 21 1" {
		t.Errorf("%+v", f)
	}
}

// A server reads its certificates once, unless it is told to watch them.
func TestRestartsWithCertificates(t *testing.T) {
	const blocks = `
certificate "own" {
  on       = host.m1
  path     = "/etc/own.pem"
  key_path = "/etc/own.key"
}
zookeeper "main" {
  hosts      = host.m1
  depends_on = [certificate.own]
  config = {
    "ssl.quorum.keyStore.location"   = "/etc/own.pem"
    "ssl.quorum.trustStore.location" = "/etc/given.jks"
    sslQuorumReloadCertFiles         = %v
  }
}`
	for _, reloads := range []bool{false, true} {
		res, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{Provider(), tls.Provider()},
			map[string]string{"m1": "10.0.0.1"}, fmt.Sprintf(blocks, reloads))
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		var restarts, watches bool
		for _, r := range res.Desired.Resources {
			switch s := r.Spec.(type) {
			case linux.Starter:
				restarts = slices.Contains(r.Triggers, "certificate.own@m1")
				s.Edit(func(s *linux.Service) { watches = slices.Contains(s.Watch, "/etc/given.jks") })
			case gate:
				if len(s.stores) != 1 || s.stores[0].Path != "/etc/given.jks" {
					t.Errorf("it reports %+v", s.stores)
				}
			}
		}
		if restarts == reloads || watches == reloads {
			t.Errorf("reloads: %v, restarts: %v, watches: %v", reloads, restarts, watches)
		}
	}
}
