package minimal

import (
	"fmt"
	"os"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

func TestPackages(t *testing.T) {
	program, err := os.ReadFile("/proc/self/exe") // a Go program
	if err != nil {
		t.Skip(err)
	}
	dpkg := "Package: bash\nStatus: install ok installed\nArchitecture: amd64\nVersion: 5.2-1\nDescription: shell\n Package: not this one\n\n" +
		"Package: gone\nStatus: deinstall ok config-files\nVersion: 1\n\nPackage: zlib1g\nStatus: install ok installed\nArchitecture: amd64\nVersion: 1:1.2\n"
	for name, c := range map[string]struct {
		files []f
		want  string
	}{
		"debian":     {[]f{{name: "usr/lib/os-release", text: "NAME=x\nID=\"ubuntu\"\n"}, {name: "etc/os-release", link: "../usr/lib/os-release"}, {name: "var/lib/dpkg/status", text: dpkg}}, "deb ubuntu bash 5.2-1 amd64, deb ubuntu zlib1g 1:1.2 amd64"},
		"distroless": {[]f{{name: "var/lib/dpkg/status.d/base", text: "Package: base-files\nVersion: 12\nArchitecture: all\n"}}, "deb debian base-files 12 all"},
		"alpine":     {[]f{{name: "lib/apk/db/installed", text: "C:Q1\nP:musl\nV:1.2.5-r0\nA:x86_64\n\nP:busybox\nV:1\nA:x86_64\n"}}, "apk alpine busybox 1 x86_64, apk alpine musl 1.2.5-r0 x86_64"},
		"nothing":    {nil, ""},
	} {
		list, err := Packages(t.Context(), image(t, v1.Config{}, c.files), nil)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range list.Packages {
			got = append(got, strings.Join([]string{p.Type, p.Distro, p.Name, p.Version, p.Arch}, " "))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
	list, err := Packages(t.Context(), image(t, v1.Config{}, []f{{name: "app", text: string(program), mode: 0o755}}), memory{})
	if text := fmt.Sprint(list); err != nil || !strings.Contains(text, "{golang  stdlib 1.") {
		t.Errorf("the modules of a Go program are %s, %v", text, err)
	}
}
