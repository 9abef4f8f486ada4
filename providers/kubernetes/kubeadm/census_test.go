package kubeadm

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestPodsBelongToTheirWorkloads(t *testing.T) {
	list, err := readWorkloads(plan.Facts{allWorkloads.Key(): steps.OutputFact{Stdout: []byte(`
Deployment|shop|web|d|4|2|||||
ReplicaSet|shop|web-1|r|1|2|d||||
Pod|shop|web-1-a|a|||r|Running|True|c1|
Pod|shop|web-1-b|b|||r|Pending|False||
Pod|shop|web-1-c|c|||r|Failed|False||
Pod|kube-system|etcd-k1|e|||node|Running|True|c2|
PersistentVolumeClaim|shop|data|v|||d|Bound|||`)}})
	var got string
	for _, w := range list {
		got += fmt.Sprintln(w.Name, w.Kind, w.Wanted, len(w.Tasks), w.Serving())
	}
	if err != nil || got != "Deployment shop/web app 2 2 1\nPersistentVolumeClaim shop/data claim 0 0 0\n" {
		t.Errorf("got %s%v", got, err)
	}
}
