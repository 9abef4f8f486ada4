//go:build acceptance

package images

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// TestSecretVersion: changing a secret doesn't cause a build. Changing its version repeats the
// steps that use it, and no others.
func TestSecretVersion(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

variable "version" {
  type    = string
  default = "1"
}

image "a" {
  from = "${var.images}/debian:12"
  secret "token" {
    env     = "OWN_TOKEN"
    version = var.version
  }
  run { command = "head -c 8 /dev/urandom | od >/first" }
  run {
    command = "wc -c </run/secrets/token >/length"
    secret "token" {}
  }
  output "directory" { path = "out" }
}
`})
	read := func(name string) string {
		t.Helper()
		b, err := os.ReadFile(filepath.Join(d.Path, "out", name))
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(b))
	}
	env := d.Env
	d.Env = append(env, "OWN_TOKEN=four")
	must(t, d, 0, "image", "build")
	first := read("first")
	d.Env = append(env, "OWN_TOKEN=eight888")
	must(t, d, 0, "plan", "-detailed-exitcode")
	if n := read("length"); n != "4" {
		t.Errorf("the step saw a secret of %s bytes", n)
	}
	r := must(t, d, 2, "plan", "-detailed-exitcode", "-var", "version=2")
	want(t, r.Stdout, "(?i)recipe changed")
	must(t, d, 0, "image", "build", "-var", "version=2")
	if n := read("length"); n != "8" {
		t.Errorf("with a new version the step saw a secret of %s bytes", n)
	}
	if read("first") != first {
		t.Error("a step that does not use the secret was done again")
	}
}

// TestSSHAgent lets a step speak to the user's agent, which leaves nothing in the
// image.
func TestSSHAgent(t *testing.T) {
	needBuildKit(t)
	for _, program := range []string{"ssh-agent", "ssh-add", "ssh-keygen"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%s is missing (in Debian the package openssh-client)", program)
		}
	}
	d := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }

image "a" {
  from = "${var.images}/python:3.11-slim"
  run {
    command = ["python3", "-c", file("ask.py")]
    ssh {}
  }
  run { command = "test -z \"$SSH_AUTH_SOCK\"" }
  output "directory" { path = "out" }
}
`, "ask.py": `
import os, socket, struct
s = socket.socket(socket.AF_UNIX)
s.connect(os.environ["SSH_AUTH_SOCK"])
s.sendall(struct.pack(">IB", 1, 11))  # which keys are there?
n = struct.unpack(">I", s.recv(4))[0]
answer = b""
while len(answer) < n:
    answer += s.recv(n - len(answer))
open("/keys", "wb").write(answer)
`})
	key, sock := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "agent")
	tool := func(name string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Env = append(os.Environ(), "SSH_AUTH_SOCK="+sock)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
		return string(out)
	}
	tool("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "planted-comment", "-f", key)
	agent := exec.Command("ssh-agent", "-D", "-a", sock)
	if err := agent.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		agent.Process.Kill()
		agent.Wait()
	})
	waitFor(t, sock)
	tool("ssh-add", "-q", key)

	env := d.Env
	d.Env = append(env, "SSH_AUTH_SOCK=")
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "SSH_AUTH_SOCK", "ssh-agent")

	d.Env = append(env, "SSH_AUTH_SOCK="+sock)
	must(t, d, 0, "image", "build")
	got, err := os.ReadFile(filepath.Join(d.Path, "out/keys"))
	if err != nil || !strings.Contains(string(got), "ssh-ed25519") || !strings.Contains(string(got), "planted-comment") {
		t.Errorf("the agent answered %q, %v", got, err)
	}
	if found, err := filepath.Glob(filepath.Join(d.Path, "out/run/buildkit/*")); err != nil || len(found) > 0 {
		t.Errorf("the image has %v, %v", found, err)
	}
}

// TestDockerfileBase: the base image of a Dockerfile is pinned. The plan only changes when its
// tag moves to another image.
func TestDockerfileBase(t *testing.T) {
	harness.AskForResources(t)
	needBuildKit(t)
	base := shared.Registry.Host + "/team/moving:1"
	moving := at(t, map[string]string{"main.cf.hcl": `
variable "images" { type = string }
variable "text" { type = string }

image "moving" {
  from = "${var.images}/debian:12"
  tags = ["` + base + `"]
  run { command = "echo ${var.text} >/base" }
}
`})
	must(t, moving, 0, "image", "build", "-var", "text=one")
	d := at(t, map[string]string{"main.cf.hcl": `
image "a" {
  dockerfile { target = "app" }
  output "directory" { path = "out" }
}
`, "Dockerfile": "FROM " + base + " AS app\nRUN cp /base /copy\nFROM nowhere.invalid/nothing:1 AS aside\n"})
	r := must(t, d, 2, "plan", "-detailed-exitcode")
	want(t, r.Stdout, "base "+base)
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")

	saved := filepath.Join(t.TempDir(), "plan")
	must(t, moving, 0, "image", "build", "-var", "text=two")
	r = must(t, d, 2, "plan", "-detailed-exitcode", "-out", saved)
	want(t, r.Stdout, base+" is another image now", "base "+base+".*[0-9a-f]{12} -> [0-9a-f]{12}")
	must(t, d, 0, "apply", saved)
	if b, err := os.ReadFile(filepath.Join(d.Path, "out/copy")); err != nil || string(b) != "two\n" {
		t.Errorf("it was built from %q, %v", b, err)
	}
	must(t, d, 0, "plan", "-detailed-exitcode")
}
