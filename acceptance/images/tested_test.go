//go:build acceptance

package images

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// server listens on the address in a file, or prints who and where it is.
const server = `package main

import (
	"fmt"
	"net/http"
	"os"
	"time"
)

func main() {
	text, err := os.ReadFile(os.Args[1])
	if len(os.Args) > 2 {
		fmt.Println(os.Args[2], string(text), os.Getuid(), os.Getenv("HOME"), os.WriteFile("/data/x", nil, 0o600))
		return
	}
	if busy, err := time.ParseDuration(os.Getenv("FAIL_AFTER")); err == nil {
		go func() {
			for start := time.Now(); time.Since(start) < busy; {
			}
			fmt.Println("can't load the app")
			os.Exit(4)
		}()
	}
	if _, err = os.OpenFile("/dev/stdout", os.O_WRONLY, 0); err == nil {
		fmt.Println("listening on", string(text))
		http.HandleFunc("/who", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Host, " ", os.Getuid()) })
		err = http.ListenAndServe(string(text), nil)
	}
	fmt.Println(err)
	os.Exit(3)
}
`

// withServer returns a directory with the static program "server".
func withServer(t *testing.T) harness.Dir {
	t.Helper()
	d := at(t, map[string]string{"server.go": server})
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s", "server.go")
	build.Dir, build.Env = d.Path, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return d
}

func write(t *testing.T, d harness.Dir, name, text string) {
	t.Helper()
	if err := d.Write(name, text); err != nil {
		t.Fatal(err)
	}
}

// TestTested has an image without a shell, whose user listens on port 80.
func TestTested(t *testing.T) {
	needBuildKit(t)
	d, tag := withServer(t), shared.Registry.Host+"/tested/web:1"
	declare := func(tests string) {
		write(t, d, "main.cf.hcl", fmt.Sprintf(`image "web" {
  from = "scratch"
  copy {
    source = "server"
    to     = "/server"
  }
  account "app" {
    uid  = 1000
    home = "/data"
  }
  template "address" {
    content   = "$BIND:$PORT"
    to        = "/run/app/address"
    variables = { PORT = { default = "80" }, BIND = {} }
  }
  user       = "app"
  entrypoint = ["/server", "/run/app/address"]
  tags       = [%q]
%s
}`, tag, tests))
	}
	test := func(lines ...string) string { return "test {\n" + strings.Join(lines, "\n") + "\n}\n" }
	const everywhere, soon = `env = { BIND = "0.0.0.0" }`, `timeout = "5s"`

	// A server on the builder's machine must not answer for the image.
	other, err := net.Listen("tcp", "127.183.94.211:0") // the address that the tester asks
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	taken := other.Addr().(*net.TCPAddr).Port
	for _, c := range []struct{ test, says string }{
		{test(`port = 80`), `test port 80 failed: the program ended with exit status 78.*without a default: BIND`},
		{test(`port = 80`, `env = { BIND = "127.0.0.1" }`, soon), `only answers on 127.0.0.1.*listening on 127.0.0.1:80`},
		{test(`port = 80`, `env = { BIND = "127.0.0.2" }`, soon), `port 80 is open, but not on all IPv4 addresses`},
		{test(fmt.Sprint("port = ", taken), everywhere, soon), fmt.Sprintf(`nothing listens on port %d, only on 80`, taken)},
		{test(`port = 80`, `env = { BIND = "0.0.0.0", FAIL_AFTER = "4s" }`), `exit status 4.*can't load the app`},
		{test(`url = "http://localhost/gone"`, everywhere), `/gone answers with status 404`},
		{test(`command = "true"`, everywhere), `test /bin/sh -ec true failed.*status 127`},
		{test(`port = 80`, `read_only = true`, everywhere), `status 73.*read-only file system`},
	} {
		declare(c.test)
		r := must(t, d, 7, "image", "build")
		want(t, strings.Join(strings.Fields(r.Stderr), " "), `main.cf.hcl line 19`, c.says)
	}
	// No later run delivers an image that failed.
	must(t, d, 7, "image", "build")
	want(t, must(t, d, 1, "image", "push", "web").Stderr, `local\s+store`)
	if remoteDigest(t, tag) != "" {
		t.Fatal("an image that failed its test was pushed")
	}

	declare(test(`url = "http://shop.test/who"`, `contains = "shop.test 1000"`, everywhere) +
		test(`args = ["hello"]`, `contains = "hello 0.0.0.0:80 1000 /data <nil>"`, everywhere) +
		test(`command = ["/server", "/run/app/address", "other"]`, `user = "4711"`, `read_only = true`,
			`tmpfs = ["/run/app"]`, `contains = "other 0.0.0.0:80 4711 / open /data/x"`, everywhere))
	want(t, must(t, d, 0, "image", "build", "-json").Stdout, `test http://shop.test/who: done.*test hello: done.*push `)
	if remoteDigest(t, tag) == "" {
		t.Fatal("the image wasn't pushed")
	}
	// An unchanged image needs no builder.
	d.Env = append(d.Env, "BUILDKIT_HOST=unix://"+filepath.Join(d.Path, "none.sock"))
	must(t, d, 0, "image", "build", "-detailed-exitcode")
}

// TestTestedDockerfile also shows that a failed test names what the image lacks.
func TestTestedDockerfile(t *testing.T) {
	needBuildKit(t)
	from := "FROM " + shared.Bases() + "/debian:12"
	d := at(t, map[string]string{"main.cf.hcl": `image "list" {
  dockerfile {}
  test { contains = "passwd" }
}`, "Dockerfile": from + " AS debian\nFROM scratch\nCOPY --from=debian /bin/ls /ls\nCMD [\"/ls\", \"/etc\"]\n"})
	want(t, must(t, d, 7, "image", "build").Stderr, `loader\s+or\s+interpreter`, `possible cause: .*ld-linux`)
	write(t, d, "Dockerfile", from+"\nWORKDIR /etc\nCMD [\"ls\"]\n")
	want(t, must(t, d, 0, "image", "build", "-json").Stdout, `test the entrypoint: done`)
}

func TestFindingsBeforePush(t *testing.T) {
	needBuildKit(t)
	d := at(t, map[string]string{".npmrc": "fund=false\n", ".env": "PORT=80\n", ".env.example": "TOKEN=\n",
		"main.cf.hcl": fmt.Sprintf(`image "files" {
  from = "scratch"
  copy {
    source = "."
    to     = "/app/"
  }
  tags = ["%s/tested/files:1"]
}`, shared.Registry.Host)})
	r := must(t, d, 0, "image", "build")
	want(t, r.Stdout, `credential /app/.env: .*credential /app/.npmrc: .*root-user: .*image.files: create`)
	want(t, r.Stderr, `Image may contain credentials.*/app/.env\n.*/app/.npmrc`)
	if strings.Contains(r.Stdout+r.Stderr, ".env.example") {
		t.Errorf("an example counts as a credential: %s", r)
	}
}
