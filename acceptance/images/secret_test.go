//go:build acceptance

package images

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestPlantedSecret gives secrets to steps in all ways there are, prints them in the
// steps, and looks for them in every byte of what is written: images in all forms,
// cache, registry, metadata, what clusterform keeps and prints, the saved plan.
func TestPlantedSecret(t *testing.T) {
	needBuildKit(t)
	began := time.Now()
	planted := []string{"sesame-value-7f3a91c2", "sesame-file-51be0d77", "sesame-env-c0ffee42",
		"sesame-variable-90ab", "sesame-licence-12cd", "sesame-xml-77ef"}
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

variable "password" {
  type      = string
  sensitive = true
}

variable "unused" { sensitive = true }
output "secrets" {
  value     = [var.unused, sensitive(file("licence.txt"))]
  sensitive = true
}
image "a" {
  from = "${var.images}/debian:12"
  tags = ["` + shared.Registry.Host + `/team/secret:1"]
  copy {
    source = "."
    to     = "/app"
  }
  secret "xml" { file = "settings.xml" }

  secret "value" { value = var.password }
  secret "file" { file = "token" }
  secret "env" { env = "OWN_TOKEN" }

  run {
    command = <<-EOT
      cat /run/secrets/value /etc/token
      echo "the variable is $TOKEN"
      sed 's/<[^>]*>//g' /run/secrets/xml
      cat /run/secrets/value /etc/token | wc -c >/length
      printf %s "$TOKEN" | wc -c >>/length
    EOT
    secret "value" {}
    secret "xml" {}
    secret "file" { target = "/etc/token" }
    secret "env" { env = "TOKEN" }
  }

  metadata = "metadata.json"
  output "oci" {
    path = "out/layout"
    name = "a:1"
  }
  output "docker-archive" { path = "out/docker.tar" }
  output "directory" { path = "out/files" }
  cache "local" {
    path = "out/cache"
    mode = "max"
  }
}
`})
	onPurpose := map[string]string{"token": planted[1], "secrets.auto.cfvars.yaml": "unused: " + planted[3],
		"licence.txt": planted[4] + "\n", "settings.xml": "<password>" + planted[5] + "</password>"}
	for name, text := range onPurpose {
		suite.Write(t, d, name, text)
	}
	d.Env = append(d.Env, "CLUSTERFORM_VAR_password="+planted[0], "OWN_TOKEN="+planted[2])
	var said strings.Builder
	for _, args := range [][]string{{"plan", "-out", "saved.plan"}, {"plan", "-json"}, {"image", "build"}, {"image", "inspect", "a"}, {"image", "build", "-no-cache", "-json"}, {"graph"}} {
		r := must(t, d, 0, args...)
		said.WriteString(r.Stdout + r.Stderr)
	}
	length, err := os.ReadFile(filepath.Join(d.Path, "out/files/length"))
	if err != nil || strings.Join(strings.Fields(string(length)), " ") != "41 19" {
		t.Fatalf("the step did not get the secrets: %q %v", length, err)
	}
	for name := range onPurpose {
		if err := os.Remove(filepath.Join(d.Path, name)); err != nil {
			t.Fatal(err)
		}
	}
	search(t, planted, "what was printed", strings.NewReader(said.String()))
	dirs := []string{d.Path, shared.Registry.Dir}
	for _, e := range d.Env {
		if dir, ok := strings.CutPrefix(e, "XDG_CACHE_HOME="); ok {
			dirs = append(dirs, dir)
		}
	}
	files := 0
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(p string, e os.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return err
			}
			// Skip older files, such as the base images: they have no secret.
			if info, err := e.Info(); err != nil || info.ModTime().Before(began) {
				return err
			}
			f, err := os.Open(p)
			if err != nil {
				return err
			}
			defer f.Close()
			files++
			search(t, planted, p, f)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if files < 20 {
		t.Errorf("only %d files were searched", files)
	}
}

// search looks for texts and their base64 encodings in a stream, and in archives inside it.
func search(t *testing.T, planted []string, where string, r io.Reader) {
	t.Helper()
	data, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range planted {
		for _, form := range []string{p, base64.StdEncoding.EncodeToString([]byte(p))[:20]} {
			if bytes.Contains(data, []byte(form)) {
				t.Errorf("the planted secret %s is in %s", p, where)
			}
		}
	}
	if z, err := gzip.NewReader(bytes.NewReader(data)); err == nil {
		search(t, planted, where+" unpacked", z)
		return
	}
	// A tar file holds plain bytes, which were searched; only what is packed in it
	// is looked at again.
	tr := tar.NewReader(bytes.NewReader(data))
	for {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) || err != nil {
			return
		}
		head := make([]byte, 2)
		if n, _ := io.ReadFull(tr, head); n == 2 && head[0] == 0x1f && head[1] == 0x8b {
			search(t, planted, where+" "+h.Name, io.MultiReader(bytes.NewReader(head), tr))
		}
	}
}
