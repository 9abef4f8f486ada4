//go:build acceptance

package images

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
)

// project makes a directory with files for one builder. In them, BASES stands for the rig's base images
// and TEAM for its other repositories.
type project func(t *testing.T, files map[string]string) harness.Dir

func withBuildKit(t *testing.T, files map[string]string) harness.Dir {
	t.Helper()
	for name, text := range files {
		files[name] = strings.NewReplacer("BASES", shared.Bases(), "TEAM", shared.Registry.Host+"/team").Replace(text)
	}
	return at(t, files)
}

// withDocker is for a machine on which a Docker daemon is the only builder.
func withDocker(daemon *rig.Daemon) project {
	return func(t *testing.T, files map[string]string) harness.Dir {
		t.Helper()
		d := withBuildKit(t, files)
		d.Env = append(d.Env, "BUILDKIT_HOST=docker://", "DOCKER_HOST="+daemon.Address)
		return d
	}
}

func wantFile(t *testing.T, d harness.Dir, name, text string) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(d.Path, name)); err != nil || string(got) != text {
		t.Errorf("%s has %q, want %q (%v)", name, got, text, err)
	}
}

// pushSmallBase makes BASES/small:1, unless the registry has it. Each build with Docker compresses its base again.
func pushSmallBase(t *testing.T, in project) {
	must(t, in(t, map[string]string{"main.cf.hcl": `
image "small" {
  from = "scratch"
  take {
    from     = "BASES/debian:12"
    programs = ["sh", "cat", "mkdir", "stat"]
  }
  tags  = ["BASES/small:1"]
  allow = ["untested"]
}
`}), 0, "image", "build")
}

// TestDockerAsBuilder builds the projects of Docker's users with the Docker of this machine, which is
// 20.10 on Debian 12, and with Docker 26.
func TestDockerAsBuilder(t *testing.T) {
	harness.AskForResources(t)
	for name, start := range map[string]dockerStarter{"installed": shared.StartDocker, "26": shared.StartDocker26} {
		t.Run(name, func(t *testing.T) {
			daemon, docker := dockerdOf(t, start)
			in := withDocker(daemon)
			pushSmallBase(t, in)
			t.Run("Dockerfile", func(t *testing.T) { plainDockerfile(t, in) })
			t.Run("contexts", func(t *testing.T) { namedContexts(t, in) })
			t.Run("base in Docker", func(t *testing.T) { baseInDocker(t, in, docker, "only-"+name) })
			t.Run("layers", func(t *testing.T) { layersOfScripts(t, in) })
		})
	}
}

func plainDockerfile(t *testing.T, in project) {
	d := in(t, map[string]string{"main.cf.hcl": `
image "a" {
  context = "app"
  dockerfile {
    path = "../docker/Dockerfile"
    args = { WHO = "ada", GREETING = null }
  }
  secret "mark" { env = "MARK" }
  test { contains = "hello ada!" }
  cache "registry" { ref = "BASES/unused:cache" }
}
`, "docker/Dockerfile": `FROM BASES/small:1
ARG WHO GREETING=hello
COPY . /app
RUN --network=none --mount=type=secret,id=mark test ! -e /app/log && echo "$GREETING $WHO$(cat /run/secrets/mark)" >/x
CMD ["cat", "/x"]
`, "docker/Dockerfile.dockerignore": "log\n", "app/log": "a", "app/main": "a"})
	d.Env = append(d.Env, "MARK=!")
	want(t, must(t, d, 0, "image", "build").Stderr, "Cache isn't used")
	must(t, d, 0, "plan", "-detailed-exitcode")
	must(t, d, 0, "image", "build", "-check-reproducible")

	from := "FROM " + shared.Bases() + "/small:1\n"
	write(t, d, "docker/Dockerfile", from+"COPPY a b\n")
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "Dockerfile line 2", "COPPY")
	write(t, d, "docker/Dockerfile", from+"RUN --network=none echo broken; exit 3\n")
	r = must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "status 3", "broken")
}

func TestNamedContexts(t *testing.T) {
	needBuildKit(t)
	pushSmallBase(t, withBuildKit)
	namedContexts(t, withBuildKit)

	// Each platform gets its own image of a block.
	d := withBuildKit(t, map[string]string{"main.cf.hcl": `
image "arch" {
  stage "s" {
    from     = "BASES/small:1"
    platform = "builder"
    run { command = "echo $TARGETARCH >/arch" }
  }
  from = "scratch"
  copy {
    from   = "s"
    source = "/arch"
    to     = "/"
  }
}
image "a" {
  platforms = ["linux/amd64", "linux/arm64"]
  dockerfile { contexts = { base = image.arch } }
  tags = ["TEAM/contexts:1"]
}
`, "Dockerfile": "FROM scratch\nCOPY --from=base /arch /\n"})
	must(t, d, 0, "image", "build")
	tag, err := name.NewTag(shared.Registry.Host + "/team/contexts:1")
	if err != nil {
		t.Fatal(err)
	}
	for _, arch := range []string{"amd64", "arm64"} {
		img, err := remote.Image(tag, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
		if err != nil {
			t.Fatal(err)
		}
		if files, err := io.ReadAll(mutate.Extract(img)); err != nil || !strings.Contains(string(files), arch+"\n") {
			t.Errorf("the image for %s lacks its own file: %v", arch, err)
		}
	}
}

// namedContexts uses each kind: a directory, an image, a block with steps, and one with a Dockerfile.
func namedContexts(t *testing.T, in project) {
	d := in(t, map[string]string{"main.cf.hcl": `
image "base" {
  from = "BASES/small:1"
  env  = { FROM_BASE = "inherited" }
  copy {
    content = "steps\n"
    to      = "/steps"
  }
}
image "tool" {
  context = "tool"
  dockerfile {}
}
image "a" {
  context = "app"
  dockerfile {
    contexts = {
      base   = image.base
      tool   = image.tool
      assets = "assets"

      "TEAM/missing:1" = "docker-image://BASES/small:1"
    }
  }
  output "directory" { path = "out" }
}
`, "app/Dockerfile": `FROM TEAM/never:1 AS assets
FROM base AS all
COPY name /own
COPY --from=tool /name /tool
COPY --from=assets . /assets/
COPY --from=TEAM/missing:1 /usr/bin/cat /replaced
RUN --network=none mkdir /out && test -s /replaced && echo $FROM_BASE | cat - /steps /own /tool /assets/* >/out/all
RUN --network=none stat -c %a /assets/key >/out/mode
FROM scratch
COPY --from=all /out /
`, "app/name": "own\n", "tool/Dockerfile": "FROM scratch\nCOPY name /\n", "tool/name": "tool\n",
		"assets/key": "one\n", "assets/log": "ignored\n", "assets/.dockerignore": "log\n"})
	if err := os.Chmod(filepath.Join(d.Path, "assets/key"), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, d, 0, "image", "build")
	wantFile(t, d, "out/all", "inherited\nsteps\nown\ntool\none\n")
	wantFile(t, d, "out/mode", "600\n")
	write(t, d, "assets/log", "changed")
	must(t, d, 0, "plan", "-detailed-exitcode")
	write(t, d, "assets/key", "two\n")
	want(t, must(t, d, 0, "image", "build").Stdout, "files of the context changed")
	wantFile(t, d, "out/all", "inherited\nsteps\nown\ntool\ntwo\n")
}

// baseInDocker begins with an image that no registry has, until it is pushed.
func baseInDocker(t *testing.T, in project, docker func(...string) (string, error), name string) {
	ref := shared.Registry.Host + "/team/" + name + ":dev"
	base := in(t, map[string]string{"main.cf.hcl": `
variable "text" { type = string }
variable "push" { default = false }
image "base" {
  from = "BASES/small:1"
  copy {
    content = var.text
    to      = "/text"
  }
  tags = ["` + ref + `"]
  push = var.push
}
`})
	d := in(t, map[string]string{"main.cf.hcl": `
image "file" {
  dockerfile {}
  output "directory" { path = "file" }
}
image "taken" {
  from = "scratch"
  take {
    from  = "` + ref + `"
    paths = ["/text"]
  }
  allow = ["untested"]
  output "directory" { path = "taken" }
}
`, "Dockerfile": "FROM " + ref + " AS base\nFROM scratch\nCOPY --from=base /text /\n"})
	builds := func(text string) {
		t.Helper()
		must(t, d, 0, "image", "build")
		wantFile(t, d, "file/text", text)
		wantFile(t, d, "taken/text", text)
		must(t, d, 0, "plan", "-detailed-exitcode")
	}
	r := must(t, d, 1, "image", "build")
	want(t, r.Stdout+r.Stderr, "has no")

	must(t, base, 0, "image", "build", "-load", "-var", "text=one")
	builds("one")
	want(t, must(t, d, 0, "image", "inspect", "-files", ref).Stdout, "/text")

	must(t, base, 0, "image", "build", "-load", "-var", "text=two")
	want(t, must(t, d, 2, "plan", "-detailed-exitcode").Stdout, ref+" is another image now")
	builds("two")

	// Docker prefers its own image, but the plan names the registry's.
	must(t, base, 0, "image", "build", "-var", "text=three", "-var", "push=true")
	builds("three")
	if out, err := docker("run", "--rm", "--network=none", "--pull=never", ref, "cat", "/text"); out != "two" {
		t.Errorf("Docker's own image has %q: %v", out, err)
	}
}
