package gotemplate

import (
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

func TestFill(t *testing.T) {
	env := map[string]string{"HOSTS": "a:1,b:2", "TLS": "true", "ODD": `x" ${TLS} {{ . }}`, "N": "2", "KEY_FILE": "/key"}
	variables := []rules.Variable{{Name: "HOSTS"}, {Name: "TLS"}, {Name: "ODD"}, {Name: "N"}, {Name: "KEY"},
		{Name: "EMPTY", Default: new("")}, {Name: "PART", Default: new("a/b"), Quoting: rules.URL}}
	c := rules.Container{Lookup: func(name string) (string, bool) { value, set := env[name]; return value, set },
		Read: func(string) ([]byte, error) { return []byte("k\n"), nil }}
	for text, want := range map[string]string{
		`{{ range split .Env.HOSTS "," }}[{{ . }}]{{ end }}`:                             `["a:1"]["b:2"]`,
		`{{ range $i, $h := splitList "," .Env.HOSTS }}"{{ $i }}={{ $h }}"{{ end }}`:     `"0=a:1""1=b:2"`,
		`{{ range split .Env.EMPTY "," }}x{{ else }}none{{ end }}`:                       "none",
		`{{ if isTrue .Env.TLS }}on{{ end }}{{ if eq .Env.TLS "no" }}off{{ end }}`:       "on",
		`"{{ .Env.ODD }}" ${N} $uri`:                                                     `"x\" ${TLS} {{ . }}" 2 $uri`,
		`{{ .Env.HOSTS | raw }} {{ quote .Env.N }} {{ split .Env.HOSTS "," | toJson }}`:  `a:1,b:2 "2" ["a:1","b:2"]`,
		`{{ .Env.EMPTY | default 1 }} {{ default .Env.N "1" }} {{ getenv "EMPTY" "3" }}`: "1 2 3",
		`{{ range atoi .Env.N }}{{ add . 1 }} {{ end }}`:                                 "1 2 ",
		`{{ define "u" }}{{ . }}{{ end }}"{{ template "u" .Env.ODD }}"`:                  `"x\" ${TLS} {{ . }}"`,
		`"{{ .Env.KEY }} {{ .Env.PART }}"`:                                               `"k a%2Fb"`,
	} {
		got, failure := Fill(rules.Template{Name: "t", Variables: variables, Quoting: rules.JSON}, []byte(text), c)
		if failure != nil || string(got) != want {
			t.Errorf("%s: %v\n got %s\nwant %s", text, failure, got, want)
		}
	}
	for text, want := range map[string]string{`{{ atoi .Env.ODD }}`: "invalid syntax", `{{ .Env.OTHER }}`: "OTHER",
		`{{ required "set EMPTY" .Env.EMPTY }}`: "set EMPTY"} {
		_, failure := Fill(rules.Template{Name: "t", Variables: variables}, []byte(text), c)
		if failure == nil || !strings.Contains(failure.Text, want) || strings.Contains(failure.Text, env["ODD"]) {
			t.Errorf("%s fails with %v, want %q and no value", text, failure, want)
		}
	}
}

func TestNames(t *testing.T) {
	got, err := Names("t", []byte(`{{ if .Env.A }}{{ range split $.Env.B "," }}{{ env "C" }}{{ end }}{{ end }}`))
	if err != nil || !slices.Equal(got, []string{"A", "B", "C"}) {
		t.Errorf("%q, %v", got, err)
	}
}
