package linux

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestEffectsThatAreOnlyNamed(t *testing.T) {
	find := func(finder plan.Guard, f plan.Facts) []plan.Effect {
		return finder.Effects(&plan.Inquiry{Known: map[string]plan.Facts{"h": f}}, "h")
	}
	foreign := steps.CasualtiesFact{Explicit: []string{"theirs"}}
	layout := DataLayout{Own: []string{"volumes"}, Volumes: steps.Search{Dir: "volumes", Depth: 1}}
	destroyed := plan.Orphan{ID: "/srv/agent", Data: map[string]string{"all": "true"},
		Leaving: plan.Leaving{Addr: "mesos.prod.work_dir", Destroy: true}}
	adopted := plan.Orphan{ID: "/etc/zoo.cfg", Configuration: "prod"}
	for want, effects := range map[string][]plan.Effect{
		"deletes the package theirs": find(casualties{Name: "db"},
			plan.Facts{steps.Casualties{Name: "db"}.Key(): foreign}),
		"takes over /opt/app": find(overlay{Archive{Dir: "/opt/app", Owner: "app"}},
			plan.Facts{additions("/opt/app").Key(): steps.SearchFact{Files: []string{"/opt/app/x"}}}),
		"leaves behind /home/old": User{Name: "app", Home: "/home/new"}.Diff(plan.Input{Facts: plan.Facts{
			steps.User{Name: "app"}.Key(): steps.UserFact{Exists: true, Home: "/home/old"}}}).Effects,
		"sets aside the original of /etc/zoo.cfg": survivor{}.Keep(adopted).Diff(plan.Input{Facts: plan.Facts{
			steps.File{Path: OriginalPath("prod", adopted.ID)}.Key(): steps.FileFact{Kind: steps.Regular}}}).Effects,
		"deletes /srv/agent/volumes/db": layout.Remove(destroyed).Diff(plan.Input{Facts: plan.Facts{
			steps.File{Path: "/srv/agent"}.Key():    steps.FileFact{Kind: steps.Dir},
			steps.Listing{Path: "/srv/agent"}.Key(): steps.ListingFact{Exists: true},
			siblings("/srv/agent").Key():            steps.ListingFact{Exists: true},
			steps.Search{Dir: "/srv/agent/volumes", Depth: 1}.Key(): steps.SearchFact{
				Files: []string{"/srv/agent/volumes/db/table"}}}}).Effects,
	} {
		if !slices.ContainsFunc(effects, func(e plan.Effect) bool { return e.Name() == want && e.Needs == "" }) {
			t.Errorf("want %s without consent, got %+v", want, effects)
		}
	}
}
