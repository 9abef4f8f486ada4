//go:build acceptance

package images

import (
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/signature/sigstoretest"
	"github.com/clusterform/clusterform/plan/programs"
)

// withPrograms builds clusterform with the tester and the entrypoint embedded, as in a release, and leaves the checkout
// unchanged. The builder image has no Go to compile them.
func withPrograms(t *testing.T) string {
	t.Helper()
	d := harness.Dir{Path: t.TempDir()}
	var replaced []string
	for _, source := range []*programs.Source{entrypoint.Tester, entrypoint.Renderer} {
		program := source.For(runtime.GOARCH)
		content, err := program.Bytes(t.Context(), func(text string) { t.Log(text) })
		if err != nil {
			t.Fatal(err)
		}
		var packed strings.Builder
		compressor := gzip.NewWriter(&packed)
		_, err = compressor.Write(content)
		if err := errors.Join(err, compressor.Close()); err != nil {
			t.Fatal(err)
		}
		write(t, d, program.Packed(), packed.String())
		replaced = append(replaced, fmt.Sprintf("%q: %q",
			filepath.Join(root, "plan/programs", program.Packed()), filepath.Join(d.Path, program.Packed())))
	}
	write(t, d, "overlay.json", `{"Replace": {`+strings.Join(replaced, ", ")+`}}`)
	flags := os.Getenv("GOFLAGS") + " -overlay=" + filepath.Join(d.Path, "overlay.json")
	built, err := harness.Build(t.Context(), root, d.Path, "GOFLAGS="+flags)
	if err != nil {
		t.Fatal(err)
	}
	return built
}

// builderImage builds the builder image of a release, from the programs of this suite, and returns its archive.
func builderImage(t *testing.T) string {
	t.Helper()
	d := at(t, map[string]string{"ca-certificates.crt": "unused", "buildkit/NOTICES": "none"})
	const collect = `cp "$0/.ci/image/image.cf.hcl" .
install -D "$1" "$3/clusterform"
install -D "$2" "buildkit/$3/buildkitd"`
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", collect,
		root, withPrograms(t), shared.Tools.Buildkitd, "linux-"+runtime.GOARCH)
	cmd.Dir = d.Path
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	must(t, d, 0, "image", "build", "-var=version=1", fmt.Sprintf("-var=architectures=[%q]", runtime.GOARCH),
		"-var=debian="+shared.Bases()+"/debian:12", "builder")
	return filepath.Join(d.Path, "clusterform-1-builder-"+runtime.GOARCH+".tar")
}

// TestJobsOfManual runs the commands of the jobs that build images, in the builder image of a release, without
// privileges. The test stands in for the runners: it sets their variables, and starts GitLab's container.
func TestJobsOfManual(t *testing.T) {
	needBuildKit(t)
	daemon, _ := dockerd(t)
	registry, err := rig.StartRegistry(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer registry.Stop()
	const user, password = "ci", "sesame-open-up"
	registry.Require(user, password)
	s := sigstoretest.New(t)
	s.Subject = "https://github.com/OWNER/REPOSITORY/.github/workflows/images.yml@refs/heads/main"

	manual, err := os.ReadFile(filepath.Join(root, "docs/operate/pipelines.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "\n## Building images\n")
	section = strings.NewReplacer("registry.example.com", registry.Host, `"debian:12"`, `"`+shared.Bases()+`/debian:12"`,
		"VERSION", "1", "clusterform-*-builder-amd64.tar", builderImage(t),
		`"https://token.actions.githubusercontent.com"`,
		fmt.Sprintf("%[1]q\nfulcio_url = %[1]q\nrekor_url = %[1]q\ntrusted_root = file(\"root.json\")", s.URL),
		"${{ github.sha }}", "first", "${{ vars.REGISTRY_USER }}", user, "${{ secrets.REGISTRY_PASSWORD }}", password,
		"$CI_COMMIT_SHA", "second", "$CI_REGISTRY_USER", user, "$CI_REGISTRY_PASSWORD", password,
		"docker run", "docker run --network=host", // the servers of the test are on loopback
	).Replace(section)
	blocks := regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 5 {
		t.Fatalf("the section has %d blocks", len(blocks))
	}
	var github struct {
		Jobs struct {
			Build struct {
				Steps []struct {
					Run string
					Env map[string]string
				}
			}
		}
	}
	var gitlab struct {
		Images struct {
			Image     struct{ Name string }
			Tokens    map[string]struct{ Aud string } `yaml:"id_tokens"`
			Variables map[string]string
			Script    []string
		}
	}
	for i, job := range []any{&github, &gitlab} {
		if err := yaml.Unmarshal([]byte(blocks[3+i][1]), job); err != nil {
			t.Fatal(err)
		}
	}

	checkout := harness.Dir{Path: t.TempDir()}
	write(t, checkout, "main.cf.hcl", blocks[1][1])
	write(t, checkout, "root.json", s.Root)
	shell := func(script string, variables map[string]string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "bash", append([]string{"-ec", script, "job"}, args...)...)
		cmd.Dir = checkout.Path
		cmd.Env = append(s.Environ(), "PATH="+os.Getenv("PATH"), "HOME="+t.TempDir(), "DOCKER_HOST="+daemon.Address)
		for name, value := range variables {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	shell("git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm first\n"+
		"chmod -R a+rX .", nil)
	shell(`docker login -u "$1" --password-stdin "$3" <<<"$2"`+"\n"+blocks[0][1], nil, user, password, registry.Host)

	// The steps before the last prepare the runner's machine.
	steps := github.Jobs.Build.Steps
	last := steps[len(steps)-1]
	for _, event := range []struct{ ref, writes string }{
		{"refs/pull/7/merge", ""}, {"refs/heads/main", "cache first"}, {"refs/tags/v1.2", "v1.2"},
	} {
		last.Env["GITHUB_REF"], last.Env["GITHUB_REF_NAME"] = event.ref, path.Base(event.ref)
		shell(last.Run, last.Env)
		requests := registry.Requests()
		written := slices.DeleteFunc([]string{"cache", "first", "v1.2"}, func(tag string) bool {
			return !slices.Contains(requests, "PUT /v2/team/web/manifests/"+tag)
		})
		if strings.Join(written, " ") != event.writes {
			t.Errorf("after %s, the job has written %v", event.ref, written)
		}
	}

	job := gitlab.Images
	for name, token := range job.Tokens {
		job.Variables[name] = s.Token(s.Subject, token.Aud)
	}
	container := []string{"--rm", "--network=host",
		"--security-opt=seccomp:unconfined", "--security-opt=apparmor:unconfined",
		"--volume=" + checkout.Path + ":/builds/web", "--workdir=/builds/web", "--entrypoint="}
	for name := range job.Variables {
		container = append(container, "--env="+name)
	}
	// The plan is empty if the tag has the image, its signature and its signed SBOM.
	script := strings.Join(job.Script, "\n") + "\nclusterform plan -detailed-exitcode; test $(id -u) != 0"
	out := shell(`docker run "$@"`, job.Variables, append(container, job.Image.Name, "sh", "-ec", script)...)
	want(t, out, "team/web:second")
	// A later job has nothing to build, and still learns the digest.
	build, filter, _ := strings.Cut(blocks[2][1], " | ")
	out = shell(`docker run "$@" | `+filter, job.Variables, append(container, job.Image.Name, "sh", "-ec", build)...)
	want(t, out, `^sha256:[0-9a-f]{64}\n$`)
	want(t, strings.Join(registry.Requests(), "\n"), "(HEAD|GET) /v2/team/web/manifests/cache.*GET /v2/team/web/blobs/")
}
