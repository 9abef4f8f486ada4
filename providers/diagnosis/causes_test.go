package diagnosis

import (
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
)

func TestCauses(t *testing.T) {
	ill := func(service, host string, lacks ...string) plan.Report {
		return plan.Report{Kind: service, Name: host, Host: host, Service: service,
			Findings: []plan.Finding{{Problem: service + "@" + host, Lacks: lacks}}}
	}
	serving := plan.Report{Kind: "zk", Service: "zk", Serves: true}
	lostHost, firewall := ill("host", "m2"), ill("connection", "m2")
	lostHost.Unknown, firewall.Peers = true, []string{"m1"}
	master, app := ill("master", "m1", "zk", "master"), ill("app", "", "master")
	for _, c := range []struct {
		name string
		list []plan.Report
		want string // the findings that are shown
	}{
		{"a chain", []plan.Report{app, master, ill("zk", "m1")}, "zk@m1"},
		{"a quorum explains nothing", []plan.Report{serving, ill("zk", "m1"), master, app}, "zk@m1 master@m1"},
		{"a survivor lacks its peers", []plan.Report{ill("zk", "m1", "zk"), ill("zk", "m2"), ill("zk", "m3"), master},
			"zk@m2 zk@m3"},
		{"an own fault stays", []plan.Report{ill("zk", "m1"), ill("master", "m1"), app}, "zk@m1 master@m1"},
		{"all lack each other", []plan.Report{ill("zk", "m1", "zk"), ill("zk", "m2", "zk"), master}, "zk@m1"},
		{"a lost host", []plan.Report{lostHost, {Kind: "zk", Service: "zk", Host: "m2", Unknown: true}, master, app},
			"host@m2"},
		{"a firewall", []plan.Report{master, app, firewall}, "connection@m2"},
	} {
		for i := range c.list {
			c.list[i].Findings = slices.Clone(c.list[i].Findings)
		}
		var shown []string
		for _, r := range withCauses(c.list) {
			if len(r.Findings) > 0 && r.Findings[0].Cause == "" {
				shown = append(shown, r.Findings[0].Problem)
			}
		}
		if got := strings.Join(shown, " "); got != c.want {
			t.Errorf("%s: %s", c.name, got)
		}
	}
}

func TestDoctorHasTheProblemsOfWhatWasApplied(t *testing.T) {
	down := func(host string) plan.Report {
		return plan.Report{Of: "zookeeper.main.gate", Kind: "server", Name: host, Host: host,
			Findings: []plan.Finding{{Problem: "down"}}}
	}
	ledgers := map[string]*ledger.Ledger{"old": {Owned: map[string]plan.Entry{"zookeeper.main.service": {}}}, "new": {}}
	got := Survey{diagnosis: &diagnosis{ledgers: ledgers}, Reports: []plan.Report{down("old"), down("new")}}.applied()
	if found(got) != "server old: down" || !strings.HasSuffix(got[1].Notes[0].Problem, ": zookeeper.main") {
		t.Errorf("%+v", got)
	}
}
