package mesos

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

func TestEditsOfStructuredFlags(t *testing.T) {
	const (
		allow = `{"principals": {"values": ["a"]}, "users": {"type": "ANY"}}`
		deny  = `{"principals": {"type": "NONE"}, "users": {"type": "ANY"}}`
		login = `{"auths": {"r.example.com": {"auth": "%s"}}}`
	)
	for _, c := range []struct{ flag, file, before, after, want string }{
		{"acls", "acls.json", `{"permissive": true}`, `{"permissive": false}`, "acl_permissive: > false;"},
		{"acls", "acls.json", `{"run_tasks": [` + allow + "," + deny + "]}",
			`{"run_tasks": [` + deny + "," + allow + "]}",
			`acl "run_tasks".principals:[a] > NONE;acl "run_tasks" #2.principals:NONE > [a];`},
		{"acls", "acls.json", "broken", `{"permissive": false}`, "unexplained"},
		{"docker_config", "docker-config.json", fmt.Sprintf(login, "dTpvbmU="), fmt.Sprintf(login, "dTp0d28="),
			`agents.registry "r.example.com".password: > ;`},
	} {
		d, file := &cluster.Daemons{Of: release.Agent, Part: "agents"}, "file:///etc/mesos/"+c.file
		edits, ok := readBack(d, c.flag, flagValue{file, c.before}, flagValue{file, c.after})
		got := ""
		for _, e := range edits {
			got += e.Field + ":" + e.Before + " > " + e.After + ";"
		}
		if !ok {
			got = "unexplained"
		}
		if got != c.want {
			t.Errorf("%s from %s to %s: got %s, want %s", c.flag, c.before, c.after, got, c.want)
		}
	}
}
