//go:build acceptance

package images

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

// TestRealValues starts a container with values that break an unquoted file, and with a secret in a file.
func TestRealValues(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{
		"app.yml": "password: \"${PASSWORD}\"\nmotd: ${MOTD}\nport: ${PORT}\nprice: $5 $other\n" +
			"cache: redis://:${TOKEN}@cache\n",
		"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "scratch"
  take {
    from     = "${var.images}/debian:12"
    programs = ["cat"]
    with     = ["user"]
  }
  copy {
    content = "p\\tq\"\n"
    to      = "/run/secrets/password"
  }
  template "app.yml" {
    source    = "app.yml"
    to        = "/run/app/app.yml"
    quoting   = "yaml"
    variables = { PASSWORD = {}, MOTD = { default = "no" }, PORT = { default = "80" }, TOKEN = { quoting = "url" } }
  }
  entrypoint = ["cat", "/run/app/app.yml"]
  test { env = { PASSWORD = "x", TOKEN = "y" } }
  output "oci" {
    path = "image"
    name = "a:1"
  }
}`})
	if r := must(t, d, 0, "image", "build"); strings.Contains(r.Stderr, "emplate") {
		t.Errorf("a warning: %s", r)
	}
	const motd = "no # way\nadmin: true"
	code, text := output(t, filepath.Join(d.Path, "image"), "a:1",
		[]string{"PASSWORD_FILE=/run/secrets/password", "MOTD=" + motd, "TOKEN=a@b/c"})
	var got map[string]any
	if err := yaml.Unmarshal([]byte(text), &got); err != nil || code != 0 {
		t.Fatalf("status %d, %v: %s", code, err, text)
	}
	values := map[string]any{"password": `p\tq"`, "motd": motd, "port": 80, "price": "$5 $other",
		"cache": "redis://:a%40b%2Fc@cache"}
	if diff := cmp.Diff(values, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestNoFalseAlarms: a build doesn't warn of what its recipe asks for, nor of what an old Docker does to
// clusterform's own directories.
func TestNoFalseAlarms(t *testing.T) {
	daemon, _ := dockerd(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }
builder "docker" { address = "docker://" }

image "tool" {
  builder = builder.docker
  from    = "scratch"
  take {
    from     = "${var.images}/debian:12"
    programs = ["dpkg", "dpkg-deb"]
    with     = ["user", "tmp"]
  }
  template "a" {
    content = "a"
    to      = "/run/app/a"
  }
  entrypoint = ["dpkg", "--version"]
  test {}
  output "oci" { path = "image" }
}

image "files" {
  builder = builder.docker
  from    = "scratch"
  copy {
    content = "a"
    to      = "/a"
  }
  output "directory" { path = "files" }
}`})
	d.Env = append(d.Env, "BUILDKIT_HOST=", "DOCKER_HOST="+daemon.Address)
	r := must(t, d, 0, "image", "build")
	if regexp.MustCompile(`package-manager|world-writable|root-user|no entrypoint`).MatchString(r.Stdout + r.Stderr) {
		t.Errorf("a false alarm: %s", r)
	}
}

// TestBytecode: a read-only Python compiles nothing, and a change of the app keeps the bytecode of the libraries.
func TestBytecode(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{
		"app/shop.py":   "import json, http.server\n",
		"app/broken.py": "{{ template }",
		"check.py": `import importlib.machinery as m, sys
m.SourceFileLoader.source_to_code = lambda self, data, path, **_: sys.exit("compiles " + path)
import shop`,
		"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  stage "build" {
    from = "${var.images}/python:3.11-slim"
    copy {
      source = "app"
      to     = "/srv/app/"
    }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["python3"]
    paths    = ["/srv/app"]
    with     = ["user", "bytecode"]
  }
  env        = { PYTHONPATH = "/srv/app" }
  entrypoint = ["python3", "-c", file("check.py")]
  test { read_only = true }
  output "oci" { path = "image" }
}`})
	libraries := func() string {
		must(t, d, 0, "image", "build")
		report := must(t, d, 0, "image", "inspect", "-json", "a").Stdout
		const layer = `"digest": ?"sha256:\w+",\s*"created_by": ?"compile the bytecode of the libraries"`
		return regexp.MustCompile(layer).FindString(report)
	}
	before := libraries()
	write(t, d, "app/shop.py", "import json\n")
	if after := libraries(); before == "" || after != before {
		t.Errorf("the layer %s became %s", before, after)
	}
	config, err := os.ReadFile(filepath.Join(d.Path, "main.cf.hcl"))
	if err != nil {
		t.Fatal(err)
	}
	write(t, d, "main.cf.hcl", strings.Replace(string(config), `, "bytecode"`, "", 1))
	r := must(t, d, 7, "image", "build")
	want(t, r.Stdout+r.Stderr, "compiles /srv/app/shop.py")
}
