//go:build acceptance

package images

import (
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
)

// dockerd is a Docker daemon for a test, and a way to call its program.
func dockerd(t *testing.T) (*rig.Daemon, func(args ...string) (string, error)) {
	t.Helper()
	return dockerdOf(t, shared.StartDocker)
}

// dockerStarter starts one release of Docker.
type dockerStarter func(ctx context.Context, name string) (*rig.Daemon, error)

func dockerdOf(t *testing.T, start dockerStarter) (*rig.Daemon, func(args ...string) (string, error)) {
	t.Helper()
	for _, program := range []string{"dockerd", "docker"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%s is missing (in Debian the package docker.io)", program)
		}
	}
	// The path of a socket must be short.
	d, err := start(t.Context(), fmt.Sprintf("docker-%x", crc32.ChecksumIEEE([]byte(t.Name()))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Stop(); err != nil {
			t.Error(err)
		}
	})
	return d, func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "docker", args...)
		cmd.Env = append(os.Environ(), "DOCKER_HOST="+d.Address, "DOCKER_CONFIG="+t.TempDir())
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
}

// TestPulledByDocker has Docker pull and load what was built in each format, and run it.
func TestPulledByDocker(t *testing.T) {
	needBuildKit(t)
	_, docker := dockerd(t)
	for _, format := range []string{"oci", "docker"} {
		t.Run(format, func(t *testing.T) { pulledByDocker(t, docker, format) })
	}
}

func pulledByDocker(t *testing.T, docker func(...string) (string, error), format string) {
	files := smallImage(t)
	files["main.cf.hcl"] = strings.NewReplacer("team/small", "team/pulled-"+format,
		`image "small" {`, fmt.Sprintf("image \"small\" {\n  format = %q", format)).Replace(files["main.cf.hcl"])
	d := at(t, files)
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")
	tag := shared.Registry.Host + "/team/pulled-" + format + ":1.0"
	digest := digestOf(t, filepath.Join(d.Path, "out/layout"))
	manifest, err := os.ReadFile(filepath.Join(d.Path, "out/layout/blobs", strings.Replace(digest, ":", "/", 1)))
	if types := strings.Count(string(manifest), "application/vnd."); err != nil || types < 3 ||
		strings.Count(string(manifest), "application/vnd."+format) != types {
		t.Errorf("want only media types of %s: %v\n%s", format, err, manifest)
	}
	for _, step := range [][]string{
		{"pull", "-q", tag},
		{"run", "--rm", "--network=none", tag},
		{"inspect", "--format", "{{.Config.User}} {{.RepoDigests}}", tag},
		{"rmi", "-f", tag},
		{"load", "-q", "-i", filepath.Join(d.Path, "out/docker.tar")},
		{"run", "--rm", "--network=none", "--pull=never", tag},
	} {
		out, err := docker(step...)
		if err != nil {
			t.Fatalf("docker %s: %v\n%s", strings.Join(step, " "), err, out)
		}
		switch step[0] {
		case "run":
			want(t, out, "greetings with first")
		case "inspect":
			want(t, out, "65532 ", digest)
		}
	}
}

// sharedDirectories takes parts of directories that several users write to. Its test prints their
// modes, and fails. The template makes the request to the builder large.
const sharedDirectories = `
builder "docker" { address = "docker://" }
image "shared" {
  builder = builder.docker
  stage "files" {
    from = "%s/debian:12"
    run {
      command = "install -d -m 775 -g 50 /srv/group; touch /srv/group/a /srv/group/b /tmp/a /tmp/b"
      network = "none"
    }
  }
  from = "scratch"
  take {
    from     = "files"
    programs = ["sh", "stat"]
    paths    = ["/srv/group/a", "/tmp/a", "/usr/share/ca-certificates/mozilla/[A-S]*"] # many copies
  }
  template "words" {
    source = "words"
    to     = "/run/words"
  }
  entrypoint = ["/bin/sh", "-c", "stat -c '%%a %%u:%%g %%n' /srv/group /tmp; exit 3"]
  test {}
}
`

// TestDockersOwn builds with the BuildKit in a Docker daemon. Two builds must be the same,
// every form of output must work, and the daemon's list of images must stay empty. This is the
// only test of images that always runs, since it needs no BuildKit of its own.
func TestDockersOwn(t *testing.T) {
	daemon, docker := dockerd(t)
	files := smallImage(t)
	files["main.cf.hcl"] = "builder \"docker\" { address = \"docker://\" }\n" +
		strings.Replace(strings.ReplaceAll(files["main.cf.hcl"], "team/small", "team/docker"), "image \"small\" {", "image \"small\" {\n  builder = builder.docker", 1)
	// This daemon has no bridge network, so the step runs without a network.
	files["main.cf.hcl"] = strings.Replace(files["main.cf.hcl"], `run { command = "echo ${var.text} >/made" }`, "run {\n    command = \"echo ${var.text} >/made\"\n    network = \"none\"\n  }", 1)
	d := at(t, files)
	d.Env = append(d.Env, "BUILDKIT_HOST=", "DOCKER_HOST="+daemon.Address)
	builtWith(t, d, "team/docker")
	must(t, d, 0, "image", "build", "-check-reproducible")
	if out, err := docker("image", "ls", "-q"); err != nil || strings.TrimSpace(out) != "" {
		t.Errorf("the daemon has the images %s, %v", out, err)
	}
	// If this daemon lacks a feature, the error names the remedy.
	if err := d.Write("main.cf.hcl", strings.Replace(files["main.cf.hcl"], "user       =", "provenance = \"max\"\n  user       =", 1)); err != nil {
		t.Fatal(err)
	}
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "containerd-snapshotter")

	// This builder has a umask, and its errors may be only text.
	words := strings.Repeat("word\n", 400_000)
	d = at(t, map[string]string{"main.cf.hcl": fmt.Sprintf(sharedDirectories, shared.Bases()), "words": words})
	d.Env = append(d.Env, "BUILDKIT_HOST=", "DOCKER_HOST="+daemon.Address)
	r = must(t, d, 7, "image", "build")
	want(t, r.Stdout+r.Stderr, "775 0:50 /srv/group", "777 0:0 /tmp", "status 3")
	write(t, d, "words", strings.Repeat(words, 8))
	r = must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "too large for this builder")

	// Without a builder block, clusterform finds the daemon if there is no other builder.
	d = at(t, smallImage(t))
	d.Env = append(d.Env, "BUILDKIT_HOST=", "DOCKER_HOST="+daemon.Address, "PATH=/nowhere")
	r = must(t, d, 0, "image", "doctor")
	want(t, r.Stdout, "docker.sock answers")
}

// TestDockerContainer builds with a buildkitd in a container, which is reached
// through Docker.
func TestDockerContainer(t *testing.T) {
	needBuildKit(t)
	daemon, docker := dockerd(t)
	runc, err := exec.LookPath("runc")
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(t.TempDir(), "buildkitd.toml")
	if err := os.WriteFile(config, []byte(shared.DaemonConfig()), 0o644); err != nil {
		t.Fatal(err)
	}
	args := []string{"run", "-d", "--name=buildx_buildkit_bk0", "--network=host", "--security-opt=seccomp=unconfined", "--security-opt=apparmor=unconfined", "--security-opt=systempaths=unconfined",
		"-v", "/var/lib/buildkit", "-v", "/sys/fs/cgroup:/sys/fs/cgroup", "-v", config + ":/etc/buildkit/buildkitd.toml:ro",
		"-v", runc + ":/usr/bin/runc:ro", "-v", shared.Tools.Buildkitd + ":/usr/bin/buildkitd:ro", "-v", shared.Tools.Buildctl + ":/usr/bin/buildctl:ro"}
	for _, c := range []string{"SYS_ADMIN", "NET_ADMIN", "SYS_PTRACE", "DAC_READ_SEARCH", "SYS_CHROOT", "MKNOD", "SETFCAP"} {
		args = append(args, "--cap-add="+c)
	}
	args = append(args, shared.Bases()+"/debian:12", "buildkitd", "--oci-worker-binary=runc", "--containerd-worker=false")
	if out, err := docker(args...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Cleanup(func() {
		log, _ := exec.Command("docker", "-H", daemon.Address, "logs", "--tail=30", "buildx_buildkit_bk0").CombinedOutput()
		if out, err := exec.Command("docker", "-H", daemon.Address, "rm", "-f", "-v", "buildx_buildkit_bk0").CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		if t.Failed() {
			t.Logf("%s", log)
		}
	})
	const listens = "until [ -S /run/buildkit/buildkitd.sock ]; do sleep 0.1; done"
	if out, err := docker("exec", "buildx_buildkit_bk0", "timeout", "60", "sh", "-c", listens); err != nil {
		t.Fatalf("buildkitd doesn't listen: %v\n%s", err, out)
	}
	files := smallImage(t)
	files["main.cf.hcl"] = "builder \"bk\" { address = \"docker-container://buildx_buildkit_bk0\" }\n" +
		strings.Replace(strings.ReplaceAll(files["main.cf.hcl"], "team/small", "team/container"), "image \"small\" {", "image \"small\" {\n  builder = builder.bk", 1)
	d := at(t, files)
	d.Env = append(d.Env, "BUILDKIT_HOST=", "DOCKER_HOST="+daemon.Address)
	builtWith(t, d, "team/container")

	// clusterform starts the stopped container of a builder from "docker buildx create".
	if out, err := docker("stop", "-t=5", "buildx_buildkit_bk0"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if err := d.Write("buildx/instances/bk", fmt.Sprintf(`{"Name":"bk","Driver":"docker-container","Nodes":[{"Name":"bk0","Endpoint":%q}]}`, daemon.Address)); err != nil {
		t.Fatal(err)
	}
	d.Env = append(d.Env, "BUILDX_CONFIG="+filepath.Join(d.Path, "buildx"), "BUILDX_BUILDER=bk")
	if err := d.Write("main.cf.hcl", strings.Replace(files["main.cf.hcl"], "builder = builder.bk", "", 1)); err != nil {
		t.Fatal(err)
	}
	must(t, d, 0, "image", "build", "-no-cache", "-var", "text=buildx")

	if err := d.Write("main.cf.hcl", strings.Replace(files["main.cf.hcl"], "docker-container://buildx_buildkit_bk0", "docker-container://none", 1)); err != nil {
		t.Fatal(err)
	}
	r := must(t, d, 5, "image", "build", "-var", "text=more")
	want(t, r.Stdout+r.Stderr, "docker-container://none", "(?i)no such container")
}

// builtWith builds the small image, and checks all its outputs.
func builtWith(t *testing.T, d harness.Dir, repository string) {
	t.Helper()
	must(t, d, 0, "image", "build")
	must(t, d, 0, "plan", "-detailed-exitcode")
	layout := filepath.Join(d.Path, "out/layout")
	tag := shared.Registry.Host + "/" + repository + ":1.0"
	valid(t, layout, tagIn(t, layout))
	if got, want := remoteDigest(t, tag), digestOf(t, layout); got != want {
		t.Errorf("pushed was %s, the layout has %s", got, want)
	}
	readBack(t, d, repository)
	code, out := output(t, layout, tagIn(t, layout), nil)
	if code != 0 || !strings.HasPrefix(out, "greetings with first") {
		t.Errorf("status %d: %s", code, out)
	}
}
