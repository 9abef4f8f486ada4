//go:build acceptance

package images

import (
	"context"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// TestFailingStep shows the line, the command, the status and the last output.
func TestFailingStep(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  run { command = "echo fine" }
  run {
    command = "echo about to fail; ls /no/such/file; echo not reached"
  }
  tags = ["` + shared.Registry.Host + `/team/failed:1"]
  output "oci" { path = "out" }
}
`})
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "main.cf.hcl line 7", "about to fail", "No such file or directory", "status 2")
	if strings.Contains(r.Stdout, "| not reached\n") {
		t.Error("the shell went on after a line that failed")
	}
	if _, err := os.Stat(filepath.Join(d.Path, "out")); !os.IsNotExist(err) || remoteDigest(t, shared.Registry.Host+"/team/failed:1") != "" {
		t.Errorf("something was delivered: %v", err)
	}
}

func TestMissingBase(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/nothing:12"
  output "oci" { path = "out" }
}
`})
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, shared.Registry.Host, "nothing:12")
}

func TestMissingSecret(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  secret "token" { env = "NOT_SET_AT_ALL" }
  run {
    command = "test -s /run/secrets/token"
    secret "token" {}
  }
  output "oci" { path = "out" }
}
`})
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "NOT_SET_AT_ALL", "token")
}

// TestCredentials pushes to a registry that lets nobody in without a password: with
// none, with a wrong one, with what docker login kept, and with one in the HCL.
func TestCredentials(t *testing.T) {
	needBuildKit(t)
	files := smallImage(t)
	d := at(t, files)
	must(t, d, 0, "image", "build") // the base image can still be read without a password
	if err := d.Write("greet", greet+"# more\n"); err != nil {
		t.Fatal(err)
	}
	shared.Registry.Require("ada", "sesame-open-up")
	defer shared.Registry.Require("", "")

	r := d.Run(t.Context(), "image", "build")
	if r.Code != 1 {
		t.Errorf("without a password: %s", r)
	}
	want(t, r.Stdout+r.Stderr, shared.Registry.Host, "(?i)authentication|UNAUTHORIZED|credential|password")

	config := ""
	for _, e := range d.Env {
		if dir, ok := strings.CutPrefix(e, "DOCKER_CONFIG="); ok {
			config = filepath.Join(dir, "config.json")
		}
	}
	login := func(password string) {
		auth := base64.StdEncoding.EncodeToString([]byte("ada:" + password))
		if err := os.WriteFile(config, []byte(`{"auths":{"`+shared.Registry.Host+`":{"auth":"`+auth+`"}}}`), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	login("wrong")
	if r := d.Run(t.Context(), "image", "build"); r.Code != 1 {
		t.Errorf("with a wrong password: %s", r)
	}
	login("sesame-open-up")
	must(t, d, 0, "image", "build")
	// A credential helper has the password.
	helpers := t.TempDir()
	if err := os.WriteFile(filepath.Join(helpers, "docker-credential-planted"), []byte("#!/bin/sh\nread -r host\necho \"{\\\"ServerURL\\\":\\\"$host\\\",\\\"Username\\\":\\\"ada\\\",\\\"Secret\\\":\\\"sesame-open-up\\\"}\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(config, []byte(`{"credHelpers":{"`+shared.Registry.Host+`":"planted"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := d.Write("greet", greet+"# and more\n"); err != nil {
		t.Fatal(err)
	}
	env := d.Env
	d.Env = append(env, "PATH="+helpers+":"+os.Getenv("PATH"))
	must(t, d, 0, "image", "build")
	d.Env = env
	if err := os.Remove(config); err != nil {
		t.Fatal(err)
	}
	if err := d.Write("greet", greet+"# more and more\n"); err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(files["main.cf.hcl"], "image \"small\" {", "image \"small\" {\n  builder = builder.own", 1) + `
builder "own" {
  registry "` + shared.Registry.Host + `" {
    username = "ada"
    password = sensitive("sesame-open-up")
  }
}
`
	if err := d.Write("main.cf.hcl", text); err != nil {
		t.Fatal(err)
	}
	r = must(t, d, 0, "image", "build")
	if strings.Contains(r.Stdout+r.Stderr, "sesame-open-up") {
		t.Errorf("the password is shown: %s", r)
	}
}

// TestBrokenUploads has connections end in the middle of what is pushed.
func TestBrokenUploads(t *testing.T) {
	needBuildKit(t)
	files := smallImage(t)
	files["main.cf.hcl"] = strings.ReplaceAll(files["main.cf.hcl"], "team/small", "team/broken")
	d := at(t, files)
	shared.Registry.BreakUploads(2)
	defer shared.Registry.BreakUploads(0)
	must(t, d, 0, "image", "build")
	if remoteDigest(t, shared.Registry.Host+"/team/broken:1.0") != digestOf(t, filepath.Join(d.Path, "out/layout")) {
		t.Error("what was pushed is not what was built")
	}
}

const slow = `
variable "images" { type = string }

image "slow" {
  from = "${var.images}/debian:12"
  tags = ["%REGISTRY%/team/slow:1"]
  run { command = "echo BEGUN | tr A-Z a-z; sleep ${var.sleep}; echo done >/done" }
  output "oci" { path = "out" }
}

variable "sleep" {
  type    = number
  default = 60
}
`

// begun starts a build and waits until its long step runs. The plan shows the command, so only its output has the word.
func begun(t *testing.T, d harness.Dir, args ...string) (*exec.Cmd, *transcript) {
	t.Helper()
	cmd := d.Command(t.Context(), args...)
	out := &transcript{}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(40 * time.Second); !strings.Contains(out.String(), "begun"); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			cmd.Process.Kill()
			cmd.Wait()
			t.Fatalf("the step does not begin: %s", out)
		}
	}
	return cmd, out
}

// TestBuilderDies ends the builder in the middle of a step. The next run does the
// rest.
func TestBuilderDies(t *testing.T) {
	needBuildKit(t)
	own, err := shared.StartDaemon(t.Context(), "dies")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { own.Stop() })
	d := at(t, map[string]string{"main.cf.hcl": strings.ReplaceAll(slow, "%REGISTRY%", shared.Registry.Host)})
	d.Env = append(d.Env, "BUILDKIT_HOST="+own.Address)
	cmd, out := begun(t, d, "image", "build")
	if err := own.Kill(); err != nil {
		t.Fatal(err)
	}
	cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != 5 {
		t.Errorf("exit status %d: %s", code, out)
	}
	want(t, out.String(), "stopped in the middle|is unreachable|no longer answers", "dies/buildkitd.sock")
	if err := own.Stop(); err != nil {
		t.Fatal(err)
	}
	if own, err = shared.StartDaemon(t.Context(), "dies"); err != nil {
		t.Fatal(err)
	}
	must(t, d, 0, "image", "build", "-var", "sleep=0")
}

// TestInterrupted ends a build with ^C while a builder runs that was started for
// it: no tag, no directory, no builder is left.
func TestInterrupted(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": strings.ReplaceAll(slow, "%REGISTRY%/team/slow", shared.Registry.Host+"/team/interrupted")})
	d.Env = withoutBuilder(d.Env)
	before := daemons(t)
	cmd, out := begun(t, d, "image", "build")
	if now := daemons(t); len(now) != len(before)+1 {
		t.Errorf("builders before: %v, during the build: %v", before, now)
	}
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() { cmd.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(20 * time.Second):
		cmd.Process.Kill()
		<-done
		t.Fatalf("it does not end: %s", out)
	}
	if code := cmd.ProcessState.ExitCode(); code != 130 {
		t.Errorf("exit status %d: %s", code, out)
	}
	if now := daemons(t); len(now) != len(before) {
		t.Errorf("builders before: %v, and after: %v", before, now)
	}
	if _, err := os.Stat(filepath.Join(d.Path, "out")); !os.IsNotExist(err) || remoteDigest(t, shared.Registry.Host+"/team/interrupted:1") != "" {
		t.Errorf("something was delivered: %v", err)
	}
	r := must(t, d, 0, "image", "build", "-var", "sleep=0")
	want(t, r.Stdout, "sha256:")
	if now := daemons(t); len(now) != len(before) {
		t.Errorf("builders before: %v, and after a build that ended well: %v", before, now)
	}
}

// TestNoBuilder names every address that was tried.
func TestNoBuilder(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": strings.ReplaceAll(slow, "%REGISTRY%", shared.Registry.Host)})
	d.Env = append(withoutBuilder(d.Env), "PATH=/usr/bin:/bin", "DOCKER_HOST=unix:///nothing/docker.sock")
	r := must(t, d, 5, "image", "build")
	want(t, r.Stdout+r.Stderr, "No builder answers", "/run/buildkit/buildkitd.sock", "buildkitd", "/nothing/docker.sock", "BUILDKIT_HOST")

	d.Env = append(d.Env, "BUILDKIT_HOST=tcp://127.0.0.1:1")
	for _, args := range [][]string{{"image", "build"}, {"image", "build", "-check-reproducible"}, {"image", "prune"}} {
		r = must(t, d, 5, args...)
		want(t, r.Stdout+r.Stderr, "tcp://127.0.0.1:1", "refused")
	}
}

// TestPlatformWithoutEmulation builds for a platform that this machine can't run.
func TestPlatformWithoutEmulation(t *testing.T) {
	needBuildKit(t)
	if entries, err := os.ReadDir("/proc/sys/fs/binfmt_misc"); err == nil && len(entries) > 2 {
		t.Skip("this machine runs programs of other platforms: /proc/sys/fs/binfmt_misc has entries")
	}
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from      = "scratch"
  platforms = ["linux/s390x"]
  copy {
    from   = "${var.images}/debian:12"
    source = "/bin"
    to     = "/bin"
  }
  run { command = "true" }
  output "oci" { path = "out" }
}
`})
	r := d.Run(t.Context(), "image", "build")
	if r.Code != 1 {
		t.Errorf("%s", r)
	}
	want(t, r.Stdout+r.Stderr, "can't run programs for linux/s390x", "qemu-user-static", `platform = "builder"`)
}

// TestDoctor looks at this machine.
func TestDoctor(t *testing.T) {
	needBuildKit(t)
	d := at(t, nil)
	r := must(t, d, 0, "image", "doctor")
	want(t, r.Stdout, shared.Daemon.Address)
}

func withoutBuilder(env []string) []string {
	out := []string{"PATH=" + shared.Tools.Dir + ":" + os.Getenv("PATH"), "BUILDKIT_HOST="}
	for _, e := range env {
		if !strings.HasPrefix(e, "BUILDKIT_HOST=") {
			out = append(out, e)
		}
	}
	return out
}

// daemons lists the running processes that are buildkitd.
func daemons(t *testing.T) []int {
	t.Helper()
	entries, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}
	var out []int
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if exe, err := os.Readlink("/proc/" + e.Name() + "/exe"); err == nil && exe == shared.Tools.Buildkitd {
			out = append(out, pid)
		}
	}
	return out
}

// TestParallelBuilds has two runs build the same at the same time.
func TestParallelBuilds(t *testing.T) {
	needBuildKit(t)
	files := smallImage(t)
	files["main.cf.hcl"] = strings.ReplaceAll(files["main.cf.hcl"], "team/small", "team/twice")
	d := at(t, files)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	results := make(chan harness.Result)
	for range 2 {
		go func() { results <- d.Run(ctx, "image", "build") }()
	}
	for range 2 {
		if r := <-results; r.Code != 0 {
			t.Errorf("%s", r)
		}
	}
	must(t, d, 0, "plan", "-detailed-exitcode")
}

// TestUnknownOwner gives files to a user who doesn't exist. Builders would silently give them
// to root.
func TestUnknownOwner(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  run { command = "useradd app" }
  copy {
    content = "x"
    to      = "/x"
    owner   = var.owner
  }
  output "oci" { path = "out" }
}

variable "owner" { type = string }
`})
	for owner, why := range map[string]string{"ap": `no user "ap" in /etc/passwd`, "app:staf": `no group "staf" in /etc/group`} {
		r := must(t, d, 1, "image", "build", "-var", "owner="+owner)
		want(t, r.Stdout+r.Stderr, "main.cf.hcl line 7", why)
	}
	must(t, d, 0, "image", "build", "-var", "owner=app:staff")
}

// TestMissingInStage copies a file that the stage doesn't have.
func TestMissingInStage(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "scratch"
  stage "build" {
    from = "${var.images}/debian:12"
    run { command = "mkdir /out && echo x >/out/app" }
  }
  copy {
    from   = "build"
    source = "/out/application"
    to     = "/app"
  }
  output "oci" { path = "out" }
}
`})
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "main.cf.hcl line 10", "/out/application")
}

// TestDiskFull builds while the disk for the output is full. No partial output may stay, and
// the same command must work when there is space again.
func TestDiskFull(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  run { command = "head -c 30000000 /dev/urandom >/data" }
  output "oci" {
    path = "small/out"
    name = "a:1"
  }
}
`})
	room := filepath.Join(d.Path, "small")
	if err := os.Mkdir(room, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", room, "tmpfs", 0, "size=5m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Unmount(room, syscall.MNT_DETACH) })
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "no space left|no room|disk is full")
	if left, err := os.ReadDir(room); err != nil || len(left) > 0 {
		t.Errorf("left behind are %v, %v", left, err)
	}
	if err := syscall.Mount("", room, "", syscall.MS_REMOUNT, "size=200m"); err != nil {
		t.Fatal(err)
	}
	must(t, d, 0, "image", "build")
	valid(t, filepath.Join(room, "out"), "a:1")
}
