package secret

import "testing"

func TestNames(t *testing.T) {
	var s Set
	for _, text := range []string{"dbhost1", "orders_db", "postgres", "dbhost1-Xy77", "sql://ann@dbhost1/shop",
		"orders_db.2"} {
		s.Add(New(text))
	}
	for _, name := range []string{"dbhost1", "/var/lib/orders_db", "postgres", "echo dbhost1-Xy77", "orders_db.2.log"} {
		s.AddName(name)
	}
	for text, want := range map[string]string{
		"dbhost1":                         "",
		"on dbhost1, host.dbhost1:22.":    "",
		"\x1b[1mdbhost1\x1b[0m":           "",
		`file.x["dbhost1"] on “dbhost1”`:  "",
		"/var/lib/orders_db/base":         "",
		"- file.password  on dbhost1":     "",
		"postgres":                        "",
		"dbhost1: it needs DB_PW=aBc4711": "",

		"/var/lib/orders_db.2":           "/var/lib/(sensitive)",
		"dbhost12":                       "(sensitive)2",
		"ädbhost1":                       "ä(sensitive)",
		"the database orders_db":         "the database (sensitive)",
		"dbhost1 has dbhost1-Xy77":       "dbhost1 has (sensitive)",
		"echo dbhost1-Xy77":              "echo (sensitive)",
		"sql://ann@dbhost1/shop":         "(sensitive)",
		"dbhost1: password = dbhost1":    "dbhost1: password = (sensitive)",
		"sql://ann:postgres@db/shop":     "sql://ann:(sensitive)@db/shop",
		`invalid password "dbhost1"`:     `invalid password "(sensitive)"`,
		"USER x IDENTIFIED BY 'dbhost1'": "USER x IDENTIFIED BY '(sensitive)'",
		"mysql -pdbhost1":                "mysql -p(sensitive)",
		"mysql -p postgres":              "mysql -p (sensitive)",
	} {
		if want == "" {
			want = text
		}
		if got := s.Redact(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestRedactKeys(t *testing.T) {
	var s Set
	for _, key := range []string{"TOKEN_77", "bob", "value", "port", "web-1"} {
		s.AddKey(key)
	}
	s.AddName("web-1")
	got := s.RedactKeys(`the value of "value", "bob", "token_77", /TOKEN_77.pub, "port" and "web-1"`,
		func(key string) bool { return key == "port" })
	const want = `the value of (sensitive), (sensitive), (sensitive), /(sensitive).pub, "port" and "web-1"`
	if got != want {
		t.Errorf("got %s", got)
	}
}
