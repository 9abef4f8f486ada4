package take

import (
	"slices"
	"testing"
)

func TestWholeTakesWhatWasAdded(t *testing.T) {
	base := memory{"/usr/local/go/bin/go": "go", "/usr/local/go/lib/time/zoneinfo.zip": "zones", "/opt/tool/a": "a",
		"/root/.profile": "a", "/home/node/.profile": "a"}
	files := base.plus(memory{"/app/main": so{}.file(), "/app/.git/HEAD": "a", "/data/rare": "a", "/start.sh": "a",
		"/root/.config/go/telemetry": "a", "/root/.cache/models/large": "a", "/home/node/.settings": "a"})
	built := Built{Stage: stage(files), Start: Start{Programs: []string{"/app/main"}, Workdir: "/app"}, Base: base,
		Replaced: []string{"/start.sh"}, Accesses: []Access{{Use: Opens, Path: "/usr/local/go/lib/time/Local"}}}
	got, omitted, err := built.Whole()
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"/app", "/data", "/home/node/.settings", "/usr/local/go/lib/time/zoneinfo.zip"}
	if !slices.Equal(got.Paths.List, want) || !slices.Equal(got.Exclude.List, []string{"/app/.git"}) {
		t.Errorf("it takes %q without %q", got.Paths.List, got.Exclude.List)
	}
	if len(omitted) != 1 || omitted[0].Name != "/root/.cache/models" {
		t.Errorf("it names %v", omitted)
	}
}
