package zookeeper

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

func TestServerWithItsOwnDataDirectory(t *testing.T) {
	facts := plan.Facts{steps.Service{Name: "zookeeper"}.Key(): steps.ServiceFact{Active: "active", Sub: "running"}}
	for file, content := range map[string]string{
		confDir + "/zoo.cfg": "dataDir=/srv/zk/\nserver.7=10.0.0.1:2888:3888\n",
		confDir + "/myid":    "the placeholder of a package\n",
		"/srv/zk/myid":       "7\n",
	} {
		facts[configuration(file).Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte(content)}
	}
	s, found := serverOn("m1", "10.0.0.1", facts)
	if !found || s.id != "7" {
		t.Errorf("found %t, with the id %q", found, s.id)
	}
	var b providers.Body
	settingsOf(&b, s, "")
	if dir := b.Attrs["data_dir"].Value.AsString(); dir != "/srv/zk" {
		t.Errorf("data_dir is %q", dir)
	}
}

func TestServersWithoutAKnownPackage(t *testing.T) {
	const file, running = "/opt/zk/conf/zoo.cfg", "dataDir=/srv/zk\nserver.7=10.0.0.1:2888:3888\n"
	for process, want := range map[string]string{
		"zk|zk|" + file: "",
		"|root|" + file: "ZooKeeper on m1: it has no service of its own",
	} {
		s := providers.NewSurvey(&providers.World{Hosts: map[string]*providers.Host{"m1": {Address: "10.0.0.1"}}}, nil)
		s.Facts["m1"] = plan.Facts{
			askProcesses.Key():                  steps.OutputFact{Stdout: []byte(process + "\n")},
			steps.Service{Name: "zk"}.Key():     steps.ServiceFact{Active: "active", Sub: "exited"},
			configuration(file).Key():           steps.FileFact{Kind: steps.Regular, Content: []byte(running)},
			configuration("/srv/zk/myid").Key(): steps.FileFact{Kind: steps.Regular, Content: []byte("7\n")},
		}
		blocks := found(s)
		omitted := strings.Join(s.Omitted, "")
		if !strings.HasPrefix(omitted, want) || (len(blocks) == 1) != (want == "") {
			t.Fatalf("%s: %d blocks, and omitted are %q", process, len(blocks), omitted)
		}
		if want == "" && blocks[0].Body.Blocks[0].Body.Attrs["config_file"].Value.AsString() != file {
			t.Errorf("%+v", blocks[0].Body)
		}
	}
}
