package mesos

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

const clusterD = "1.11.0-0.9.0"

func offerClusterD(s *site) {
	off := conformance.Service{Active: "inactive", Enabled: "disabled"}
	for _, h := range s.w.hosts {
		clear(h.Brings["mesos"].Files) // a removal leaves the settings
		h.Offers["aventer-mesos"] = []string{clusterD + ".debian12"}
		h.Brings["aventer-mesos"] = conformance.Brought{
			Files:    map[string]conformance.Node{process.WrapperPath: {Kind: steps.Regular}},
			Services: map[string]conformance.Service{"mesos-master": off, "mesos-agent": off}}
	}
	s.version = clusterD
}

func TestDockerOnClusterDGetsFlagsOfCNI(t *testing.T) {
	s := dockerSite(t, args{})
	has := func() bool { return strings.Contains(conformance.Render(s.plan()), "network_cni_plugins_dir") }
	if has() {
		t.Error("Apache's agents get them")
	}
	if offerClusterD(s); !has() {
		t.Error("ClusterD's agents lack them")
	}
}

func TestRollbackFromClusterD(t *testing.T) {
	s := newSite(t)
	s.agents["attributes"] = object1("rack", "r1")
	s.apply()
	offerClusterD(s)
	s.apply()
	d, _ := s.desired()
	p, ds := planner.Make(t.Context(), d, s.w.hosts, plan.Options{Rollback: true})
	if len(ds) > 0 {
		t.Errorf("%+v", ds[0])
	}
	if text := conformance.Render(p); !strings.Contains(text, `"mesos-slave" Verb=disable`) {
		t.Errorf("the old package enables the agent on the master:\n%s", text)
	}
}

// The package that a restore installs enables all its services.
func TestRestoreDisablesOtherRole(t *testing.T) {
	s := newSite(t)
	s.apply()
	offerClusterD(s)
	h := s.w.hosts["a1"]
	answer := h.Remote
	h.Remote = func(h *conformance.Host, q plan.Query) any {
		if _, metrics := q.(steps.HTTP); metrics && h.Packages["mesos"].Version == "" {
			return steps.HTTPFact{Error: "connection refused"}
		}
		return answer(h, q)
	}
	res, ds := apply.Walk(t.Context(), s.plan(), s.w.hosts, apply.Options{})
	if got := h.Services["mesos-master"].Enabled; len(res.PutBack) != 1 || got != "disabled" {
		t.Errorf("mesos-master is %s: %v", got, ds)
	}
}

func TestOldMastersGetNoNeedlessWindow(t *testing.T) {
	for version, window := range map[string]bool{"1.6.2": false, "1.7.0": true} {
		s := newSite(t)
		s.version = version
		for _, h := range s.w.hosts {
			h.Offers["mesos"] = []string{version + "-2.0.1"}
		}
		s.apply()
		s.w.link("a1", "/var/lib/mesos/meta/slaves/latest", "/var/lib/mesos/meta/slaves/S1")
		s.agents["flags"] = object1("gc_delay", "2days")
		if strings.Contains(conformance.Render(s.plan()), "schedule maintenance") != window {
			t.Errorf("%s: want a window: %t", version, window)
		}
	}
}

func TestPrintedRulesAllowTestTask(t *testing.T) {
	s := newSite(t)
	s.attrs["acl_permissive"] = "false"
	s.beside = []string{nestedBlock("credential", "ops", args{"secret": hidden("sesame")}),
		nestedBlock("authentication", "", args{"operator": str("ops"), "http_readwrite": "true"})}
	s.refused(`acl "run_tasks"`, `acl "register_frameworks"`)
}
