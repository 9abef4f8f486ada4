package builder

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/buildkit/client"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/secret"
)

// environ is an environment of its own for a test.
func environ(t *testing.T, more map[string]string) func(string) string {
	t.Helper()
	env := map[string]string{"HOME": t.TempDir(), "XDG_CACHE_HOME": t.TempDir(), "PATH": t.TempDir()}
	maps.Copy(env, more)
	return func(name string) string { return env[name] }
}

func finder(t *testing.T, d images.Builder, env map[string]string) *Finder {
	t.Helper()
	return &Finder{Decl: d, Env: environ(t, env), Cache: t.TempDir()}
}

// TestNoBuilder names every address with its answer.
func TestNoBuilder(t *testing.T) {
	sock := filepath.Join(t.TempDir(), "bk.sock")
	refused, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := refused.Addr().String()
	_ = refused.Close()
	for name, c := range map[string]struct {
		d    images.Builder
		env  map[string]string
		want []string
	}{
		"declared":    {images.Builder{Address: "tcp://" + address}, nil, []string{"tcp://" + address + ": connection refused"}},
		"variable":    {images.Builder{}, map[string]string{"BUILDKIT_HOST": "unix://" + sock}, []string{"unix://" + sock + " (BUILDKIT_HOST): there is no such socket"}},
		"malformed":   {images.Builder{Address: "example.com"}, nil, []string{"example.com: invalid address"}},
		"certificate": {images.Builder{Address: "tcp://" + address, Cert: "x", Key: secret.New("y")}, nil, []string{"certificate and key don't match"}},
		"host":        {images.Builder{Host: "b1", Socket: "/run/bk"}, nil, []string{"unix:///run/bk on host b1: hosts are unreachable"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := finder(t, c.d, c.env).Connect(context.Background(), nil)
			var lost *NotFound
			if !errors.As(err, &lost) {
				t.Fatalf("%v", err)
			}
			remedies := []string{"Install BuildKit", "image doctor"}
			if c.d.Host != "" {
				remedies = []string{"Start buildkitd on b1", "docker.sock"}
			}
			for _, w := range append(c.want, remedies...) {
				if !strings.Contains(lost.Explain(), w) {
					t.Errorf("%s\nlacks %s", lost.Explain(), w)
				}
			}
		})
	}
}

// TestDockerTLS: with DOCKER_TLS_VERIFY a daemon is spoken to as docker does, with the
// certificates that are there.
func TestDockerTLS(t *testing.T) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusNotImplemented + len(r.TLS.PeerCertificates))
	}))
	s.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	key, err := x509.MarshalPKCS8PrivateKey(s.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	files := map[string][]byte{"ca.pem": cert, "cert.pem": cert, "key.pem": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})}
	for _, c := range []struct {
		names []string
		want  string
	}{{[]string{"ca.pem"}, "it answers 501"}, {[]string{"ca.pem", "cert.pem", "key.pem"}, "it answers 502"}, {nil, "unknown authority"}} {
		dir := t.TempDir()
		for _, n := range c.names {
			if err := os.WriteFile(filepath.Join(dir, n), files[n], 0o600); err != nil {
				t.Fatal(err)
			}
		}
		f := finder(t, images.Builder{Address: "docker://"}, map[string]string{"DOCKER_HOST": "tcp://" + s.Listener.Addr().String(), "DOCKER_TLS_VERIFY": "1", "DOCKER_CERT_PATH": dir})
		if _, err := f.Connect(context.Background(), nil); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %v: %v", c.names, err)
		}
	}
}

// TestTakeRoot: every daemon has a directory of its own, the first that is free of those
// that it may have.
func TestTakeRoot(t *testing.T) {
	base := t.TempDir()
	var first, second, third daemon
	for _, c := range []struct {
		d         *daemon
		from, to  int
		want, err string
	}{{&first, 0, 3, "0", ""}, {&second, 0, 3, "1", ""}, {&third, 0, 2, "", "other runs"}, {&third, 1, 3, "2", ""}} {
		got, err := c.d.takeRoot(base, c.from, c.to)
		if c.err == "" && (err != nil || got != filepath.Join(base, c.want)) || c.err != "" && !errors.Is(err, errBusy) {
			t.Errorf("from %d to %d: %s, %v", c.from, c.to, got, err)
		}
	}
	for _, d := range []*daemon{&first, &second, &third} {
		d.release()
	}
}

// TestAnswer: errors of builders are shown in their own words, or explained if they have none.
func TestAnswer(t *testing.T) {
	for in, want := range map[string]string{
		`rpc error: code = Unavailable desc = connection error: desc = "error reading server preface: EOF"`:                                                                                                                                            "it closed the connection. If",
		`rpc error: code = Unavailable desc = connection error: desc = "error reading server preface: command [docker exec -i none buildctl dial-stdio] has exited with exit status 1, please make sure: stderr=Error: No such container: none` + "\n": "Error: No such container: none",
		"rpc error: code = Unimplemented desc = unknown service": "unknown service",
	} {
		if got := answer(errors.New(in)); !strings.HasPrefix(got, want) {
			t.Errorf("%q is told as %q", in, got)
		}
	}
}

// TestSubordinate counts the ids of a user, by name and by number.
func TestSubordinate(t *testing.T) {
	file := filepath.Join(t.TempDir(), "subuid")
	text := fmt.Sprintf("ada:100000:65536\nother:200000:65536\n# no line\n%d:300000:10\nada:x:y\n", os.Getuid())
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if got := subordinate(file, "ada"); got != 65546 {
		t.Errorf("ada has %d", got)
	}
	if got := subordinate(file+"x", "ada"); got != 0 {
		t.Errorf("without the file ada has %d", got)
	}
}

// TestUserEnv: variables of a login session stay, and a pipeline gets those that it lacks.
func TestUserEnv(t *testing.T) {
	who := fmt.Sprintf("USER=user%d", os.Getuid())
	for _, c := range []struct {
		env  map[string]string
		want string
	}{
		{map[string]string{"USER": "ada", "XDG_RUNTIME_DIR": "/run/user/7"}, "[]"},
		{map[string]string{"USER": "root", "XDG_RUNTIME_DIR": "/run/user/7"}, "[" + who + "]"},
		{nil, "[XDG_RUNTIME_DIR=/tmp/x " + who + "]"},
	} {
		if got := fmt.Sprint(finder(t, images.Builder{}, c.env).userEnv("/tmp/x")); got != c.want {
			t.Errorf("with %v it is %s", c.env, got)
		}
	}
}

// TestCoveredProc: a container covers parts of /proc, a machine does not.
func TestCoveredProc(t *testing.T) {
	machine := "22 28 0:21 / /proc rw,nosuid - proc proc rw\n30 22 0:27 / /proc/sys/fs/binfmt_misc rw - autofs systemd-1 rw\n31 28 0:28 / /procfs rw - tmpfs x rw\n"
	if procIsCovered(machine) {
		t.Error("that of a machine counts as covered")
	}
	if !procIsCovered(machine + "40 22 0:30 / /proc/kcore rw,nosuid - tmpfs tmpfs rw\n") {
		t.Error("that of a container counts as whole")
	}
}

// TestPlatforms: an image needs emulation only if its build runs programs of another platform.
func TestPlatforms(t *testing.T) {
	c := &Conn{workers: []*client.WorkerInfo{{Platforms: []ocispecs.Platform{{OS: "linux", Architecture: "amd64"}}}}}
	r := &images.Recipe{Addr: "image.a", Platforms: []string{"linux/amd64", "linux/s390x"}, Stages: []*images.Stage{
		{Name: "build", Platform: images.Native, From: images.Origin{Kind: images.FromRegistry, Name: "x:1"}, Steps: []images.Step{{Run: &images.Run{Command: "make"}}}},
		{From: images.Origin{Kind: images.FromScratch}, Steps: []images.Step{{Copy: &images.Copy{From: images.Origin{Kind: images.FromStage, Name: "build"}, Sources: []string{"/a"}, To: "/a"}}}}}}
	if got, err := c.Platforms(r); err != nil || len(got) != 2 {
		t.Errorf("%v, %v", got, err)
	}
	r.Final().Steps = append(r.Final().Steps, images.Step{Run: &images.Run{Command: "true"}})
	_, err := c.Platforms(r)
	var none *NoEmulation
	if !errors.As(err, &none) || !strings.Contains(err.Error(), "can't run programs for linux/s390x") || !strings.Contains(err.Error(), "qemu-user-static") {
		t.Errorf("%v", err)
	}
}

func TestConfig(t *testing.T) {
	l := finder(t, images.Builder{Config: "[worker.oci]\nmax-parallelism = 2\n[registry.\"ca.example.com\"]\nmirrors = [\"mirror.example.com\"]\nca = [\"/own.pem\"]\n", Registries: []images.Registry{
		{Host: "r.example.com", Insecure: true}, {Host: "plain.example.com:5000", Plain: true}, {Host: "ca.example.com", CA: "PEM"}}}, nil)
	l.Remember([]string{"localhost:5000"})
	b, err := l.config()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"max-parallelism = 2", "'r.example.com'", "insecure = true", "'localhost:5000'", "http = true", "ca-ca.example.com.pem", "mirrors = ['mirror.example.com']", "'/own.pem'"} {
		if !strings.Contains(string(b), want) {
			t.Errorf("%s lacks %s", b, want)
		}
	}
	l.Decl.Config = "["
	if _, err := l.config(); err == nil {
		t.Error("a malformed config was taken")
	}
}

func TestDockerOnAHost(t *testing.T) {
	engine := httptest.NewServer(http.NotFoundHandler())
	defer engine.Close()
	f := &Finder{Decl: images.Builder{Host: "b1", Socket: "/run/docker.sock"}}
	f.Dial = func(context.Context, string, string, string) (net.Conn, error) {
		return net.Dial("tcp", engine.Listener.Addr().String())
	}
	_, err := f.Connect(t.Context(), nil)
	for _, want := range []string{"the Docker daemon has no BuildKit", "Start buildkitd on b1"} {
		if none, _ := errors.AsType[*NotFound](err); none == nil || !strings.Contains(none.Explain(), want) {
			t.Errorf("%q is missing in: %v", want, err)
		}
	}
}
