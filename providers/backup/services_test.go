package backup

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

func TestRestoreComparesServices(t *testing.T) {
	service := func(ports ...string) census.Workload {
		return census.Workload{Name: "web", Kind: census.App, Published: append([]string{}, ports...)}
	}
	routed, protected, once, changed := service(), service(), service(), service("port 80")
	routed.Traefik = census.Port{Routed: true, Limits: map[string][]string{census.Routers: {"a"}}}
	protected.Traefik = census.Port{Routed: true, Limits: map[string][]string{census.Routers: {"a"}, "auth": {"x"}}}
	once.NeverRestarts, once.Tasks = true, []census.Task{{ID: "1", Serves: true}}
	onManager := once
	onManager.Tasks = []census.Task{{ID: "1", Serves: true, Interrupted: true}}
	changed.Version = "2"
	scaled := service("port 80")
	scaled.Wanted = 1
	public, admin := service("port 80"), service("port 80")
	public.Forwards, admin.Forwards = map[string]int{"port 80": 3000}, map[string]int{"port 80": 3100}
	earlier := census.Workload{Name: "web", Kind: census.App}
	for _, c := range []struct {
		then, now census.Workload
		want      string
	}{
		{service("port 80"), service("port 80"), ""},
		{service("port 80"), service("port 81"), "closes port 81 of web, opens port 80 of web access"},
		{service("port 80"), census.Workload{}, "starts web, opens port 80 of web"},
		{scaled, service("port 80"), "starts web, opens port 80 of web"},
		{admin, public, "exposes container port 3100 of web through port 80 access"},
		{admin, admin, ""},
		{service("port 80"), public, ""},
		{routed, protected, "exposes the Traefik routes of web access"},
		{protected, routed, ""},
		{service(), routed, "closes the newer Traefik routes of web"},
		{earlier, protected, ""},
		{earlier, changed, "exposes the ports and routes of web"},
		{once, once, ""},
		{once, onManager, "stops web in-use"},
		{once, service(), "stops web"},
	} {
		r := restoreOf("web.1", nil)
		r.Copies["zk"].Workloads["framework"] = []census.Workload{c.then}
		effects, _ := r.effects(schedulersOf(cluster(daemon.Store{}))[0], view{workloads: workloads{"web": c.now}})
		if got := named(effects); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestCompletedServiceMayRunAgain(t *testing.T) {
	for _, once := range []bool{true, false} {
		then := census.Workload{Name: "import", Kind: census.App, Wanted: 1, NeverRestarts: once}
		if _, detail := difference(then, census.Workload{}, true); strings.Contains(detail, "run these again") != once {
			t.Errorf("with the restart condition none (%t): %s", once, detail)
		}
	}
}
