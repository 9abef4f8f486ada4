//go:build acceptance

package images

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
)

// TestImageFromBundle delivers an image from a bundle, without a builder and without the registry
// that has its base image.
func TestImageFromBundle(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	outside, err := rig.StartRegistry(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := rig.PushBusybox(t.Context(), outside.Host+"/busybox:1"); err != nil {
		t.Fatal(err)
	}
	text := `image "web" {
  from = "` + outside.Host + `/busybox:1"
  run { command = "echo hello >/greeting" }
  entrypoint = ["/bin/busybox"]
  tags       = ["` + shared.Registry.Host + `/site/web:1"]
}
output "ref" { value = image.web.ref }
`
	d := at(t, map[string]string{"main.cf.hcl": text})
	r := must(t, d, 0, "bundle", "-out=site.bundle")
	want(t, r.Stdout, "image +"+shared.Registry.Host+"/site/web:1")
	must(t, d, 0, "bundle", "-check=site.bundle")
	if err := outside.Stop(); err != nil {
		t.Fatal(err)
	}

	// Another workstation, with nothing in its cache.
	d.Env = append(environment(t), "BUILDKIT_HOST=unix:///there/is/none.sock")
	r = must(t, d, 0, "apply", "-auto-approve", "-bundle=site.bundle")
	want(t, r.Stdout, "already built; only delivered", `ref += "`+shared.Registry.Host+"/site/web@sha256:")
	want(t, must(t, d, 0, "plan", "-bundle=site.bundle").Stdout, "Nothing to do")
	if err := d.Write("main.cf.hcl", strings.Replace(text, "hello", "good evening", 1)); err != nil {
		t.Fatal(err)
	}
	want(t, must(t, d, 7, "plan", "-bundle=site.bundle").Stderr, "Bundle is incomplete", "image.web: it isn't in the bundle, or its recipe or files changed since")
}
