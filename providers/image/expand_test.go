package image

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/context"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// given is an attribute that is set.
func given[T any](v T) providers.Attr[T] { return providers.Attr[T]{V: v, Set: true} }

// world is a configuration in a new directory with these files, each of which holds
// its name.
func world(t *testing.T, files ...string) *providers.World {
	t.Helper()
	w := &providers.World{Dir: t.TempDir(), Secrets: &secret.Set{}, Handles: map[string]any{}}
	for _, name := range files {
		p := filepath.Join(w.Dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// expanded is the recipe of a block.
func expanded(t *testing.T, w *providers.World, name string, b *imageBlock) *images.Recipe {
	t.Helper()
	addr := plan.Addr("image." + name)
	e, ds := expand(&providers.Instance{Addr: addr, Block: addr, Type: "image", Label: name, World: w}, b)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	w.Handles[string(addr)] = e.Handle
	return e.Handle.(*Handle).Product.Recipe
}

// copying is a block with one copy from the context.
func copying(sources ...string) *imageBlock {
	b := &imageBlock{}
	b.From = given(Origin{Text: "scratch"})
	b.Copies = []copyBlock{{Source: given(providers.StringList(sources)), To: given("/x/")}}
	return b
}

// files are those of a recipe's context, without directories.
func files(t *testing.T, r *images.Recipe) string {
	t.Helper()
	paths, whole := r.Paths()
	if whole {
		paths = nil
	}
	tree, err := context.Read(t.Context(), context.Options{Dir: r.Context.Dir, Ignore: r.Context.Ignored(), Paths: paths})
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, e := range tree.Entries {
		if !e.Mode.IsDir() {
			out = append(out, e.Path)
		}
	}
	return strings.Join(out, " ")
}

// TestIgnoreList: patterns in the block mean what they mean in the file.
func TestIgnoreList(t *testing.T) {
	b := copying(".")
	b.Ignore = given(providers.StringList{"/.env", "./log/", "!log/keep"})
	if got := files(t, expanded(t, world(t, ".env", "app", "log/a", "log/keep"), "web", b)); got != "app log/keep" {
		t.Errorf("the context is %s", got)
	}
}

// TestLeftOut: what holds secrets is in no image, unless a step takes it by name.
func TestLeftOut(t *testing.T) {
	w := world(t, "app", "license.key", "other.key", "prod.auto.cfvars.hcl", "env/dev.cfvars.json", "env/dev.txt")
	withSecret := func(b *imageBlock, file string) *imageBlock {
		b.Secrets = []secretBlock{{Name: "license", File: given(file)}}
		return b
	}
	whole := expanded(t, w, "whole", withSecret(copying("."), "license.key"))
	named := expanded(t, w, "named", withSecret(copying("license.key", "env/dev.cfvars.json", "env"), "license.key"))
	expanded(t, w, "other", withSecret(copying("app"), "other.key"))
	if got := files(t, whole); got != "app env/dev.txt" {
		t.Errorf("the whole context is %s", got)
	}
	if got := files(t, named); got != "env/dev.cfvars.json env/dev.txt license.key" {
		t.Errorf("what is named is %s", got)
	}
}

// TestConfigurationLeftOut: the configuration with its hosts is in no image, unless a step
// takes it by name.
func TestConfigurationLeftOut(t *testing.T) {
	w := world(t, "app", "main.cf.hcl", "net/hosts.cf.json", "net/x")
	for _, c := range []struct {
		name, dockerfile, want string
		sources                []string
	}{
		{name: "whole", sources: []string{"."}, want: "app net/x"},
		{name: "named", sources: []string{"app", "main.cf.hcl"}, want: "app main.cf.hcl"},
		{name: "dockerfile", dockerfile: "FROM scratch\nCOPY . /x/\n", want: "Dockerfile app net/x"},
		{name: "dockerfile that names it", dockerfile: "FROM scratch\nCOPY main.cf.hcl /x/\n", want: "Dockerfile app main.cf.hcl net/x"},
	} {
		b := copying(c.sources...)
		if c.dockerfile != "" {
			b = &imageBlock{Dockerfile: &dockerfileBlock{}}
			if err := os.WriteFile(filepath.Join(w.Dir, "Dockerfile"), []byte(c.dockerfile), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got := files(t, expanded(t, w, c.name, b)); got != c.want {
			t.Errorf("%s: the context is %s", c.name, got)
		}
	}
}

// TestDockerfileSettings: what only the Dockerfile can say is not overlooked in the block.
func TestDockerfileSettings(t *testing.T) {
	w := world(t)
	if err := os.WriteFile(filepath.Join(w.Dir, "Dockerfile"), []byte("FROM scratch\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	at := diag.Range{File: "main.cf.hcl", Start: diag.Pos{Line: 5}}
	b := &imageBlock{Dockerfile: &dockerfileBlock{}, Healthcheck: &healthBlock{Range: at, Command: given(Command{Line: "true"})}}
	_, ds := expand(&providers.Instance{Addr: "image.web", Block: "image.web", Label: "web", World: w}, b)
	if len(ds) != 1 || *ds[0].Subject != at || !strings.Contains(ds[0].Detail, "health is set by the Dockerfile") {
		t.Errorf("%v", ds)
	}
}
