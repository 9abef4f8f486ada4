//go:build acceptance

package images

import (
	"fmt"
	"strings"
	"testing"
)

// TestReadOnlyRoot has Docker run images with a template as clusters do that trust no image:
// with a read-only root, a tmpfs for what is written, and a user that the image doesn't know.
func TestReadOnlyRoot(t *testing.T) {
	needBuildKit(t)
	_, docker := dockerd(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "plain" {
  from = "${var.images}/debian:12"
  template "app.conf" {
    content   = "port=$PORT\n"
    to        = "/run/web/app.conf"
    variables = { PORT = { default = "80" } }
  }
  user    = "1000:1000"
  command = ["/bin/cat", "/run/web/app.conf"]
  output "docker-archive" {
    path = "plain.tar"
    name = "plain:1"
  }
}

image "root" {
  from = image.plain
  user = "0"
  template "other.conf" {
    content = "other\n"
    to      = "/run/other/other.conf"
  }
  command = ["/bin/cat", "/run/other/other.conf"]
  output "docker-archive" {
    path = "root.tar"
    name = "root:1"
  }
}
`})
	must(t, d, 0, "image", "build")
	for image, says := range map[string]string{"plain": "port=80\n", "root": "other\n"} {
		if out, err := docker("load", "-q", "-i", d.Path+"/"+image+".tar"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		for _, how := range []string{"", "--user=12345", "--read-only --tmpfs=/run/web --tmpfs=/run/other", "--read-only --tmpfs=/run/web --tmpfs=/run/other --user=12345"} {
			args := append([]string{"run", "--rm", "--network=none"}, strings.Fields(how)...)
			if out, err := docker(append(args, image+":1")...); err != nil || out != says {
				t.Errorf("%s with %q: %v: %s", image, how, err, out)
			}
		}
	}
}

// TestRun goes from a recipe to a container in one command, with what the image needs at
// start, and pushes nothing on the way.
func TestRun(t *testing.T) {
	needBuildKit(t)
	daemon, docker := dockerd(t)
	tag := shared.Registry.Host + "/team/run:1.0"
	d := at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(`
variable "images" { type = string }

image "app" {
  from = "${var.images}/debian:12"
  tags = [%q]
  template "app.conf" {
    content   = "greeting=$GREETING\n"
    to        = "/run/app/app.conf"
    variables = { GREETING = {} }
  }
  user    = "65532"
  expose  = ["8080"]
  command = ["/bin/cat", "/run/app/app.conf"]
}
`, tag)})
	d.Env = append(d.Env, "DOCKER_HOST="+daemon.Address)
	r := must(t, d, 0, "image", "run", "-option=--network=none", "-env=GREETING=hi", "app")
	want(t, r.Stdout, "greeting=hi\n$")
	r = must(t, d, 3, "image", "run", "-option=--network=none", "-option=--read-only", "-option=--tmpfs=/run/app", "-env=GREETING=", "app", "/bin/sh", "-c", "cat /run/app/app.conf; exit 3")
	want(t, r.Stdout, "greeting=\n$")
	must(t, d, 78, "image", "run", "-option=--network=none", "app")
	if out, err := docker("ps", "-aq"); err != nil || out != "" {
		t.Errorf("containers are left: %s, %v", out, err)
	}
	if remoteDigest(t, tag) != "" {
		t.Error("running an image pushes it")
	}
	must(t, d, 0, "image", "build", "-load")
	if out, err := docker("run", "--rm", "--network=none", "--pull=never", "--env=GREETING=you", tag); err != nil || out != "greeting=you\n" {
		t.Errorf("%v: %s", err, out)
	}
}
