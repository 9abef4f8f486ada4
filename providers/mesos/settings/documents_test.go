package settings

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
)

func TestDocumentsAreComparedByEntry(t *testing.T) {
	found := Documents(setting.List{setting.Flag("acls", "file:///a"), setting.Flag("credentials", "/c")},
		map[string]string{"/c": "ann one\nbob two\n", "/a": `{"permissive": false,
			"run_tasks": [{"users": {"type": "ANY"}, "principals": {"type": "SOME", "values": ["ann"]}}],
			"view_flags": [{"principals": {"type": "NONE"}}]}`})
	declared := Documents(setting.List{setting.Flag("credentials", `{"credentials": [{"principal": "ann"}]}`),
		setting.Flag("acls", `{"permissive": true, "view_flags": [{"principals": {"type": "ANY"}}],
			"run_tasks": [{"principals": {"values": ["ann"]}, "users": {"type": "ANY"}}]}`)}, nil)
	var lacking []string
	for _, s := range found {
		if declared.Covers(s) == plan.Undeclared {
			lacking = append(lacking, s.Text)
		}
	}
	if !slices.Equal(lacking, []string{"permissive in --acls", "view_flags in --acls", "bob in --credentials"}) {
		t.Errorf("undeclared are %q", lacking)
	}
}
