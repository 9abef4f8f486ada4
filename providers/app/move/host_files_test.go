package move

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

func TestNewNodeHasOtherFiles(t *testing.T) {
	const missing, empty = "-", ""
	dir := filepath.Join(t.TempDir(), "it's here")
	// contents answers for a directory whose only file has a text.
	contents := func(v app.Volume, text string) plan.Facts {
		err := os.RemoveAll(dir)
		if text != missing && err == nil {
			err = os.Mkdir(dir, 0o700)
		}
		if text != missing && text != empty && err == nil {
			err = os.WriteFile(filepath.Join(dir, "site.conf"), []byte(text), 0o600)
		}
		out, failed := exec.Command("sh", "-c", askContents(v).Script).Output()
		if err != nil || failed != nil {
			t.Fatal(err, failed)
		}
		return plan.Facts{askContents(v).Key(): steps.OutputFact{Stdout: out}}
	}
	for _, c := range []struct{ data, old, next, want string }{
		{"", "deny", "deny", ""},
		{"", "deny", "allow", "new tasks find other files on w1"},
		{"", "deny", empty, "that directory is empty on w1data-loss"},
		{"", "deny", missing, ""},
		{"", empty, "allow", ""},
		{app.SharedData, "order 1", "order 2", ""},
		{app.SharedData, "order 1", empty, "that directory is empty on w1data-loss"},
	} {
		v := app.Volume{Host: providers.Attr[string]{V: dir, Set: true}, Data: providers.Attr[string]{V: c.data}}
		q := &plan.Inquiry{Known: map[string]plan.Facts{"a1": contents(v, c.old), "w1": contents(v, c.next)}}
		got := ""
		for _, e := range compareFiles(q, v, []string{"a1"}, []string{"w1"}) {
			got += e.Detail + e.Needs
		}
		if got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
