//go:build acceptance

package images

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/opencontainers/image-spec/schema"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// valid checks an OCI layout three times over: against the schemas of the
// specification, digest by digest, and with the tools that others read it with.
func valid(t *testing.T, dir, tag string) {
	t.Helper()
	check := func(v schema.Validator, what string, data []byte) {
		t.Helper()
		if err := v.Validate(bytes.NewReader(data)); err != nil {
			t.Errorf("%s of %s: %v\n%s", what, dir, err, data)
		}
	}
	read := func(parts ...string) []byte {
		t.Helper()
		data, err := os.ReadFile(filepath.Join(append([]string{dir}, parts...)...))
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	check(schema.ValidatorMediaTypeLayoutHeader, "oci-layout", read("oci-layout"))
	index := read("index.json")
	check(schema.ValidatorMediaTypeImageIndex, "index.json", index)
	var walk func(d ocispec.Descriptor)
	walk = func(d ocispec.Descriptor) {
		data := read("blobs", string(d.Digest.Algorithm()), d.Digest.Encoded())
		switch d.MediaType {
		case ocispec.MediaTypeImageIndex:
			check(schema.ValidatorMediaTypeImageIndex, "index", data)
			var x ocispec.Index
			if err := json.Unmarshal(data, &x); err != nil {
				t.Fatal(err)
			}
			for _, m := range x.Manifests {
				walk(m)
			}
		case ocispec.MediaTypeImageManifest:
			check(schema.ValidatorMediaTypeManifest, "manifest", data)
			var m ocispec.Manifest
			if err := json.Unmarshal(data, &m); err != nil {
				t.Fatal(err)
			}
			if m.Config.MediaType == ocispec.MediaTypeImageConfig {
				check(schema.ValidatorMediaTypeImageConfig, "configuration", read("blobs", string(m.Config.Digest.Algorithm()), m.Config.Digest.Encoded()))
			}
		default:
			t.Errorf("%s has the media type %s", d.Digest, d.MediaType)
		}
	}
	var x ocispec.Index
	if err := json.Unmarshal(index, &x); err != nil {
		t.Fatal(err)
	}
	for _, m := range x.Manifests {
		walk(m)
	}
	l, err := layout.ImageIndexFromPath(dir)
	if err == nil {
		err = validate.Index(l)
	}
	if err != nil {
		t.Errorf("%s: %v", dir, err)
	}
	tools := [][]string{{"skopeo", "--insecure-policy", "inspect", "oci:" + dir + ":" + tag}}
	if len(x.Manifests) == 1 && x.Manifests[0].MediaType == ocispec.MediaTypeImageManifest {
		// umoci only supports images for a single platform.
		tools = append(tools, []string{"umoci", "stat", "--image", dir + ":" + tag})
	}
	for _, tool := range tools {
		if out, err := exec.CommandContext(t.Context(), tool[0], tool[1:]...).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", strings.Join(tool, " "), err, out)
		}
	}
}

// digestOf is the digest of the only image of a layout.
func digestOf(t *testing.T, dir string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, "index.json"))
	if err != nil {
		t.Fatal(err)
	}
	var x ocispec.Index
	if err := json.Unmarshal(data, &x); err != nil {
		t.Fatal(err)
	}
	if len(x.Manifests) != 1 {
		t.Fatalf("%s has %d images", dir, len(x.Manifests))
	}
	return x.Manifests[0].Digest.String()
}

// TestSigned signs an image that was pushed without a signature before, and verifies the
// signature with OpenSSL.
func TestSigned(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	tag := shared.Registry.Host + "/team/signed:1"
	text := "image \"a\" {\n  from = \"scratch\"\n  tags = [\"" + tag + "\"]\n  copy {\n    content = \"x\"\n    to = \"/x\"\n  }\n%s}\n"
	d := at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(text, "")})
	openssl := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "openssl", args...)
		cmd.Dir = d.Path
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("openssl %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", "sign.key")
	openssl("ec", "-in", "sign.key", "-pubout", "-out", "sign.pub")
	must(t, d, 0, "image", "build")
	if err := d.Write("main.cf.hcl", fmt.Sprintf(text, "  sign { key = file(\"sign.key\") }\n")); err != nil {
		t.Fatal(err)
	}
	r := must(t, d, 2, "plan", "-detailed-exitcode")
	want(t, r.Stdout, "signed")
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")

	digest := remoteDigest(t, tag)
	at, err := name.ParseReference(strings.TrimSuffix(tag, ":1") + ":" + strings.Replace(digest, ":", "-", 1) + ".sig")
	if err != nil {
		t.Fatal(err)
	}
	img, err := remote.Image(at)
	if err != nil {
		t.Fatal(err)
	}
	m, err := img.Manifest()
	if err != nil || len(m.Layers) != 1 || m.Subject == nil || m.Subject.Digest.String() != digest {
		t.Fatalf("%+v, %v", m, err)
	}
	l, err := img.LayerByDigest(m.Layers[0].Digest)
	if err != nil {
		t.Fatal(err)
	}
	payload := contentOf(t, l)
	if !strings.Contains(string(payload), digest) {
		t.Fatalf("signed is %s", payload)
	}
	sum, err := base64.StdEncoding.DecodeString(m.Layers[0].Annotations["dev.cosignproject.cosign/signature"])
	if err != nil {
		t.Fatal(err)
	}
	for file, data := range map[string][]byte{"payload": payload, "signature": sum} {
		if err := d.Write(file, string(data)); err != nil {
			t.Fatal(err)
		}
	}
	want(t, openssl("dgst", "-sha256", "-verify", "sign.pub", "-signature", "signature", "payload"), "Verified OK")
}
