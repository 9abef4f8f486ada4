package config

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"
)

func TestYAMLValues(t *testing.T) {
	for text, want := range map[string]string{
		"x: 1.10":                               `"1.10"`,
		"x: 0644":                               `"0644"`,
		"x: 1e5":                                `"1e5"`,
		"x: 123456789012345678901":              `"123456789012345678901"`,
		"x: !!float NaN":                        `"NaN"`,
		"x: 2026-01-02":                         `"2026-01-02"`,
		"x: no":                                 `"no"`,
		"x: [1, -2.5, True, '3']":               `[1,-2.5,true,"3"]`,
		"x: ${a} %{b}":                          `"${a} %{b}"`,
		"\ufeff---\r\nx: |\r\n  a\r\n":          `"a\n"`,
		"{x: {1: a}}\n---\n":                    `{"1":"a"}`,
		"y: &y {a: 1}\nx: {<<: *y, b: 2}":       `{"a":1,"b":2}`,
		"x: {a: 2, <<: [{a: 1, b: 1}, {b: 3}]}": `{"a":2,"b":1}`,
	} {
		vars, ds := ParseVars([]byte(text), "a.yaml")
		if ds != nil {
			t.Errorf("%q: %v", text, ds)
			continue
		}
		v, _ := vars.Attrs[len(vars.Attrs)-1].Expr.Value(nil)
		if got, err := ctyjson.Marshal(v, v.Type()); err != nil || string(got) != want {
			t.Errorf("%q is %s, want %s (%v)", text, got, want, err)
		}
	}
}

func TestYAMLMistakesQuoteNoValue(t *testing.T) {
	for text, want := range map[string]string{
		"x: *sesame":            "a.yml:1,1: Invalid YAML; This isn't valid YAML: a value begins with *",
		"x: &sesame":            "a.yml:1,4: Invalid YAML; This is an anchor",
		"x: #sesame":            "a.yml:1,1: Invalid YAML; x has no value",
		"x: !sesame":            "a.yml:1,4: Invalid YAML; Tags",
		"x: {{ sesame }}":       "a.yml:1,5: Invalid YAML; A key must be plain text",
		"a: 1\nx:\n\ty: sesame": "a.yml:3,1: Invalid YAML; This isn't valid YAML",
		"x: 1\nx: sesame":       "a.yml:2,1: Invalid YAML; This key is already set in line 1",
		"x: 1\n---\ny: sesame":  "a.yml:3,1: Invalid YAML; A second document",
		"x = sesame":            "a.yml:1,1: Invalid YAML; A variables file is a mapping",
		"x: &a [*a, sesame]":    "1000 levels",
		"x: {<<: sesame}":       "Only mappings",
		"<<: {x: sesame}":       "can't be an alias or a merge",
	} {
		_, ds := ParseVars([]byte(text), "a.yml")
		if len(ds) != 1 || !strings.Contains(ds[0].Error(), want) || strings.Contains(ds[0].Error(), "sesame") {
			t.Errorf("%q: %v, want %s", text, ds, want)
		}
	}
}

// The places of values decide what excerpts mask.
func TestYAMLPlaces(t *testing.T) {
	const text = "ä: é # a\nkey: |\n  one\n  # two\n\n# old: three\nz: ~\n"
	vars, _ := ParseVars([]byte(text), "a.yaml")
	for i, want := range []string{"é # a", "|\n  one\n  # two", "~"} {
		if at := vars.Attrs[i].ExprRange; text[at.Start.Byte:at.End.Byte] != want {
			t.Errorf("value %d is at %q", i, text[at.Start.Byte:at.End.Byte])
		}
	}
}

func FuzzYAML(f *testing.F) {
	f.Add("a: &x {b: [1, c]}\n? d\n: *x\ne: {<<: *x}\r\u2028")
	f.Fuzz(func(t *testing.T, text string) {
		vars, _ := ParseVars([]byte(text), "a.yaml")
		for _, a := range vars.Attrs {
			if v, _ := a.Expr.Value(nil); v == cty.NilVal || a.ExprRange.End.Byte > len(vars.Source) {
				t.Errorf("%s: %#v at %v", a.Name, v, a.ExprRange)
			}
		}
	})
}
