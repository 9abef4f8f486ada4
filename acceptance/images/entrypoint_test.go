//go:build acceptance

package images

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// plainServer has no handler for SIGTERM. /orphan leaves a process without a parent, and other paths list the states
// of all processes.
const plainServer = `import glob, http.server, os, signal, sys, time
def slow(*_):
    time.sleep(1)
    print("finished", flush=True)
    os._exit(3)
if "SLOW" in os.environ:
    signal.signal(signal.SIGTERM, slow)
signal.signal(signal.SIGUSR1, lambda *_: print("got USR1", flush=True))
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/orphan":
            if os.fork() == 0:
                os.fork()
                os._exit(0)
            os.wait()
        self.send_response(404 if self.path == "/missing" else 200)
        self.end_headers()
        self.wfile.write((time.strftime("%Z ") + open("/proc/1/status").read()).encode())
        self.wfile.write(b"processes: %d" % len(glob.glob("/proc/[0-9]*")))
http.server.HTTPServer(("", int(sys.argv[1])), Handler).serve_forever()
`

const takenServer = `
  stage "build" {
    from = "BASES/python:3.11-slim"
    copy {
      source = "server.py"
      to     = "/srv/app/"
    }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["python3"]
    paths    = ["/srv/app"]
    with     = ["user"]
  }
  env        = { PORT = "8000" }
  entrypoint = ["python3", "/srv/app/server.py", "$${PORT}"]
  test { url = "http://localhost:8000/" }
`

// inDocker builds the image a:1, and loads it into a Docker of the test's own.
func inDocker(t *testing.T, d harness.Dir) func(args ...string) (string, error) {
	t.Helper()
	daemon, docker := dockerd(t)
	d.Env = append(d.Env, "DOCKER_HOST="+daemon.Address)
	if r := must(t, d, 0, "image", "build", "-load", "a"); strings.Contains(r.Stderr, "App doesn't stop") {
		t.Errorf("a false alarm: %s", r.Stderr)
	}
	return docker
}

// eventually waits until a text matches a pattern.
func eventually(t *testing.T, pattern string, text func() string) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		if got := text(); regexp.MustCompile(pattern).MatchString(got) {
			return
		} else if time.Now().After(end) {
			t.Fatalf("%q is not found in:\n%s", pattern, got)
		}
	}
}

// TestInit: Docker says whether the app is healthy, and how it has ended.
func TestInit(t *testing.T) {
	needBuildKit(t)
	d, _ := imageWith(t, takenServer+`health {
    url      = "http://localhost:$${PORT}/$${CHECKED}"
    interval = "200ms"
  }
  variables = { CHECKED = { default = "" } }`)
	write(t, d, "server.py", plainServer)
	docker := inDocker(t, d)
	said := func(args ...string) func() string {
		return func() string { out, _ := docker(args...); return out }
	}
	start := func(name, health string, options ...string) int {
		port := freePort(t)
		args := append([]string{"run", "-d", "--network=host", "--name=" + name, fmt.Sprint("--env=PORT=", port)},
			options...)
		if out, err := docker(append(args, "localhost/a")...); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		t.Cleanup(func() { _, _ = docker("rm", "-f", name) })
		eventually(t, health, said("inspect", "--format={{json .State.Health}}", name))
		return port
	}
	port := start("plain", `"healthy"`, "--env=TZ=Asia/Tokyo", "--read-only")
	get(t, port, "/orphan")
	eventually(t, "processes: 2$", func() string { return get(t, port, "/") })
	status := get(t, port, "/")
	kilobytes, err := strconv.Atoi(regexp.MustCompile(`VmRSS:\s*(\d+)`).FindStringSubmatch(status)[1])
	if !strings.HasPrefix(status, "JST Name:\tentrypoint") || err != nil || kilobytes > 3<<10 {
		t.Errorf("the app says: %s", status)
	}
	said("kill", "--signal=TSTP", "plain")()
	said("kill", "--signal=USR1", "plain")()
	eventually(t, "got USR1", said("logs", "plain"))
	start("slow", `"unhealthy".*status 404`, "--env=SLOW=1", "--env=CHECKED=missing")
	for name, code := range map[string]string{"plain": "143", "slow": "3"} {
		said("stop", "--time=30", name)()
		want(t, said("inspect", "--format={{.State.ExitCode}}", name)(), "^"+code+"\n")
	}
}

func TestGracePeriodBehindAShell(t *testing.T) {
	needBuildKit(t)
	d, layout := imageWith(t, `
  from = "BASES/python:3.11-slim"
  copy {
    source = "server.py"
    to     = "/"
  }
  command = "python3 /server.py $PORT; echo unreached"`)
	write(t, d, "server.py", plainServer)
	must(t, d, 0, "image", "build")
	port := freePort(t)
	c := serve(t, layout, "a:1", port, fmt.Sprint("PORT=", port), "SLOW=1")
	stop(t, c, "TERM")
	_, out, _ := c.Wait(t.Context())
	want(t, out, "^finished\n$")
}

func TestTestsStopTheApp(t *testing.T) {
	needBuildKit(t)
	d, _ := imageWith(t, takenServer+"init = false")
	write(t, d, "server.py", plainServer)
	want(t, must(t, d, 0, "image", "build").Stderr, "App doesn't stop", `process\s+1`, "init = true")
	d, _ = imageWith(t, takenServer+`stopsignal = "SIGUSR1"`)
	write(t, d, "server.py", plainServer)
	want(t, must(t, d, 0, "image", "build").Stderr, `with\s+SIGUSR1,\s+but\s+the\s+app\s+still\s+runs`)
}

func TestStepsBeforeTheApp(t *testing.T) {
	needBuildKit(t)
	d, _ := imageWith(t, `
  stage "build" {
    from = "BASES/debian:12"
    run {
      command = <<-END
      mkdir -p /srv/assets; cd /srv
      printf '#!/bin/bash\necho migrated $*; exit $FAILS\n' >migrate; chmod +x migrate
      echo 'const u="$${API}",t=`+"`$${a.b}`"+`' >assets/app-1f.js; echo other >assets/lib.js
      END
    }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["cat"]
    paths    = ["/srv/assets", "/srv/migrate"]
  }
  variables = { DATABASE_URL = {}, MODE = { default = "all" } }
  template "bundle" {
    path      = "/srv/assets/*.js"
    variables = { API = { default = "a\"b" } }
  }
  template "upstreams" {
    syntax    = "go"
    content   = "{{ range split .Env.HOSTS \",\" }}server {{ . }};{{ end }}$${TLS:+ssl;}\n"
    to        = "/run/web/upstreams"
    variables = { HOSTS = {}, TLS = {} }
  }
  wait {
    address = "$${DATABASE_URL}"
    timeout = "2s"
  }
  before { command = ["/srv/migrate", "--$${MODE}"] }
  entrypoint = ["cat", "/run/web/upstreams", "/srv/assets/app-1f.js"]
  test {
    env      = { HOSTS = "a" }
    contains = "migrated"
  }`)
	write(t, d, "own", "mounted\n")
	docker := inDocker(t, d)
	database := httptest.NewServer(http.NotFoundHandler())
	defer database.Close()
	url := "--env=DATABASE_URL=postgres://app:hidden@" + database.Listener.Addr().String() + "/app"
	for options, pattern := range map[string]string{
		"--env=HOSTS=a,b --env=TLS=1": "^migrated --all\nserver a;server b;ssl;\nconst u=\"a.u0022b\",t=`..a.b.`\n<nil>",
		"--env=HOSTS= --env=FAILS=4":  "migrate ended with status 4.*exit status 4",
		"":                            "not set and without a default: HOSTS.*exit status 78",
		"--volume=" + d.Path + "/own:/run/web/upstreams:ro":            "\nmounted\nconst",
		"--env=HOSTS=a --env=TZ=Europe/Berlin":                         "lacks that zone",
		"--env=HOSTS=a --env=DATABASE_URL=redis://:hidden@localhost:1": ":1 isn't ready after 2s.*status 69",
	} {
		args := append([]string{"run", "--rm", "--network=host", url}, strings.Fields(options)...)
		out, err := docker(append(args, "localhost/a")...)
		if want(t, fmt.Sprint(out, err), pattern); strings.Contains(out, "hidden") {
			t.Errorf("the log has the password: %s", out)
		}
	}
}

// TestCompanysAuthority: Java itself says whether it trusts a server.
func TestCompanysAuthority(t *testing.T) {
	needBuildKit(t)
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	authority := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	for install, env := range map[string][]string{
		"cp /app/ca.crt /usr/local/share/ca-certificates && update-ca-certificates": nil,
		"true": {"SSL_CERT_FILE=/app/ca.crt"},
	} {
		d, layout := imageWith(t, fmt.Sprintf(`
  stage "build" {
    from = "BASES/eclipse-temurin:17-jdk"
    copy {
      source = "app"
      to     = "/app/"
    }
    run { command = "javac /app/Ask.java && %s" }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["java"]
    paths    = ["/app"]
    with     = ["certificates"]
  }
  entrypoint = ["java", "-cp", "/app", "Ask", %q]
  allow      = ["untested"]`, install, server.URL))
		write(t, d, "app/ca.crt", authority)
		write(t, d, "app/Ask.java", `public class Ask { public static void main(String[] a) throws Exception {
  System.out.println(((java.net.HttpURLConnection) new java.net.URL(a[0]).openConnection()).getResponseCode());
  java.security.KeyStore store = java.security.KeyStore.getInstance(
    new java.io.File(System.getProperty("java.home") + "/lib/security/cacerts"), "changeit".toCharArray());
  System.out.println(store.size() > 100); } }`)
		must(t, d, 0, "image", "build")
		_, out := output(t, layout, "a:1", env)
		if want(t, out, "404\ntrue"); env != nil {
			_, out = output(t, layout, "a:1", nil)
			want(t, out, "PKIX")
		}
	}
}

// TestBytecodeOfTheStageStays: Python says whether it compiles a module again. A new version of another package moves
// neither that module nor its bytecode.
func TestBytecodeOfTheStageStays(t *testing.T) {
	needBuildKit(t)
	var earlier []string
	for version := range 2 {
		d, layout := imageWith(t, fmt.Sprintf(`
  stage "build" {
    from    = "BASES/python:3.11-slim"
    workdir = "/usr/local/lib/python3.11/site-packages"
    run { command = "mkdir large small; seq 500000 | sed s/^/#/ >large/__init__.py; echo %d >small/__init__.py" }
    run { command = "python3 -m compileall -q large small" }
  }
  from = "scratch"
  take {
    from     = "build"
    programs = ["python3"]
  }
  entrypoint = ["python3", "-Bv", "-c", "import large, small"]
  allow      = ["untested"]`, version))
		must(t, d, 0, "image", "build")
		wantOutput(t, layout, `large/__pycache__/\S+ matches.*small/__pycache__/\S+ matches`)
		layers, _ := blobsOf(t, d, "image")
		for _, layer := range layers {
			if id := layer.Digest.String(); version == 0 {
				earlier = append(earlier, id)
			} else if layer.Size > 20_000 && !strings.Contains(fmt.Sprint(earlier), id) {
				t.Errorf("a new layer has %d bytes", layer.Size)
			}
		}
	}
}

func TestFailedTestExportsNothing(t *testing.T) {
	needBuildKit(t)
	d, _ := imageWith(t, `
  from = "BASES/debian:12"
  directory "/data" {}
  test { command = ["false"] }
  cache "local" { path = "cache" }`)
	r := must(t, d, 7, "image", "build")
	_, err := os.Stat(filepath.Join(d.Path, "cache", "index.json"))
	if err == nil || strings.Contains(r.Stdout, "exporting") {
		t.Errorf("something was exported: %s", r)
	}
}
