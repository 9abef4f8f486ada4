package minimal

import (
	"archive/zip"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// zipped takes names and contents in turn.
func zipped(t *testing.T, files ...string) string {
	t.Helper()
	var out strings.Builder
	z := zip.NewWriter(&out)
	for i := 0; i < len(files); i += 2 {
		w, err := z.Create(files[i])
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(w, files[i+1])
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestSoftware(t *testing.T) {
	shell, err := os.ReadFile("/bin/sh")
	if err != nil || !strings.HasPrefix(string(shell), "\x7fELF") {
		t.Skip("/bin/sh isn't an ELF file")
	}
	program, nginx := string(shell), string(shell)+"nginx version: nginx/1.27.0\n"
	inner := zipped(t, "META-INF/maven/org.log/core/pom.properties", "#\ngroupId=org.log\nartifactId=core\nversion=2.14\n")
	for name, c := range map[string]struct {
		files []f
		want  string
	}{
		"jars": {[]f{{name: "app.jar", text: zipped(t, "META-INF/MANIFEST.MF", "Implementation-Version: 1.\r\n 5\r\n", "lib/core-2.14.jar", inner)},
			{name: "lib/damaged-3.1.jar", text: "PK"}},
			"maven app/app 1.5, maven damaged/damaged 3.1 (guessed), maven org.log/core 2.14"},
		"bundles": {[]f{{name: "db-2.jar", text: zipped(t, "META-INF/MANIFEST.MF", "Bundle-SymbolicName: com.db\n")},
			{name: "io-1.jar", text: zipped(t, "META-INF/MANIFEST.MF", "Bundle-SymbolicName: org.a.io;singleton:=true\n")}},
			"maven com.db/db 2 (guessed), maven org.a/io 1 (guessed)"},
		"known groups": {[]f{{name: "spring-web-6.1.jar", text: "PK"}, {name: "spring-boot-3.2.jar", text: "PK"},
			{name: "tomcat-embed-el-9.jar", text: zipped(t, "META-INF/MANIFEST.MF", "Bundle-SymbolicName: a.b\n")}},
			"maven org.apache.tomcat.embed/tomcat-embed-el 9, maven org.springframework.boot/spring-boot 3.2, " +
				"maven org.springframework/spring-web 6.1"},
		"python": {[]f{{name: "site/a_b-1.dist-info/METADATA", text: "Name: a_b\nVersion: 1\n\nVersion: 2\n"},
			{name: "site/a_b/fast.so", text: program}}, "pypi a_b 1"},
		"npm": {[]f{{name: "app/node_modules/@a/b/package.json", text: `{"name": "@a/b", "version": "1.0.0"}`},
			{name: "app/node_modules/@a/b/esm/package.json", text: `{"type": "module"}`}}, "npm @a/b 1.0.0"},
		"ruby": {[]f{{name: "gems/specifications/rack-3.gemspec", text: "  s.name = \"rack\".freeze\n  s.version = \"3\"\n"}}, "gem rack 3"},
		"jlink": {[]f{{name: "jre/release", text: "JAVA_VERSION=\"17.0.9\"\n"}, {name: "jre/bin/java", text: program}},
			"generic oracle/openjdk 17.0.9"},
		"dotnet": {[]f{{name: "app/web.deps.json", text: `{"libraries": {"web/1.0.0": {}, "Newtonsoft.Json/13.0.1": {}}}`},
			{name: "app/web.dll", text: "MZ"}, {name: "other/lost.dll", text: "MZ"},
			{name: "src/packages.lock.json", text: `{"dependencies": {"net8.0": {"Serilog": {"resolved": "3.1.1"}}}}`}},
			"nuget Newtonsoft.Json 13.0.1, nuget Serilog 3.1.1, nuget web 1.0.0, unknown /other/lost.dll"},
		"r": {[]f{{name: "lib/curl/DESCRIPTION", text: "Package: curl\nTitle: A\n Version: 9\nVersion: 5.0\n"},
			{name: "lib/curl/libs/curl.so", text: program}, {name: "doc/DESCRIPTION", text: "A program"}}, "cran curl 5.0"},
		"composer": {[]f{{name: "new/installed.json", text: `{"packages": [{"name": "a/b", "version": "v1"}]}`},
			{name: "old/installed.json", text: `[{"name": "c/d", "version": "2"}]`}}, "composer a/b v1, composer c/d 2"},
		"others": {[]f{{name: "env/conda-meta/zlib-1.3-0.json", text: `{"name": "zlib", "version": "1.3"}`},
			{name: "rocks/lua-cjson-2.1.0-1.rockspec", text: "\n"}, {name: "lib/ssl/ebin/ssl.app", text: `[{vsn, "10.8"}]`}},
			"conda zlib 1.3, luarocks lua-cjson 2.1.0-1, otp ssl 10.8"},
		"Yarn": {[]f{{name: "app/.pnp.cjs", text: "x"}}, "unread Yarn Plug'n'Play /app/.pnp.cjs"},
		"unread": {[]f{{name: "var/lib/rpm/rpmdb.sqlite", text: "x"}, {name: "nix/store/abc-zlib-1.3/"}},
			"unread Nix /nix/store/abc-zlib-1.3, unread RPM /var/lib/rpm/rpmdb.sqlite"},
		"without a package": {[]f{{name: "nginx", text: nginx}, {name: "tool", text: program}}, "generic nginx 1.27.0, unknown /tool"},
		"debian": {[]f{{name: "usr/sbin/nginx", text: nginx}, {name: "sbin", link: "usr/sbin"},
			{name: "var/lib/dpkg/status.d/web.md5sums", text: "00  sbin/nginx\n"},
			{name: "var/lib/dpkg/status.d/web", text: "Package: web\nSource: nginx (1.27)\nVersion: 1.27+b1\n"}}, "deb web 1.27+b1 nginx@1.27"},
		"alpine": {[]f{{name: "lib/libssl.so", text: program},
			{name: "lib/apk/db/installed", text: "P:libssl3\nV:3\no:openssl\nF:lib\nR:libssl.so\n"}}, "apk libssl3 3 openssl"},
	} {
		s, err := Packages(t.Context(), image(t, v1.Config{}, c.files), nil)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range s.Packages {
			got = append(got, strings.TrimSpace(strings.Join([]string{p.Type, p.Name, p.Version, p.Source}, " ")))
			if p.Guessed {
				got[len(got)-1] += " (guessed)"
			}
		}
		for _, file := range s.Unknown {
			got = append(got, "unknown "+file)
		}
		for _, ecosystem := range slices.Sorted(maps.Keys(s.Unread)) {
			got = append(got, "unread "+ecosystem+" "+s.Unread[ecosystem])
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
