//go:build acceptance

package images

import (
	"context"
	"debug/elf"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
)

// serveConfined runs a server with a read-only root, as a user that the image doesn't know. It returns
// the port that it passed in PORT.
func serveConfined(t *testing.T, layout, tag string, writable []string, env ...string) (*rig.Container, int) {
	t.Helper()
	port := freePort(t)
	c := container(t, layout, tag, append(env, fmt.Sprint("PORT=", port)))
	if err := c.Confine(12345, writable...); err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := c.Answers(ctx, port); err != nil {
		t.Fatal(err)
	}
	return c, port
}

// imageWith is a configuration with one image, whose layout is at the returned path under the name a:1.
// BASES stands for the rig's registry.
func imageWith(t *testing.T, body string) (harness.Dir, string) {
	t.Helper()
	text := "image \"a\" {" + strings.ReplaceAll(body, "BASES", shared.Bases()) +
		"\n  output \"oci\" {\n    path = \"image\"\n    name = \"a:1\"\n  }\n}\n"
	d := at(t, map[string]string{"main.cf.hcl": text})
	return d, filepath.Join(d.Path, "image")
}

func wantOutput(t *testing.T, layout, pattern string, args ...string) {
	t.Helper()
	code, out := output(t, layout, "a:1", nil, args...)
	want(t, out, pattern)
	if code != 0 {
		t.Errorf("status %d: %s", code, out)
	}
}

// TestTakeCachedLibrary: the image gets the library that ldconfig listed first, not the distribution's.
func TestTakeCachedLibrary(t *testing.T) {
	needBuildKit(t)
	d, layout := imageWith(t, `
  stage "build" {
    from = "BASES/debian:12"
    run { command = "mkdir /usr/local/lib64; cp /lib/*/libtinfo.so.6 /usr/local/lib64; ldconfig /usr/local/lib64" }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["bash"]
  }
  allow = ["untested"]`)
	must(t, d, 0, "image", "build")
	wantOutput(t, layout, "/usr/local/lib64/libtinfo", "bash", "-c", `mapfile </proc/$$/maps; echo "${MAPFILE[@]}"`)
}

// TestTake takes from an image without a stage, in two steps, and uses every extra.
func TestTake(t *testing.T) {
	needBuildKit(t)
	d, layout := imageWith(t, `
  from = "scratch"
  take {
    from     = "BASES/python:3.11"
    programs = ["python3"]
    with     = ["certificates", "timezones", "user", "tmp"]
  }
  take {
    from     = "BASES/python:3.11"
    programs = ["zcat", "iconv"]
    packages = ["gzip"]
    with     = ["locale", "charsets"]
  }
  template "a" {
    content = "a"
    to      = "/opt/app/conf/a"
  }
  workdir    = "/work"
  entrypoint = ["python3"]`)
	must(t, d, 0, "image", "build")
	wantOutput(t, layout, `^True\n$`, "python3", "-c", `
import glob, os, ssl
print(sum(map(os.path.isfile, glob.glob(ssl.get_default_verify_paths().capath + "/*.0"))) > 100)`)
	// The stage also has libapt-pkg, which isn't taken.
	wantOutput(t, layout, `^libz.so.1 None 65532\n$`, "python3", "-c",
		`import os; from ctypes.util import find_library as f; print(f("z"), f("apt-pkg"), os.stat("/work").st_uid)`)
	wantOutput(t, layout, `^True app 127.0.0.1 CET C.UTF-8 b'\\xa4'\n$`, "python3", "-c", `
import bz2, ctypes, curses, getpass, hashlib, locale, lzma, readline, socket, sqlite3, ssl, subprocess, tempfile, uuid
import datetime, zoneinfo
tempfile.TemporaryFile(dir="/tmp")
print(ssl.create_default_context().cert_store_stats()["x509_ca"] > 100, getpass.getuser(),
      socket.getaddrinfo("127.0.0.1", 80)[0][4][0], datetime.datetime(2020, 1, 1, tzinfo=zoneinfo.ZoneInfo("Europe/Paris")).tzname(),
      locale.setlocale(locale.LC_ALL, "C.UTF-8"), subprocess.check_output(["iconv", "-f", "utf8", "-t", "latin9"], input=b"\xe2\x82\xac"))`)
	wantOutput(t, layout, "^hello\n$", "sh", "-c", "echo hello | gzip | zcat")

	want(t, must(t, d, 0, "image", "inspect", "-files", layout).Stdout,
		`/libssl.so.3 +\(library of /usr/local/lib/python3.11/lib-dynload/_ssl`, `/os.py +\(part of Python`,
		`/usr/bin/dash +\(interpreter of /usr/bin/zcat\)`, `/etc/passwd +\(with user\)`, `/templates/a +\(write templates\)`)
	want(t, must(t, d, 0, "image", "sbom", "a").Stdout, "pkg:deb/debian/libssl3@", "pkg:deb/debian/libc6@", "pkg:deb/debian/gzip@")

	root := container(t, layout, "a:1", nil).Root
	for dir, mode := range map[string]fs.FileMode{"/opt": 0o755, "/opt/app": 0o755,
		"/opt/app/conf": fs.ModeSticky | 0o777, "/tmp": fs.ModeSticky | 0o777} {
		if info, err := os.Stat(root + dir); err != nil || info.Mode() != fs.ModeDir|mode {
			t.Errorf("%s: %+v, %v", dir, info, err)
		}
	}
}

// TestTakeInterpreters names only the programs of two runtimes, and uses their extensions.
func TestTakeInterpreters(t *testing.T) {
	needBuildKit(t)
	d, layout := imageWith(t, `
  from = "scratch"
  stage "build" {
    from = "BASES/debian:12"
    run { command = "apt-get update && apt-get install -y --no-install-recommends ruby php-cli php-xml" }
  }
  take {
    from     = "build"
    programs = ["ruby", "php"]
    with     = ["certificates", "user"]
  }
  entrypoint = ["ruby"]`)
	must(t, d, 0, "image", "build")
	wantOutput(t, layout, `^\[1\] true true$`, "ruby", "-ropenssl", "-ryaml", "-rjson", "-e",
		`printf "%s %s %s", YAML.load("- 1").to_json, File.exist?(OpenSSL::X509::DEFAULT_CERT_FILE), Gem.path.any?`)
	wantOutput(t, layout, "^1 CET$", "php", "-r",
		`echo simplexml_load_string("<a>1</a>"), date_create("2020-01-01 Europe/Paris")->format(" T");`)
}

// TestTakeMissing names what a stage lacks, at the argument that asked for it.
func TestTakeMissing(t *testing.T) {
	needBuildKit(t)
	d, layout := imageWith(t, `
  from = "scratch"
  stage "build" {
    from = "BASES/nginx:1.30"
    run { command = "rm /usr/lib/*/libpcre2-8.so.0" }
  }
  take {
    from     = "build"
    programs = ["nginx", "ngnix"]
    packages = ["absent"]
  }`)
	said := strings.Join(strings.Fields(must(t, d, 1, "image", "build").Stderr), " ")
	want(t, said, `hcl:9,.*no program "ngnix".*Did you mean "nginx"`, `hcl:10,.*"absent" isn't installed`,
		`hcl:9,.*/usr/sbin/nginx needs libpcre2-8.so.0`)
	if _, err := os.Stat(layout); err == nil {
		t.Error("the image was delivered")
	}
}

// TestTakeMusl takes a program for musl with a library of its own, from a stage that also has glibc.
func TestTakeMusl(t *testing.T) {
	needBuildKit(t)
	d, layout := imageWith(t, `
  from = "scratch"
  stage "build" {
    from = "BASES/gcc:12"
    run { command = "apt-get update && apt-get install -y --no-install-recommends musl-tools" }
    run {
      command = <<-EOT
        echo 'int answer(void) { return 42; }' | musl-gcc -xc - -shared -o /usr/lib/$(uname -m)-linux-musl/libanswer.so
        printf '#include <stdio.h>\nint answer(void);\nint main() { printf("%%d", answer()); }' >/a.c
        musl-gcc /a.c -o /usr/bin/answer -lanswer
      EOT
    }
  }
  take {
    from     = "build"
    programs = ["answer"]
  }
  entrypoint = ["answer"]
  max_size   = "1MB"`)
	must(t, d, 0, "image", "build")
	wantOutput(t, layout, "^42$")
}

// TestTakeOtherArchitecture takes a program for arm64 without emulation.
func TestTakeOtherArchitecture(t *testing.T) {
	needBuildKit(t)
	d, layout := imageWith(t, `
  from      = "scratch"
  platforms = ["linux/arm64"]
  stage "build" {
    from     = "BASES/debian:12"
    platform = "builder"
    run {
      command = "dpkg --add-architecture arm64 && apt-get update && apt-get install -y --no-install-recommends jq:arm64"
    }
  }
  take {
    from     = "build"
    programs = ["jq"]
  }
  entrypoint = ["jq"]`)
	must(t, d, 0, "image", "build")
	root := container(t, layout, "a:1", nil).Root
	var objects []string
	err := filepath.WalkDir(root, func(file string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		if f, err := elf.Open(file); err == nil {
			defer f.Close()
			objects = append(objects, e.Name())
			if f.Machine != elf.EM_AARCH64 {
				t.Errorf("%s is for %s", file, f.Machine)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	want(t, strings.Join(objects, " "), `\bjq\b`, `libjq\.so`, `libonig\.so`, `libc\.so\.6`, `ld-linux-aarch64\.so\.1`)
	want(t, must(t, d, 0, "image", "sbom", "a").Stdout, `libc6@[^"]*arm64`)
}

// TestTakeExcludesBrokenLink leaves out a link whose target the image lacks, from a directory that is copied.
func TestTakeExcludesBrokenLink(t *testing.T) {
	needBuildKit(t)
	d, layout := imageWith(t, `
  stage "build" {
    from = "BASES/debian:12"
    run { command = "mkdir /app; touch /app/kept; ln -s /etc/hostname /app/link" }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["ls"]
    paths    = ["/app"]
    exclude  = ["/app/link"]
  }`)
	must(t, d, 0, "image", "build")
	wantOutput(t, layout, `^kept\s*$`, "ls", "/app")
}
