//go:build acceptance

package images

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
)

// What all tests share: the clusterform under test, the directory of the project
// and what builds, keeps and runs images.
var (
	binary string
	root   string
	shared *rig.Rig
)

func TestMain(m *testing.M) { os.Exit(runSuite(m)) }

func runSuite(m *testing.M) (code int) {
	ctx := context.Background()
	fail := func(err error) int { fmt.Fprintln(os.Stderr, err); return 1 }
	dir, err := os.MkdirTemp("", "clusterform-images-binary-")
	if err != nil {
		return fail(err)
	}
	defer os.RemoveAll(dir)
	if root, err = harness.Root(); err != nil {
		return fail(err)
	}
	if binary, err = harness.Build(ctx, root, dir); err != nil {
		return fail(err)
	}
	if err := harness.KeepGoCaches(); err != nil {
		return fail(err)
	}
	if shared, err = rig.StartSmall(ctx, func(s string) { fmt.Println(s) }); err != nil {
		return fail(err)
	}
	defer func() {
		if err := shared.Close(); err != nil {
			code = fail(err)
		}
		if _, err := os.Stat(shared.Dir); err == nil {
			code = fail(fmt.Errorf("%s was left behind", shared.Dir))
		}
	}()
	return m.Run()
}

var addBuildKit = sync.OnceValue(func() error { return shared.AddBuildKit(context.Background()) })

// needBuildKit gives the rig its builder and all base images. That takes minutes with empty caches.
func needBuildKit(t *testing.T) {
	t.Helper()
	if err := addBuildKit(); err != nil {
		t.Fatal(err)
	}
}

// at makes a directory with a configuration. The builder and the registry are the
// suite's own, and so is the place where clusterform keeps what it built.
func at(t *testing.T, files map[string]string) harness.Dir {
	t.Helper()
	d := harness.NewDir(t, binary, t.TempDir())
	d.Env = environment(t)
	for name, text := range files {
		if err := d.Write(name, text); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

func environment(t *testing.T) []string {
	t.Helper()
	builder := "BUILDKIT_HOST="
	if shared.Daemon != nil {
		builder += shared.Daemon.Address
	}
	return []string{builder, "XDG_CACHE_HOME=" + t.TempDir(), "DOCKER_CONFIG=" + t.TempDir(),
		"CLUSTERFORM_VAR_images=" + shared.Bases()}
}

// example copies an example to a directory of its own.
func example(t *testing.T, name string) harness.Dir {
	t.Helper()
	d := at(t, nil)
	if err := os.CopyFS(d.Path, os.DirFS(filepath.Join(root, "examples", name))); err != nil {
		t.Fatal(err)
	}
	return d
}

// must runs clusterform and wants this exit status.
func must(t *testing.T, d harness.Dir, code int, args ...string) harness.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	r := d.Run(ctx, args...)
	if r.Code != code {
		t.Fatalf("want exit status %d: %s", code, r)
	}
	t.Logf("clusterform %s: exit %d after %v", strings.Join(args, " "), r.Code, r.Elapsed.Round(10*time.Millisecond))
	return r
}

// want fails unless every pattern is found in the text.
func want(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile("(?s)" + p).MatchString(text) {
			t.Errorf("%q is not found in:\n%s", p, text)
		}
	}
}

// container unpacks an image; it is removed when the test ends.
func container(t *testing.T, layout, tag string, env []string, args ...string) *rig.Container {
	t.Helper()
	c, err := shared.Unpack(t.Context(), layout, tag, env, args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// output runs an image to its end.
func output(t *testing.T, layout, tag string, env []string, args ...string) (int, string) {
	t.Helper()
	c := container(t, layout, tag, env, args...)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	code, text, err := c.Wait(ctx)
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return code, text
}

// serve runs an image that listens on a port.
func serve(t *testing.T, layout, tag string, port int, env ...string) *rig.Container {
	t.Helper()
	c := container(t, layout, tag, env)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := c.Answers(ctx, port); err != nil {
		t.Fatal(err)
	}
	return c
}

// get asks a server on the loopback address.
func get(t *testing.T, port int, path string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// stop ends a server as a runtime does and returns its exit status.
func stop(t *testing.T, c *rig.Container, signal string) int {
	t.Helper()
	if err := c.Signal(t.Context(), signal); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	code, text, err := c.Wait(ctx)
	if err != nil {
		t.Fatalf("it does not end on %s: %v: %s", signal, err, text)
	}
	return code
}

func freePort(t *testing.T) int {
	t.Helper()
	p, err := rig.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// transcript collects what a running command writes.
type transcript struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *transcript) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *transcript) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// goImage has the Go of this machine.
var goImage = "golang:" + strings.Join(strings.Split(strings.TrimPrefix(runtime.Version(), "go"), ".")[:2], ".")

// waitFor waits until there is a file.
func waitFor(t *testing.T, path string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if _, err := os.Stat(path); err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("there is no %s", path)
		}
	}
}
