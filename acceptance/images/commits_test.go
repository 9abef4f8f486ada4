//go:build acceptance

package images

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// commitAt commits all files with a time of its own, so that no test waits for the next second.
func commitAt(t *testing.T, d harness.Dir, at time.Time) {
	t.Helper()
	git := exec.CommandContext(t.Context(), "sh", "-ec",
		"git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm edit")
	git.Dir, git.Env = d.Path, append(git.Environ(), fmt.Sprintf("GIT_COMMITTER_DATE=%d +0000", at.Unix()))
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// layerDigests returns the digests of the layers of the image in the layout out.
func layerDigests(t *testing.T, d harness.Dir) (digests []string) {
	t.Helper()
	layers, _ := blobsOf(t, d, "out")
	for _, layer := range layers {
		digests = append(digests, layer.Digest.String())
	}
	return digests
}

const install = "mkdir /opt/lib && echo 'x = 1' >/opt/lib/installed.py && cat /proc/sys/kernel/random/uuid >/opt/lib/id"

const compile = " && python3 -m compileall -q /opt/lib"

// Each kind of block has the app in /app, and what a command has installed in /opt/lib.
var committed = map[string]string{
	"dockerfile": "dockerfile {}",
	"shrink":     "shrink {\nfrom = image.original\nwithout = [\"caches\"]\n}\nallow = [\"untested\"]",
	"steps":      steps(install),
	"compiled":   steps(install + compile),
}

func steps(command string) string {
	return fmt.Sprintf("from = \"${var.images}/python:3.11-slim\"\nrun { command = %q }\n"+
		"copy {\nsource = \"app\"\nto = \"/app/\"\n}", command)
}

// TestCommit: a commit of one file makes one new layer, the file gets a later time, and bytecode stays valid.
func TestCommit(t *testing.T) {
	needBuildKit(t)
	for kind, block := range committed {
		t.Run(kind, func(t *testing.T) {
			d := at(t, map[string]string{".gitignore": "out", ".dockerignore": "out",
				"Dockerfile": "FROM " + shared.Bases() + "/python:3.11-slim\nWORKDIR /app\nRUN " + install + compile +
					"\nCOPY app/ .\n",
				"main.cf.hcl": "variable \"images\" { type = string }\nimage \"original\" {\ndockerfile {}\n}\n" +
					"image \"a\" {\n" + block + "\noutput \"oci\" {\npath = \"out\"\nname = \"a:1\"\n}\n}"})
			out := filepath.Join(d.Path, "out")
			var layers [][]string
			var times []string
			for i, when := range []time.Time{time.Now().Add(-2 * time.Hour), time.Now().Add(-time.Hour)} {
				write(t, d, "app/page", fmt.Sprint(kind, i))
				touch(t, filepath.Join(d.Path, "app/page"), when.Add(time.Minute))
				commitAt(t, d, when)
				must(t, d, 0, "image", "build", "a")
				_, changed := output(t, out, "a:1", nil, "stat", "-c", "%Y", "/app/page")
				layers, times = append(layers, layerDigests(t, d)), append(times, changed)
			}
			added := slices.DeleteFunc(layers[1], func(d string) bool { return slices.Contains(layers[0], d) })
			if len(added) != 1 || times[1] <= times[0] {
				t.Errorf("new layers: %v; times of the page: %q", added, times)
			}
			if kind != "steps" {
				_, log := output(t, out, "a:1", []string{"PYTHONPATH=/opt/lib"}, "python3", "-Bvc", "import installed")
				want(t, log, `installed\.cpython-311\.pyc matches`)
			}
		})
	}
}

// TestCloneGivesTheSameDigest: without an epoch, two clones of a commit give one image, if nothing in it forbids that.
func TestCloneGivesTheSameDigest(t *testing.T) {
	needBuildKit(t)
	committed := time.Now().Add(-time.Hour)
	var layers [][]string
	for _, cloned := range []time.Duration{-time.Hour, 0, time.Minute} {
		d := at(t, map[string]string{"app/page": "same", "main.cf.hcl": "variable \"images\" { type = string }\n" +
			"image \"a\" {\n" + steps("mkdir /opt/lib") + "\noutput \"oci\" { path = \"out\" }\n}"})
		touch(t, filepath.Join(d.Path, "app/page"), committed.Add(cloned))
		commitAt(t, d, committed)
		must(t, d, 0, "image", "build", "-no-cache")
		layers = append(layers, layerDigests(t, d))
	}
	if len(slices.CompactFunc(slices.Clone(layers), slices.Equal)) != 1 {
		t.Errorf("the layers differ: %v", layers)
	}
}

func TestOnlyTimesDiffer(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": "image \"a\" {\ndockerfile {}\n}",
		"Dockerfile": "FROM " + shared.Bases() + "/debian:12\nRUN touch -d @$(shuf -i 1-999999999 -n 1) /file\n"})
	want(t, must(t, d, 0, "image", "build", "-check-reproducible").Stdout, "except for the times of its files")
}

// TestLog: without a terminal, the log has all lines of a step, its time, what was cached, and no secret.
func TestLog(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"token": "-----BEGIN KEY-----\nopen-sesame-1\nopen-sesame-2\n", "main.cf.hcl": `
variable "images" { type = string }
variable "last" { default = 1 }

image "a" {
  from = "${var.images}/debian:12"
  secret "token" { file = "token" }
  run {
    command = "seq 200; cat /token; printf 'no end'"
    secret "token" { target = "/token" }
  }
  run { command = "echo ${var.last}" }
}`})
	log := must(t, d, 0, "image", "build", "-no-cache").Stdout
	want(t, log, `#\d+ \| 1\n.*#\d+ \| 200\n.*\| no end\n[^\n]*run seq 200[^\n]*: done \([\d.]+ s\)`)
	if strings.Contains(log, "sesame") {
		t.Errorf("the log has the secret:\n%s", log)
	}
	want(t, must(t, d, 0, "image", "build", "-var=last=2").Stdout, `run seq 200[^\n]*: cached`)
}

// TestPullRequestAndRelease: the first writes nothing to the registry, and the second only adds a tag.
func TestPullRequestAndRelease(t *testing.T) {
	needBuildKit(t)
	repository := shared.Registry.Host + "/team/release"
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }
variable "program" { default = "true" }

image "a" {
  from       = "${var.images}/debian:12"
  entrypoint = [var.program]
  tags       = ["` + repository + `:commit"]
  cache "registry" { ref = "` + repository + `:cache" }
}`})
	want(t, must(t, d, 7, "image", "build", "-push=false", "-var=program=missing").Stderr, "can't start")
	must(t, d, 0, "image", "build", "-push=false")
	for _, request := range shared.Registry.Requests() {
		if strings.Contains(request, "/team/release/") && !strings.HasPrefix(request, "GET") &&
			!strings.HasPrefix(request, "HEAD") {
			t.Errorf("the pull request sent %s", request)
		}
	}
	must(t, d, 0, "image", "build")
	d.Env = environment(t) // another runner
	want(t, must(t, d, 0, "image", "build", "-tag=v1.2").Stdout, "already built")
	if digest := remoteDigest(t, repository+":v1.2"); digest == "" || digest != remoteDigest(t, repository+":commit") {
		t.Errorf("the release has the digest %q", digest)
	}
	want(t, must(t, d, 1, "image", "build", "-tag=v1+2").Stderr, "neither a tag")
	want(t, must(t, d, 1, "image", "build", "-tag=v1", "-push=false").Stderr, "Conflicting flags")
}

func touch(t *testing.T, file string, at time.Time) {
	t.Helper()
	if err := os.Chtimes(file, at, at); err != nil {
		t.Fatal(err)
	}
}
