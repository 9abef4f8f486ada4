package zookeeper

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

func TestRender(t *testing.T) {
	s := settings{dataDir: "/var/lib/zookeeper", dataLogDir: "/log", clientPort: 2181, peerPort: 2888, electionPort: 3888,
		words: []string{"srvr", "mntr"}, extra: map[string]string{"snapCount": "1000", "forceSync": "yes"}}
	got := string(s.withPlaces().render("main", []member{{id: 3, address: "10.0.0.3"}, {id: 11, address: "fd00::11"}}))
	want := `# Made by clusterform from zookeeper "main".
tickTime=2000
initLimit=10
syncLimit=5
dataDir=/var/lib/zookeeper
dataLogDir=/log
clientPort=2181
maxClientCnxns=60
autopurge.snapRetainCount=3
autopurge.purgeInterval=1
4lw.commands.whitelist=srvr,mntr
admin.enableServer=false
forceSync=yes
snapCount=1000
server.3=10.0.0.3:2888:3888
server.11=[fd00::11]:2888:3888
`
	if got != want {
		t.Errorf("zoo.cfg is\n%s\nwant\n%s", got, want)
	}
}

func TestCheckExtra(t *testing.T) {
	for _, c := range []struct{ key, value, bad, hint string }{
		{"snapCount", "1000", "", ""},
		{"snapCount", "many", "Wrong value for a key of zoo.cfg", "whole number"},
		{"reconfigEnabled", "yes", "Wrong value for a key of zoo.cfg", "true or false"},
		{"snapcount", "1", "Unknown key of zoo.cfg", `"snapCount"`},
		{"tickTme", "1", "Unknown key of zoo.cfg", "attribute tick_time"},
		{"tickTime", "1", "Key has its own attribute", "tick_time"},
		{"server.1", "a:1:2", "Key is set by hosts", "hosts"},
		{"peerType", "a\nb", "Value of several lines", ""},
		{"ssl.quorum.keyStore.password", "changeit", "", ""},
		{"ssl.hostnameVerification", "no", "Wrong value for a key of zoo.cfg", "true or false"},
		{"authProvider.x509", "org.example.Provider", "", ""},
		{"quorum.auth.server.saslLoginContext", "QuorumServer", "", ""},
		{"quorum.auth.serverRequireSasl", "true", "Key needs another one", "quorum.auth.enableSasl"},
		{"jaasLoginRenew", "3600000", "Key without effect", "SASL"},
		{"jute.maxbuffer", "4194304", "Key without effect", "-Djute.maxbuffer"},
		{"dynamicConfigFile", "/x", "Key is set by hosts", "hosts"},
	} {
		at := diag.Range{File: "x", Start: diag.Pos{Line: 9}}
		ds := checkExtra(providers.Attr[providers.StringMap]{V: providers.StringMap{Values: map[string]string{c.key: c.value}}, Set: true, Items: map[string]diag.Range{c.key: at}})
		switch {
		case c.bad == "":
			if len(ds) > 0 {
				t.Errorf("%s=%s: %v", c.key, c.value, ds)
			}
		case len(ds) != 1 || ds[0].Summary != c.bad || !strings.Contains(ds[0].Detail, c.hint) || *ds[0].Subject != at:
			t.Errorf("%s=%s: %v, want %q with %q at the entry", c.key, c.value, ds, c.bad, c.hint)
		}
	}
}

func TestParseMode(t *testing.T) {
	for answer, want := range map[string]Mode{
		"Zookeeper version: 3.8.0\nLatency min/avg/max: 0/0/0\nMode: follower\nNode count: 5\n": Follower,
		"Mode: leader\n":     Leader,
		"Mode: standalone\n": Standalone,
		"This ZooKeeper instance is not currently serving requests\n": "",
		"srvr is not executed because it is not in the whitelist.\n":  Silent,
		"Zookeeper version: 3.4.5--1, built on 06/10/2013 17:26 GMT\n\nLatency min/avg/max: 0/0/0\nReceived: 4\nSent: 3\nConnections: 1\nOutstanding: 0\nZxid: 0x0\nMode: standalone\nNode count: 4\n": Standalone,
		"": "",
	} {
		if got := ParseMode([]byte(answer)); got != want {
			t.Errorf("%q is %q, want %q", answer, got, want)
		}
	}
}

func TestMyID(t *testing.T) {
	s := myID{ID: 11, DataDir: defaultDataDir, Linked: true, config: "test"}
	file := func(content string) steps.FileFact {
		return steps.FileFact{Kind: steps.Regular, Mode: 0o644, Content: []byte(content)}
	}
	link := steps.FileFact{Kind: steps.Symlink, Target: confDir + "/myid"}
	data := steps.ListingFact{Exists: true, Entries: []steps.Entry{{Name: "log.100000001", Kind: steps.Regular}}}
	fresh := steps.ListingFact{Exists: true, Entries: []steps.Entry{{Name: "snapshot.0", Kind: steps.Regular}}}
	keep := "copy /etc/zookeeper/conf/myid to " + linux.OriginalPath("test", s.path()) + ", "
	for _, c := range []struct {
		name    string
		file    steps.FileFact
		link    steps.FileFact
		data    steps.ListingFact
		action  plan.Action
		ops     string
		problem string
	}{
		{"nothing installed", steps.FileFact{}, steps.FileFact{}, steps.ListingFact{}, plan.Create, "write /etc/zookeeper/conf/myid, link /var/lib/zookeeper/myid to /etc/zookeeper/conf/myid", ""},
		{"as Debian ships it", file("# a comment\n"), link, steps.ListingFact{}, plan.Update, keep + "write /etc/zookeeper/conf/myid", ""},
		{"as it should be", file("11\n"), link, data, plan.None, "", ""},
		{"the link was replaced", file("11\n"), file("11\n"), data, plan.Update, "link /var/lib/zookeeper/myid to /etc/zookeeper/conf/myid", ""},
		{"another number, no data", file("4\n"), link, fresh, plan.Update, keep + "write /etc/zookeeper/conf/myid", ""},
		{"another number and data", file("4\n"), link, data, plan.None, "", "ids (host = 4)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := plan.Facts{
				s.file().Key():                         c.file,
				steps.File{Path: s.link()}.Key():       c.link,
				steps.Listing{Path: s.dirs()[0]}.Key(): c.data,
			}
			got := s.Diff(plan.Input{Facts: f})
			var ops []string
			for _, o := range got.Ops {
				ops = append(ops, o.Describe())
			}
			if got.Action != c.action || strings.Join(ops, ", ") != c.ops {
				t.Errorf("%s with %v, want %s with %s", got.Action, ops, c.action, c.ops)
			}
			if (got.Refusal == nil) != (c.problem == "") || !strings.Contains(got.Problem(), c.problem) {
				t.Errorf("problem %q, want one with %q", got.Problem(), c.problem)
			}
		})
	}
}
