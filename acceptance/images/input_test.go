//go:build acceptance

package images

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// TestMalformedDockerfile checks that the error names the line of the Dockerfile.
func TestMalformedDockerfile(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
image "a" {
  dockerfile {}
  output "oci" { path = "out" }
}
`, "Dockerfile": "FROM " + shared.Bases() + "/debian:12\nRUN true\nCOPPY a b\n"})
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "Dockerfile", "line 3|Dockerfile:3", "COPPY")
}

// TestDockerfile builds one as it is, with a target and arguments.
func TestDockerfile(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
image "a" {
  dockerfile {
    target = "small"
    args   = { WHO = "ada" }
  }
  output "oci" {
    path = "out"
    name = "a:1"
  }
}
`, "Dockerfile": "FROM " + shared.Bases() + "/debian:12 AS small\nARG WHO\nRUN echo \"hello $WHO\" >/greeting\nCMD [\"cat\", \"/greeting\"]\nFROM small\nRUN exit 1\n"})
	must(t, d, 0, "image", "build")
	_, out := output(t, d.Path+"/out", "a:1", nil)
	want(t, out, "^hello ada")
	r := must(t, d, 0, "plan", "-detailed-exitcode")
	want(t, r.Stdout, "(?i)no changes|nothing")
}

// TestDockerfileIgnored: an ignore file may exclude the Dockerfile itself, and one named after
// a Dockerfile replaces .dockerignore. clusterform still notices a change of the Dockerfile.
func TestDockerfileIgnored(t *testing.T) {
	needBuildKit(t)
	from := "FROM " + shared.Bases() + "/debian:12\n"
	d := at(t, map[string]string{"main.cf.hcl": `
image "a" {
  dockerfile { path = "build/Dockerfile" }
  output "directory" { path = "a" }
}
image "b" {
  dockerfile { path = "build/b.Dockerfile" }
  output "directory" { path = "b" }
}
`, ".dockerignore": "*\n!src\n", "build/Dockerfile": from + "COPY . /ctx\n", "src/x": "x", "other": "o",
		"build/b.Dockerfile": from + "COPY other /ctx/\n", "build/b.Dockerfile.dockerignore": "src\n"})
	if err := os.Chmod(filepath.Join(d.Path, "src/x"), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, d, 0, "image", "build")
	if info, err := os.Stat(filepath.Join(d.Path, "a/ctx/src/x")); err != nil || info.Mode() != 0o600 {
		t.Errorf("COPY doesn't keep the mode 0600: %v, %v", info, err)
	}
	for name, there := range map[string]bool{"a/ctx/src/x": true, "a/ctx/other": false, "a/ctx/build": false, "b/ctx/other": true} {
		if _, err := os.Stat(filepath.Join(d.Path, name)); os.IsNotExist(err) == there {
			t.Errorf("%s: %v", name, err)
		}
	}
	must(t, d, 0, "plan", "-detailed-exitcode")
	if err := d.Write("build/Dockerfile", from+"COPY . /ctx\nRUN true\n"); err != nil {
		t.Fatal(err)
	}
	must(t, d, 2, "plan", "-detailed-exitcode")
}

// TestDockerfilesTogether makes one image of two Dockerfiles, each with files of its own.
func TestDockerfilesTogether(t *testing.T) {
	needBuildKit(t)
	from := "FROM " + shared.Bases() + "/debian:12\n"
	d := at(t, map[string]string{"main.cf.hcl": `
image "one" {
  context = "one"
  dockerfile {}
}
image "two" {
  context = "two"
  dockerfile {}
}
image "both" {
  from = image.one
  copy {
    from   = image.two
    source = "/name"
    to     = "/second"
  }
  entrypoint = ["/bin/cat", "/name", "/second"]
  output "oci" {
    path = "out"
    name = "both:1"
  }
}
`, "one/Dockerfile": from + "COPY name /\n", "one/name": "one\n", "two/Dockerfile": from + "COPY name /\n", "two/name": "two\n"})
	must(t, d, 0, "image", "build")
	if _, out := output(t, filepath.Join(d.Path, "out"), "both:1", nil); strings.ReplaceAll(out, "\r", "") != "one\ntwo\n" {
		t.Errorf("the files are %q", out)
	}
	// Images without outputs are only built as a part of other images, and are kept if they are
	// built by name.
	must(t, d, 1, "image", "inspect", "one")
	must(t, d, 0, "image", "build", "one")
	must(t, d, 0, "image", "inspect", "one")
}
