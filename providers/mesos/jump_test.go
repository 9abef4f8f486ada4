package mesos

import (
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

func TestJump(t *testing.T) {
	for _, c := range []struct {
		name, has, to string
		of            release.Component
		want          map[string]string
		running       string // answer of the daemon, where no package tells
		problem       string
		note          string
	}{
		{name: "nothing there", to: "1.11.0"},
		{name: "the same", has: "1.11.0-2.0.1", to: "1.11.0"},
		{name: "a revision of it", has: "1:1.11.0-2.0.3", to: "1.11.0"},
		{name: "a minor skipped below 1.0", has: "0.26.0-1.0.5.debian81", to: "0.28.3", problem: `Set version = "0.27.3"`},
		{name: "1.0 skipped", has: "0.28.2-2.0.27", to: "1.11.0", problem: `Set version = "1.0.4"`},
		{name: "within 1.x", has: "1.4.1-2.0.1", to: "1.11.0"},
		{name: "back from 1.x", has: "1.0.1", to: "0.28.3", problem: "can't be downgraded"},
		{name: "back within 1.x", has: "1.11.0", to: "1.9.0", note: "downgrades from 1.11.0 to 1.9.0"},
		{name: "a default that changes", has: "1.1.0", to: "1.2.3", of: release.Agent, note: "the default of image_provisioner_backend changes to unset; it was copy"},
		{name: "a default that is overridden", has: "1.1.0", to: "1.2.3", of: release.Agent, want: map[string]string{"image_provisioner_backend": "copy"}},
		{name: "to ClusterD", has: "1.11.0-2.0.1", to: "1.11.0+clusterd.0.9.0", of: release.Agent,
			note: "ClusterD 0.9.0 replaces Mesos 1.11.0\nClusterD 0.5.0 works with Docker 26"},
		{name: "a later release", has: "1.11.0-0.7.1.debian12", to: "1.11.0+clusterd.0.9.0",
			note: "replaces ClusterD 0.7.1\nClusterD 0.8.0 corrects"},
		{name: "the same release", has: "1.11.0-0.9.0.ubuntu2404", to: "1.11.0+clusterd.0.9.0"},
		{name: "any release, and a later flag", has: "1.11.0-0.9.0.el8", to: "1.11.0+clusterd",
			want: map[string]string{"http_cors_allowed_origins": "*"}, problem: "ClusterD 0.9.0 doesn't have it"},
		{name: "what runs tells", to: "1.11.0", running: `{"version":"0.28.2"}`, problem: "This host has Mesos 0.28.2, but 1.11.0 is declared."},
		{name: "what runs says nothing", to: "1.11.0", running: `<html>`},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := &process.VersionChange{To: version.Must(version.NewVersion(c.to)), Of: release.Master, Want: c.want}
			if c.of != "" {
				j.Of = c.of
			}
			facts := plan.Facts{steps.Package{Name: "mesos"}.Key(): steps.PackageFact{Version: c.has}}
			if c.running != "" {
				j.Daemon = steps.HTTP{URL: "http://10.0.0.11:5050/version"}
				facts[j.Daemon.Key()] = steps.HTTPFact{Status: 200, Body: []byte(c.running)}
			}
			problem, notes := j.Look(facts)
			if (problem == "") != (c.problem == "") || !strings.Contains(problem, c.problem) {
				t.Errorf("the problem is %q, want %q in it", problem, c.problem)
			}
			if text := strings.Join(notes, "\n"); (text == "") != (c.note == "") || !strings.Contains(text, c.note) {
				t.Errorf("the notes are %q, want %q in them", text, c.note)
			}
		})
	}
}

// A plan refuses the jump, at the block, before anything is touched.
func TestJumpIsRefused(t *testing.T) {
	w := newWorld(t)
	w.hosts["a1"].Packages["mesos"] = steps.PackageFact{Version: "0.28.2-2.0.27"}
	w.hosts["a1"].Offers["mesos"] = []string{"1.11.0-2.0.1"}
	_, ds := w.plan(nil, plan.Options{})
	if len(ds) != 1 || !strings.Contains(ds[0].Detail, `Set version = "1.0.4"`) {
		t.Errorf("the plan says %v, want that 1.0.4 comes first", ds)
	}
}
