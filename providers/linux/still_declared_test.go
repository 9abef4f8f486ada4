package linux

import (
	"errors"
	"os"
	"os/exec"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestRemovalOfWhatIsStillDeclared(t *testing.T) {
	root := t.TempDir()
	if err := errors.Join(os.MkdirAll(root+"/srv/db", 0o755), os.Symlink("srv", root+"/data")); err != nil {
		t.Fatal(err)
	}
	tree := deletion{dir: root + "/srv/db"}.change()
	old := steps.File{Path: root + "/srv/conf", Digest: true}
	f := plan.Facts{old.Key(): steps.FileFact{Kind: steps.Regular}, allLedgers.Key(): steps.OutputFact{},
		steps.Listing{Path: root + "/srv/db"}.Key(): steps.ListingFact{Exists: true}}
	file := removeFile(plan.Orphan{ID: old.Path}).Diff(plan.Input{Facts: f})
	for name, x := range map[string]struct {
		removal  plan.Change
		declared plan.Spec
		refused  bool
	}{
		"the directory": {tree, Directory{Path: root + "/data/db"}, true},
		"a file in it":  {tree, File{Path: root + "/data/db/a b"}, true},
		"a neighbour":   {tree, Directory{Path: root + "/data/db2"}, false},
		"a home":        {tree, User{Name: "pg", Home: root + "/srv/db"}, true},
		"the file":      {file, File{Path: root + "/data/conf"}, true},
		"another file":  {file, File{Path: root + "/conf"}, false},
	} {
		q := &plan.Inquiry{Known: map[string]plan.Facts{"h": f}, Missing: map[string][]plan.Query{},
			Declared: []*plan.Resource{{Lane: "h", Spec: x.declared}}}
		find := func() (effects []plan.Effect) {
			for _, finder := range x.removal.Guards {
				effects = append(effects, finder.Effects(q, "h")...)
			}
			return effects
		}
		find()
		for _, ask := range q.Missing["h"] {
			out, err := exec.Command("sh", "-c", ask.(steps.Output).Script).Output()
			if err != nil {
				t.Fatal(err)
			}
			f[ask.Key()] = steps.OutputFact{Stdout: out}
		}
		if got := find(); (len(got) > 0 && got[0].Needs == plan.AllowDataLoss) != x.refused {
			t.Errorf("%s: %v", name, got)
		}
	}
}
