package planner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/plantest"
)

// forgetful is a kind of resource that hides only the secret that it declares now. Values that begin with Rye are
// secret. It has no way back of its own.
type forgetful struct{ thing plantest.Thing }

func (f forgetful) Queries() []plan.Query { return f.thing.Queries() }
func (f forgetful) Claim() plan.Claim     { return f.thing.Claim() }

func (f forgetful) Diff(in plan.Input) plan.Change {
	c := f.thing.Diff(in)
	if c.IsChange() && strings.HasPrefix(f.thing.Value, "Rye") {
		c.Deltas = []plan.Delta{{Field: "value", Secrecy: plan.Secret}}
	}
	return c
}

func TestPastSecretsStayHidden(t *testing.T) {
	for _, c := range []struct {
		name string
		// applied are the values in their order. One that ends with ! fails. planned is "" for a rollback.
		applied, planned string
		hidden           bool
	}{
		{"a rollback to an old secret", "Rye-1 Rye-2", "", true},
		{"a rollback from a secret", "plain Rye-1", "", true},
		{"a rollback to a secret", "Rye-1 plain", "", true},
		{"the secret moves out", "Rye-1", "plain", true},
		{"after a failure to replace it", "Rye-1 plain!", "plain", true},
		{"after a rollback to it", "Rye-1 plain back", "plain", true},
		{"the secret is gone", "Rye-1 plain", "other", false},
		{"a rollback after the secret is gone", "Rye-1 plain other", "", false},
	} {
		w := plantest.NewWorld("a")
		declare := func(value string) (*plan.Desired, plan.Options) {
			r := plantest.NewThing("a", "word", "")
			r.Spec = forgetful{plantest.Thing{Name: "word", Value: value, Fail: strings.HasSuffix(value, "!")}}
			return plantest.Declare(r), plan.Options{Rollback: value == "" || value == "back"}
		}
		for value := range strings.FieldsSeq(c.applied) {
			d, o := declare(value)
			_, ds := apply.Walk(t.Context(), plantest.MustMake(t, d, w, o), w, apply.Options{})
			if ds.HasErrors() != strings.HasSuffix(value, "!") {
				t.Fatalf("%s: %s: %v", c.name, value, ds)
			}
		}
		d, o := declare(c.planned)
		shown := plantest.MustMake(t, d, w, o).Outline().Items[0].Deltas[0]
		if shown.Secret() != c.hidden || strings.Contains(fmt.Sprint(shown), "Rye") {
			t.Errorf("%s: the plan shows %+v", c.name, shown)
		}
	}
}

// The entries of earlier releases have only their claims.
func TestClaimsOfEarlierReleasesHideSecrets(t *testing.T) {
	for _, c := range []struct {
		claim, hidden, shown string
	}{
		{`"kind": "file", "id": "/etc/a", "data": {"original": "/b"}`, "content source /etc/a", "mode /etc/b"},
		{`"kind": "file", "id": "/etc/a", "data": {"sha256": "12ab"}`, "", "content /etc/a"},
		{`"kind": "app", "id": "/web", "data": {"sensitive": "A B"}`, "env.A run.env.B", "env.C env.DATA image"},
		{`"kind": "object", "id": "web", "data": {"sensitive": "true"}`, "data.a spec.replicas", ""},
	} {
		l, err := ledger.Parse([]byte(`{"schema": 1, "last": {"changed": {"a.b": {"entry": {` + c.claim + `}}}}}`))
		if err != nil {
			t.Fatal(err)
		}
		for want, fields := range map[bool]string{true: c.hidden, false: c.shown} {
			for field := range strings.FieldsSeq(fields) {
				if got := l.Last.SensitiveBefore("a.b").Has(field); got != want {
					t.Errorf("with the claim %s, %s is hidden: %v", c.claim, field, got)
				}
			}
		}
	}
}

// An intent replaces the claim, so the entry must keep what the old one showed.
func TestSecretOutlastsAnUnfinishedChange(t *testing.T) {
	old := plan.Entry{Kind: "file", ID: "/etc/a"}
	public := plan.Change{Deltas: []plan.Delta{{Field: "content"}, {Field: "mode"}}}
	for complete, want := range map[bool]string{false: "[content]", true: "[]"} {
		if got := fmt.Sprint(ledger.SensitiveAfter(old, public, complete)); got != want {
			t.Errorf("complete: %v, sensitive: %s", complete, got)
		}
	}
}

func TestErrorsDoNotQuoteHiddenValues(t *testing.T) {
	w := plantest.NewWorld("a")
	first := plantest.NewThing("a", "word", "")
	first.Spec = forgetful{plantest.Thing{Name: "word", Value: "Rye-1"}}
	plantest.MustWalk(t, plantest.MustMake(t, plantest.Declare(first), w, plan.Options{}), w)

	const url = "https://web/a.tgz?sig=Rye-2"
	d := plantest.Declare(plantest.NewThing("a", "word", "plain"), plantest.NewThing("a", url, "1"))
	p := plantest.MustMake(t, d, w, plan.Options{})
	if got := p.UndeclaredSecrets().Redact("Rye-1, Rye-2, plain"); got != "(sensitive), (sensitive), plain" {
		t.Errorf("an error says %q", got)
	}
	for _, it := range p.Outline().Items {
		if strings.Contains(it.Ops[0], "Rye") {
			t.Errorf("the plan has the operation %q", it.Ops[0])
		}
	}
}

// word declares the value of the thing "word" at an address.
func word(addr plan.Addr, value string) *plan.Desired {
	spec := forgetful{plantest.Thing{Name: "word", Value: value}}
	return plantest.Declare(&plan.Resource{Addr: addr, Lane: "a", Spec: spec})
}

func TestRollbackOfARenamedBlockKeepsItsEntry(t *testing.T) {
	w := plantest.NewWorld("a")
	plantest.MustWalk(t, plantest.MustMake(t, word("thing.old", "Rye-1"), w, plan.Options{}), w)
	for _, o := range []plan.Options{{}, {Rollback: true}} {
		plantest.MustWalk(t, plantest.MustMake(t, word("thing.new", "plain"), w, o), w)
	}
	for _, addr := range []plan.Addr{"thing.new", "thing.old"} {
		p := plantest.MustMake(t, word(addr, "plain"), w, plan.Options{})
		if shown := p.Outline().Items[0].Deltas[0]; !shown.Secret() || p.Items[0].New {
			t.Errorf("%s is new: %v, and shows %+v", addr, p.Items[0].New, shown)
		}
	}
}

func TestSecretsOfAnotherConfigurationStayHidden(t *testing.T) {
	const entry = `{"kind": "thing", "id": "word", "sensitive": ["value"]}`
	for other, hidden := range map[string]bool{
		`"owned": {"a.b": ` + entry + `}`:                                            true,
		`"owned": {"a.b": {"kind": "thing", "id": "word"}}`:                          false,
		`"owned": {"a.b": {"kind": "thing", "id": "other", "sensitive": ["value"]}}`: false,
		`"unsettled": true, "last": {"changed": {"a.b": {"entry": ` + entry + `}}}`:  true,
		`"last": {"changed": {"a.b": {"entry": ` + entry + `}}}`:                     false,
	} {
		w := plantest.NewWorld("a")
		w.Lanes["a"].Values["word"], w.Lanes["a"].Others = "Rye-1", []byte(`{"name": "other", `+other+`}`)
		p := plantest.MustMake(t, word("thing.word", "plain"), w, plan.Options{})
		if shown := p.Outline().Items[0].Deltas[0]; shown.Secret() != hidden {
			t.Errorf("beside %s, the plan shows %+v", other, shown)
		}
	}
}

// A configuration that has adopted a file has no digest of it if its content is a secret.
func TestAdoptedWithAnotherContent(t *testing.T) {
	for digest, warns := range map[string]bool{"": false, "12ab": true} {
		w := plantest.NewWorld("a")
		w.Lanes["a"].Others = fmt.Appendf(nil, `{"name": "other", "owned": {"a.b": `+
			`{"kind": "thing", "id": "word", "adopted": true, "data": {"sha256": %q}}}}`, digest)
		_, ds := planner.Make(t.Context(), word("thing.word", "plain"), w, plan.Options{})
		if strings.Contains(ds.Error(), `"other" owns`) != warns {
			t.Errorf("with the digest %q: %v", digest, ds)
		}
	}
}

func TestErrorsOfARollbackDoNotQuoteTheRestoredSecret(t *testing.T) {
	w := plantest.NewWorld("a")
	for _, value := range []string{"Rye login ann Oat-1", "Rye login ann Oat-2"} {
		plantest.MustWalk(t, plantest.MustMake(t, word("thing.word", value), w, plan.Options{}), w)
	}
	p := plantest.MustMake(t, word("thing.word", "Rye login ann Oat-2"), w, plan.Options{Rollback: true})
	if got := p.UndeclaredSecrets().Redact("login failed with Oat-1"); got != "login failed with (sensitive)" {
		t.Errorf("an error says %q", got)
	}
}
