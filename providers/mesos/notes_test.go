package mesos

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// notes checks whether the plan has a note with some words.
func (s *site) notes(words string, want bool) {
	s.w.t.Helper()
	var all []string
	for _, it := range s.plan().Items {
		all = append(all, it.Change.Notes...)
	}
	if strings.Contains(strings.Join(all, "\n"), words) != want {
		s.w.t.Errorf("a note with %q should be there: %v; the notes are %q", words, want, all)
	}
}

func TestNoteOnReadersOnlyIfTheirFileChanges(t *testing.T) {
	const note = "Marathon on this host also reads /etc/mesos/zk"
	s := newSite(t)
	m1 := s.w.hosts["m1"]
	m1.Files["/usr/bin/marathon"] = conformance.Node{Kind: steps.Regular, Mode: 0o755}
	s.notes(note, true)

	s.w.providers = []providers.Provider{daemon.Provider()}
	m1.Services["marathon"] = conformance.Service{Active: "active", Enabled: "enabled"}
	s.others = []string{nestedBlock("service", "marathon", args{"on": "host.m1"})}
	s.notes(note, false)

	s.others = nil
	s.apply()
	s.masters["logging_level"] = str("WARNING")
	s.notes(note, false)
}

func TestAdviceComesWithItsChangeOnly(t *testing.T) {
	const note = "the isolator network/ports is unknown to agents"
	s := newSite(t)
	s.apply()
	s.agents["isolators"] = texts("cgroups/cpu", "cgroups/mem", "network/ports")
	s.notes(note, true)
	s.apply()
	s.agents["logging_level"] = str("WARNING")
	s.notes(note, false)
}

func TestPullTimeoutIsComparedWithWhatRuns(t *testing.T) {
	const flag = "executor_registration_timeout"
	for running, changes := range map[string]bool{"2mins": true, "5mins": false} {
		s := newSite(t)
		s.agents["containerizers"], s.inAgents = texts("docker", "mesos"), []string{nestedBlock("docker", "", nil)}
		s.notes(flag, false) // nothing runs yet
		s.agents["flags"] = object1(flag, running)
		s.apply()
		delete(s.agents, "flags")
		s.agents["logging_level"] = str("WARNING")
		s.notes(flag, changes)
		s.notes("changes from 2mins to 5mins", changes)
	}
}
