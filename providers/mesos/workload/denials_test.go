package workload

import (
	"slices"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/steps"
)

func TestDenials(t *testing.T) {
	const frameworks = `{"get_frameworks": {"frameworks": [
		{"framework_info": {"id": {"value": "1"}, "name": "marathon", "user": "root", "roles": ["web"]}},
		{"framework_info": {"id": {"value": "2"}, "name": "spark", "user": "spark"}}]}}`
	const tasks = `{"get_tasks": {"tasks": [
		{"framework_id": {"value": "1"}, "state": "TASK_RUNNING"},
		{"framework_id": {"value": "1"}, "state": "TASK_RUNNING"},
		{"framework_id": {"value": "1"}, "state": "TASK_RUNNING", "user": "nobody"},
		{"framework_id": {"value": "2"}, "state": "TASK_FINISHED"}]}}`
	rules := linux.File{Path: "/etc/mesos/acls.json"}
	for name, tc := range map[string]struct {
		changed              linux.File
		permissive, rollback bool
		want                 []string
	}{
		"strict rules": {changed: rules, want: []string{
			"the framework marathon in the role web", "the framework spark in the role *",
			"the tasks of marathon that run as nobody", "the tasks of marathon that run as root"}},
		"permissive rules": {changed: rules, permissive: true},
		"a rollback":       {changed: rules, rollback: true},
		"another file":     {changed: linux.File{Path: "/etc/motd"}},
	} {
		c := &Cluster{Lanes: []string{"m1"}, Access: Access{File: rules.Claim(), Rules: acl.Rules{
			Permissive: providers.Attr[bool]{V: tc.permissive, Set: true},
			Version:    version.Must(version.NewVersion("1.11.0"))}}}
		changed := &plan.Resource{Addr: "file.x", Lane: "m1", Spec: tc.changed}
		q := &plan.Inquiry{Rollback: tc.rollback, Planned: []plan.Planned{{Resource: changed}}}
		q.Known = map[string]plan.Facts{"m1": {
			c.Masters.Get("GET_FRAMEWORKS").Key(): steps.HTTPFact{Status: 200, Body: []byte(frameworks)},
			c.Masters.Get("GET_TASKS").Key():      steps.HTTPFact{Status: 200, Body: []byte(tasks)},
		}}
		var got []string
		for _, e := range Denials([]*Cluster{c})(q)[changed.Key()] {
			if e.Needs == plan.AllowInUse {
				got = append(got, e.Object)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
