package survey

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

func TestFlagsThatABlockWouldReject(t *testing.T) {
	running := map[string]string{"work_dir": "/data/mesos/", "log_dir": "/var//log/mesos", "gc_delay": "1days",
		"vendor_token": "sesame"}
	d := &liveDaemon{of: release.Agent, flags: maps.Clone(running)}
	d.makeDeclarable(version.Must(version.NewVersion("1.11.0")))
	want := map[string]string{"work_dir": "/data/mesos", "log_dir": "/var/log/mesos", "gc_delay": "1days"}
	if !maps.Equal(d.flags, want) {
		t.Errorf("the flags are %v", d.flags)
	}
	if len(d.notes) != 1 || !strings.Contains(d.notes[0], "vendor_token") || strings.Contains(d.notes[0], "sesame") {
		t.Errorf("the notes are %q", d.notes)
	}
	for name, value := range want {
		declared := settings.CanonicalFlag(d.of, name, value, true)
		if !slices.Equal(settings.CanonicalFlag(d.of, name, running[name], true), declared) {
			t.Errorf("a restart would drop %s=%s", name, running[name])
		}
	}
}
