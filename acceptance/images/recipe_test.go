//go:build acceptance

package images

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestEveryStep builds an image with every kind of step, and checks the result.
func TestEveryStep(t *testing.T) {
	needBuildKit(t)
	archive := packed(t, map[string]string{"tool/run": "#!/bin/sh\n"})
	files := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(archive) })}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go files.Serve(l)
	t.Cleanup(func() { files.Close() })
	repository, commit := served(t, map[string]string{"lib/a.txt": "from git\n"})

	d := at(t, map[string]string{"ctx/keep.txt": "kept\n", "ctx/drop.tmp": "dropped\n", "ctx/run.sh": "#!/bin/sh\n", "main.cf.hcl": fmt.Sprintf(`
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  env  = { GREETING = "hi there" }
  arg  = { ONLY_HERE = "x" }
  path = ["/opt/tool"]

  stage "aside" {
    from = "scratch"
    copy {
      content = "from a stage\n"
      to      = "/file"
    }
  }
  copy {
    source  = "ctx"
    to      = "/ctx/"
    exclude = ["**/*.tmp"]
    owner   = "33:44"
  }
  copy {
    content = "inline\n"
    to      = "/inline"
    mode    = "0640"
    link    = true
  }
  copy {
    url    = "http://%s/tool.tar.gz"
    sha256 = "%x"
    to     = "/opt/"
    unpack = true
  }
  copy {
    url    = "http://%[1]s/tool.tar.gz?as=it-is"
    sha256 = "%[2]x"
    to     = "/opt/renamed"
    mode   = "0600"
  }
  copy {
    git    = "%[3]s"
    commit = "%[4]s"
    source = "lib"
    to     = "/git/"
  }
  run {
    command = "test \"$GREETING$ONLY_HERE$STEP\" = \"hi therexy\"; echo $PATH >/path; pwd >/where"
    env     = { STEP = "y" }
    workdir = "/srv"
    network = "none"
    tmpfs "/scratch" { size = "1MB" }
    bind "/aside" { from = "aside" }
  }
  run {
    command = "id -u >/tmp/who; cp /aside/file /tmp/copied; ! touch /aside/new; grep -q ' /scratch tmpfs' /proc/mounts; ls /sys/class/net >/tmp/net"
    user    = "33"
    network = "none"
    tmpfs "/scratch" {}
    bind "/aside" { from = "aside" }
  }
  run {
    command = ["/bin/sh", "-c", "n=$(cat /cache/n || echo 0); echo $((n + 1)) | tee /cache/n >/count"]
    cache "/cache" { id = "%[5]s" }
  }
  run {
    command = "cp /cache/n /count-again"
    cache "/cache" { id = "%[5]s" }
  }

  user       = "65532"
  workdir    = "/srv"
  expose     = [80, "53/udp"]
  volumes    = ["/data"]
  labels     = { team = "web" }
  entrypoint = ["/bin/echo"]
  command    = ["hello"]
  stopsignal = "SIGQUIT"
  healthcheck {
    command  = ["/bin/true"]
    interval = "10s"
    retries  = 4
  }
  output "directory" { path = "files" }
  output "oci" {
    path = "out"
    name = "a:1"
  }
}
`, l.Addr(), sha256.Sum256(archive), repository, commit, t.Name())})
	must(t, d, 0, "image", "build")
	for file, want := range map[string]string{
		"ctx/keep.txt": "kept\n", "inline": "inline\n", "git/a.txt": "from git\n", "where": "/srv\n", "tmp/who": "33\n", "tmp/copied": "from a stage\n",
		"tmp/net": "lo\n", "count": "1\n", "count-again": "1\n", "opt/tool/run": "#!/bin/sh\n",
	} {
		if got, err := os.ReadFile(filepath.Join(d.Path, "files", file)); err != nil || string(got) != want {
			t.Errorf("%s is %q, %v", file, got, err)
		}
	}
	if got, err := os.ReadFile(filepath.Join(d.Path, "files/opt/renamed")); err != nil || !bytes.Equal(got, archive) {
		t.Errorf("what was downloaded is %d bytes, %v", len(got), err)
	}
	for _, file := range []string{"ctx/drop.tmp", "scratch/x", "aside/file", "cache/n"} {
		if _, err := os.Stat(filepath.Join(d.Path, "files", file)); err == nil {
			t.Errorf("%s is in the image", file)
		}
	}
	out, err := exec.CommandContext(t.Context(), "stat", "-c", "%a %u %g", filepath.Join(d.Path, "files/inline"), filepath.Join(d.Path, "files/ctx/run.sh")).Output()
	if err != nil || string(out) != "640 0 0\n755 33 44\n" && string(out) != "640 0 0\n644 33 44\n" {
		t.Errorf("modes and owners are %q, %v", out, err)
	}
	r := must(t, d, 0, "image", "inspect", "-json", "out")
	want(t, r.Stdout, `"User": ?"65532"`, `"WorkingDir": ?"/srv"`, `"53/udp"`, `"80/tcp"`, `"/data"`, `"team": ?"web"`, `"/bin/echo"`, `"hello"`, `"SIGQUIT"`, `"Healthcheck"`, `"Retries": ?4`, "PATH=/opt/tool:")
	must(t, d, 0, "plan", "-detailed-exitcode")
}

// TestLinkedCopy: files and existing directories have the same places and owners with link as
// without.
func TestLinkedCopy(t *testing.T) {
	needBuildKit(t)
	const copies = `
image "%s" {
  from = "${var.images}/debian:12"
  run { command = "useradd -m -u 1000 app; ln -s /var/tmp /link" }
  copy {
    source = "x"
    to     = "/tmp/seed/x"
    link   = %[2]v
  }
  copy {
    content = "k=v"
    to      = "/home/app/.config/app.conf"
    owner   = "1000"
    link    = %[2]v
  }
  copy {
    source = "x"
    to     = "/etc/app.conf"
    owner  = "65532"
    mode   = "0640"
    link   = %[2]v
  }
  copy {
    source = "x"
    to     = "/usr/local/new/bin/x"
    owner  = "65532"
    link   = %[2]v
  }
  copy {
    source = "x"
    to     = "/link/x"
    link   = %[2]v
  }
  output "directory" { path = "out/%[1]s" }
}
`
	d := at(t, map[string]string{"x": "x", "main.cf.hcl": "variable \"images\" { type = string }\n" + fmt.Sprintf(copies, "linked", true) + fmt.Sprintf(copies, "plain", false)})
	must(t, d, 0, "image", "build")
	list := func(name string) []string {
		out, err := exec.CommandContext(t.Context(), "find", filepath.Join(d.Path, "out", name), "-printf", "%P %m %U:%G %l\n").CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		lines := strings.Split(string(out), "\n")
		slices.Sort(lines)
		return lines
	}
	linked, plain := list("linked"), list("plain")
	for _, line := range []string{"etc 755 0:0 ", "tmp 1777 0:0 ", "home/app 755 1000:1000 ", "usr/local 755 0:0 ", "var/tmp/x 644 0:0 ", "etc/app.conf 640 65532:65532 "} {
		if !slices.Contains(linked, line) {
			t.Errorf("with link there is no %q", line)
		}
	}
	if !slices.Equal(linked, plain) {
		t.Errorf("only with link: %q", slices.DeleteFunc(linked, func(line string) bool { return slices.Contains(plain, line) }))
	}
}

// TestAccountFromScratch runs an image without a shell as a user of its own, who writes to
// a directory of its own.
func TestAccountFromScratch(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "scratch"
  stage "build" {
    from = "${var.images}/gcc:12"
    copy {
      source = "who.c"
      to     = "/"
    }
    run { command = "gcc -static -o /who /who.c" }
  }
  copy {
    from   = "build"
    source = "/who"
    to     = "/who"
  }
  account "shared" { gid = 2000 }
  account "app" {
    uid    = 65532
    home   = "/var/lib/app"
    groups = ["shared"]
  }
  directory "/data" {
    owner = "root:shared"
    mode  = "2770"
  }
  workdir = "/work"
  user    = "app"
  command = ["/who", "/data/x", "/var/lib/app/x", "x"]
  output "oci" {
    path = "out"
    name = "a:1"
  }
}
`, "who.c": `
#include <stdio.h>
#include <unistd.h>
int main(int n, char **files) {
  gid_t groups[9];
  int all = getgroups(9, groups);
  printf("user %d group %d", getuid(), getgid());
  while (all-- > 0) printf(" in %d", groups[all]);
  while (*++files) if (!fopen(*files, "w")) printf(", cannot write %s", *files);
  return 0;
}
`})
	must(t, d, 0, "image", "build")
	code, out := output(t, filepath.Join(d.Path, "out"), "a:1", nil)
	want(t, out, `^user 65532 group 65532( in 65532)? in 2000( in 65532)?$`)
	if code != 0 {
		t.Errorf("status %d", code)
	}
}

// packed is a compressed tar file.
func packed(t *testing.T, files map[string]string) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	for name, text := range files {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(text))}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// served is a repository with one commit, served on the loopback address.
func served(t *testing.T, files map[string]string) (url, commit string) {
	t.Helper()
	dir := t.TempDir()
	git := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "git", append([]string{"-C", filepath.Join(dir, "r"), "-c", "user.name=x", "-c", "user.email=x@example.com"}, args...)...)
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	for name, text := range files {
		p := filepath.Join(dir, "r", name)
		if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(p, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	git("init", "-q")
	git("add", ".")
	git("commit", "-q", "-m", "first")
	port := freePort(t)
	// "git daemon" would start this program as a child process, which would keep running.
	programs, err := exec.CommandContext(t.Context(), "git", "--exec-path").Output()
	if err != nil {
		t.Fatal(err)
	}
	daemon := exec.Command(filepath.Join(strings.TrimSpace(string(programs)), "git-daemon"), "--export-all", "--reuseaddr", "--listen=127.0.0.1", fmt.Sprintf("--port=%d", port), "--base-path="+dir, dir)
	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		daemon.Process.Kill()
		daemon.Wait()
	})
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			c.Close()
			break
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
	return fmt.Sprintf("git://127.0.0.1:%d/r", port), git("rev-parse", "HEAD")
}
