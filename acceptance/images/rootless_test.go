//go:build acceptance

package images

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// TestRootless builds as a user who is not root, with a buildkitd that is started for
// the run: the image is the same bytes, a step sees no process but its own, and nothing
// runs afterwards.
func TestRootless(t *testing.T) {
	needBuildKit(t)
	const name = "clusterform-rootless"
	command := func(args ...string) {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	command("useradd", "--create-home", name)
	t.Cleanup(func() { command("userdel", "--remove", name) })
	who, err := user.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	uid, err := strconv.Atoi(who.Uid)
	if err != nil {
		t.Fatal(err)
	}
	command("install", "-D", "-t", filepath.Join(who.HomeDir, "bin"), binary, shared.Tools.Buildkitd)
	d := harness.Dir{Binary: filepath.Join(who.HomeDir, "bin", filepath.Base(binary)), Path: filepath.Join(who.HomeDir, "project"), Env: environment(t)}
	if err := d.Write("main.cf.hcl", `
variable "images" { type = string }

image "a" {
  from = "${var.images}/debian:12"
  run { command = "set -- /proc/[0-9]*; test $# -lt 9; touch /mine; chown www-data /mine" }
  output "oci" { path = "out" }
  metadata = "built.json"
}
`); err != nil {
		t.Fatal(err)
	}
	command("chown", "-R", name, who.HomeDir)
	digest := func(env []string, id int) string {
		cmd := d.Command(t.Context(), "image", "build", "-no-cache")
		cmd.Env = append(cmd.Env, env...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(id), Gid: uint32(id)}}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("as user %d: %v\n%s", id, err, out)
		}
		text, err := os.ReadFile(filepath.Join(d.Path, "built.json"))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	own := digest([]string{"BUILDKIT_HOST=", "XDG_RUNTIME_DIR=", "HOME=" + who.HomeDir, "DOCKER_CONFIG=" + who.HomeDir, "XDG_CACHE_HOME=" + filepath.Join(who.HomeDir, ".cache"), "PATH=" + filepath.Join(who.HomeDir, "bin") + ":/usr/sbin:/usr/bin:/sbin:/bin"}, uid)
	if left, err := exec.Command("pgrep", "-a", "-u", who.Uid).Output(); err == nil {
		t.Errorf("still running: %s", left)
	}
	if root := digest(nil, 0); root != own {
		t.Errorf("root builds\n%s\nand a user\n%s", root, own)
	}
}
