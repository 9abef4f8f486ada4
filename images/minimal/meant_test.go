package minimal

import (
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// TestMeant: neither what the recipe names nor what clusterform makes is a finding.
func TestMeant(t *testing.T) {
	git := []f{{name: "usr/bin/git", text: "#!/bin/sh", mode: 0o755}, {name: "usr/lib/git-core/git-remote-http", text: "x"},
		{name: "usr/bin/make", text: "x"}, {name: "usr/share/doc/a/README", text: "x"}}
	taken := func(reasons string) []f { return append([]f{{name: ReasonsDir + "/1", text: reasons}}, git...) }
	open := []f{{name: "tmp/", mode: 0o777}}
	for _, c := range []struct {
		name       string
		entrypoint []string
		step       string
		files      []f
		want       string
	}{
		{name: "nothing", files: git, want: "version-control build-tool documentation"},
		{name: "entrypoint", entrypoint: []string{"git"}, files: git, want: "build-tool documentation"},
		{name: "after tini", entrypoint: []string{"tini", "--", "git"}, files: git, want: "build-tool documentation"},
		{name: "by name", files: taken(`{"/usr/bin/git": "program git", "/usr/bin/make": "package make",
			"/usr/share/doc/a": "path /usr/share/doc/a"}`)},
		{name: "with its parent", files: taken(`{"/usr": "path /usr"}`), want: "version-control build-tool documentation"},
		{name: "chmod", step: "run chmod 777 /tmp", files: open, want: "world-writable"},
		{name: "tmp", step: "take tmp from stage build", files: open},
		{name: "directory block", step: "make directory /tmp", files: open},
		{name: "script for templates", step: "write templates", files: open},
		{name: "template", files: append(open, f{name: ".clusterform/templates.spec",
			text: "clusterform templates 1\ntemplate a\nsource /a\ntarget /tmp/a\n"})},
	} {
		img := image(t, v1.Config{Entrypoint: c.entrypoint}, c.files)
		config, err := img.ConfigFile()
		if err == nil {
			config.History[0].CreatedBy = c.step
			img, err = mutate.ConfigFile(img, config)
		}
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, x := range check(t, img, Options{}).Findings {
			if x.Kind != Missing {
				got = append(got, x.Rule)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: the findings are %q instead of %q", c.name, got, c.want)
		}
	}
}
