//go:build acceptance

package images

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/images/signature/sigstoretest"
)

// TestSignedKeyless signs an image as a CI job does. Without a token, nothing is built or
// pushed; without a transparency log, the tag doesn't move.
func TestSignedKeyless(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	s := sigstoretest.New(t)
	tag := shared.Registry.Host + "/team/keyless:1"
	d := at(t, map[string]string{"root.json": s.Root, "main.cf.hcl": fmt.Sprintf(`
variable "rekor" { default = %[1]q }
variable "identity" { default = "https://ci.example.com/team/web/*" }
image "a" {
  from = "scratch"
  tags = [%[2]q]
  copy {
    content = "x"
    to      = "/x"
  }
  sign {
    identity     = var.identity
    issuer       = %[1]q
    fulcio_url   = %[1]q
    rekor_url    = var.rekor
    trusted_root = file("root.json")
  }
}
`, s.URL, tag)})
	must(t, d, 2, "plan", "-detailed-exitcode")
	r := must(t, d, 1, "image", "build")
	want(t, r.Stderr, "neither SIGSTORE_ID_TOKEN nor ACTIONS_ID_TOKEN_REQUEST_URL is set", "id-token: write")

	d.Env = append(d.Env, s.Environ()...)
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	r = must(t, d, 1, "image", "build", "-var=rekor="+gone.URL)
	want(t, r.Stderr, "the tag is unchanged: the transparency log "+gone.URL+" is unavailable")
	if digest := remoteDigest(t, tag); digest != "" {
		t.Errorf("the tag has %s, which isn't signed", digest)
	}

	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")
	if n := s.Entries(); n != 1 {
		t.Errorf("the log has %d entries", n)
	}
	r = must(t, d, 2, "plan", "-detailed-exitcode", "-var=identity=dev@example.com")
	want(t, r.Stdout, "it isn't signed by dev@example.com yet")
}

// TestBillAttached attaches a bill of materials to each platform of an image.
func TestBillAttached(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	tag := shared.Registry.Host + "/team/bill:1"
	text := `
image "a" {
  from      = "scratch"
  platforms = ["linux/amd64", "linux/arm64"]
  tags      = [%q]
%s
  copy {
    content = "Package: libc6\nStatus: install ok installed\nArchitecture: amd64\nVersion: 2.36-9\n"
    to      = "/var/lib/dpkg/status"
  }
}
`
	d := at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(text, tag, "")})
	must(t, d, 0, "image", "build")
	if err := d.Write("main.cf.hcl", fmt.Sprintf(text, tag, `  sbom = ["spdx", "cyclonedx"]`)); err != nil {
		t.Fatal(err)
	}
	r := must(t, d, 2, "plan", "-detailed-exitcode")
	want(t, r.Stdout, `its SBOM \(cyclonedx\) isn't attached yet`, `its SBOM \(spdx\) isn't attached yet`)
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")

	ref, index := pushedIndex(t, tag)
	m, err := index.IndexManifest()
	if err != nil || len(m.Manifests) != 2 {
		t.Fatalf("the index is %+v, %v", m, err)
	}
	for _, platform := range m.Manifests {
		list, err := remote.Referrers(ref.Context().Digest(platform.Digest.String()))
		if err != nil {
			t.Fatal(err)
		}
		got, err := list.IndexManifest()
		if err != nil || len(got.Manifests) != 2 {
			t.Fatalf("%v has %+v, %v", platform.Platform, got, err)
		}
		for _, a := range got.Manifests {
			img, err := remote.Image(ref.Context().Digest(a.Digest.String()))
			if err != nil {
				t.Fatal(err)
			}
			layers, err := img.Layers()
			if err != nil || len(layers) != 1 {
				t.Fatal(layers, err)
			}
			bill := contentOf(t, layers[0])
			if !json.Valid(bill) || !strings.Contains(string(bill), "pkg:deb/") || !strings.Contains(string(bill), platform.Digest.String()) {
				t.Errorf("the %s of %v is %s", a.ArtifactType, platform.Platform, bill)
			}
		}
	}
}
