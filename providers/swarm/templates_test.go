package swarm

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestTemplatesKeepTheirVolume(t *testing.T) {
	const byTeam = `{{index .Service.Labels "team"}}-{{.Task.Slot}}`
	for _, c := range []struct {
		source, name, team string
		lost               bool
	}{
		{byTeam, "db", "red", false},
		{byTeam, "db", "blue", true},
		{byTeam, "db", "", true},
		{byTeam, "orders", "red", false},
		{"{{.Service.Labels.team}}", "db", "blue", true},
		{"{{.Service.Name}}", "db", "blue", false},
		{"{{.Service.Name}}", "orders", "red", true},
		{"team", "orders", "blue", false},
	} {
		from := ServiceSpec{Name: "db", Labels: map[string]string{"team": "red"}}
		from.TaskTemplate.ContainerSpec.Mounts = []mount{{Type: "volume", Source: c.source, Target: "/data"}}
		to := from
		to.Name = c.name
		to.Labels = map[string]string{"team": c.team}
		effects := Update{From: from, To: &to}.unmounted()
		if lost := len(effects) == 1 && effects[0].Needs == plan.AllowDataLoss; lost != c.lost {
			t.Errorf("%+v: %+v", c, effects)
		}
	}
}

func TestTemplatesMayChooseFilesInAVolume(t *testing.T) {
	for field, lost := range map[string]bool{
		`"Env": ["DIR=/data/{{.Service.Name}}", "KEY=sesame"]`: true,
		`"Hostname": "{{.Service.Name}}-{{.Task.Slot}}"`:       true,
		`"Env": ["HOST={{.Node.Hostname}}"]`:                   false,
	} {
		var from ServiceSpec
		text := `{"Name": "db", "TaskTemplate": {"ContainerSpec": {` + field +
			`, "Mounts": [{"Type": "volume", "Source": "db", "Target": "/data"}]}}}`
		if err := json.Unmarshal([]byte(text), &from); err != nil || strings.Contains(fmt.Sprint(from), "sesame") {
			t.Fatal(from, err)
		}
		to := from
		to.Name = "orders"
		if effects := (Update{From: from, To: &to}).unmounted(); len(effects) > 0 != lost {
			t.Errorf("%s: %+v", field, effects)
		}
	}
}
