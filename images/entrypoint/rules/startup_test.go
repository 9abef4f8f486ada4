package rules

import (
	"reflect"
	"slices"
	"testing"
)

func TestExpand(t *testing.T) {
	env := map[string]string{"PORT": "80", "OPTIONS": " -a  -b", "NAME": "a b $PORT", "KEY_FILE": "/key"}
	lookup := func(name string) (string, bool) { value, set := env[name]; return value, set }
	s := Startup{Arguments: []string{"--port=${PORT}", "$OPTIONS", "${DEBUG:+-v}", "${NAME}", "${KEY}"},
		Variables: []Variable{{Name: "PORT"}, {Name: "OPTIONS", Split: true}, {Name: "DEBUG"}, {Name: "NAME"},
			{Name: "KEY"}, {Name: "DATABASE"}}}
	got, failure := s.Expand(append(s.Arguments[:4:4], "${PORT}"), Container{Lookup: lookup})
	if want := []string{"--port=80", "-a", "-b", "a b $PORT", "${PORT}"}; failure != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, failure)
	}
	if got, failure := s.Expand([]string{"${KEY}"}, Container{Lookup: lookup}); failure == nil {
		t.Errorf("a file became the argument %q", got)
	}
	if got := s.Unset(lookup); !slices.Equal(got, []string{"DATABASE"}) {
		t.Errorf("%q are unset", got)
	}
}

func TestStartupIsEncoded(t *testing.T) {
	want := Spec{Init: new(false), Arguments: []string{"a\nb"}, Waits: []Wait{{"db:1", 5}},
		Before: [][]string{{"a", "", "b c"}, {"d"}}, Variables: []Variable{{Name: "A", Split: true, Quoting: URL}},
		Templates: []Template{{Name: "t", Source: "/a", Target: "/b", Syntax: Go, Quoting: JSON}}}
	text, err := want.Encode()
	if got, wrong := Decode(text); err != nil || wrong != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v: %+v", err, wrong, got)
	}
}

func TestParseAddress(t *testing.T) {
	for text, want := range map[string]Address{
		"db:5432": {"db", 5432, ""}, "[::1]:80": {"::1", 80, ""}, "tcp://db:1": {"db", 1, ""},
		"http://web": {"web", 80, "/"}, "http://web:81/a?b=c@d": {"web", 81, "/a?b=c@d"},
		"https://web/a":                      {"web", 443, ""},
		"postgresql+psycopg://u:p@ss@db/app": {"db", 5432, ""}, "jdbc:mysql://db:3307/app?x": {"db", 3307, ""},
		"mongodb://a:1,b:2/x": {"a", 1, ""},
		"db":                  {}, ":80": {}, "db:0": {}, "db:65536": {}, "other://db": {}, "http://web/a b": {},
	} {
		if got, ok := ParseAddress(text); ok != (want.Port != 0) || ok && got != want {
			t.Errorf("%s: %+v, %v", text, got, ok)
		}
	}
}

func TestBundlersBackslashGoes(t *testing.T) {
	x := Template{Variables: []Variable{{Name: "A", Default: new("https://a")}}, Quoting: JavaScript}
	got, failure := x.Fill([]byte("`\\${A}/${b}` + '\\\\${A}'"), Container{Lookup: func(string) (string, bool) {
		return "", false
	}})
	if want := "`https://a/${b}` + '\\\\https://a'"; failure != nil || string(got) != want {
		t.Errorf("%s, %v", got, failure)
	}
}
