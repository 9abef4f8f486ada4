package config

import (
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/text/encoding/unicode"
)

// Files that were edited on other systems mean the same, or are rejected with the reason.
func TestText(t *testing.T) {
	const want = "locals {\n  a = <<EOT\nx\né\nEOT\n}\n"
	for _, tt := range []struct{ name, src, at, problem string }{
		{"as it should be", want, "", ""},
		{"byte order mark", "\ufeff" + want, "", ""},
		{"Windows line ends", strings.ReplaceAll(want, "\n", "\r\n"), "", ""},
		{"CR alone, after a comment", strings.ReplaceAll("# a\n"+want, "\n", "\r"), "", ""},
		{"converted twice", strings.ReplaceAll(want, "\n", "\r\r\n"), "", ""},
		{"UTF-16", asUTF16(unicode.LittleEndian, strings.ReplaceAll(want, "\n", "\r\n")), "", ""},
		{"UTF-16, big-endian", asUTF16(unicode.BigEndian, want), "", ""},
		{"Latin-1", strings.ReplaceAll(want, "é", "\xe9"), "main.cf.hcl:4,1", "Save it as UTF-8"},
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

func asUTF16(order unicode.Endianness, text string) string {
	out, _ := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(text)
	return out
}

// Of all that editors do to a file, fmt keeps only CRLF.
func TestFormatOfSavedFiles(t *testing.T) {
	const lf, crlf = "# a\nb = 1\n", "# a\r\nb = 1\r\n"
	for src, want := range map[string]string{
		"# a\rb=1\r": lf, "\ufeff# a\nb=1\n": lf, "# a\r\nb=1\r\n": crlf, crlf: crlf,
		asUTF16(unicode.LittleEndian, crlf): crlf,
	} {
		if got, ds := Format([]byte(src), "main.cf.hcl"); string(got) != want || ds != nil {
			t.Errorf("%q becomes %q: %v", src, got, ds)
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
