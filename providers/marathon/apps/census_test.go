package apps

import (
	"cmp"
	"fmt"
	"regexp"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestOwnerOfTask(t *testing.T) {
	const uuid = "0f8e1c2a-1111-2222-3333-444455556666"
	const instance = "shop_web.v2.instance-" + uuid
	for id, listed := range map[string]string{
		instance + "._app.3": "", "shop_web.v2." + uuid: "", "shop_web.v2." + uuid + ".2": "",
		instance + ".sidecar.1": instance, instance + ".sidecar": instance,
	} {
		if w := ownerOfTask(id); w.Name != "/shop/web.v2" || w.Tasks[0].ID != cmp.Or(listed, id) {
			t.Errorf("%s: %+v", id, w)
		}
	}
}

func TestCensusHasLabelsAndPods(t *testing.T) {
	const instance = "db.instance-0f8e1c2a-1111-2222-3333-444455556666"
	s := serving{Platform{Handle: handle("1.10.26"), seen: &Marathons{}}}
	answer := func(body string) any { return steps.HTTPFact{Status: 200, Body: []byte(body)} }
	list, err := s.census(plan.Facts{
		s.ask(infoPath).Key(): answer("{}"),
		s.apps().Key(): answer(`{"apps": [{"id": "/web", "portDefinitions": [{}, {}],
			"labels": {"HAPROXY_0_GROUP": "office", "HAPROXY_0_AUTH": "realm:user:hash",
			"traefik.frontend.rule": "Host:a", "traefik.frontend.auth.basic": "user:hash", "traefik.weight": "1"}}]}`),
		s.pods().Key(): answer(`[{"spec": {"id": "/db", "version": "v2"}, "instances": [{"id": "` + instance + `",
			"status": "STABLE", "agentId": "S1", "localVolumes": [{"persistenceId": "db#rows"}],
			"containers": [{"status": "TASK_RUNNING", "containerId": "` + instance + `.main.3"}]}]}]`),
	})
	if err != nil {
		t.Fatal(err)
	}
	ports := regexp.MustCompile(`^\[{true map\[groups:\[office] hosts:\[] login:\[\w{16}]]} {false map\[]}]$`)
	if got := fmt.Sprint(list[0].Ports); !ports.MatchString(got) {
		t.Errorf("the ports are %s", got)
	}
	traefik := regexp.MustCompile(`^{true map\[routers:\[\w{16}] traefik.frontend.auth.basic:\[\w{16}]]}$`)
	if got := fmt.Sprint(list[0].Traefik); !traefik.MatchString(got) {
		t.Errorf("for Traefik it has %s", got)
	}
	if pod := list[1]; pod.Version != "v2" || len(pod.Volumes) != 1 || pod.Tasks[0].Incarnation != "3" {
		t.Errorf("the pod is %+v", pod)
	}
}
