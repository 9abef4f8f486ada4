package onhost

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/steps"
)

func hostWith(s File, digest string) plan.Input {
	program := steps.File{Path: s.Path, Digest: true}
	return plan.Input{Facts: plan.Facts{
		steps.System{}.Key(): steps.SystemFact{Arch: "x86_64"},
		program.Key():        steps.FileFact{Kind: steps.Regular, Mode: 0o755, Digest: digest},
	}}
}

func TestOnlyOutdatedProgramsAreReplaced(t *testing.T) {
	files := func(digest string) programs.Files { return programs.Files{"amd64": {Digest: digest, Size: 9}} }
	const reason = "it lacks a fix"
	lock := programs.Lock{Files: files("v4"), Earlier: []programs.Version{
		{Files: files("v1")}, {Files: files("v2"), Outdated: map[string]string{"relay": reason}}, {Files: files("v3")}}}
	follower, relay := File{Dir + "/follower"}, File{Dir + "/relay"}
	for _, c := range []struct {
		file                File
		have                string
		replaced, explained bool
	}{
		{follower, "v1", false, false},
		{follower, "v4", false, false},
		{follower, "unknown", true, false},
		{relay, "v1", true, true},
		{relay, "v2", true, true},
		{relay, "v3", false, false},
	} {
		got := c.file.diff(hostWith(c.file, c.have), lock)
		if got.IsChange() != c.replaced || strings.Contains(strings.Join(got.Notes, ""), reason) != c.explained {
			t.Errorf("%+v: %+v", c, got)
		} else if c.replaced && (got.Deltas[0].Field != "content" || got.Deltas[0].After != "sha256:v4, 9 bytes") {
			t.Errorf("%+v: baselines have another text than %+v", c, got.Deltas[0])
		}
	}
	if first := (programs.Lock{}); follower.digest(lock) != follower.digest(first) ||
		relay.digest(lock) == relay.digest(first) {
		t.Error("only the declaration of the relay must have changed")
	}
}

func TestReleasedProgramStaysOrHasAReason(t *testing.T) {
	follower := File{Dir + "/follower"}
	c := follower.Diff(hostWith(follower, "3ff2b1b05b58e7bb1f131540c74560b06de025632fe4997a82cd358f872c91db"))
	if c.IsChange() && c.Notes == nil {
		t.Errorf("the lock file has lost the program of 0.2.0: %+v", c)
	}
}
