package zookeeper

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestOlderCopyNeedsConsent(t *testing.T) {
	const copied = "cp -pR old new"
	for _, c := range []struct {
		name, setup string
		servers     int
		running     bool
		lost        string
	}{
		{"a copy of a stopped server", copied, 1, false, ""},
		{"moved data", "mv old new", 1, false, ""},
		{"a link", "ln -s old new", 1, true, ""},
		{"a copy of a running server", copied, 1, true, "may lack transactions"},
		{"later transactions", copied + "; echo b >>old/version-2/log.1", 1, false, "the logs"},
		{"a later snapshot", copied + "; echo b >old/version-2/snapshot.9", 1, false, "the snapshots"},
		{"others have the data", copied + "; echo b >>old/version-2/log.1", 3, true, ""},
	} {
		dir := t.TempDir()
		shell := func(script string) string {
			cmd := exec.Command("sh", "-c", script)
			cmd.Dir, cmd.Stderr = dir, os.Stderr
			out, _ := cmd.Output()
			return strings.TrimSpace(string(out))
		}
		shell("mkdir -p old/version-2; (cd old/version-2; touch -t 202001010000 log.1 snapshot.1); " + c.setup)
		e, was := ensembleOf(c.servers), ensembleOf(c.servers)
		e.dataDir, was.dataDir = dir+"/new", dir+"/old"
		in := plan.Input{Changed: []string{"zoo.cfg"}, Lanes: map[string]plan.Facts{}}
		for _, s := range e.servers {
			in.Lanes[s.host] = plan.Facts{
				e.running().Key():    steps.FileFact{Kind: steps.Regular, Content: was.withPlaces().render("main", was.servers)},
				srvr(s.client).Key(): steps.TCPFact{Open: c.running, Answer: []byte("Mode: follower\n")},
			}
		}
		in.Facts = in.Lanes["s0"]
		change := plan.Change{Action: plan.Update}
		voter{copies: e.copies(e.servers[0], "zoo.cfg")}.Weigh(&change, in)
		lost := ""
		for _, finder := range change.Guards {
			check := finder.(dataCopy)
			for _, effect := range check.lost(shell(check.query().Script)) {
				if effect.Needs == plan.AllowDataLoss {
					lost += effect.String()
				}
			}
		}
		if (lost == "") != (c.lost == "") || !strings.Contains(lost, c.lost) {
			t.Errorf("%s: %q, want %q", c.name, lost, c.lost)
		}
	}
}
