package config

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/clusterform/clusterform/plan/diag"
)

// Files that were edited on other systems mean the same, or are rejected with the reason.
func TestText(t *testing.T) {
	const want = "locals {\n  a = <<EOT\nx\né\nEOT\n}\n"
	for _, tt := range []struct{ name, src, at, problem string }{
		{"as it should be", want, "", ""},
		{"byte order mark", "\ufeff" + want, "", ""},
		{"Windows line ends", strings.ReplaceAll(want, "\n", "\r\n"), "", ""},
		{"UTF-16", "\xff\xfel\x00o\x00", "", "is UTF-16"},
		{"Latin-1", strings.ReplaceAll(want, "é", "\xe9"), "main.cf.hcl:4,1", "it looks like Windows-1252 or Latin-1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m, ds := Load(Source{FS: fstest.MapFS{"main.cf.hcl": {Data: []byte(tt.src)}}}, Kinds{})
			if tt.problem != "" {
				if len(ds) != 1 || !strings.Contains(ds[0].Detail, tt.problem) || (tt.at != "") != (ds[0].Subject != nil) {
					t.Fatalf("got %v, want %s", ds, tt.problem)
				}
				if tt.at != "" && ds[0].Subject.String() != tt.at {
					t.Errorf("at %s, want %s", ds[0].Subject, tt.at)
				}
				return
			}
			if ds.HasErrors() {
				t.Fatal(ds)
			}
			if v, hds := m.Locals[0].Expr.Value(nil); hds.HasErrors() || v.AsString() != "x\né\n" {
				t.Errorf("got %#v %v", v, hds)
			}
		})
	}
}

// A comment ends only at LF, so one at the beginning of a file with CR line ends would hide the whole file.
func TestCarriageReturns(t *testing.T) {
	readers := map[string]func(src []byte) diag.List{
		"configuration": func(src []byte) diag.List {
			_, ds := Load(Source{FS: fstest.MapFS{"main.cf.hcl": {Data: src}}}, Kinds{})
			return ds
		},
		"variables": func(src []byte) diag.List { _, ds := ParseVars(src, "a.cfvars.hcl"); return ds },
		"test":      func(src []byte) diag.List { _, ds := ParseTest(src, "a.cftest.hcl"); return ds },
		"fmt":       func(src []byte) diag.List { _, ds := Format(src, "main.cf.hcl"); return ds },
	}
	for src, line := range map[string]int{
		"# hosts\rlocals {\r}\r":      1,
		"// hosts\rlocals {\r}\n":     1,
		"locals {\r}\r":               1,
		"# one\n# two\rlocals {}\n":   2,
		"# one\r\n# two\r\r\n# end\r": 0,
		"/* one\rtwo */\n":            0,
	} {
		for name, read := range readers {
			ds := read([]byte(src))
			refused := len(ds) == 1 && ds[0].Summary == "Unsupported line ends" && ds[0].Subject.Start.Line == line
			if line == 0 && ds != nil || line > 0 && !refused {
				t.Errorf("%s, %q: %v", name, src, ds)
			}
		}
	}
}

// A byte order mark says nothing about JSON either.
func TestMarkBeforeJSON(t *testing.T) {
	m, ds := Load(Source{FS: fstest.MapFS{"main.cf.json": {Data: []byte("\ufeff" + `{"locals": {"a": 1}}`)}}}, Kinds{})
	if ds.HasErrors() || len(m.Locals) != 1 {
		t.Errorf("%v, %v", m.Locals, ds)
	}
}
