package apps

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/steps"
)

func TestOldDockerCantPullOCIImages(t *testing.T) {
	q := &plan.Inquiry{Known: map[string]plan.Facts{}}
	for _, h := range []struct{ name, cluster, docker string }{
		{"a1", "mesos.prod", "1.13.1"}, {"a2", "mesos.prod", "18.06.3"}, {"a3", "mesos.prod", ""},
		{"a4", "mesos.prod", "17.09.1"}, {"b1", "mesos.test", "1.13.1"},
	} {
		agent := daemon.Service{Worker: &daemon.Worker{Cluster: h.cluster}}
		q.Declared = append(q.Declared, &plan.Resource{Lane: h.name, Spec: agent})
		q.Known[h.name] = plan.Facts{minimum.DockerImages.Version.Key(): steps.OutputFact{Stdout: []byte(h.docker)}}
	}
	on := Platform{Handle: &marathon.Handle{Mesos: &mesos.Handle{Name: "mesos.prod"}}}
	a := App{Platform: on, id: "/web", def: object{"container": object{"type": "DOCKER"}}}
	if a.pullFinders() != nil {
		t.Error("an image in Docker's format is checked")
	}
	a.oci = true
	found := a.pullFinders()[0].Effects(q, "m1")
	if len(found) != 1 || !strings.HasPrefix(found[0].Detail, "on a1, a4, because") || found[0].Needs != "" {
		t.Errorf("%+v", found)
	}
}
