//go:build acceptance

package images

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// randomBase returns a new image for an architecture.
func randomBase(t *testing.T, architecture string, onBuild ...string) v1.Image {
	t.Helper()
	img, err := random.Image(64, 1)
	if err != nil {
		t.Fatal(err)
	}
	config, err := img.ConfigFile()
	if err == nil {
		config.OS, config.Architecture, config.Config.OnBuild = "linux", architecture, onBuild
		img, err = mutate.ConfigFile(img, config)
	}
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func publish(t *testing.T, ref string, item remote.Taggable) {
	t.Helper()
	n, err := name.ParseReference(ref)
	if err == nil {
		err = remote.Push(n, item)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// clone is another runner with a new clone, which also has a tag.
func clone(t *testing.T, of harness.Dir) harness.Dir {
	t.Helper()
	d := at(t, nil)
	git := exec.CommandContext(t.Context(), "sh", "-ec", `git clone -q "$0" .; git tag v1.0`, of.Path)
	git.Dir = d.Path
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return d
}

// TestReleaseTagsWhatWasTested: another clone, other files and a newer base don't make a release build.
func TestReleaseTagsWhatWasTested(t *testing.T) {
	needBuildKit(t)
	for kind, x := range map[string]struct{ block, source string }{
		"named": {"dockerfile {}", "a.txt"}, "whole": {"dockerfile {}", "."},
		"steps": {"from = BASE\ncopy {\nsource = \".\"\nto = \"/app/\"\n}", ""},
	} {
		t.Run(kind, func(t *testing.T) {
			repository := shared.Registry.Host + "/team/released-" + kind
			base := repository + "-base:1"
			publish(t, base, randomBase(t, runtime.GOARCH))
			block := strings.Replace(x.block, "BASE", fmt.Sprintf("%q", base), 1)
			d := at(t, map[string]string{"a.txt": "a", "Dockerfile": "FROM " + base + "\nCOPY " + x.source + " /app/\n",
				"main.cf.hcl": fmt.Sprintf("image \"a\" {\n%s\ntags = [\"%s:commit\"]\n}", block, repository)})
			commitAt(t, d, time.Now())
			want(t, must(t, clone(t, d), 1, "image", "build", "-tag=v0").Stderr,
				`:commit\s+doesn't\s+exist`, "-or-build")
			must(t, clone(t, d), 0, "image", "build")
			tested, release := remoteDigest(t, repository+":commit"), clone(t, d)
			must(t, release, 0, "plan", "-detailed-exitcode")
			publish(t, base, randomBase(t, runtime.GOARCH))
			must(t, release, 0, "image", "build", "-tag=v1.0")
			write(t, release, "a.txt", "b")
			want(t, must(t, release, 1, "image", "build", "-tag=v1.1").Stderr, `files\s+of\s+the\s+context`)
			must(t, release, 0, "image", "build", "-tag=v1.2", "-or-build")
			for tag, same := range map[string]bool{"commit": true, "v1.0": true, "v1.2": false} {
				if got := remoteDigest(t, repository+":"+tag); got == "" || same != (got == tested) {
					t.Errorf("%s is %q, and the tested image %s", tag, got, tested)
				}
			}
		})
	}
}

// TestDockerfileReadsOnlyItsFiles: other files count only if its base can copy them.
func TestDockerfileReadsOnlyItsFiles(t *testing.T) {
	needBuildKit(t)
	for code, onBuild := range map[int][]string{0: nil, 2: {"COPY b.txt /"}} {
		base := fmt.Sprint(shared.Registry.Host, "/team/trigger:", code)
		publish(t, base, randomBase(t, runtime.GOARCH, onBuild...))
		d := at(t, map[string]string{"a.txt": "a", "b.txt": "b", "Dockerfile": "FROM " + base + "\nCOPY a.txt /\n",
			"main.cf.hcl": "image \"a\" {\ndockerfile {}\n}"})
		must(t, d, 0, "image", "build")
		must(t, d, 0, "plan", "-detailed-exitcode")
		write(t, d, "b.txt", "other")
		must(t, d, code, "plan", "-detailed-exitcode")
		write(t, d, "a.txt", "other")
		must(t, d, 2, "plan", "-detailed-exitcode")
	}
}

// TestBaseBehindAMirror: only the builder can tell that the base has moved.
func TestBaseBehindAMirror(t *testing.T) {
	needBuildKit(t)
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	publish(t, shared.Registry.Host+"/team/mirrored:1", randomBase(t, runtime.GOARCH))
	const text = `builder "own" {
  config = "[registry.\"%[1]s\"]\nmirrors = [%[2]s]\n[registry.\"%[3]s\"]\nhttp = true\n"
}
image "a" {
  builder = builder.own
  from    = "%[1]s/team/mirrored:1"
  directory "/data" {}
}`
	mirror := `\"` + shared.Registry.Host + `\"`
	d := at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(text, gone.Listener.Addr(), mirror, shared.Registry.Host)})
	d.Env = append(d.Env, "BUILDKIT_HOST=", "PATH="+shared.Tools.Dir+":"+os.Getenv("PATH"))
	must(t, d, 0, "image", "build")
	must(t, d, 0, "image", "build", "-detailed-exitcode")
	must(t, d, 0, "image", "outdated", "a")
	publish(t, shared.Registry.Host+"/team/mirrored:1", randomBase(t, runtime.GOARCH))
	must(t, d, 2, "image", "outdated", "a")
	must(t, d, 2, "image", "build", "-detailed-exitcode")

	write(t, d, "main.cf.hcl", fmt.Sprintf(text, gone.Listener.Addr(), "", shared.Registry.Host))
	want(t, must(t, d, 1, "image", "build").Stderr, "Base image can't be checked")
	want(t, must(t, d, 1, "image", "outdated", "a").Stderr, `can't\s+be\s+checked`)
	if r := must(t, d, 0, "plan"); strings.Contains(r.Stdout, "Nothing to do") {
		t.Errorf("an unknown base counts as current: %s", r)
	}
}

// TestOnlyOwnPlatformsCount: official images rebuild each of their platforms separately.
func TestOnlyOwnPlatformsCount(t *testing.T) {
	needBuildKit(t)
	base := shared.Registry.Host + "/team/many:1"
	publishWith := func(own v1.Image) {
		var index v1.ImageIndex = empty.Index
		for arch, img := range map[string]v1.Image{runtime.GOARCH: own, "s390x": randomBase(t, "s390x")} {
			index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: img,
				Platform: &v1.Platform{OS: "linux", Architecture: arch}})
		}
		publish(t, base, index)
	}
	own := randomBase(t, runtime.GOARCH)
	publishWith(own)
	d, _ := imageWith(t, fmt.Sprintf("\nfrom = %q\nenv = { MODE = \"a\" }", base))
	must(t, d, 0, "image", "build")
	publishWith(own)
	must(t, d, 0, "plan", "-detailed-exitcode")
	must(t, d, 0, "image", "outdated", "a")
	for command, manifests := range map[string]int{"inspect": 2, "sbom": 2, "inspect -platform=all": 3} {
		shared.Registry.Requests()
		must(t, d, 0, slices.Concat([]string{"image"}, strings.Fields(command), []string{base})...)
		pulls := slices.DeleteFunc(shared.Registry.Requests(), func(request string) bool {
			return !strings.HasPrefix(request, "GET /v2/team/many/manifests/")
		})
		if len(pulls) != manifests {
			t.Errorf("image %s fetched %q", command, pulls)
		}
	}
	publishWith(randomBase(t, runtime.GOARCH))
	must(t, d, 2, "plan", "-detailed-exitcode")
	must(t, d, 2, "image", "outdated", "a")
}

func TestUnwritableTarget(t *testing.T) {
	needBuildKit(t)
	const body = `
from = "BASES/debian:12"
user = "101"
template "t" {
  content   = "a=$A"
  to        = "/etc/apt/t.conf"
  variables = { A = { default = "1" } }
}
entrypoint = ["cat", "/etc/apt/t.conf"]
`
	d, _ := imageWith(t, body)
	want(t, must(t, d, 7, "image", "build").Stderr, `can't\s+write`, `directory\s+"/etc/apt"`)
	d, layout := imageWith(t, body+`directory "/etc/apt" { owner = "101" }`)
	must(t, d, 0, "image", "build")
	wantOutput(t, layout, "a=1")
}

// TestEntrypointsLayerStays: a commit pushes only the app's layer and that of the templates.
func TestEntrypointsLayerStays(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{".gitignore": "out", "main.cf.hcl": `image "a" {
  from = "scratch"
  copy {
    source = "page"
    to     = "/"
  }
  template "t" {
    content = "a"
    to      = "/run/app/t"
  }
  output "oci" { path = "out" }
}`})
	var earlier []string
	for i := range 2 {
		write(t, d, "page", fmt.Sprint(i))
		commitAt(t, d, time.Now().Add(time.Duration(i-2)*time.Hour))
		must(t, d, 0, "image", "build")
		layers, _ := blobsOf(t, d, "out")
		for _, layer := range layers {
			if i > 0 && layer.Size > 10_000 && !slices.Contains(earlier, layer.Digest.String()) {
				t.Errorf("a new layer has %d bytes", layer.Size)
			}
		}
		earlier = layerDigests(t, d)
	}
}

func TestWarningsWithoutOutputs(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `image "a" {
  from = "scratch"
  directory "/data" {}
  health { command = ["wget", "http://localhost/"] }
}`})
	r := must(t, d, 0, "image", "build")
	want(t, r.Stdout+r.Stderr, "program wget")
}
