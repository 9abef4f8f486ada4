package zookeeper

import (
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
