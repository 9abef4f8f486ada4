package marathon

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestDockerAppGetsItsArgumentsOnce(t *testing.T) {
	for container, want := range map[string]string{
		`null`: "httpd",
		`{"type": "DOCKER", "docker": {"image": "a"}}`: "",
	} {
		var a App
		text := `{"id": "/a", "args": ["httpd", "-f"], "networks": [{"mode": "host"}], "container": ` + container + `}`
		if err := json.Unmarshal([]byte(text), &a); err != nil {
			t.Fatal(err)
		}
		m := &Marathon{flags: &settings{}}
		if c := m.launch(&instance{Spec: &a}, nil).Command; c.Value != want || !slices.Equal(c.Arguments, a.Args) {
			t.Errorf("container %s: value %q, arguments %q", container, c.Value, c.Arguments)
		}
	}
}
