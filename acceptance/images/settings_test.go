//go:build acceptance

package images

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

func TestUnreachableCache(t *testing.T) {
	needBuildKit(t)
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	d := at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(`image "a" {
  for_each = toset(["one", "two"])
  from     = "scratch"
  directory "/data" {}
  cache "registry" { ref = "%s/cache:1" }
  tags = ["%s/uncached/${each.key}:1"]
}`, gone.Listener.Addr(), shared.Registry.Host)})
	want(t, must(t, d, 0, "validate").Stderr, "Images overwrite each other's cache")
	want(t, must(t, d, 0, "image", "build").Stderr, `Cache isn't written.*connection\s+refused`)
	if remoteDigest(t, shared.Registry.Host+"/uncached/two:1") == "" {
		t.Error("the image wasn't pushed")
	}
}

// TestProxies only prints the variables: no step uses the proxy.
func TestProxies(t *testing.T) {
	needBuildKit(t)
	const text = `image "a" {
  from = "%s/debian:12"
  arg  = { ftp_proxy = "http://me:own-word@127.0.0.1:2" }
  run { command = "echo %s $https_proxy $NO_PROXY $ftp_proxy >/seen" }
  test { command = "cat /seen; false" }
  %s
}`
	d := at(t, map[string]string{".docker/config.json": `{"proxies": {"default": {"httpsProxy": "http://me:sesame-word@127.0.0.1:1",
		"ftpProxy": "http://127.0.0.1:3", "noProxy": ".test"}}}`, "main.cf.hcl": fmt.Sprintf(text, shared.Bases(), "first", "")})
	d.Env = append(d.Env, "DOCKER_CONFIG="+filepath.Join(d.Path, ".docker"))
	r := must(t, d, 7, "image", "build")
	want(t, r.Stderr, `first http://me:\S.*@127.0.0.1:1 .test http://me:own-word@127.0.0.1:2\n`)
	if strings.Contains(r.Stderr, "sesame") {
		t.Errorf("the password shows: %s", r)
	}
	write(t, d, "main.cf.hcl", fmt.Sprintf(text, shared.Bases(), "second", `provenance = "max"`))
	want(t, must(t, d, 7, "image", "build").Stderr, "Provenance publishes a password", "Proxy isn't used", `second .test http`)
}

// TestZstd also builds the same layers with gzip, before and after.
func TestZstd(t *testing.T) {
	needBuildKit(t)
	build := func(tag, compression string) *v1.Manifest {
		ref := shared.Registry.Host + "/compressed/a:" + tag
		d := at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(`image "a" {
  from = "%s/debian:12"
  run { command = "echo compressed >/x" }
  compression = %q
  tags        = [%q]
  output "directory" { path = "out" }
}`, shared.Bases(), compression, ref)})
		must(t, d, 0, "image", "build")
		if text, err := os.ReadFile(filepath.Join(d.Path, "out/x")); string(text) != "compressed\n" {
			t.Errorf("%s: the file has %q, %v", tag, text, err)
		}
		n, err := name.ParseReference(ref)
		if err != nil {
			t.Fatal(err)
		}
		img, err := remote.Image(n)
		if err != nil {
			t.Fatal(err)
		}
		m, err := img.Manifest()
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range m.Layers {
			if !strings.HasSuffix(string(l.MediaType), compression) {
				t.Errorf("%s has a layer of the type %s", tag, l.MediaType)
			}
		}
		return m
	}
	before, _, after := build("before", "gzip"), build("zstd", "zstd"), build("after", "gzip")
	if fmt.Sprint(before.Layers) != fmt.Sprint(after.Layers) {
		t.Errorf("the layers changed from %v to %v", before.Layers, after.Layers)
	}
	base := shared.Bases() + "/debian:12"
	if a := after.Annotations; a["org.opencontainers.image.base.name"] != base ||
		a["org.opencontainers.image.base.digest"] != remoteDigest(t, base) {
		t.Errorf("the annotations don't name the base: %v", a)
	}
}
