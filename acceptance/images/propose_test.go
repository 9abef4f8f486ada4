//go:build acceptance

package images

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
)

func besideDockerfile(t *testing.T, files map[string]string) harness.Dir {
	t.Helper()
	d := at(t, nil)
	d.Path, d.Env = filepath.Join(d.Path, "shop"), d.Env[:len(d.Env)-1] // without the variable for bases
	for name, text := range files {
		write(t, d, name, strings.ReplaceAll(text, "BASES", shared.Bases()))
	}
	return d
}

const reportingServer = `import http.server, subprocess, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        if self.path == "/rare":
            import csv
            self.wfile.write(subprocess.run(["uname"], capture_output=True).stdout + open("/data/rare", "rb").read())
        self.wfile.write(open("/tmp/settings", "rb").read() + open("/tmp/migrated", "rb").read())
http.server.HTTPServer(("", int(sys.argv[1])), Handler).serve_forever()
`

// TestInitProposesAMinimalImage: Docker runs the result, with a request that no test has made.
func TestInitProposesAMinimalImage(t *testing.T) {
	needBuildKit(t)
	daemon, docker := dockerd(t)
	for condition, translated := range map[string]bool{"": true, `if [ -n "$DEBUG" ]; then date; fi`: false} {
		d := besideDockerfile(t, map[string]string{"app.py": reportingServer, "settings.in": "name=$NAME\n",
			"Dockerfile": `FROM BASES/python:3.11-slim
COPY --from=BASES/nginx:1.30 /usr/bin/envsubst /usr/local/bin/
RUN mkdir /data && echo rare >/data/rare
WORKDIR /app
COPY --chmod=755 . .
USER 1000
HEALTHCHECK CMD curl -f http://localhost:${PORT:-8000}/ || exit 1
ENTRYPOINT ["./start.sh"]
`, "start.sh": "#!/bin/sh\nset -e\n" + condition + `
: "${NAME:?}"
envsubst <settings.in >/tmp/settings
python3 -c 'open("/tmp/migrated", "w").write("migrated")'
exec python3 app.py ${PORT:-8000}
`})
		if !translated { // the script's check is then unknown
			write(t, d, "start.sh", strings.Replace(read(t, d, "start.sh"), `"${NAME:?}"`, "", 1))
		}
		r := must(t, d, 0, "init")
		text := read(t, d, "images.cf.hcl")
		if want(t, text, `health \{ url`, `url += "http://localhost:8000/"`); translated {
			want(t, text, `template "settings"`, `before \{`, `NAME += \{\}`)
		} else {
			want(t, r.Stderr, `start.sh\s+stays:\s+line\s+3`)
		}
		t.Log(text)
		d.Env = append(d.Env, "DOCKER_HOST="+daemon.Address)
		if r := must(t, d, 0, "image", "build", "-load"); strings.Contains(r.Stderr, "Warning") {
			t.Errorf("the proposal causes warnings: %s", r.Stderr)
		}
		port := freePort(t)
		id, err := docker("run", "-d", "--network=host", "--env=NAME=a", fmt.Sprint("--env=PORT=", port),
			"localhost/shop")
		if id = strings.TrimSpace(id); err != nil {
			t.Fatalf("%v: %s", err, id)
		}
		eventually(t, "^<nil>", func() string {
			_, err := docker("exec", id, "/.clusterform/entrypoint", "-check", fmt.Sprint("localhost:", port))
			return fmt.Sprint(err)
		})
		want(t, get(t, port, "/rare"), "^Linux\nrare\nname=a\nmigrated$")
		if _, err := docker("exec", id, "ls", "/"); err == nil {
			t.Error("the image has the tools of its base")
		}
		_, _ = docker("rm", "-f", id)
	}
}

func read(t *testing.T, d harness.Dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(d.Path, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestShells(t *testing.T) {
	needBuildKit(t)
	d := besideDockerfile(t, map[string]string{
		"Dockerfile": "FROM BASES/debian:12\nENV A=1\nRUN echo left >/log; false\n"})
	typed := func(input string, args ...string) string {
		cmd := d.Command(t.Context(), args...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		return fmt.Sprint(string(out), err)
	}
	want(t, typed("echo $(cat /log)$A\n", "image", "build", "-shell", "."),
		"\nleft1\n", "Dockerfile line 3", "status 1$")

	write(t, d, "Dockerfile", "FROM scratch\nCOPY --from="+shared.Bases()+"/alpine:3.24 /bin/busybox /sleep\n"+
		"USER 1000\nCMD [\"/sleep\", \"600\"]\n")
	daemon, docker := dockerd(t)
	d.Env = append(d.Env, "DOCKER_HOST="+daemon.Address)
	want(t, typed("ls -l /proc/1/root/sleep; ps; exit 3\n", "image", "run", "-option=--network=none",
		"-shell="+shared.Bases()+"/alpine:3.24", "shop"), "rwx.*/sleep\n", "1 1000 +/sleep 600", "status 3$")
	if out, err := docker("ps", "-aq"); err != nil || out != "" {
		t.Errorf("containers are left: %s, %v", out, err)
	}
}
