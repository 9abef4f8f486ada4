package steps

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

func TestProgramID(t *testing.T) {
	id := plan.Hash([]byte("source"))
	named := "\x7fELF\x00\xff" + id
	sealed := named + plan.Hash([]byte(named))
	eachShell(t, func(t *testing.T, sh []string) {
		file := filepath.Join(t.TempDir(), "it's a program")
		q := ProgramID(file)
		if got, _ := q.In(ask(t, sh, q).Facts); len(got.Stdout) > 0 || got.Status != 0 {
			t.Errorf("without a file: %+v", got)
		}
		for content, want := range map[string]string{
			sealed:                                   id,
			strings.Replace(sealed, "ELF", "ELG", 1): "",
			sealed[:len(sealed)-1]:                   "",
			sealed + "\n":                            "",
			strings.Repeat("\x00", 200):              "",
			"":                                       "",
		} {
			if err := os.WriteFile(file, []byte(content), 0o755); err != nil {
				t.Fatal(err)
			}
			if got, _ := q.In(ask(t, sh, q).Facts); string(got.Stdout) != want {
				t.Errorf("%q: got %+v", content, got)
			}
		}
	})
}
