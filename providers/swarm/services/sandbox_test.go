package services

import "testing"

func TestFetchingTaskIsNotHealthy(t *testing.T) {
	const files = `swarm { fetch = ["http://example.com/run"] }` + "\n"
	for body, want := range map[string]bool{"": false, files: true, files + `health { command = "true" }`: false} {
		if spec := declare(t, "command = \"./run\"\n"+body).spec(); onlyAwaitsFiles(spec) != want {
			t.Errorf("%s: the check is %v", body, get(spec, health+"Test"))
		}
	}
}
