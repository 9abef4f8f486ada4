package configtest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/all"
)

// Only the second file needs a builder, and the first one would make hosts before it.
func TestNoHostIsMadeIfThisMachineLacksSomething(t *testing.T) {
	t.Chdir(t.TempDir())
	const main = `
variable "images" { default = 0 }
host "h" { address = "h.example.com" }
image "a" {
  count = var.images
  from  = "scratch"
}`
	if err := os.WriteFile("main.cf.hcl", []byte(main), 0o644); err != nil {
		t.Fatal(err)
	}
	var files []*config.Test
	for _, text := range []string{`run "plain" {}`, "variables { images = 2 }\nrun \"images\" {}"} {
		f, ds := config.ParseTest([]byte(text), "main.cftest.hcl")
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		files = append(files, f)
	}
	var said bytes.Buffer
	out, _ := view.NewStreams(&said, &said)
	env := map[string]string{"BUILDKIT_HOST": "unix:///nowhere.sock", "CLUSTERFORM_CACHE_DIR": t.TempDir()}
	tests := &Tests{View: &view.TestsHuman{Out: out},
		Options:   run.Options{Dir: ".", Providers: all.Providers(), Env: func(name string) string { return env[name] }},
		Obstacles: func() diag.List { return run.Problem("The lab needs root", "Use sudo.") },
		Make: func(context.Context, []Machine, string) (*Machines, error) {
			return nil, errors.New("hosts were asked for")
		}}
	if tests.Run(t.Context(), files) {
		t.Error("the tests passed")
	}
	for text, want := range map[string]int{"The lab needs root": 1, "No builder answers": 1,
		"hosts were asked for": 0} {
		if got := strings.Count(said.String(), text); got != want {
			t.Errorf("%q stands %d times in:\n%s", text, got, &said)
		}
	}
}
