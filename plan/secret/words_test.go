package secret

import (
	"strings"
	"testing"
)

func TestCommonWords(t *testing.T) {
	var s Set
	s.Add(New("postgres"))
	for _, c := range []struct {
		text             string
		inPlan, inOutput bool // whether the word is hidden
	}{
		{"postgresql", false, false},
		{"app.postgres on db-postgres", false, false},
		{`file.x["postgres"]  /var/lib/postgres/data`, false, false},
		{"image postgres:16", false, false},
		{`on main.cf.hcl line 3, in app "postgres":`, false, false},

		{"postgres", false, true},
		{"POSTGRES_USER=postgres", false, true},
		{"cannot log in with postgres.", false, true},
		{`invalid value "postgres": too short`, false, true},
		{`first\npostgres`, false, true},
		{"\x1b[31mpostgres\x1b[0m", false, true},

		{"password=postgres", true, true},
		{"sql://ann:postgres@db/shop", true, true},
		{"jdbc:oracle:thin:ann/postgres@db", true, true},
		{"mysql -ppostgres", true, true},
		{`["-a","postgres"]`, true, true},
	} {
		want := map[bool]string{false: c.text, true: strings.ReplaceAll(c.text, "postgres", Redacted)}
		if got := s.RedactPlan(c.text); got != want[c.inPlan] {
			t.Errorf("in a plan, %q became %q", c.text, got)
		}
		if got := s.Redact(c.text); got != want[c.inOutput] {
			t.Errorf("in other output, %q became %q", c.text, got)
		}
	}
	if got := s.RedactPlan("cG9zdGdyZXM="); got != Redacted {
		t.Errorf("its base64 became %q", got)
	}
}
