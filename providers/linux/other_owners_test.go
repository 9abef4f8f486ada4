package linux

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/steps"
)

func TestDeletionOfAnotherConfigurationsFiles(t *testing.T) {
	const own = `{"name":"shop","owned":{"file.a":{"kind":"file","id":"/srv/db/a"}}}`
	for _, c := range []struct{ other, refused string }{
		{"", ""},
		{`{"name":"blog","owned":{"file.b":{"kind":"file","id":"/srv/db/b"}}}`, "/srv/db/b"},
		{`{"name":"blog","owned":{"file.b":{"kind":"file","id":"/srv/db2/b"}}}`, ""},
		{`{"name":"blog","owned":{"file.b":{"kind":"file","id":"/srv/db/b","data":{"absent":"true"}}}}`, ""},
		{`{"name":"blog","own`, "/srv/db"},
	} {
		q := &plan.Inquiry{Name: "shop", Destroy: true, Known: map[string]plan.Facts{"h": {
			allLedgers.Key():                     steps.OutputFact{Stdout: []byte(own + "\n" + c.other)},
			steps.Listing{Path: "/srv/db"}.Key(): steps.ListingFact{Exists: true}}}}
		var refused []string
		for _, finder := range (deletion{dir: "/srv/db"}).change().Guards {
			for _, e := range finder.Effects(q, "h") {
				if e.Needs == plan.AllowDataLoss {
					refused = append(refused, e.Object)
				}
			}
		}
		if got := strings.Join(refused, " "); got != c.refused {
			t.Errorf("beside %s, %q needs consent, want %q", c.other, got, c.refused)
		}
	}
}

func TestUnreadableLedgersShow(t *testing.T) {
	write := func(text string) func(string) error {
		return func(p string) error { return os.WriteFile(p, []byte(text), 0o600) }
	}
	for name, c := range map[string]struct {
		create   func(string) error
		readable bool
	}{
		"a ledger":      {write(`{"name":"blog"}`), true},
		"only a lock":   {func(string) error { return nil }, true},
		"an empty file": {write(""), false},
		"a dead link":   {func(p string) error { return os.Symlink("gone", p) }, false},
		"a read error":  {func(p string) error { return os.Mkdir(p, 0o700) }, false},
	} {
		top := t.TempDir()
		dir := filepath.Join(top, "blog")
		if err := errors.Join(os.Mkdir(dir, 0o700), c.create(filepath.Join(dir, "ledger.json"))); err != nil {
			t.Fatal(err)
		}
		said, err := exec.Command("sh", "-c", ledgersIn(top).Script).Output()
		if _, damage := ledger.ParseAll(said); err != nil || (damage == nil) != c.readable {
			t.Errorf("%s: %q, %v", name, said, err)
		}
	}
}
