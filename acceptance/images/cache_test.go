//go:build acceptance

package images

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/images/rig"
)

// TestCacheElsewhere builds with an empty builder and a cache that another builder wrote. A
// step with random output must not run again.
func TestCacheElsewhere(t *testing.T) {
	needBuildKit(t)
	other, err := shared.StartDaemon(t.Context(), "cacheless")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := other.Stop(); err != nil {
			t.Error(err)
		}
	})
	bucket, s3 := rig.StartBucket()
	t.Cleanup(s3.Close)
	for _, cache := range []string{"cache \"local\" { path = \"../both-cache\" }", "cache \"registry\" { ref = \"" + shared.Registry.Host + "/team/cache:1\" }",
		"cache \"inline\" {}\n  tags = [\"" + shared.Registry.Host + "/team/inline:1\"]",
		"cache \"s3\" {\n    key = \"secret\"\n    options = { bucket = \"b\", region = \"r\", endpoint_url = \"" + s3.URL + "\", use_path_style = \"true\", access_key_id = \"me\" }\n  }"} {
		dir := t.TempDir()
		var made []string
		for i, address := range []string{shared.Daemon.Address, other.Address} {
			d := at(t, map[string]string{})
			d.Path = filepath.Join(dir, []string{"first", "second"}[i])
			d.Env = append(d.Env, "BUILDKIT_HOST="+address)
			if err := d.Write("main.cf.hcl", `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  run { command = "head -c 20 /dev/urandom | od >/random; echo `+strings.NewReplacer("\"", "", "\n", "").Replace(cache)+`" }
  run { command = "echo `+fmt.Sprint(i)+` >/last" }
  `+cache+`
  output "directory" { path = "out" }
}
`); err != nil {
				t.Fatal(err)
			}
			must(t, d, 0, "image", "build")
			random, err := os.ReadFile(filepath.Join(d.Path, "out/random"))
			if err != nil {
				t.Fatal(err)
			}
			made = append(made, string(random))
		}
		if made[0] != made[1] {
			t.Errorf("%s: the step was done again: %q", cache, made)
		}
	}
	if bucket.Objects() == 0 {
		t.Error("the bucket is empty")
	}
}
