package services

import (
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

func TestEditsBesideANewName(t *testing.T) {
	e := captured(t)
	e.service("plain")["Spec"] = declare(t, "name = \"plain\"\ninstances = 2").spec()
	res, _ := load(t, block("name = \"renamed\"\ninstances = 1"))
	r, _ := providers.First(res.Desired.Resources, func(r *plan.Resource) bool { return r.Addr == "app.web" })
	next := r.Spec.(app.Resource)
	facts, _ := e.ask(next.Queries()...)
	old := plan.Orphan{ID: app.PlatformOf(next.ID) + ":plain", Removal: &plan.Resource{}}
	got, complete := next.Since(plan.Input{Facts: facts}, old)
	want := []plan.Delta{{Field: "env.MARATHON_APP_ID", Before: "/plain", After: "/renamed"},
		{Field: "instances", Before: "2", After: "1"}}
	if !complete || !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
}
