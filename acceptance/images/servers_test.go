//go:build acceptance

package images

import (
	"path/filepath"
	"strconv"
	"testing"
)

const site = `
variable "images" { type = string }

image "site" {
  from = "${var.images}/nginx:1.30"
  copy {
    source = "index.html"
    to     = "/srv/html/"
  }
  template "env.js" {
    content   = "url = '$API_URL'"
    to        = "/srv/html/env.js"
    variables = { API_URL = {} }
  }
  template "nginx.conf" {
    content   = <<-EOT
      user www-data;
      events {}
      http {
        server {
          listen 127.0.0.1:$PORT;
          root /srv/html;
        }
      }
    EOT
    to        = "/etc/nginx/nginx.conf"
    variables = { PORT = {} }
  }
  output "oci" {
    path = "out"
    name = "site:1"
  }
}
`

// TestServerThatSwitchesUsers: nginx starts as root, and its workers run as www-data.
// They can read what was filled in at start.
func TestServerThatSwitchesUsers(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": site, "index.html": "one"})
	must(t, d, 0, "image", "build")
	port := freePort(t)
	serve(t, filepath.Join(d.Path, "out"), "site:1", port, "API_URL=/api", "PORT="+strconv.Itoa(port))
	if got := get(t, port, "/env.js"); got != "url = '/api'" {
		t.Errorf("the server answers %q", got)
	}
}

// TestTimesOfCopies: what is copied has the time of the epoch, so that a server tells two
// versions of a page with the same length apart.
func TestTimesOfCopies(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"page": "one", "main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  copy {
    source = "page"
    to     = "/srv/"
  }
  copy {
    content = "text"
    to      = "/srv/text"
  }
  run { command = "true" }
  output "oci" {
    path = "out"
    name = "a:1"
  }
}
`})
	for _, epoch := range []string{"1600000000", "1700000000"} {
		d.Env = append(d.Env, "SOURCE_DATE_EPOCH="+epoch)
		if err := d.Write("page", epoch); err != nil {
			t.Fatal(err)
		}
		must(t, d, 0, "image", "build")
		_, out := output(t, filepath.Join(d.Path, "out"), "a:1", nil, "stat", "-c", "%Y", "/srv/page", "/srv/text")
		want(t, out, "^"+epoch+"\\s+"+epoch+"\\s+$")
	}
}
