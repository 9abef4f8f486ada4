package app

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// drifted is an app with fields that its successor lacks. Without any, it can't be compared.
type drifted struct {
	knownApp
	fields []string
}

func (d drifted) Undeclared(plan.Facts, Successor) ([]string, bool) { return d.fields, d.fields != nil }

func TestMoveNamesLostDrift(t *testing.T) {
	next := Resource{Written: &Declaration{}}
	for want, fields := range map[string][]string{
		"drops the present image of db":       {"image"},
		"drops any undeclared settings of db": nil,
		"":                                    {},
	} {
		if got := summary(Resource{App: drifted{fields: fields}}.lostDrift(nil, next)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
