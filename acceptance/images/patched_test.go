//go:build acceptance

package images

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// archive serves a repository of apt. publish makes a version its only one of the package hello-greeter.
func archive(t *testing.T) (server *httptest.Server, publish func(version string)) {
	t.Helper()
	dir := t.TempDir()
	server = httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	return server, func(version string) {
		const script = `
mkdir -p root/DEBIAN root/usr/bin
printf '#!/bin/sh\necho hello %s\n' "$0" >root/usr/bin/greet
chmod -R a+rx root
printf 'Package: hello-greeter\nSource: greeter\nVersion: %s\nArchitecture: all\nMaintainer: none\nDescription: greets\n' "$0" >root/DEBIAN/control
dpkg-deb --build root greeter.deb
{ cat root/DEBIAN/control; echo "Filename: greeter.deb"; echo "Size: $(wc -c <greeter.deb)"; echo "SHA256: $(sha256sum <greeter.deb | cut -c-64)"; } >Packages`
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script, version)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
}

// greeter takes the package of an archive. The arguments are its URL, and further lines of the image block.
const greeter = `
variable "images" { type = string }

image "greeter" {
  stage "build" {
    from = "${var.images}/debian:12"
    run {
      command = <<-END
        rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
        echo 'Acquire::http::Proxy "DIRECT";' >/etc/apt/apt.conf.d/zz-direct
        echo 'deb [trusted=yes] %s ./' >/etc/apt/sources.list
        apt-get update && apt-get install -y hello-greeter
      END
    }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["greet"]
    with     = ["user"]
  }
  entrypoint = ["greet"]
  test { contains = "hello" }
  %s
}
`

func TestOutdated(t *testing.T) {
	needBuildKit(t)
	server, publish := archive(t)
	tag := shared.Registry.Host + "/team/outdated:1"
	files := map[string]string{"main.cf.hcl": fmt.Sprintf(greeter, server.URL, fmt.Sprintf("tags = [%q]", tag))}
	d := at(t, files)
	publish("1.9")
	must(t, d, 0, "image", "build")
	want(t, must(t, d, 0, "image", "outdated", "greeter").Stdout, "0 of 1 package outdated", "Not in any archive: .*libc6")

	publish("1.10~rc1")
	must(t, d, 0, "plan", "-detailed-exitcode")
	want(t, must(t, d, 2, "image", "outdated", "greeter").Stdout,
		`hello-greeter +1\.9 +1\.10~rc1`, "1 of 1 package outdated")
	// A scheduled job has no build, and reads the registry.
	var report struct {
		Outdated []struct{ Name, Available string }
	}
	err := json.Unmarshal([]byte(must(t, at(t, files), 2, "image", "outdated", "-json", "greeter").Stdout), &report)
	if err != nil || fmt.Sprint(report.Outdated) != "[{hello-greeter 1.10~rc1}]" {
		t.Errorf("%v: %v", err, report)
	}
	must(t, d, 0, "image", "build", "-no-cache")
	must(t, d, 0, "image", "outdated", "greeter")
	must(t, d, 0, "plan", "-detailed-exitcode")

	// The image itself has no apt. Debian's archive has its other packages, maybe in newer versions.
	want(t, must(t, at(t, nil), 1, "image", "outdated", tag).Stderr, "-archive=debian:12")
	r := at(t, nil).Run(t.Context(), "image", "outdated", "-archive="+shared.Bases()+"/debian:12", tag)
	want(t, r.String(), `of \d+ packages outdated`, `Not in any archive: hello-greeter\.`)

	server.Close()
	want(t, must(t, d, 1, "image", "outdated", "greeter").Stderr,
		"archive of stage build can't be asked", "Failed to fetch")
}

// TestGrype has the scanner of the manual stop an image, with a database of the test.
func TestGrype(t *testing.T) {
	needBuildKit(t)
	server, publish := archive(t)
	manual, err := os.ReadFile(filepath.Join(root, "docs/apps/images.md"))
	if err != nil {
		t.Fatal(err)
	}
	const scan = `scan { command = "grype --only-fixed --fail-on high" }`
	if !strings.Contains(string(manual), scan) {
		t.Errorf("the manual lacks %s", scan)
	}
	d := at(t, nil)
	run := offline(t, d, "grype")
	database := "GRYPE_DB_CACHE_DIR=" + t.TempDir()
	advisories := filepath.Join(root, "acceptance/images/testdata/advisories.sql")
	if _, err := run("sqlite3 vulnerability.db <"+advisories+"; grype db import vulnerability.db", database); err != nil {
		t.Fatal(err)
	}
	d.Env = append(d.Env, database, "GRYPE_CHECK_FOR_APP_UPDATE=false", "GRYPE_DB_AUTO_UPDATE=false")
	const name = "team/scanned"
	tag := shared.Registry.Host + "/" + name + ":1"
	configure := func(lines ...string) {
		write(t, d, "main.cf.hcl", fmt.Sprintf(greeter, server.URL, strings.Join(lines, "\n")))
	}
	refused := func(args ...string) {
		t.Helper()
		shared.Registry.Requests()
		want(t, must(t, d, 7, args...).Stderr, "isn't delivered", "hello-greeter.*CVE-0000-0001")
		for _, request := range shared.Registry.Requests() {
			if strings.Contains(request, name) && !strings.HasPrefix(request, "GET") && !strings.HasPrefix(request, "HEAD") {
				t.Errorf("the registry got %s", request)
			}
		}
	}
	publish("1.0")
	configure(scan, fmt.Sprintf("tags = [%q]", tag))
	refused("image", "build")
	refused("apply", "-auto-approve") // of the image that is built already
	refused("image", "push", "greeter")
	configure(`scan {
    command = "grype --fail-on high sbom:$SBOM"
    format  = "spdx"
  }`, `output "oci" { path = "out" }`)
	refused("image", "build")
	if _, err := os.Stat(filepath.Join(d.Path, "out")); err == nil {
		t.Error("the layout was written")
	}
	configure(scan, `labels = { outputs = "none" }`)
	refused("image", "build")
	refused("image", "build")

	publish("1.1")
	configure(scan, fmt.Sprintf("tags = [%q]", tag))
	must(t, d, 0, "image", "build", "-no-cache")
	configure(fmt.Sprintf("tags = [%q]", tag))
	must(t, d, 0, "plan", "-detailed-exitcode") // the scanner isn't part of the input
	write(t, d, "sbom.json", must(t, d, 0, "image", "sbom", tag).Stdout)
	if _, err := run("grype --fail-on high <sbom.json", database); err != nil {
		t.Error(err)
	}
}

// TestSyftOnEcosystems compares the SBOM with syft's, for the records of ecosystems that no example has.
func TestSyftOnEcosystems(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{
		"files/app/web.deps.json": `{"runtimeTarget": {"name": "net8"}, "targets": {"net8": {
  "web/1.0.0": {"dependencies": {"Serilog": "3.1.1"}, "runtime": {"web.dll": {}}},
  "Serilog/3.1.1": {"runtime": {"lib/net7.0/Serilog.dll": {}}}}},
  "libraries": {"web/1.0.0": {"type": "project"}, "Serilog/3.1.1": {"type": "package"}}}`,
		"files/src/packages.lock.json":             `{"version": 1, "dependencies": {"net8": {"Dapper": {"type": "Direct", "resolved": "2.1.35"}}}}`,
		"files/lib/R/library/curl/DESCRIPTION":     "Package: curl\nVersion: 5.0.0\n",
		"files/app/vendor/composer/installed.json": `{"packages": [{"name": "psr/log", "version": "3.0.0"}]}`,
		"files/rocks/lua-cjson-2.1.0-1.rockspec":   "package = \"lua-cjson\"\nversion = \"2.1.0-1\"\n",
		"sections.sh": `
echo 'int main(){}' | gcc -x c - -o /rust
echo '{"packages":[{"name":"serde","version":"1.0.100","source":"crates.io","root":true}]}' |
	python3 -c 'import sys, zlib; sys.stdout.buffer.write(zlib.compress(sys.stdin.buffer.read()))' >/crates
objcopy --add-section .dep-v0=/crates /rust
echo 'int main(){}' | gcc -x c - -o /noted -Xlinker '--package-metadata={"type":"rpm","os":"fedora","name":"noted","version":"1.2-3"}'`,
		"main.cf.hcl": `
variable "images" { type = string }

image "all" {
  stage "build" {
    from = "${var.images}/python:3.11"
    run { command = file("sections.sh") }
  }
  from = "scratch"
  copy {
    source = "files"
    to     = "/"
  }
  copy {
    from   = "build"
    source = ["/rust", "/noted"]
    to     = "/bin/"
  }
  output "oci" { path = "image" }
}`})
	must(t, d, 0, "image", "build")
	if n := wantWhatSyftFinds(t, d, "./image", "oci-dir:image"); n < 8 {
		t.Errorf("syft finds only %d packages", n)
	}
}

// TestMovedBase: no archive has the runtime of an official image, so only its tag tells of a new one.
func TestMovedBase(t *testing.T) {
	needBuildKit(t)
	tag := shared.Registry.Host + "/team/moving:1"
	publish := func(version string) {
		const base = "image \"a\" {\nfrom = \"scratch\"\ntags = [%q]\ncopy {\ncontent = %q\nto = \"/version\"\n}\n}"
		must(t, at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(base, tag, version)}), 0, "image", "build")
	}
	publish("1")
	d, _ := imageWith(t, fmt.Sprintf("\nfrom = %q\nenv = { MODE = \"a\" }", tag))
	must(t, d, 0, "image", "build")
	must(t, d, 0, "image", "outdated", "a")
	publish("22")
	want(t, must(t, d, 2, "image", "outdated", "a").Stdout, `moving:1 is another image now`)
	want(t, must(t, d, 0, "image", "diff", "./image", tag).Stdout, `- ENV MODE +"a"`, `~ /version +1 B.* -> 2 B`)
}
