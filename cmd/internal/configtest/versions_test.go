package configtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/sample"
)

func TestErrorsNameFilesOfCommit(t *testing.T) {
	sample.Need(t, "git")
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	const mistake = "locals { a = var.missing }\n"
	err = os.CopyFS(dir, fstest.MapFS{
		"outside/main.cf.hcl":          {Data: []byte(mistake)},
		"repo/modules/web/main.cf.hcl": {Data: []byte(mistake)},
		"repo/prod/main.cf.hcl": {Data: []byte(mistake + `
module "web" { source = "../modules/web" }
module "outside" { source = "../../outside" }`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	git := exec.CommandContext(t.Context(), "sh", "-c",
		"git init -q && git add . && git -c user.name=t -c user.email=t@example.com commit -qm one")
	git.Dir = filepath.Join(dir, "repo")
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var v versions
	defer v.remove()
	r := &config.TestRun{}
	r.From.Text = "HEAD"
	if ds := v.find(t.Context(), filepath.Join(git.Dir, "prod"), []*config.TestRun{r}); ds != nil {
		t.Fatal(ds)
	}
	res, ds := eval.Load(eval.Options{Dir: v.dirs["HEAD"]})
	result := v.named(view.TestResult{Diagnostics: ds, Sources: run.SourcesOf(res)})
	var files []string
	for _, d := range result.Diagnostics {
		files = append(files, d.Subject.File)
		want(t, string(result.Sources(d.Subject.File)), mistake)
	}
	expected := []string{dir + "/outside/main.cf.hcl", "HEAD:modules/web/main.cf.hcl", "HEAD:prod/main.cf.hcl"}
	if slices.Sort(files); !slices.Equal(files, expected) {
		t.Errorf("got %q, want %q", files, expected)
	}
}
