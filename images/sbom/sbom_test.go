package sbom

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/images/minimal"
)

func TestWrite(t *testing.T) {
	img := Image{Name: "r/web:1", Digest: "sha256:abc", Created: time.Unix(1700000000, 0), Tool: "1.0"}
	packages := minimal.Software{Distro: "debian", Release: "12", Packages: []minimal.Package{
		{Type: "deb", Distro: "debian", Name: "libstdc++6", Version: "12.2-14", Arch: "amd64", Source: "gcc-12"},
		{Type: "golang", Name: "example.com/a/b", Version: "v1.2.3"},
		{Type: "npm", Name: "@team/left", Version: "1.0.0"},
		{Type: "pypi", Name: "Typing_Extensions", Version: "4.1"},
	}}
	for format, want := range map[string][]string{
		"spdx":      {`"spdxVersion": "SPDX-2.3"`, `"relationshipType": "CONTAINS"`, `"created": "2023-11-14T22:13:20Z"`},
		"cyclonedx": {`"specVersion": "1.5"`, `"type": "container"`, `"timestamp": "2023-11-14T22:13:20Z"`},
	} {
		got, err := Write(format, img, packages)
		again, _ := Write(format, img, packages)
		if err != nil || !json.Valid(got) || !bytes.Equal(got, again) {
			t.Fatalf("%s: %v\n%s", format, err, got)
		}
		for _, w := range append(want, "pkg:deb/debian/libstdc", `@12.2-14?arch=amd64&distro=debian-12&upstream=gcc-12"`,
			"pkg:npm/%40team/left@1.0.0", "pkg:pypi/typing-extensions@4.1", `"name": "debian"`, "pkg:golang/example.com/a/b@v1.2.3", "sha256:abc") {
			if !strings.Contains(string(got), w) {
				t.Errorf("%s lacks %s:\n%s", format, w, got)
			}
		}
	}
	if _, err := Write("xml", img, packages); err == nil {
		t.Error("an unknown format is written")
	}
}
