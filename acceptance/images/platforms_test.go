//go:build acceptance

package images

import (
	"archive/tar"
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// TestPlatforms makes an image for two platforms of which this machine runs one:
// the app is cross-compiled, the entrypoint is that of each platform, and nothing
// needs emulation.
func TestPlatforms(t *testing.T) {
	needBuildKit(t)
	tag := shared.Registry.Host + "/team/platforms:1"
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from      = "scratch"
  platforms = ["linux/amd64", "linux/arm64"]

  stage "build" {
    from     = "${var.images}/` + goImage + `"
    platform = "builder"
    workdir  = "/src"
    copy {
      content = "module app\n\ngo 1.21\n"
      to      = "go.mod"
    }
    copy {
      source = "main.go"
      to     = "main.go"
    }
    run {
      command = "GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags=-s -o /app ."
      env     = { CGO_ENABLED = "0" }
      network = "none"
    }
  }
  copy {
    from   = "build"
    source = "/app"
    to     = "/app"
  }
  template "a.conf" {
    content   = "port $PORT\n"
    to        = "/run/a.conf"
    variables = { PORT = { default = "80" } }
  }
  entrypoint = ["/app"]
  tags       = ["` + tag + `"]
  output "oci" {
    path = "out"
    name = "a:1"
  }
}
`, "main.go": `package main

import "os"

func main() {
	b, err := os.ReadFile("/run/a.conf")
	if err != nil {
		panic(err)
	}
	os.Stdout.Write(b)
}
`})
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")
	dir := filepath.Join(d.Path, "out")
	valid(t, dir, "a:1")
	machines := map[string]elf.Machine{"linux/amd64": elf.EM_X86_64, "linux/arm64": elf.EM_AARCH64}
	all := indexOf(t, dir)
	m, err := all.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	for _, desc := range m.Manifests {
		p := desc.Platform.String()
		img, err := all.Image(desc.Digest)
		if err != nil {
			t.Fatal(err)
		}
		programs := machinesOf(t, img)
		if len(programs) != 2 {
			t.Errorf("%s has the programs %v", p, programs)
		}
		for file, got := range programs {
			if got != machines[p] {
				t.Errorf("%s of %s is for %v", file, p, got)
			}
		}
		delete(machines, p)
	}
	if len(machines) > 0 {
		t.Errorf("missing are %v", machines)
	}
	if got, want := remoteDigest(t, tag), digestOf(t, dir); got != want {
		t.Errorf("pushed was %s, the layout has %s", got, want)
	}
	one := filepath.Join(d.Path, "one")
	if out, err := exec.CommandContext(t.Context(), "skopeo", "--insecure-policy", "copy", "--src-tls-verify=false", "docker://"+tag, "oci:"+one+":a").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if code, out := output(t, one, "a", []string{"PORT=81"}); code != 0 || out != "port 81\n" {
		t.Errorf("status %d: %s", code, out)
	}
}

// indexOf is the image for several platforms that is alone in a layout.
func indexOf(t *testing.T, dir string) v1.ImageIndex {
	t.Helper()
	l, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	h, err := v1.NewHash(digestOf(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	all, err := l.ImageIndex(h)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// machinesOf says for which machines the programs of an image are.
func machinesOf(t *testing.T, img v1.Image) map[string]elf.Machine {
	t.Helper()
	r := mutate.Extract(img)
	defer r.Close()
	out := map[string]elf.Machine{}
	for tr := tar.NewReader(r); ; {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		head := make([]byte, 20)
		if n, _ := io.ReadFull(tr, head); n == len(head) && string(head[:4]) == elf.ELFMAG {
			out[h.Name] = elf.Machine(uint16(head[18]) | uint16(head[19])<<8)
		}
	}
}

// scanner writes a bill of materials as BuildKit's protocol for scanners wants it.
const scanner = `#!/bin/sh
set -e
cat >"$BUILDKIT_SCAN_DESTINATION/sbom.spdx.json" <<END
{"_type":"https://in-toto.io/Statement/v0.1","predicateType":"https://spdx.dev/Document","subject":[],
 "predicate":{"spdxVersion":"SPDX-2.3","name":"planted-scan","files":[$(cd "$BUILDKIT_SCAN_SOURCE" && for f in *; do printf '{"fileName":"%s"},' "$f"; done){"fileName":"."}]}}
END
`

// TestAttestations attaches a bill of materials and how the image was built, finds
// both in the layout and in the registry, and looks for the secrets of the build in
// them.
func TestAttestations(t *testing.T) {
	needBuildKit(t)
	by := shared.Registry.Host + "/team/scanner:1"
	s := at(t, map[string]string{"scan": scanner, "main.cf.hcl": `
variable "images" { type = string }

image "scanner" {
  from = "${var.images}/debian:12"
  tags = ["` + by + `"]
  copy {
    source = "scan"
    to     = "/scan"
    mode   = "0755"
  }
  entrypoint = ["/scan"]
}
`})
	must(t, s, 0, "image", "build")
	tag := shared.Registry.Host + "/team/attested:1"
	planted := []string{"sesame-attested-9d01", "sesame-attested-77fe"}
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from       = "${var.images}/debian:12"
  tags       = ["` + tag + `"]
  sbom       = "` + by + `"
  provenance = "max"
  secret "one" { env = "ONE" }
  secret "two" { env = "TWO" }
  run {
    command = "test -s /run/secrets/one && test -n \"$TWO\" && echo x >/made"
    secret "one" {}
    secret "two" { env = "TWO" }
  }
  output "oci" {
    path = "out"
    name = "a:1"
  }
}
`})
	d.Env = append(d.Env, "ONE="+planted[0], "TWO="+planted[1])
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")
	dir := filepath.Join(d.Path, "out")
	_, pushed := pushedIndex(t, tag)
	for where, all := range map[string]v1.ImageIndex{"the layout": indexOf(t, dir), "the registry": pushed} {
		kinds := statements(t, where, all, planted)
		for _, kind := range []string{"https://spdx.dev/Document", "https://slsa.dev/provenance/"} {
			text := ""
			for k, v := range kinds {
				if strings.HasPrefix(k, kind) {
					text = v
				}
			}
			if text == "" {
				t.Errorf("%s has no %s, only %d others", where, kind, len(kinds))
			} else if kind == "https://spdx.dev/Document" && (!strings.Contains(text, "planted-scan") || !strings.Contains(text, `"etc"`)) {
				t.Errorf("the bill of materials in %s is %s", where, text)
			}
		}
	}
	err := filepath.WalkDir(dir, func(p string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		f, err := os.Open(p)
		if err != nil {
			return err
		}
		defer f.Close()
		search(t, planted, p, f)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// statements are what is attached to an image, by kind.
func statements(t *testing.T, where string, all v1.ImageIndex, planted []string) map[string]string {
	t.Helper()
	m, err := all.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, desc := range m.Manifests {
		if desc.Annotations["vnd.docker.reference.type"] != "attestation-manifest" {
			continue
		}
		img, err := all.Image(desc.Digest)
		if err != nil {
			t.Fatal(err)
		}
		layers, err := img.Layers()
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range layers {
			data := contentOf(t, l)
			search(t, planted, where, strings.NewReader(string(data)))
			var s struct {
				Type      string `json:"predicateType"`
				Subject   []struct{ Digest map[string]string }
				Predicate json.RawMessage
			}
			if err := json.Unmarshal(data, &s); err != nil || len(s.Subject) == 0 {
				t.Errorf("%s has attached %s: %v", where, data, err)
			}
			out[s.Type] = string(s.Predicate)
		}
	}
	return out
}

// TestCrossBuilt builds the example in Go for a platform that nothing here emulates. An
// image with a program for another machine would not be delivered.
func TestCrossBuilt(t *testing.T) {
	needBuildKit(t)
	d := example(t, "image-go")
	must(t, d, 0, "image", "build", "-var", `platforms=["linux/amd64","linux/arm64"]`)
	r := must(t, d, 0, "image", "inspect", "app")
	want(t, r.Stdout, "platform +linux/amd64", "platform +linux/arm64")
}

// TestSeveralBuilders has every platform built by a builder of its own. What they make is
// one image, the same as one builder makes of it.
func TestSeveralBuilders(t *testing.T) {
	needBuildKit(t)
	other, err := shared.StartDaemon(t.Context(), "native")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := other.Stop(); err != nil {
			t.Error(err)
		}
	})
	var digests []string
	for _, node := range []string{"", `node "linux/arm64" { builder = builder.arm }`} {
		tag := fmt.Sprintf("%s/team/joined:%d", shared.Registry.Host, len(digests))
		d := at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(`
builder "arm" { address = %q }

image "a" {
  from      = "scratch"
  platforms = ["linux/amd64", "linux/arm64"]
  tags      = [%q]
  %s
  template "a.conf" {
    content = "port=$PORT"
    to      = "/run/a/a.conf"
  }
}
`, other.Address, tag, node)})
		must(t, d, 0, "image", "build")
		must(t, d, 0, "plan", "-detailed-exitcode")
		digests = append(digests, remoteDigest(t, tag))
	}
	if digests[0] == "" || digests[0] != digests[1] {
		t.Errorf("the digests are %v", digests)
	}
	out, err := exec.CommandContext(t.Context(), shared.Tools.Buildctl, "--addr", other.Address, "du", "-v").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "write templates") {
		t.Errorf("the other builder did nothing: %v\n%s", err, out)
	}
}

// pushedIndex is the index at a tag of the registry.
func pushedIndex(t *testing.T, tag string) (name.Reference, v1.ImageIndex) {
	t.Helper()
	ref, err := name.ParseReference(tag)
	if err != nil {
		t.Fatal(err)
	}
	index, err := remote.Index(ref)
	if err != nil {
		t.Fatal(err)
	}
	return ref, index
}

// contentOf reads a layer that isn't an archive.
func contentOf(t *testing.T, l v1.Layer) []byte {
	t.Helper()
	r, err := l.Compressed()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
