package proxy

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/steps"
)

func TestOnlyAnOldLoginLocksTheFollowerOut(t *testing.T) {
	const platform = "marathon.main"
	p := &proxy{addr: "proxy.edge", tables: []*plan.Resource{{Lane: "p1"}},
		access: []feed.Access{{Name: platform, Authorization: "new"}}}
	for login, want := range map[string]int{"old": 1, "new": 0} {
		present := jsonOf([]feed.Access{{Name: platform, Authorization: login, URLs: []string{"http://m2:8080"}}})
		q := &plan.Inquiry{Known: map[string]plan.Facts{
			"p1": {p.presentPlatforms().Key(): steps.FileFact{Kind: steps.Regular, Content: present}}}}
		if got := (staleAccess{proxy: p, platform: platform, early: true}).Effects(q, "m1"); len(got) != want {
			t.Errorf("with the %s login: %+v", login, got)
		}
	}
}
