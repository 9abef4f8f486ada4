package inventory

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// TestRead reads the sources in testdata. An archive's comment holds the flags. Its file "want"
// has a line for each expected host or problem.
func TestRead(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatal("no cases", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			a, err := txtar.ParseFile(file)
			if err != nil {
				t.Fatal(err)
			}
			t.Chdir(t.TempDir())
			want := ""
			for _, f := range a.Files {
				if f.Name == "want" {
					want = string(f.Data)
					continue
				}
				if err := os.MkdirAll(filepath.Dir(f.Name), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(f.Name, f.Data, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			var s Sources
			for flag := range strings.FieldsSeq(string(a.Comment)) {
				name, value, _ := strings.Cut(flag, "=")
				switch name {
				case "-host":
					s.Hosts = append(s.Hosts, value)
				case "-from":
					s.From = append(s.From, value)
				case "-limit":
					s.Limit = append(s.Limit, strings.Split(value, ",")...)
				}
			}
			var got strings.Builder
			hosts, _, ds := Read(t.Context(), s)
			for _, d := range ds {
				at := ""
				if d.Subject != nil && d.Subject.File != "" {
					at = fmt.Sprintf("%s:%d: ", d.Subject.File, d.Subject.Start.Line)
				}
				fmt.Fprintf(&got, "%s%s: %s\n", at, d.Summary, d.Detail)
			}
			for _, h := range hosts {
				line := h.Name
				for _, x := range []string{h.Address, h.User, h.Identity, h.Jump, h.Config[strings.LastIndex(h.Config, "/")+1:]} {
					line += " " + x
				}
				if h.Port != 0 {
					line += fmt.Sprintf(" :%d", h.Port)
				}
				got.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
			}
			if got.String() != want {
				t.Errorf("got\n%s\nwant\n%s", got.String(), want)
			}
		})
	}
}
