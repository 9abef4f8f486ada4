package planfile

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

func TestRedactCoversEveryText(t *testing.T) {
	const word = "hunter2"
	item := OutlineItem{Path: word, UsedBy: []string{word}, Ops: []string{word}, Why: []string{word},
		Notes:   []string{word},
		Effects: []plan.Effect{{Object: word, Detail: word, Contents: []string{word}}},
		Deltas: []plan.Delta{{Before: word, After: word}, {Before: "closed", After: "closed", Secrecy: plan.Closed},
			{Before: "hidden", After: "hidden", Secrecy: plan.Hidden}}}
	o := &Outline{Items: []OutlineItem{item}, Unreachable: map[string]string{"a": word}}
	o.Redact(strings.NewReplacer(word, "***").Replace, diag.Warnf(diag.Range{}, "Warning", word))
	text, err := o.Encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, left := range []string{word, "closed", "hidden"} {
		if strings.Contains(string(text), left) {
			t.Errorf("%q is in the saved plan:\n%s", left, text)
		}
	}
	if len(o.Warnings) != 1 || item.Deltas[0].Before != word || item.Effects[0].Object != word || item.Why[0] != word {
		t.Errorf("got the warnings %v, and the plan's own item became %+v", o.Warnings, item)
	}
}
