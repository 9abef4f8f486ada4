//go:build acceptance

package images

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/plan/sample"
)

// asRunner runs its arguments with only cgroups v2.
const asRunner = `mount -t cgroup2 none /sys/fs/cgroup && exec "$@"`

// TestGitLabJobsOnTheirRunner runs the scripts of the manual's pipeline with what golang:latest has: a Go that
// may not download another. They install the commit that is checked out.
func TestGitLabJobsOnTheirRunner(t *testing.T) {
	if !sample.Long() {
		t.Skip("it compiles clusterform in another directory, so it runs only with CLUSTERFORM_ACCEPTANCE_LONG=1")
	}
	needBuildKit(t)
	manual, err := os.ReadFile(filepath.Join(root, "docs/operate/pipelines.md"))
	if err != nil {
		t.Fatal(err)
	}
	install := regexp.MustCompile("(?s)```sh\n(.*?)```").FindSubmatch(manual)[1]
	var pipeline struct {
		Default struct {
			Before []string `yaml:"before_script"`
		}
		Test, Plan, Apply struct{ Script []string }
	}
	text := regexp.MustCompile("(?s)```yaml\n(stages: .*?)```").FindSubmatch(manual)[1]
	if err := yaml.Unmarshal(text, &pipeline); err != nil {
		t.Fatal(err)
	}
	d := harness.Dir{Path: t.TempDir()}
	env := append(os.Environ(), environment(t)...)
	run := func(script ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "unshare", "-m", "sh", "-c", asRunner, "runner",
			"bash", "-ec", strings.Join(script, "\n"))
		cmd.Dir, cmd.Env = d.Path, env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	settings := strings.Fields(run("go env GOROOT",
		"git -C "+root+" rev-parse HEAD",
		"unset XDG_CACHE_HOME; go env GOCACHE GOMODCACHE"))
	env = append(env, "PATH="+settings[0]+"/bin:/usr/sbin:/usr/bin:/sbin:/bin", "GOTOOLCHAIN=local",
		"GOPATH="+t.TempDir(),
		"GOCACHE="+settings[2], "GOMODCACHE="+settings[3], "TMPDIR="+t.TempDir(), "CI_DEFAULT_BRANCH=main")
	env = append(env, "SSH_KEY="+run(`ssh-keygen -q -t ed25519 -N "" -f "$TMPDIR/key"; cat "$TMPDIR/key"`))
	write(t, d, "install-clusterform", strings.NewReplacer("https://git.example.com/mirror/clusterform", root,
		"COMMIT", settings[1]).Replace(string(install)))
	run(pipeline.Default.Before...)
	job := func(script []string) string {
		t.Helper()
		const endAgent = `trap '[ -z "$SSH_AGENT_PID" ] || kill "$SSH_AGENT_PID"' EXIT; unset SSH_AGENT_PID`
		return run(append([]string{endAgent, pipeline.Default.Before[1]}, script...)...)
	}

	const commit = "git add .; git -c user.name=test -c user.email=test@example.com commit -qm edit"
	const server = "host \"z1\" { address = \"z1.company.invalid\" }\nzookeeper \"main\" { hosts = host.z1 }\n"
	write(t, d, "main.cf.hcl", server)
	run("git init -qb main", commit, "git remote add origin .", "git checkout -qb change")
	write(t, d, "motd.cf.hcl",
		"file \"motd\" {\n  on      = host.z1\n  path    = \"/etc/motd\"\n  content = \"hello\"\n}\n")
	run(commit)
	want(t, job(pipeline.Test.Script), "pass +the change does what its plan says", "Success")

	// The entrypoint of a template is one of clusterform's own programs.
	run("rm motd.cf.hcl")
	write(t, d, "page", "${NAME}")
	write(t, d, "main.cf.hcl", `image "a" {
  from = "`+shared.Bases()+`/debian:12"
  template "page" {
    source    = "page"
    to        = "/run/www/page"
    variables = { NAME = {} }
  }
  command = ["true"]
  output "oci" { path = "out" }
}`)
	if out := job(pipeline.Plan.Script); strings.Contains(out, "is missing") {
		t.Errorf("the plan warns:\n%s", out)
	}
	want(t, job(pipeline.Apply.Script), "Apply complete")

	// A program that was installed without go generate says so in its plan, on a machine without Go.
	// It must find neither the built image nor the Go that compiled it.
	const elsewhere = `export XDG_CACHE_HOME="$(mktemp -d)" GOROOT=/nowhere PATH=/nowhere`
	want(t, run("rm -r out", elsewhere, binary+" plan -out=other.plan"), "This plan can't be applied here")
}

// asGitHubUser runs the script $2 in the directory $1, as a user who has clusterform ($3), and sudo-rs without a
// password. The user and the rule exist only in this mount namespace.
const asGitHubUser = `archive=$(apt-get indextargets --format '$(REPO_URI)' | grep -m 1 '/debian/*$')
mount -t tmpfs none /srv && cd /srv && mkdir bin upper work
mmdebstrap --quiet --variant=extract --include=sudo-rs trixie root "$archive"
install -m 4755 root/usr/lib/cargo/bin/sudo bin && install "$3" bin/clusterform
mount -t overlay none -o lowerdir=/etc,upperdir=upper,workdir=work /etc
useradd -d /srv/home runner && echo 'runner ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers-rs && chmod 440 /etc/sudoers-rs
cp -r "$1" home && chown -R runner home && cd home
exec setpriv --reuid runner --regid runner --init-groups env -i HOME=/srv/home PATH=/srv/bin:/usr/bin:/usr/sbin \
  GITHUB_STEP_SUMMARY=summary bash -ec "$2"`

// TestGitHubJobUnderSudoRS runs the steps of the manual's test job on the merge commit of a pull request.
func TestGitHubJobUnderSudoRS(t *testing.T) {
	if !sample.Long() {
		t.Skip("it makes hosts twice, so it runs only with CLUSTERFORM_ACCEPTANCE_LONG=1")
	}
	manual, err := os.ReadFile(filepath.Join(root, "docs/operate/pipelines.md"))
	if err != nil {
		t.Fatal(err)
	}
	var workflow struct {
		Jobs struct {
			Test struct{ Steps []struct{ Run string } }
		}
	}
	text := regexp.MustCompile("(?s)```yaml\n(name: platform.*?)```").FindSubmatch(manual)[1]
	if err := yaml.Unmarshal(text, &workflow); err != nil {
		t.Fatal(err)
	}
	d := harness.Dir{Path: t.TempDir()}
	write(t, d, "main.cf.hcl", `host "h" { address = "h.company.invalid" }`+"\n")
	write(t, d, "main.cftest.hcl", `run "applies" {}`+"\n")
	write(t, d, "motd.cf.hcl",
		"file \"motd\" {\n  on      = host.h\n  path    = \"/etc/motd\"\n  content = \"hello\"\n}\n")
	script := []string{"sudo --version 2>&1",
		"git config --global user.name test", "git config --global user.email test@example.com",
		"git init -qb main", "git add *.hcl", "git commit -qm first", "git checkout -qb change",
		"sed -i s/hello/welcome/ motd.cf.hcl", "git commit -qam edit",
		"git checkout -q main", "git merge -q --no-ff -m merge change"}
	for _, step := range workflow.Jobs.Test.Steps {
		if step.Run != "" && !strings.Contains(step.Run, "install-clusterform") {
			script = append(script, step.Run)
		}
	}
	out, err := exec.CommandContext(t.Context(), "unshare", "-m", "sh", "-ec", asGitHubUser, "runner",
		d.Path, strings.Join(append(script, "cat summary"), "\n"), binary).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	want(t, string(out), "sudo-rs", `\*\*pass\*\* .the change does what its plan says`, "pass +applies")
}
