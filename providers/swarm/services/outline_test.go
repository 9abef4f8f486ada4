package services

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
)

func TestTransitionOfAnUpdate(t *testing.T) {
	const port = "port \"http\" {\ncontainer = 80\nhost = 8080\n}\n"
	for _, c := range []struct {
		outer, inner string
		dropsPort    bool
	}{
		{port + `env = { SUPPORT_MAIL = "help@example.com" }`, "", false},
		{port, `container_labels = { team = "shop" }`, false},
		{"", "", true},
	} {
		e := captured(t)
		e.service("plain")["Spec"] = database(t, port, "").spec()
		a := database(t, c.outer, c.inner)
		f, _ := e.ask(a.Queries()...)
		got := app.Transition{Replaces: a.Compare(plan.Input{Facts: f}).Replaces}
		got.Before, got.After = a.Outlines(f)
		if !got.Replaces || got.ChangesPorts() != c.dropsPort || got.Frees(8080) != c.dropsPort {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
