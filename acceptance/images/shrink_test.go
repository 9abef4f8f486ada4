//go:build acceptance

package images

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// withScript is an image whose entrypoint is a script. Its stage has settings that lead to a plugin.
const withScript = `
  stage "full" {
    from = "BASES/debian:12"
    run {
      command = "mkdir /etc/shop /opt/shop && echo '. /opt/shop/a' >/etc/shop/conf && echo 'uname' >/opt/shop/a"
    }
  }
  from = "scratch"
  take {
    from = "full"
%s
  }
  take {
    from     = "full"
    programs = ["sh", "setpriv"]
    with     = ["user"]
  }
  user       = %q
  entrypoint = ["/bin/sh", "-ec", %q]
  test {}`

// TestTraceNamesAllFiles follows the advice of one build, after which the next has none.
func TestTraceNamesAllFiles(t *testing.T) {
	needBuildKit(t)
	const optional = "cd /etc; if [ -f shop/conf ]; then . shop/conf; fi"
	advice := regexp.MustCompile(`(?m)^ {4,}(programs|paths|with) += .*`)
	for name, c := range map[string]struct {
		user, script string
		code         int
		lines        string
	}{
		"failed": {"65532", ". /etc/shop/conf; echo a | gzip | zcat", 7,
			`programs = ["gzip", "uname", "zcat"] paths = ["/etc/shop", "/opt/shop"]`},
		"passed": {"65532", optional, 0, `programs = ["uname"] paths = ["/etc/shop", "/opt/shop"]`},
		// Linux hides the memory of setpriv from the tracer once it has changed its user.
		"other user": {"0", "cd /usr; setpriv --reuid=33 --regid=33 --clear-groups bin/nproc", 7, `programs = ["nproc"]`},
		"complete":   {"65532", "PATH=/opt:/sbin:/bin:/usr/bin; setpriv -V; echo >/tmp/a", 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			build := func(code int, lines string) string {
				d, _ := imageWith(t, fmt.Sprintf(withScript, lines, c.user, c.script))
				said := must(t, d, code, "image", "build").Stderr
				return strings.Join(advice.FindAllString(said, -1), "\n")
			}
			lines := build(c.code, `with = ["locale"]`)
			if got := strings.Join(strings.Fields(lines), " "); got != c.lines {
				t.Fatalf("got  %s\nwant %s", got, c.lines)
			}
			if lines != "" {
				if more := build(0, lines); more != "" {
					t.Errorf("the second build advises %s", more)
				}
			}
		})
	}
}

// TestTracingFailsNoTest has a setuid program, which gains nothing while it is traced.
func TestTracingFailsNoTest(t *testing.T) {
	needBuildKit(t)
	d, _ := imageWith(t, `
  stage "full" {
    from = "BASES/debian:12"
    run { command = "chmod u+s /usr/bin/id" }
  }
  from = "scratch"
  take {
    from     = "full"
    programs = ["id"]
    with     = ["user"]
  }
  entrypoint = ["id"]
  test { contains = "euid=0" }`)
	want(t, must(t, d, 0, "image", "build").Stderr, `Test isn't traced.*setuid`)
}

func TestUnknownUser(t *testing.T) {
	needBuildKit(t)
	const body = `
  stage "full" {
    from = "BASES/debian:12"
    run { command = %q }
  }
  from = "scratch"
  take {
    from     = "full"
    programs = ["whoami"]
    with     = ["user"]
  }
  entrypoint = ["whoami"]
  test {
    user      = "12345"
    read_only = true
  }`
	d, _ := imageWith(t, fmt.Sprintf(body, "true"))
	want(t, must(t, d, 7, "image", "build").Stderr, `also fails with all files.*12345 isn't in /etc/passwd.*libnss-unknown`)
	d, _ = imageWith(t, fmt.Sprintf(body, "apt-get update && apt-get install -y libnss-unknown"))
	must(t, d, 0, "image", "build")
}

// shop is a Dockerfile with every kind of setting. Its script needs other programs for other arguments.
func shop() map[string]string {
	return map[string]string{"Dockerfile": "FROM " + shared.Bases() + `/debian:12
RUN useradd -m -u 1000 shop && install -d -o shop /data && mkdir /opt/reports && truncate -s 6M /opt/reports/a
ENV MODE=production
WORKDIR /srv/shop
COPY --chmod=755 run.sh .
USER shop
EXPOSE 8080
STOPSIGNAL SIGQUIT
LABEL team=shop
VOLUME /data
ENTRYPOINT ["./run.sh"]
CMD ["serve"]
`, "run.sh": `#!/bin/sh
case $1 in
sum) printf a | md5sum ;;
list) ls /usr/bin ;;
*) echo "mode=${MODE:-debug} uid=$(id -u) dir=$PWD home=$HOME arg=$1"; cat /proc/sys/kernel/random/uuid ;;
esac
`}
}

const startOfShop = `mode=production uid=1000 dir=/srv/shop home=/home/shop arg=serve`

func TestTakeKeepsConfig(t *testing.T) {
	needBuildKit(t)
	d := at(t, shop())
	build := func(with, more string) string {
		write(t, d, "main.cf.hcl", fmt.Sprintf(`image "fat" {
  dockerfile {}
}
image "small" {
  from = "scratch"
  take {
    from     = image.fat
    programs = ["id", "cat", "/srv/shop/run.sh"]
    with     = [%s]
  }
  %s
}`, with, more))
		return must(t, d, 0, "image", "build").Stderr
	}
	want(t, build("", `entrypoint = ["/srv/shop/run.sh"]`), `Configuration isn't taken.*ENV MODE\n.*USER shop\n.*`+
		`WORKDIR /srv/shop\n.*CMD serve\n.*EXPOSE 8080/tcp\n.*VOLUME /data\n.*STOPSIGNAL SIGQUIT\n.*LABEL team\n`)
	if said := build(`"config"`, `test { contains = "`+startOfShop+`" }`); strings.Contains(said, "taken") {
		t.Errorf("unexpected warning: %s", said)
	}
	want(t, must(t, d, 0, "image", "inspect", "-json", "small").Stdout,
		`"8080/tcp"`, `"/data"`, `"SIGQUIT"`, `"team": ?"shop"`)
}

func TestShrinkUsedOnly(t *testing.T) {
	needBuildKit(t)
	d := at(t, shop())
	r := must(t, d, 0, "image", "shrink", "-used-only", "-json", "-name=shop", ".")
	want(t, r.Stderr, `only what the probes used.*/opt/reports \(6.3 MB\)`)
	var got struct {
		Size     int64
		Original int64    `json:"original_size"`
		Removed  []string `json:"removed_packages"`
		Probes   []struct{ Varies bool }
	}
	if err := json.Unmarshal([]byte(r.Stdout), &got); err != nil {
		t.Fatal(err, r)
	}
	if got.Size > got.Original/4 || !slices.Contains(got.Removed, "apt") {
		t.Errorf("it isn't smaller: %+v", got)
	}
	if len(got.Probes) != 3 || !got.Probes[0].Varies {
		t.Errorf("want three probes whose answers vary: %+v", got.Probes)
	}
	must(t, d, 0, "fmt", "-check")
	want(t, must(t, d, 1, "image", "shrink", "-name=shop", ".").Stderr, `shop.cf.hcl exists`)

	// No probe has run md5sum, and the script doesn't name gzip.
	write(t, d, "out.cf.hcl", `image "out" {
  from = image.shop
  output "oci" {
    path = "image"
    name = "a:1"
  }
}`)
	must(t, d, 0, "image", "build", "out")
	layout := filepath.Join(d.Path, "image")
	wantOutput(t, layout, "^"+startOfShop)
	wantOutput(t, layout, "^0cc175b9c0f1b6a831c399e269772661", "./run.sh", "sum")
	wantOutput(t, layout, "^a", "sh", "-c", "echo a | gzip | gunzip")

	write(t, d, "Dockerfile", shop()["Dockerfile"]+"USER root\nRUN truncate -s 7M /opt/maps\nUSER shop\n")
	want(t, must(t, d, 0, "image", "build", "out").Stderr, `Original has gained files.*:\s+/opt/maps \(7.3 MB\)\n\n`)

	want(t, must(t, d, 7, "image", "shrink", "-used-only", "-name=differs", "-args=list", "image.shop_original").Stderr,
		`Small image answers differently.*line \d+ is`)
	want(t, must(t, d, 7, "image", "shrink", "-name=fails", "-command=ls /gone", shared.Bases()+"/debian:12").Stderr,
		`original doesn't work.*No such file`)
	if _, err := os.Stat(filepath.Join(d.Path, "fails.cf.hcl")); err == nil {
		t.Error("a draft was left")
	}
}

// edit replaces a text everywhere in a file.
func edit(t *testing.T, d harness.Dir, file, old, with string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(d.Path, file))
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("%q isn't in %s: %v", old, text, err)
	}
	write(t, d, file, strings.ReplaceAll(string(text), old, with))
}

// warnsOfBlock ignores the warning about the suite's own variable, which has no position.
func warnsOfBlock(stderr string) bool { return strings.Contains(stderr, ".cf.hcl line") }

const withOutput = "output \"oci\" {\npath = \"image\"\nname = \"a:1\"\n}\nshrink {"

// TestShrink needs no probe, follows its original, and gets a program back by the line that image diff gives.
func TestShrink(t *testing.T) {
	needBuildKit(t)
	files := shop()
	files["Dockerfile"] = strings.Replace(files["Dockerfile"], "/debian:12", "/gcc:12\nRUN echo a >/root/.netrc", 1)
	d := at(t, files)
	want(t, must(t, d, 0, "image", "shrink", "-name=shop", ".").Stdout, `MB +build-tools`, `credentials in /root/.netrc`)
	must(t, d, 0, "fmt", "-check")
	edit(t, d, "shop.cf.hcl", "shrink {", withOutput)
	if said := must(t, d, 0, "image", "build").Stderr; warnsOfBlock(said) {
		t.Error(said)
	}
	var diff struct {
		Before, After struct{ Size int64 }
		Settings      []any
		Files         []struct{ Action, Name, Why string }
	}
	r := must(t, d, 2, "image", "diff", "-json", "-detailed-exitcode", "shop")
	if err := json.Unmarshal([]byte(r.Stdout), &diff); err != nil {
		t.Fatal(err)
	}
	if diff.After.Size > diff.Before.Size/2 || len(diff.Settings) > 0 {
		t.Errorf("%v became %v, with the settings %v", diff.Before, diff.After, diff.Settings)
	}
	for _, f := range diff.Files {
		if f.Why == "" && f.Name != "/var/lib/dpkg/status" && !strings.HasPrefix(f.Name, "/.clusterform") {
			t.Errorf("%s is %s without a reason", f.Name, f.Action)
		}
	}

	before, _ := blobsOf(t, d, "image")
	edit(t, d, "Dockerfile", "USER shop", "RUN mkdir /srv/later && echo terms >/srv/later/a\nUSER shop")
	must(t, d, 0, "image", "build")
	after, _ := blobsOf(t, d, "image")
	for i := range before[:len(before)-1] {
		if before[i].Digest != after[i].Digest {
			t.Errorf("a file of the app has changed layer %d", i+1)
		}
	}
	line := regexp.MustCompile(`keep = .*`).FindString(must(t, d, 0, "image", "diff", "-path=/bin/make", "shop").Stdout)
	edit(t, d, "shop.cf.hcl", "shrink {", "shrink {\n"+line)
	must(t, d, 0, "image", "build")
	wantOutput(t, filepath.Join(d.Path, "image"), "^"+startOfShop+".*terms\nGNU Make",
		"sh", "-c", "./run.sh serve && flock /tmp/a cat /srv/later/a && make -v && ! command -v gcc")
}

// TestShrinkAlpine: no package lists the links to BusyBox.
func TestShrinkAlpine(t *testing.T) {
	needBuildKit(t)
	for block, flag := range map[string]string{"shrink {": "-used-only=false", "take {": "-used-only"} {
		d := at(t, nil)
		want(t, must(t, d, 0, "image", "shrink", flag, shared.Bases()+"/alpine:3.24").Stdout, `without:.* apk-tools`)
		edit(t, d, "alpine.cf.hcl", block, strings.Replace(withOutput, "shrink {", block, 1))
		must(t, d, 0, "image", "build")
		wantOutput(t, filepath.Join(d.Path, "image"), "^ID=alpine\n$", "/usr/bin/head", "-1", "/etc/os-release")
	}
}

func TestShrinkServer(t *testing.T) {
	needBuildKit(t)
	d := at(t, nil)
	r := must(t, d, 0, "image", "shrink", "-url=http://localhost/", shared.Bases()+"/nginx:1.30")
	want(t, r.Stdout, `image.nginx is in nginx.cf.hcl`, `MB instead of`, `without:.* apt `,
		`same +test http://localhost/\n`, `unused +\d`)
	edit(t, d, "nginx.cf.hcl", `# "`, `"`)
	if said := must(t, d, 0, "image", "build").Stderr; warnsOfBlock(said) {
		t.Errorf("with all proposals: %s", said)
	}
	want(t, must(t, d, 0, "image", "diff", "-path=flock", "nginx").Stdout, `by "remove".*keep = \["util-linux"\]`)
}

// TestShrinkInDocker has Docker's own BuildKit, with Docker's seccomp profile.
func TestShrinkInDocker(t *testing.T) {
	daemon, _ := dockerd(t)
	d := at(t, nil)
	d.Env = append(d.Env, "BUILDKIT_HOST=", "DOCKER_HOST="+daemon.Address, "PATH=/nowhere")
	write(t, d, "main.cf.hcl", `builder "docker" { address = "docker://" }`)
	r := must(t, d, 0, "image", "shrink", "-builder=docker", "-command=echo a | gzip | zcat", shared.Bases()+"/debian:12")
	want(t, r.Stdout, `same +test /bin/sh -ec echo a \| gzip \| zcat`)
	edit(t, d, "debian.cf.hcl", "remove = [", `remove = ["gzip",`)
	want(t, must(t, d, 7, "image", "build").Stderr, `Add them to shrink:\s+keep = \["gzip"\]`)
}
