package docker

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

func TestRunningEngineKeepsRemovedSettings(t *testing.T) {
	e := &Engine{Socket: DefaultSocket, service: defaultService}
	for _, c := range []struct {
		file, text, original, driver string
		want                         int
	}{
		{settingsPath, `{"mtu":1400}`, "", "vfs", 1},
		{settingsPath, `{"mtu":1400}`, "", "", 0},
		{settingsPath, `{"mtu":1400}`, `{"mtu":1450}`, "vfs", 1},
		{settingsPath, `{"mtu":1400}`, `{ "mtu": 1400 }`, "vfs", 0},
		{settingsPath, `{}`, "", "vfs", 0},
		{e.dropInPath(), "ExecStart=dockerd -H fd:// -H tcp://127.0.0.1:2375", "", "vfs", 1},
		{e.dropInPath(), "ExecStart=dockerd -H fd://", "", "vfs", 0},
	} {
		q := &plan.Inquiry{Known: map[string]plan.Facts{"a": {
			textOf(c.file).Key():   steps.OutputFact{Stdout: []byte(c.text)},
			textOf("/copy").Key():  steps.OutputFact{Stdout: []byte(c.original)},
			e.info("Driver").Key(): steps.OutputFact{Stdout: []byte(c.driver)},
		}}}
		q.Declared = []*plan.Resource{{Lane: "a", Spec: daemon.Service{Role: restart{e, "a"}}}}
		file := plan.Orphan{ID: c.file, Data: map[string]string{"original": "/copy"}}
		if got := (loadedSettings{file}).Effects(q, "a"); len(got) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
		file.Leaving.Departs, q.Declared[0].Triggers = true, []string{plan.Departed(c.file, "a")}
		if got := (loadedSettings{file}).Effects(q, "a"); got != nil {
			t.Errorf("%+v, taken over by another group: %v", c, got)
		}
	}
}
