package view

import (
	"testing"
)

func TestMovingAppIsStillDeclared(t *testing.T) {
	for moves, want := range map[bool]string{true: "previous location", false: "no longer declared"} {
		e := &entry{Addr: "app.kv", Removal: true, Moves: moves}
		if got := sectionsOf([]*entry{e})[0].place; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
