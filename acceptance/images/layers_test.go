//go:build acceptance

package images

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// blobsOf returns the layers of the image in a layout, and the size of its manifest and configuration.
func blobsOf(t *testing.T, d harness.Dir, dir string) (layers []v1.Descriptor, rest int64) {
	t.Helper()
	index, err := layout.ImageIndexFromPath(filepath.Join(d.Path, dir))
	if err != nil {
		t.Fatal(err)
	}
	list, err := index.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	img, err := index.Image(list.Manifests[0].Digest)
	if err != nil {
		t.Fatal(err)
	}
	m, err := img.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	return m.Layers, list.Manifests[0].Size + m.Config.Size
}

// wantSmallRelease wants two images that differ by at most 50 kB: the app's layer, and the entrypoint's settings.
func wantSmallRelease(t *testing.T, before, after []v1.Descriptor, rest int64) {
	t.Helper()
	moved, changed := rest, 0
	for i := 0; i < len(after) && len(before) == len(after); i++ {
		if before[i].Digest != after[i].Digest {
			moved, changed = moved+after[i].Size, changed+1
		}
	}
	t.Logf("%d bytes move; the layers are %v", moved, sizesOf(after))
	if len(after) < 3 || changed < 1 || changed > 2 || moved > 50_000 {
		t.Errorf("a changed line moves %d bytes in %d layers:\n%v\n%v", moved, changed, before, after)
	}
}

func sizesOf(layers []v1.Descriptor) (sizes []int64) {
	for _, l := range layers {
		sizes = append(sizes, l.Size)
	}
	return sizes
}

// releases builds two apps, which differ in one line, at the times of two commits.
func releases(t *testing.T, in project, files map[string]string, script, line string) harness.Dir {
	t.Helper()
	files[script] = line + "1)\n"
	first := in(t, files)
	must(t, first, 0, "image", "build")
	files[script] = line + "2)\n"
	second := in(t, files)
	second.Env = append(second.Env, "SOURCE_DATE_EPOCH=1750000000")
	must(t, second, 0, "image", "build", "-no-cache")
	before, _ := blobsOf(t, first, "out")
	after, rest := blobsOf(t, second, "out")
	wantSmallRelease(t, before, after, rest)
	return second
}

const pythonApp = `
image "app" {
  stage "build" {
    from = "BASES/python:3.11"
    copy {
      source = "app"
      to     = "/srv/app/"
    }
    run { command = "seq 100000 | sed 's/^/# /' >/usr/local/lib/python3.11/site-packages/installed.py" }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["python3"]
    paths    = ["/srv/app"]
    with     = ["certificates", "user"]
  }
  workdir    = "/srv/app"
  entrypoint = ["python3", "/srv/app/server.py"]
  test {}
  output "oci" { path = "out" }
}
`

// TestLayersByOrigin: a release of a script moves neither Python nor its packages, and an image of another
// program has the same C library.
func TestLayersByOrigin(t *testing.T) {
	needBuildKit(t)
	files := map[string]string{"main.cf.hcl": pythonApp}
	d := releases(t, withBuildKit, files, "app/server.py", "import installed, ssl; print(")
	want(t, must(t, d, 0, "image", "inspect", "-files", "app").Stdout,
		`\(C library\).*\(runtime\).*\(dependencies\).*\(app\)`, ` 1 [^\n]*/libc.so.6 +\(library of`,
		` 2 [^\n]*/os.py +\(part of Python`, ` 3 [^\n]*/installed.py`, ` 4 [^\n]*/server.py +\(path /srv/app\)`)

	python, _ := blobsOf(t, d, "out")
	shell, _ := blobsOf(t, layersOfScripts(t, withBuildKit), "out")
	if python[0].Digest != shell[0].Digest {
		t.Errorf("the C libraries differ: %v, %v", python[0], shell[0])
	}
}

// layersOfScripts needs only Debian's image, and any builder.
func layersOfScripts(t *testing.T, in project) harness.Dir {
	return releases(t, in, map[string]string{"main.cf.hcl": `
image "app" {
  stage "build" {
    from = "BASES/debian:12"
    copy {
      source = "app"
      to     = "/srv/app/"
    }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["perl"]
    paths    = ["/srv/app"]
    with     = ["certificates", "user"]
  }
  entrypoint = ["perl", "/srv/app/main.pl"]
  test {}
  output "oci" { path = "out" }
}
`, "app/node_modules/a/index.js": "a"}, "app/main.pl", "use strict; print(")
}

// releaseWithOneLayer is the last release whose take step made one layer.
const releaseWithOneLayer = "c452f354"

// TestUpgradeRebuildsNothing: images of an earlier release stay current, also on a machine that never built
// them. Their references are what apps run, so no app is deployed again.
func TestUpgradeRebuildsNothing(t *testing.T) {
	released, err := harness.BuildRelease(t.Context(), root, releaseWithOneLayer)
	if errors.Is(err, harness.ErrNoCommit) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	needBuildKit(t)
	d := withBuildKit(t, map[string]string{"main.cf.hcl": strings.Replace(pythonApp, "test {}",
		"test {}\n  tags = [\"TEAM/upgraded:1\"]", 1) + `
image "file" {
  context = "file"
  dockerfile { args = { A = "a" } }
  tags = ["TEAM/upgraded-file:1"]
}
image "template" {
  from = image.file
  template "a" {
    content   = "$${A}"
    to        = "/run/a/a"
    variables = { A = { default = "a" } }
  }
  tags = ["TEAM/upgraded-template:1"]
}
output "refs" { value = [image.app.ref, image.file.ref, image.template.ref] }
`, "app/server.py": "print(1)\n", "file/Dockerfile": "FROM BASES/debian:12\nARG A\nENV A=$A\n"})
	old := d
	old.Binary = released
	must(t, old, 0, "image", "build")
	refs := must(t, old, 0, "output", "refs").Stdout
	if layers, _ := blobsOf(t, d, "out"); len(layers) != 2 || strings.Count(refs, "@sha256:") != 3 { // with workdir
		t.Fatalf("the release built the layers %v, and the references %s", layers, refs)
	}

	elsewhere := d
	elsewhere.Env = append(slices.Clone(d.Env), "XDG_CACHE_HOME="+t.TempDir())
	for _, machine := range []harness.Dir{d, elsewhere} {
		must(t, machine, 0, "plan", "-detailed-exitcode")
		// A lost output is made of the pushed image.
		if err := os.RemoveAll(filepath.Join(d.Path, "out")); err != nil {
			t.Fatal(err)
		}
		want(t, must(t, machine, 0, "image", "build").Stdout, "only delivered")
		if now := must(t, machine, 0, "output", "refs").Stdout; now != refs {
			t.Errorf("the references were %s, and are %s", refs, now)
		}
	}

	write(t, d, "app/server.py", "print(2)\n")
	must(t, d, 0, "image", "build")
	if layers, _ := blobsOf(t, d, "out"); len(layers) != 6 { // four by origin, two of the entrypoint
		t.Errorf("the next version has the layers %v", layers)
	}
}
