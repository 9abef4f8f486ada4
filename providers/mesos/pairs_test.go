package mesos

import (
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/maintenance"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

const (
	docker26     = "26.1.5+dfsg1-9"
	needsOlder   = "needs a Docker before 26"
	dockerOfHost = "26.1.5"
)

func prints(h *conformance.Host, q steps.Output, text string) {
	h.Outputs[q.Script] = func(*conformance.Host) steps.OutputFact { return steps.OutputFact{Stdout: []byte(text)} }
}

func dockerSite(t *testing.T, engine args) *site {
	s := newSite(t)
	s.agents["containerizers"], s.inAgents = texts("docker"), []string{nestedBlock("docker", "", engine)}
	return s
}

func TestDeclaredDocker26(t *testing.T) {
	for _, c := range []struct {
		docker, mesos, api string
		refused            bool
	}{
		{docker: "5:27.5.1-1", mesos: "1.11.0", refused: true},
		{docker: ">= 26, < 28", mesos: "1.12.0", refused: true},
		{docker: "27.5.1", mesos: "1.11.0-0.4.0", refused: true},
		{docker: "27.5.1", mesos: "1.11.0", api: "1.45", refused: true},
		{docker: "27.5.1", mesos: "1.11.0", api: "1.44"},
		{docker: "27.5.1", mesos: "1.11.0-0.5.0"},
		{docker: ">= 20, < 26", mesos: "1.11.0"},
	} {
		s := dockerSite(t, args{"version": str(c.docker)})
		if s.version = c.mesos; c.api != "" {
			s.agents["environment"] = "{ " + minimum.DockerAPI + " = " + str(c.api) + " }"
		}
		if _, ds := s.desired(); ds.HasErrors() != c.refused || c.refused && !strings.Contains(ds.Error(), needsOlder) {
			t.Errorf("%+v: %v", c, ds)
		}
	}
}

func TestDeclaredDocker29(t *testing.T) {
	for _, c := range []struct {
		mesos, api string
		refused    bool
	}{
		{mesos: "1.11.0-0.8.0", refused: true},
		{mesos: "1.11.0-0.8.0", api: "1.52", refused: true},
		{mesos: "1.11.0-0.8.0", api: "1.51"},
		{mesos: "1.11.0-0.9.0"},
	} {
		s := dockerSite(t, args{"version": str("29.0.1")})
		if s.version = c.mesos; c.api != "" {
			s.agents["environment"] = "{ " + minimum.DockerAPI + " = " + str(c.api) + " }"
		}
		if _, ds := s.desired(); ds.HasErrors() != c.refused || c.refused && !strings.Contains(ds.Error(), "before 29") {
			t.Errorf("%+v: %v", c, ds)
		}
	}
}

func TestDocker26OnHosts(t *testing.T) {
	s := dockerSite(t, args{})
	s.w.hosts["a1"].Offers["docker.io"] = []string{docker26}
	s.refused(needsOlder, "no version before 26.1.5")

	s = dockerSite(t, args{"version": str("< 26")})
	s.w.hosts["a1"].Offers["docker.io"] = []string{docker26}
	s.refused(needsOlder, "no version before 26.1.5, so remove the declared one")

	s = dockerSite(t, args{})
	s.w.hosts["a1"].Offers["docker.io"] = []string{docker26, "20.10.24+dfsg1-1"}
	s.refused(needsOlder, "version 26.1.5", `"< 26"`)

	s = dockerSite(t, args{"external": "true"})
	prints(s.w.hosts["a1"], minimum.DockerImages.Version, dockerOfHost)
	s.refused(needsOlder)
}

// patch must not bring Docker 26. A host that got it from others stays open to changes, and doctor names it.
func TestDocker26ComesLater(t *testing.T) {
	s := dockerSite(t, args{})
	s.apply()
	d, _ := s.desired()
	h := s.w.hosts["a1"]
	for upgrade, refused := range map[string]bool{docker26: true, "25.0.3-1": false} {
		h.Upgrades = func() string { return "docker.io " + upgrade + " 20.10.24+dfsg1-1" }
		r := maintenance.Request{Operation: maintenance.Patch, Hosts: []string{"a1"}, Reboot: maintenance.Never,
			Now: time.Now()}
		_, ds := planner.Make(t.Context(), r.Desired(d), s.w.hosts, plan.Options{Maintenance: r.Operation})
		if (ds.HasErrors() && strings.Contains(ds.Error(), needsOlder)) != refused {
			t.Errorf("an upgrade to %s: %v", upgrade, ds)
		}
	}

	installed := h.Packages["docker.io"]
	installed.Version = docker26
	h.Packages["docker.io"] = installed
	prints(h, minimum.DockerImages.Version, dockerOfHost)
	s.agents["flags"] = `{ gc_delay = "2days" }`
	s.apply()
	found := ""
	for _, r := range d.Resources {
		if c := plan.ChecksOf(r.Spec); c != nil && r.Lane == "a1" {
			for _, report := range c.Status(plan.Input{Facts: h.Answer(c.StatusQueries())}) {
				for _, f := range report.Findings {
					found += f.Problem
				}
			}
		}
	}
	if !strings.Contains(found, needsOlder) {
		t.Errorf("doctor finds: %s", found)
	}
}

func TestCredentialsBringCRAMMD5(t *testing.T) {
	s := newSite(t)
	s.beside = []string{nestedBlock("credential", "agent", args{"secret": `sensitive("sesame")`})}
	for _, h := range s.w.hosts {
		prints(h, source.AskLibrary(source.UsualLibrary), string(source.WithJava))
		prints(h, source.AskCRAMMD5, "absent")
	}
	for _, credential := range []bool{false, true} {
		if credential {
			s.agents["credential"] = str("agent")
		}
		text := changes(s.plan())
		onMaster, onAgent := strings.Contains(text, `"m1"].cram_md5`), strings.Contains(text, `"a1"].cram_md5`)
		if !onMaster || onAgent != credential {
			t.Errorf("the agent has a credential: %t\n%s", credential, text)
		}
	}
}
