package mesos

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A file that isn't a flag keeps the daemons' output out of syslog, and can be removed again.
func TestWithoutSyslog(t *testing.T) {
	s := newSite(t)
	s.attrs["syslog"] = "false"
	s.apply()
	s.wantFile("m1", "/etc/mesos-master/?no-logger", "\n", 0o644)
	s.wantFile("a1", "/etc/mesos-slave/?no-logger", "\n", 0o644)
	delete(s.attrs, "syslog")
	s.apply()
	if f := s.file("a1", "/etc/mesos-slave/?no-logger"); f.Kind != steps.Absent {
		t.Errorf("it is still there: %+v", f)
	}
	// With older start wrappers, a stop would end the wrapper alone and leave the daemon running.
	s.attrs["syslog"], s.version = "false", "0.28.1"
	s.refused("Remove syslog with Mesos 0.28.1")
}

// Agents get the access rules for the requests that they authorize themselves.
func TestRulesOfAgents(t *testing.T) {
	s := newSite(t)
	s.beside = append(s.beside, nestedBlock("acl", "access_sandboxes", args{"principals": str("ops"), "users": str("ANY")}))
	s.apply()
	s.wantFile("a1", "/etc/mesos-slave/acls", "file:///etc/mesos/agent-acls.json\n", 0o644)
	if f := s.file("a1", "/etc/mesos/agent-acls.json"); !strings.Contains(f.Content, `"access_sandboxes"`) {
		t.Errorf("the rules are %s", f.Content)
	}
	s.beside = nil
	s.allow = []string{plan.AllowAccess}
	s.apply()
	if f := s.file("a1", "/etc/mesos/agent-acls.json"); f.Kind != steps.Absent {
		t.Errorf("they are still there: %+v", f)
	}
}
