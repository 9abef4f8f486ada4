//go:build acceptance

package modules

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/harness/traffic"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// webAppsEdits make the example web-apps fit the lab: packages and flags for its hosts, and a
// second Marathon.
var webAppsEdits = [][2]string{
	{`version   = "1.11.0"`, "version   = \"1.12.0\"\n  source    = package_source.mesos"},
	{`containerizers = ["docker", "mesos"]`, `containerizers = ["docker", "mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    resources      = { cpus = 1, mem = "1GB", disk = "1GB", ports = "31000-32000" }
    flags          = { systemd_enable_support = "false" }`},
	{`package = "docker.io"`, "package = \"docker.io\"\n      daemon  = { insecure-registries = [var.registry] }"},
	{"  hosts   = host.m\n", "  hosts   = [host.m, host.n]\n  source  = package_source.marathon\n  heap    = \"256MB\"\n"},
}

// webApps is the example web-apps on lab hosts.
type webApps struct {
	harness.Dir
	lab *lab.State
}

// TestAcceptanceWebApps takes the apps of the example web-apps through their life, while visitors
// read each of them through the proxy.
func TestAcceptanceWebApps(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	w := newWebApps(t)
	apps := []string{"files", "python", "www", "catalog", "shop"}

	w.during(t, apps, func() { suite.Must(t, w.Dir, 0, "apply", "-auto-approve") })
	suite.Must(t, w.Dir, 0, "plan", "-detailed-exitcode")
	w.trusted(t, apps)

	t.Run("changed", func(t *testing.T) {
		w.rewrite(t, `"\d+MB"`, `"33MB"`)
		w.during(t, apps, func() { suite.Must(t, w.Dir, 0, "apply", "-auto-approve") })
		suite.Must(t, w.Dir, 0, "plan", "-detailed-exitcode")
	})

	for _, c := range []struct {
		name   string
		edits  [][2]string
		failed int // the shop isn't deployed because the catalog fails
		said   []string
	}{
		{"images and files are missing", [][2]string{{"(nginx|python):", "missing:"}, {`var\.site`, `"${var.site}.missing"`}}, 4, []string{"Failed to fetch all URIs", "Failed to run 'docker .* pull "}},
		{"health checks fail", [][2]string{{`http     = "/"`, `http     = "/missing"`}}, 4, []string{`not healthy yet \(GET /missing\)`}},
		// A task of python runs on every agent, so none has that much free.
		{"no room", [][2]string{{`cpus     = 0.1`, `cpus     = 0.95`}, {`(instances = 2\s+cpus +=) 0.1`, "$1 0.95"}}, 3, []string{"no agent runs the next task: .*without enough free cpus"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			back := w.rewrite(t, `(?m)^app ".*$`, "$0\n  timeout = \"30s\"")
			for _, e := range c.edits {
				w.rewrite(t, e[0], e[1])
			}
			w.during(t, apps, func() {
				r := suite.Must(t, w.Dir, 1, "apply", "-auto-approve")
				suite.Want(t, r.Stderr, append(c.said, "The change was rolled back")...)
				suite.Want(t, r.Stdout+r.Stderr, fmt.Sprintf(`\b%d failed`, c.failed))
				back()
				suite.Must(t, w.Dir, 0, "apply", "-auto-approve")
			})
			suite.Must(t, w.Dir, 0, "plan", "-detailed-exitcode")
		})
	}

	t.Run("Marathon's leader is killed", func(t *testing.T) {
		w.rewrite(t, `"\d+MB"`, `"34MB"`)
		// A new leader may end the only task of an app before the next one is healthy.
		w.during(t, []string{"python", "www"}, func() {
			answer, hosts := w.marathon(t)("/v2/leader"), []string{"m", "n"}
			leader := slices.IndexFunc(hosts, func(h string) bool {
				return strings.Contains(answer, `"`+suite.Address(t, w.lab, h)+":")
			})
			if leader < 0 {
				t.Fatalf("no host leads: %s", answer)
			}
			apply := w.deploying(t)
			suite.On(t, w.lab, hosts[leader], "systemctl kill -s KILL marathon")
			if err := apply.Wait(); err != nil {
				t.Errorf("apply: %v", err)
			}
		})
		suite.Must(t, w.Dir, 0, "plan", "-detailed-exitcode")
	})

	t.Run("clusterform is killed", func(t *testing.T) {
		w.rewrite(t, `"\d+MB"`, `"35MB"`)
		w.during(t, apps, func() {
			apply := w.deploying(t)
			if err := apply.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = apply.Wait() // it was killed
			suite.Must(t, w.Dir, 0, "apply", "-auto-approve", "-lock-timeout=60s")
		})
		suite.Must(t, w.Dir, 0, "plan", "-detailed-exitcode")
	})

	t.Run("removed", func(t *testing.T) {
		w.rewrite(t, `(?s)app "catalog".*`, "")
		suite.Edit(t, w.Dir, "proxy.cf.hcl", ", app.catalog.routes, app.shop.routes", "")
		w.during(t, apps[:3], func() { suite.Must(t, w.Dir, 0, "apply", "-auto-approve") })
		for _, h := range []string{"a1", "a2", "a3"} {
			if left := suite.On(t, w.lab, h, "ss -Hltn '( sport = :31083 or sport = :31084 )'"); left != "" {
				t.Errorf("tasks are left on %s: %s", h, left)
			}
		}
	})

	t.Run("five hundred apps", func(t *testing.T) { w.many(t) })
}

// newWebApps makes the hosts, and what the example takes from elsewhere: images in a registry,
// and an archive.
func newWebApps(t *testing.T) webApps {
	t.Helper()
	spec := lab.Spec{Name: "accweb", InstallTools: true, Base: lab.JavaBase(), Hosts: []lab.HostSpec{{Name: "m"}, {Name: "n"}}}
	for _, name := range []string{"a1", "a2", "a3"} {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: name, Containers: true})
	}
	s := suite.NewLabFrom(t, spec)
	registry, err := rig.StartRegistryAt(s.Gateway.String(), filepath.Join(t.TempDir(), "registry"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := registry.Stop(); err != nil {
			t.Errorf("the registry: %v", err)
		}
	})
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	root, err := lab.Rootfs(t.Context(), filepath.Join(cache, "clusterform-acceptance"), 30*24*time.Hour, "nginx-light", "python3")
	if err != nil {
		t.Fatal(err)
	}
	layer, err := tarball.LayerFromFile(root)
	if err != nil {
		t.Fatal(err)
	}
	path := "PATH=/usr/sbin:/usr/bin:/sbin:/bin"
	fixture.PushLayer(t, registry.Host+"/library/python:3.11-slim", layer, v1.Config{Env: []string{path}}, authn.Anonymous)
	fixture.PushLayer(t, registry.Host+"/library/nginx:1.30", layer, v1.Config{Env: []string{path}, Cmd: []string{"nginx", "-g", "daemon off;"}, StopSignal: "SIGQUIT"}, authn.Anonymous)

	served := t.TempDir()
	if err := os.MkdirAll(filepath.Join(served, "site"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(served, "site", "index.html"), []byte("hello\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "tar", "-C", served, "-czf", filepath.Join(served, "site.tar.gz"), "site").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	packages := standin.Options{Version: "1.12.0", OutDir: t.TempDir()}
	core, err := standin.BuildDeb(t.Context(), packages)
	if err != nil {
		t.Fatal(err)
	}
	marathon, err := standin.BuildMarathonDeb(t.Context(), standin.Options{OutDir: packages.OutDir})
	if err != nil {
		t.Fatal(err)
	}
	w := webApps{suite.NewDir(t, map[string]string{
		"lab.cf.hcl": fmt.Sprintf("variable \"registry\" {}\nhost \"n\" { address = %q }\nssh \"default\" {\n  user = %q\n  identity = %q\n  known_hosts = %q\n  sudo = true\n}\n",
			suite.Address(t, s, "n"), lab.UserOps, s.IdentityFile, s.KnownHosts) + fmt.Sprintf(mesostest.PackagesHCL, core, marathon),
		"lab.auto.cfvars.hcl": fmt.Sprintf("registry = %q\nimages = \"%[1]s/library\"\nsite = \"%s/site.tar.gz\"\n", registry.Host, fixture.ServeDir(t, s, served)),
	}), s}
	w.Env = []string{"CLUSTERFORM_VAR_secret=" + strings.Repeat("sesame-", 5)}
	if err := os.CopyFS(w.Path, os.DirFS(suite.InProject("examples/web-apps"))); err != nil {
		t.Fatal(err)
	}
	for _, e := range webAppsEdits {
		suite.Edit(t, w.Dir, "main.cf.hcl", e[0], e[1])
	}
	for host, example := range map[string]string{"m": "10.0.0.11", "a1": "10.0.0.21", "a2": "10.0.0.22", "a3": "10.0.0.23"} {
		suite.Edit(t, w.Dir, "main.cf.hcl", example, suite.Address(t, s, host))
	}
	return w
}

// rewrite replaces a pattern in the blocks of the apps, and returns what takes it back.
func (w webApps) rewrite(t *testing.T, old, now string) func() {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(w.Path, "apps.cf.hcl"))
	if err != nil {
		t.Fatal(err)
	}
	variables, apps, _ := strings.Cut(string(text), "\napp ")
	changed := regexp.MustCompile(old).ReplaceAllString("app "+apps, now)
	if changed == "app "+apps {
		t.Fatalf("%s isn't in apps.cf.hcl", old)
	}
	suite.Write(t, w.Dir, "apps.cf.hcl", variables+"\n"+changed)
	return func() { suite.Write(t, w.Dir, "apps.cf.hcl", string(text)) }
}

// client connects to the proxy, whatever the name in a URL.
func (w webApps) client(t *testing.T, authority string) *http.Client {
	t.Helper()
	proxy, roots := suite.Address(t, w.lab, "m"), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(authority))
	return &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{RootCAs: roots},
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			_, port, err := net.SplitHostPort(addr)
			if err != nil {
				return nil, err
			}
			return (&net.Dialer{}).DialContext(ctx, network, net.JoinHostPort(proxy, port))
		},
	}}
}

func visit(c *http.Client, url string) error {
	resp, err := c.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != http.StatusOK || len(body) == 0) {
		err = errors.New(resp.Status)
	}
	return err
}

// trusted reads each app over HTTPS.
func (w webApps) trusted(t *testing.T, apps []string) {
	t.Helper()
	c := w.client(t, suite.On(t, w.lab, "m", "cat /etc/ssl/apps-ca.pem"))
	for _, name := range apps {
		if err := visit(c, "https://"+name+".example.com/"); err != nil {
			t.Error(err)
		}
	}
}

// during fails if a visitor of one of the apps is turned away while something happens. An app
// that is deployed meanwhile has visitors from its first page on.
func (w webApps) during(t *testing.T, apps []string, happens func()) {
	t.Helper()
	c := w.client(t, "")
	stops := map[string]func() (int, map[string]int){}
	for _, name := range apps {
		url, good, bad := "http://"+name+".example.com/", 0, map[string]int{}
		stop := traffic.Repeat(traffic.Interval(), func() {
			if err := visit(c, url); err == nil {
				good++
			} else if good > 0 {
				bad[err.Error()]++
			}
		})
		stops[name] = func() (int, map[string]int) { stop(); return good, bad }
	}
	defer func() { // also when the test ends here
		for _, name := range apps {
			good, bad := stops[name]()
			t.Logf("%s: %d pages, failed requests: %v", name, good, bad)
			if good == 0 || len(bad) > 0 {
				t.Errorf("visitors of %s got %d pages and %v", name, good, bad)
			}
		}
	}()
	happens()
}

// marathon returns a client that has the login of Marathon.
func (w webApps) marathon(t *testing.T) (ask func(path string) string) {
	t.Helper()
	login := strings.TrimSpace(suite.Must(t, w.Dir, 0, "logins", "marathon.main").Stdout)
	return func(path string) string {
		_, body, err := mesostest.Get(fmt.Sprintf("https://%s@%s:8080%s", login, suite.Address(t, w.lab, "m"), path))
		if err != nil {
			t.Logf("%s: %v", path, err)
		}
		return string(body)
	}
}

// deploying starts apply, and returns when Marathon replaces tasks.
func (w webApps) deploying(t *testing.T) *exec.Cmd {
	t.Helper()
	ask := w.marathon(t)
	cmd := w.Command(t.Context(), "apply", "-auto-approve")
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for limit := time.Now().Add(2 * time.Minute); time.Now().Before(limit); time.Sleep(100 * time.Millisecond) {
		if strings.Contains(ask("/v2/deployments"), `"RestartApplication"`) {
			return cmd
		}
	}
	t.Fatal("Marathon replaces no tasks")
	return nil
}

// many plans for 500 apps that haven't changed.
func (w webApps) many(t *testing.T) {
	suite.Write(t, w.Dir, "many.cf.hcl", `app "many" {
  count     = 500
  platform  = marathon.main
  command   = "exec sleep ${1000 + count.index}"
  instances = 0
}
`)
	suite.Must(t, w.Dir, 0, "apply", "-auto-approve")
	requests := func() string {
		const log = "journalctl --sync; journalctl -q -u marathon -o cat | grep ' GET ' || :"
		return suite.On(t, w.lab, "m", log) + suite.On(t, w.lab, "n", log)
	}
	before := requests()
	cmd := w.Command(t.Context(), "plan", "-detailed-exitcode")
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	asked := suite.Difference(before, requests())
	t.Logf("%v of CPU, and these requests to Marathon:\n%s", cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), asked)
	if n := len(aboutApps.FindAllString(asked, -1)); n < 1 || n > 2 {
		t.Errorf("a plan sent %d requests about apps", n)
	}
}

// aboutApps matches the requests that a plan sends for apps. It also asks each instance of
// Marathon about itself.
var aboutApps = regexp.MustCompile(`GET /v2/(groups|apps|queue|deployments)`)
