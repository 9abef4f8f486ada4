//go:build acceptance

package images

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/clusterform/clusterform/acceptance/harness"
)

const small = `
variable "images" { type = string }

variable "text" {
  type    = string
  default = "first"
}

image "small" {
  from = "${var.images}/debian:12"
  tags = ["%REGISTRY%/team/small:1.0", "%REGISTRY%/team/small:latest"]
  run { command = "echo ${var.text} >/made" }
  copy {
    source = "greet"
    to     = "/greet"
    mode   = "0755"
  }
  user       = "65532"
  entrypoint = ["/greet"]
  metadata   = "metadata.json"

  output "oci" { path = "out/layout" }
  output "oci-archive" { path = "out/oci.tar" }
  output "docker-archive" { path = "out/docker.tar" }
  output "directory" { path = "out/files" }
}

output "digest" { value = image.small.digest }
output "ref" { value = image.small.ref }
`

const greet = "#!/bin/sh\necho greetings with $(cat /made)\n"

func smallImage(t *testing.T) map[string]string {
	t.Helper()
	return map[string]string{"main.cf.hcl": strings.ReplaceAll(small, "%REGISTRY%", shared.Registry.Host), "greet": greet}
}

func remoteDigest(t *testing.T, ref string) string {
	t.Helper()
	n, err := name.ParseReference(ref)
	if err != nil {
		t.Fatal(err)
	}
	d, err := remote.Head(n)
	if err != nil {
		return ""
	}
	return d.Digest.String()
}

// TestOutputs delivers one image in every form at once, and reads each of them with third-party
// tools.
func TestOutputs(t *testing.T) {
	needBuildKit(t)
	d := at(t, smallImage(t))
	must(t, d, 0, "image", "build")
	layout := filepath.Join(d.Path, "out/layout")
	valid(t, layout, tagIn(t, layout))
	digest := digestOf(t, layout)
	for _, tag := range []string{"1.0", "latest"} {
		if got := remoteDigest(t, shared.Registry.Host+"/team/small:"+tag); got != digest {
			t.Errorf("%s was pushed as %s, the layout has %s", tag, got, digest)
		}
	}
	readBack(t, d, "team/small")
	data, err := os.ReadFile(filepath.Join(d.Path, "metadata.json"))
	if err != nil {
		t.Fatal(err)
	}
	want(t, string(data), digest, "team/small:1.0")
	if !json.Valid(data) {
		t.Errorf("the metadata is no JSON: %s", data)
	}
	r := must(t, d, 0, "output", "-json")
	want(t, r.Stdout, digest, "team/small@"+digest)
}

// readBack reads every form in which the small image was delivered, except its layout, with
// third-party tools.
func readBack(t *testing.T, d harness.Dir, repository string) {
	t.Helper()
	if data, err := os.ReadFile(filepath.Join(d.Path, "out/files/made")); err != nil || string(data) != "first\n" {
		t.Errorf("the directory has %q: %v", data, err)
	}
	for i, from := range []string{"oci-archive:" + d.Path + "/out/oci.tar", "docker-archive:" + d.Path + "/out/docker.tar", "docker://" + shared.Registry.Host + "/" + repository + ":1.0"} {
		to := filepath.Join(t.TempDir(), "copy")
		if out, err := exec.CommandContext(t.Context(), "skopeo", "--insecure-policy", "copy", "--src-tls-verify=false", from, "oci:"+to+":x").CombinedOutput(); err != nil {
			t.Errorf("skopeo cannot read %s: %v\n%s", from, err, out)
			continue
		}
		if i == 1 { // this form has repacked layers, so check that it runs
			code, out := output(t, to, "x", nil)
			if code != 0 {
				t.Errorf("status %d", code)
			}
			want(t, out, "^greetings with first\r?\n$")
		}
	}
}

// tagIn is the name of the only image of a layout.
func tagIn(t *testing.T, layout string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(layout, "index.json"))
	if err != nil {
		t.Fatal(err)
	}
	var x struct {
		Manifests []struct{ Annotations map[string]string }
	}
	if err := json.Unmarshal(data, &x); err != nil || len(x.Manifests) != 1 {
		t.Fatalf("%v: %s", err, data)
	}
	return x.Manifests[0].Annotations["org.opencontainers.image.ref.name"]
}

// TestPlanSaysWhy changes one thing after the other of what an image is made from.
func TestPlanSaysWhy(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	d := at(t, smallImage(t))
	must(t, d, 2, "plan", "-detailed-exitcode")
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")

	if err := d.Write("greet", greet+"# more\n"); err != nil {
		t.Fatal(err)
	}
	r := must(t, d, 2, "plan", "-detailed-exitcode")
	want(t, r.Stdout, "(?i)files|context")
	if err := d.Write("greet", greet); err != nil {
		t.Fatal(err)
	}
	must(t, d, 0, "plan", "-detailed-exitcode")
	if err := d.Write("not-used", "x"); err != nil {
		t.Fatal(err)
	}
	must(t, d, 0, "plan", "-detailed-exitcode")

	r = must(t, d, 2, "plan", "-detailed-exitcode", "-var", "text=second")
	want(t, r.Stdout, "(?i)recipe")

	// Somebody else pushes to the tag.
	n, err := name.ParseReference(shared.Registry.Host + "/team/small:latest")
	if err != nil {
		t.Fatal(err)
	}
	other, err := name.ParseReference(shared.Bases() + "/debian:12")
	if err != nil {
		t.Fatal(err)
	}
	img, err := remote.Image(other)
	if err != nil {
		t.Fatal(err)
	}
	if err := remote.Write(n, img); err != nil {
		t.Fatal(err)
	}
	must(t, d, 2, "plan", "-detailed-exitcode")
	must(t, d, 0, "image", "build")
	if remoteDigest(t, n.String()) != digestOf(t, filepath.Join(d.Path, "out/layout")) {
		t.Error("the tag was not put back")
	}
}

// TestFileChangesMeanwhile: the image has what the builder received. If a file changes during
// the build, the next plan says so.
func TestFileChangesMeanwhile(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"data": "one", "main.cf.hcl": fmt.Sprintf(`
image "slow" {
  from = "%s/debian:12"
  run { command = "sleep 5" }
  copy {
    source = "data"
    to     = "/data"
  }
  output "oci" { path = "out" }
}
`, shared.Bases())})
	changed := time.AfterFunc(2500*time.Millisecond, func() {
		if err := d.Write("data", "two"); err != nil {
			t.Error(err)
		}
	})
	defer changed.Stop()
	must(t, d, 0, "image", "build")
	must(t, d, 2, "plan", "-detailed-exitcode")
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")
}

// TestFewRequests: if the builder already has the base image, a build only asks the registry
// how to authenticate and what the tag points to, once each.
func TestFewRequests(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

variable "text" {
  type    = string
  default = "first"
}

image "a" {
  from = "${var.images}/debian:12"
  run { command = "echo ${var.text} >/made" }
  output "oci" { path = "out" }
}
`})
	must(t, d, 0, "image", "build")
	shared.Registry.Requests()
	must(t, d, 0, "image", "build", "-var", "text=second")
	if asked := shared.Registry.Requests(); len(asked) > 2 {
		t.Errorf("the registry was asked %d times: %v", len(asked), asked)
	}
}

// TestImagesOfImages builds several at once, one from the other, with a digest of
// one in the configuration of another.
func TestImagesOfImages(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "base" {
  from = "${var.images}/debian:12"
  run { command = "echo base >/base" }
  output "oci" { path = "base" }
}

image "app" {
  for_each = toset(["one", "two"])
  from     = image.base
  run { command = "echo ${each.key} >/name" }
  entrypoint = ["/bin/cat", "/base", "/name"]
  output "oci" {
    path = "app-${each.key}"
    name = "app:1"
  }
}
`})
	must(t, d, 0, "image", "build")
	for _, n := range []string{"one", "two"} {
		_, out := output(t, filepath.Join(d.Path, "app-"+n), "app:1", nil)
		want(t, out, "^base\r?\n"+n)
	}
}

// TestInspect shows what the check for a minimal image finds.
func TestInspect(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "large" {
  from = "${var.images}/gcc:12"
  run { command = "cp /usr/bin/gcc /usr/bin/own-gcc; rm /usr/bin/own-gcc; echo x >/etc/passwd-; chmod u+s /bin/ls" }
  entrypoint = ["/nothing"]
  allow      = ["program"]
  output "oci" { path = "out" }
}
`})
	must(t, d, 0, "image", "build")
	r := must(t, d, 0, "image", "inspect", "large")
	want(t, r.Stdout, "part of the base image", "/usr/bin/ls")
	r = must(t, d, 7, "image", "inspect", "-json", "out")
	if !json.Valid([]byte(r.Stdout)) {
		t.Errorf("no JSON: %s", r.Stdout)
	}
	want(t, r.Stdout, `"rule": ?"program"`, `"rule": ?"setuid"`, `"rule": ?"compiler"`)

	t.Run("after a revert", func(t *testing.T) {
		d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }
variable "program" { type = string }

image "a" {
  from = "scratch"
  take {
    from     = "${var.images}/debian:12"
    programs = [var.program]
  }
  output "oci" { path = "out" }
}
`})
		for _, program := range []string{"sed", "grep", "sed"} {
			must(t, d, 0, "image", "build", "-var=program="+program)
		}
		want(t, must(t, d, 0, "image", "inspect", "-var=program=sed", "a").Stdout, "kept here\n", "take sed")
		want(t, must(t, d, 0, "image", "sbom", "-var=program=sed", "a").Stdout, "pkg:deb/debian/sed@")
		want(t, must(t, d, 0, "image", "inspect", "-var=program=tar", "a").Stdout, "an earlier build")
		want(t, must(t, d, 0, "image", "sbom", "-var=program=tar", "a").Stderr, "Image is out of date")
	})
}

// TestCannotStart does not deliver an image that no runtime starts.
func TestCannotStart(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  user = "app"
  output "oci" { path = "out" }
}
`})
	for range 2 {
		r := must(t, d, 7, "image", "build")
		want(t, r.Stdout+r.Stderr, `The user "app" isn't in /etc/passwd`, `allow = \["passwd-entry"\]`)
	}
	if _, err := os.Stat(filepath.Join(d.Path, "out")); !os.IsNotExist(err) {
		t.Errorf("it was delivered: %v", err)
	}
	want(t, must(t, d, 7, "image", "inspect", "a").Stdout, `The user "app" isn't in /etc/passwd`)
}

// TestMaxSize does not deliver an image that is too large.
func TestMaxSize(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from     = "${var.images}/debian:12"
  max_size = "10MB"
  output "oci" { path = "out" }
}
`})
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "10485760 bytes", "/usr")
	if _, err := os.Stat(filepath.Join(d.Path, "out")); !os.IsNotExist(err) {
		t.Errorf("it was delivered: %v", err)
	}
}

// TestNotReproducible checks that the error names the first file that differs.
func TestNotReproducible(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  run { command = "mkdir -p /srv/data; head -c 20 /dev/urandom | od >/srv/data/random" }
  output "oci" { path = "out" }
}
`})
	r := must(t, d, 7, "image", "build", "-check-reproducible")
	want(t, r.Stdout+r.Stderr, "/srv/data/random", "content|size")
}

// TestEnvsubst fills the nginx example's template in with GNU envsubst, once with
// the image's own and once with one that is copied from another image.
func TestEnvsubst(t *testing.T) {
	needBuildKit(t)
	for name, c := range map[string]struct{ from, block string }{
		"own":    {"nginx:1.30", "envsubst {}"},
		"copied": {"debian:12", "envsubst { from = \"${var.images}/nginx:1.30\" }"},
	} {
		t.Run(name, func(t *testing.T) {
			d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/` + c.from + `"
  template "a.conf" {
    content   = "port $PORT, uri $uri, host $${HOST}\n"
    to        = "/run/a/a.conf"
    variables = { PORT = { default = "80" }, HOST = {} }
  }
  ` + c.block + `
  user       = "65532"
  entrypoint = ["/bin/cat", "/run/a/a.conf"]
  output "oci" {
    path = "out"
    name = "a:1"
  }
}
`})
			must(t, d, 0, "image", "build")
			code, out := output(t, filepath.Join(d.Path, "out"), "a:1", []string{"HOST=h&m"})
			want(t, out, "^port 80, uri \\$uri, host h&m\r?\n$")
			if code != 0 {
				t.Errorf("status %d", code)
			}
			missing(t, filepath.Join(d.Path, "out"), "a:1", "HOST", "a.conf")
		})
	}
}

// TestProvenance attaches how an image was built.
func TestProvenance(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from       = "${var.images}/debian:12"
  provenance = "max"
  run { command = "echo x >/made" }
  output "oci" {
    path = "out"
    name = "a:1"
  }
}
`})
	must(t, d, 0, "image", "build")
	layout := filepath.Join(d.Path, "out")
	found := false
	blobs, err := os.ReadDir(filepath.Join(layout, "blobs/sha256"))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range blobs {
		if data, err := os.ReadFile(filepath.Join(layout, "blobs/sha256", b.Name())); err == nil && len(data) < 1<<20 {
			found = found || strings.Contains(string(data), "slsa.dev/provenance")
		}
	}
	if !found {
		t.Error("no blob of the image is its provenance")
	}
	// umoci mistakes the provenance for an image of another platform; skopeo selects the right
	// one.
	plain := filepath.Join(d.Path, "plain")
	if out, err := exec.CommandContext(t.Context(), "skopeo", "--insecure-policy", "copy", "oci:"+layout+":a:1", "oci:"+plain+":a").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	code, out := output(t, plain, "a", nil, "cat", "/made")
	if code != 0 || !strings.HasPrefix(out, "x") {
		t.Errorf("status %d: %s", code, out)
	}
}

// TestPushWithoutBuilding pushes what was built before under another name, and
// frees what is kept.
func TestPushWithoutBuilding(t *testing.T) {
	needBuildKit(t)
	files := smallImage(t)
	files["main.cf.hcl"] = strings.ReplaceAll(files["main.cf.hcl"], "team/small", "team/again")
	d := at(t, files)
	must(t, d, 0, "image", "build")
	shared.Registry.Requests()
	must(t, d, 0, "image", "push", "small", shared.Registry.Host+"/team/again:tested")
	if got := remoteDigest(t, shared.Registry.Host+"/team/again:tested"); got != digestOf(t, filepath.Join(d.Path, "out/layout")) {
		t.Errorf("pushed was %s", got)
	}
	for _, r := range shared.Registry.Requests() {
		if strings.HasPrefix(r, "POST") || strings.HasPrefix(r, "PATCH") {
			t.Errorf("a layer was sent again: %s", r)
		}
	}
	r := must(t, d, 0, "image", "inspect", shared.Registry.Host+"/team/again:tested")
	want(t, r.Stdout, "/greet", "65532")
	must(t, d, 0, "image", "prune", "-all", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode") // what was delivered is as it should be
}
