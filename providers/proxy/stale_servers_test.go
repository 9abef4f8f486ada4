package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

func TestTasksEndWhileTheProxyIsBlind(t *testing.T) {
	old := feed.Access{Name: "swarm.a", URLs: []string{"http://m1:2378", "http://m2:2378"}}
	on := func(platform string) served {
		route := table.Route{Backends: []table.Backend{{Platform: platform, App: "web"}}}
		return served{settings: table.Settings{Port: 80}, table: table.Table{route}}
	}
	for _, c := range []struct {
		next feed.Access
		risk plan.Risk
		want string
	}{
		{feed.Access{Name: "swarm.b", URLs: old.URLs}, plan.Risk{Level: plan.Drains}, "swarm.a becomes swarm.b"},
		{feed.Access{Name: "swarm.b", URLs: old.URLs}, plan.Risk{Level: plan.Restart}, ""},
		{feed.Access{Name: "swarm.a", URLs: []string{"http://m1:9"}}, plan.Risk{Level: plan.Kills}, "addresses"},
		{feed.Access{Name: "swarm.a", URLs: old.URLs, Authorization: "t"}, plan.Risk{Level: plan.Drains}, "token"},
		{feed.Access{Name: "swarm.a", URLs: old.URLs[1:]}, plan.Risk{Level: plan.Drains}, ""},
	} {
		file := steps.File{Path: platformsPath, Content: mostBytes}
		facts := plan.Facts{file.Key(): steps.FileFact{Kind: steps.Regular, Content: jsonOf([]feed.Access{old})}}
		drain := plan.Planned{Resource: &plan.Resource{Addr: plan.Addr(c.next.Name + ".worker")}}
		drain.Change.Risk = c.risk
		write := plan.Planned{Change: plan.Change{Ops: []plan.Operation{steps.WriteFile{}}}}
		f := forecast{q: &plan.Inquiry{Known: map[string]plan.Facts{"": facts}, Planned: []plan.Planned{drain}},
			declared: routes{proxy: &proxy{access: []feed.Access{c.next}}}, before: on(old.Name), after: on(c.next.Name),
			files: map[string]plan.Planned{platformsPath: write}}
		got := f.staleServers()
		if (got == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
