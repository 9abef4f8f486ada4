package apps

import (
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// Every definition is either accepted or refused. An accepted one is equal to itself.
func FuzzDefinition(f *testing.F) {
	text, err := os.ReadFile("testdata/refused.txt")
	if err != nil {
		f.Fatal(err)
	}
	for l := range strings.Lines(string(text)) {
		definition, _, _ := strings.Cut(l, "  ")
		f.Add(definition)
	}
	for _, odd := range []string{`{"id":"/a","container":1}`, `{"id":"/a","cmd":"xx","networks":[1]}`,
		`{"id":"/a","cmd":"xx","constraints":[["a",1]]}`, `{"id":"/a","container":{"docker":"x"}}`,
		`{"id":"/a","cmd":"xx","env":[],"labels":7}`, `{"id":"/a","cmd":"xx","healthChecks":[null]}`,
		`{"id":"/a","cmd":"xx","upgradeStrategy":[]}`,
		`{"id":"/a","cmd":"xx","container":{"volumes":[{}]},"ports":[null]}`,
		`{"id":"/a","cmd":"xx","constraints":[null],"fetch":[[]]}`,
		`{"id":"/a","cmd":"xx","networks":[{"mode":"host"},null],"portDefinitions":null}`} {
		f.Add(odd)
	}
	for _, v := range verdicts(f) {
		f.Add(v[1])
	}
	f.Fuzz(func(t *testing.T, definition string) {
		all, _ := declareAll(t, "1.10.26", fromJSON(definition))
		for _, r := range all {
			if a := r.Spec.Diff(plan.Input{Facts: listed()}); a.Action != plan.Create {
				t.Errorf("%+v", a)
			}
			equalsItself(t, definition, r)
		}
	})
}

func equalsItself(t *testing.T, definition string, r *plan.Resource) {
	t.Helper()
	a := appOf(r)
	filled := fields().Fill(copied(a.def), a.Version).(object)
	if isPod(a.def) {
		if s := a.Compare(plan.Input{Facts: podFacts(a, object{"id": a.def["id"], "spec": toPod(a.def)})}); !s.Exists || len(s.Deltas) > 0 {
			t.Errorf("%s differs from itself: %+v", definition, s.Deltas)
		}
	} else if c := r.Spec.Diff(plan.Input{Facts: listed(running(filled))}); c.Action != plan.None {
		t.Errorf("%s differs from itself: %+v", definition, c)
	}
}

// The same holds for a pod in which any one value has another type.
func TestPodsWithOddValues(t *testing.T) {
	for name, p := range answered(t) {
		pod, accepted := member(p.Status, "spec"), 0
		var visit func(v any, set func(any))
		visit = func(v any, set func(any)) {
			for _, odd := range []any{nil, 7, "x", object{}, []any{nil}} {
				set(odd)
				definition := string(encoded(pod))
				if r, ds := declare(t, "1.10.26", fromJSON(definition)); !ds.HasErrors() {
					equalsItself(t, definition, r)
					accepted++
				}
			}
			set(v)
			switch v := v.(type) {
			case object:
				for key, inner := range v {
					visit(inner, func(odd any) { v[key] = odd })
				}
			case []any:
				for i, inner := range v {
					visit(inner, func(odd any) { v[i] = odd })
				}
			}
		}
		visit(pod, func(any) {})
		if accepted == 0 {
			t.Errorf("%s: every variant was refused", name)
		}
	}
}
