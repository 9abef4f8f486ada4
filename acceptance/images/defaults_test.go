//go:build acceptance

package images

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

func TestCredentialsStopTheDelivery(t *testing.T) {
	needBuildKit(t)
	const repository = "team/credentials"
	d := at(t, map[string]string{"app/index.html": "hello", "main.cf.hcl": `
variable "images" { type = string }
variable "password" {
  default   = "sesame-4711"
  sensitive = true
}
image "a" {
  from = "${var.images}/debian:12"
  tags = ["` + shared.Registry.Host + "/" + repository + `:1"]
  copy {
    source = "app"
    to     = "/app"
  }
}
`})
	_, key, _ := ed25519.GenerateKey(nil)
	der, _ := x509.MarshalPKCS8PrivateKey(key) // the key is valid
	keyText := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	for name, text := range map[string]string{".env": "DB_PASSWORD=hunter-22", "site.key": keyText,
		"notes.txt": strings.Repeat("-", 1<<18+6) + "sesame-4711"} {
		suite.Write(t, d, "app/"+name, text)
		for range 2 { // the second run has the image already
			r := must(t, d, 7, "image", "build")
			suite.Want(t, r.Stdout+r.Stderr, `"credential:/app/`+name+`"`)
		}
		if err := os.Remove(filepath.Join(d.Path, "app", name)); err != nil {
			t.Fatal(err)
		}
	}
	answer, err := http.Get("http://" + shared.Registry.Host + "/v2/" + repository + "/tags/list")
	if err != nil {
		t.Fatal(err)
	}
	if answer.Body.Close(); answer.StatusCode != http.StatusNotFound {
		t.Errorf("the registry has the repository: %s", answer.Status)
	}
	suite.Write(t, d, "app/.env", "PORT=80")
	suite.Write(t, d, "app/tests/sample.key", keyText)
	r := must(t, d, 0, "image", "build")
	suite.Want(t, r.Stdout+r.Stderr, "Image may contain credentials")
}

// Web servers derive ETags from the time and the size of a file.
func TestChangedPageGetsANewTime(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
image "a" {
  from = "scratch"
  copy {
    source = "index.html"
    to     = "/index.html"
  }
  output "directory" { path = "out" }
}
`})
	timeOf := func(page string, flags ...string) int64 {
		suite.Write(t, d, "index.html", page)
		must(t, d, 0, append([]string{"image", "build"}, flags...)...)
		info, err := os.Stat(filepath.Join(d.Path, "out", "index.html"))
		if err != nil {
			t.Fatal(err)
		}
		return info.ModTime().Unix()
	}
	first := timeOf("page 1")
	for last, n := first, 2; n < 6; n++ {
		next := timeOf("page " + string(rune('0'+n)))
		if next <= last {
			t.Errorf("page %d has the time %d, after %d", n, next, last)
		}
		last = next
	}
	if other, again := timeOf("page 9", "-no-cache"), timeOf("page 1", "-no-cache"); other == first || again != first {
		t.Errorf("from nothing, page 1 has the times %d and %d, and another page %d", first, again, other)
	}
}
