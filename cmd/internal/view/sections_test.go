package view

import (
	"testing"

	"github.com/clusterform/clusterform/plan/planfile"
)

func TestMovingAppIsStillDeclared(t *testing.T) {
	for moves, want := range map[bool]string{true: "previous location", false: "no longer declared"} {
		e := &entry{OutlineItem: planfile.OutlineItem{Addr: "app.kv", Removal: true, Moves: moves}}
		if got := sectionsOf([]*entry{e})[0].place; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
