//go:build acceptance

package images

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
)

// examples are built, checked and run. run starts the image from its layout and checks what it
// does.
var examples = []struct {
	name, tag string
	largest   int64 // bytes of the layout, a little more than was seen
	run       func(t *testing.T, layout, tag string)
}{
	{"image-go", "app:1.0", 4 << 20, func(t *testing.T, layout, tag string) {
		c, port := serveConfined(t, layout, tag, nil)
		want(t, get(t, port, "/some/where"), "^hello from Go, you asked for /some/where\n$")
		if code := stop(t, c, "TERM"); code != 0 {
			t.Errorf("SIGTERM ends it with status %d", code)
		}
	}},
	{"image-c", "root:1.0", 3 << 20, func(t *testing.T, layout, tag string) {
		_, port := serveConfined(t, layout, tag, nil)
		want(t, get(t, port, "/2"), `^the root of 2 is 1\.4142\n$`)
		if code, _ := output(t, layout, tag, nil, "/bin/root"); code != 2 {
			t.Errorf("without arguments the status is %d", code)
		}
	}},
	{"image-java", "app:1.0", 0, func(t *testing.T, layout, tag string) {
		_, port := serveConfined(t, layout, tag, []string{"/run/app"}, "BIND_ADDRESS=127.0.0.1", `SHOP= Müller\t#🔑`)
		want(t, get(t, port, "/"), `^hello from  Müller\\t#🔑, costs \$\{price\}\n$`)
		missing(t, layout, tag, "BIND_ADDRESS", "server.properties")
	}},
	{"image-python", "app:1.0", 0, func(t *testing.T, layout, tag string) {
		c, port := serveConfined(t, layout, tag, []string{"/run/app"}, "GREETING=5€ or 50% off, $HOME and \"quotes\"")
		want(t, get(t, port, "/"), `^hello from Python, 5€ or 50% off, \$HOME and "quotes"\n$`)
		want(t, get(t, port, "/status"), `^\d{3} authorities, and the cube root of 27 is 3\n$`)
		out, err := c.Exec(t.Context(), "python3", "-c",
			`import os; s = os.stat("/run/app/app.ini"); print("%o" % s.st_mode, s.st_uid, open("/proc/1/comm").read())`)
		if err != nil {
			t.Error(err)
		}
		want(t, out, `^100[46]00 12345 entrypoint\n`) // only the user reads the file, and the init is the first process
		if code := stop(t, c, "TERM"); code != 0 {
			t.Errorf("SIGTERM ends it with status %d, and the app ends with 0", code)
		}
		missing(t, layout, tag, "GREETING", "app.ini")
	}},
	{"image-node", "app:1.0", 0, func(t *testing.T, layout, tag string) {
		c, port := serveConfined(t, layout, tag, nil)
		want(t, get(t, port, "/some/where"), "^hello from Node, you asked for /some/where\n$")
		// fetch is a built-in module, which Debian keeps in files.
		out, err := c.Exec(t.Context(), "node", "--no-warnings", "-e",
			fmt.Sprintf(`fetch("http://127.0.0.1:%d/").then(r => console.log(r.status))`, port))
		if err != nil || strings.TrimSpace(out) != "200" {
			t.Errorf("fetch gives %q: %v", out, err)
		}
		if code := stop(t, c, "TERM"); code != 0 {
			t.Errorf("SIGTERM ends it with status %d", code)
		}
	}},
	{"image-nginx", "web:1.0", 0, func(t *testing.T, layout, tag string) {
		c, port := serveConfined(t, layout, tag, []string{"/run/web", "/tmp"}, "SERVER_NAME=www.example.com")
		want(t, get(t, port, "/where/is/it?x"), "^www.example.com /where/is/it\n$")
		want(t, get(t, port, "/"), "hello from nginx")
		if code := stop(t, c, "QUIT"); code != 0 {
			t.Errorf("SIGQUIT ends it with status %d", code)
		}
	}},
	{"image-builder-pattern", "hello:1.0", 1 << 20, func(t *testing.T, layout, tag string) {
		code, out := output(t, layout, tag, nil)
		want(t, out, "^hello from the builder pattern\r?\n$")
		if code != 0 {
			t.Errorf("status %d", code)
		}
	}},
}

// trimmedByHand are the unpacked megabytes of images with the same runtimes of Debian 12, whose files
// were chosen one by one, with time zones and an init. An example may be 10 % larger.
var trimmedByHand = map[string]float64{"image-nginx": 12, "image-python": 49, "image-java": 60, "image-node": 104}

// unpackedMB is the size of all layers of an image, as image inspect shows it.
func unpackedMB(t *testing.T, d harness.Dir, layout string) (size float64) {
	t.Helper()
	_, text, _ := strings.Cut(must(t, d, 0, "image", "inspect", layout).Stdout, "\n  size ")
	if _, err := fmt.Sscanf(text, "%f MB", &size); err != nil {
		t.Fatalf("no size in %q: %v", text, err)
	}
	return size
}

// missing starts an image without a variable that it needs.
func missing(t *testing.T, layout, tag, variable, template string) {
	t.Helper()
	code, out := output(t, layout, tag, nil)
	if code == 0 {
		t.Errorf("it starts without %s", variable)
	}
	want(t, out, variable, template)
}

// TestExamples builds every example, runs it, and builds it again: nothing is left
// to do then, and a build from nothing gives the same bytes.
func TestExamples(t *testing.T) {
	needBuildKit(t)
	for _, e := range examples {
		t.Run(e.name, func(t *testing.T) {
			d := example(t, e.name)
			layout := filepath.Join(d.Path, "image")
			must(t, d, 2, "plan", "-detailed-exitcode")
			must(t, d, 0, "image", "build")
			valid(t, layout, e.tag)
			first := digestOf(t, layout)
			if size := bytesOf(t, layout); e.largest > 0 && size > e.largest {
				t.Errorf("the layout has %d bytes, and was to have %d at most", size, e.largest)
			}
			if byHand, known := trimmedByHand[e.name]; known {
				if size := unpackedMB(t, d, layout); size > 1.1*byHand {
					t.Errorf("the image has %.1f MB, and %.0f MB when trimmed by hand", size, byHand)
				}
			}
			e.run(t, layout, e.tag)

			at := newest(t, layout)
			must(t, d, 0, "plan", "-detailed-exitcode")
			again := must(t, d, 0, "image", "build")
			if again.Elapsed > 3*time.Second || newest(t, layout) != at {
				t.Errorf("a second build does something: %s", again)
			}
			must(t, d, 0, "image", "build", "-check-reproducible")
			if now := digestOf(t, layout); now != first {
				t.Errorf("the digest was %s and is %s", first, now)
			}
		})
	}
}

// TestExamplesAsTheirSources puts each app on its whole source image, which must pass the same checks.
func TestExamplesAsTheirSources(t *testing.T) {
	needBuildKit(t)
	step := regexp.MustCompile(`(?s)from += "scratch"\n  take \{\s+from += ("\w+").*?\n  \}`)
	for _, e := range examples {
		if _, hasRuntime := trimmedByHand[e.name]; !hasRuntime {
			continue
		}
		t.Run(e.name, func(t *testing.T) {
			d := example(t, e.name)
			text, err := os.ReadFile(filepath.Join(d.Path, "main.cf.hcl"))
			if err != nil || !step.Match(text) {
				t.Fatal("there is no take step:", err)
			}
			write(t, d, "main.cf.hcl", step.ReplaceAllString(string(text), "from = $1\nuser = \"65532\""))
			must(t, d, 0, "image", "build")
			e.run(t, filepath.Join(d.Path, "image"), e.tag)
		})
	}
}

// TestDigestIsTheSameElsewhere builds an example in another directory, with
// another builder and at another time of its files.
func TestDigestIsTheSameElsewhere(t *testing.T) {
	needBuildKit(t)
	other, err := shared.StartDaemon(t.Context(), "other")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := other.Stop(); err != nil {
			t.Error(err)
		}
	})
	var digests []string
	for i, address := range []string{shared.Daemon.Address, other.Address} {
		d := example(t, "image-c")
		d.Env = append(d.Env, "BUILDKIT_HOST="+address)
		if i == 1 {
			when := time.Now().Add(-48 * time.Hour)
			if err := os.Chtimes(filepath.Join(d.Path, "root.c"), when, when); err != nil {
				t.Fatal(err)
			}
		}
		must(t, d, 0, "image", "build")
		digests = append(digests, digestOf(t, filepath.Join(d.Path, "image")))
	}
	if digests[0] != digests[1] {
		t.Errorf("the digests are %v", digests)
	}
}

// TestBuilderPattern measures what the two Dockerfiles of the example make, and
// compares it with what the image block makes. README.md of the example has these
// figures.
func TestBuilderPattern(t *testing.T) {
	needBuildKit(t)
	d := example(t, "image-builder-pattern")
	must(t, d, 0, "image", "build")
	after := bytesOf(t, filepath.Join(d.Path, "image"))
	// build.sh takes hello out of the first image; here buildctl does.
	with := func(dockerfile, output string) {
		t.Helper()
		data, err := os.ReadFile(filepath.Join(d.Path, dockerfile))
		if err != nil {
			t.Fatal(err)
		}
		from := strings.NewReplacer("FROM ", "FROM "+shared.Bases()+"/").Replace(string(data))
		if err := d.Write("docker/Dockerfile", from); err != nil {
			t.Fatal(err)
		}
		if out, err := shared.Buildctl(t.Context(), "build", "--frontend=dockerfile.v0", "--local", "context="+d.Path, "--local", "dockerfile="+filepath.Join(d.Path, "docker"), "--output", output); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	first, second := filepath.Join(d.Path, "first"), filepath.Join(d.Path, "second")
	with("Dockerfile.build", "type=oci,tar=false,name=hello:build,dest="+first)
	c := container(t, first, "build", nil)
	hello, err := os.ReadFile(filepath.Join(c.Root, "src/hello"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(d.Path, "hello"), hello, 0o755); err != nil {
		t.Fatal(err)
	}
	with("Dockerfile", "type=oci,tar=false,name=hello:latest,dest="+second)
	t.Logf("Dockerfile.build: %.1f MB; Dockerfile: %.1f MB; image block: %.2f MB", float64(bytesOf(t, first))/1e6, float64(bytesOf(t, second))/1e6, float64(after)/1e6)
	if before := bytesOf(t, second); after*20 > before {
		t.Errorf("the image block makes %d bytes, the Dockerfiles %d", after, before)
	}
	code, out := output(t, second, "latest", nil)
	if code != 0 || !strings.HasPrefix(out, "hello from the builder pattern") {
		t.Errorf("status %d: %s", code, out)
	}
}

// bytesOf adds up the blobs of a layout: what has to be pulled.
func bytesOf(t *testing.T, layout string) int64 {
	t.Helper()
	blobs, err := os.ReadDir(filepath.Join(layout, "blobs/sha256"))
	if err != nil {
		t.Fatal(err)
	}
	var n int64
	for _, b := range blobs {
		info, err := b.Info()
		if err != nil {
			t.Fatal(err)
		}
		n += info.Size()
	}
	return n
}

// newest is the time of the last change below a directory.
func newest(t *testing.T, dir string) time.Time {
	t.Helper()
	var last time.Time
	err := filepath.WalkDir(dir, func(_ string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return last
}

// TestSmallestPython builds an image with Python and no shell, which tests itself. It uses only Docker.
func TestSmallestPython(t *testing.T) {
	daemon, _ := dockerd(t)
	if err := shared.PushPackages(t.Context(), "smallest/python:3.11", "python3"); err != nil {
		t.Fatal(err)
	}
	block := `image "web" {
  from = "scratch"
  take {
    from     = "` + shared.Bases() + `/smallest/python:3.11"
    programs = ["python3"]
    with     = ["certificates", "user"]
  }
  entrypoint = ["python3", "-m", "http.server", "8000"]
  test { url = "http://localhost:8000/" }
}
`
	d := at(t, map[string]string{"main.cf.hcl": block})
	d.Env = append(d.Env, "BUILDKIT_HOST=", "DOCKER_HOST="+daemon.Address)
	t.Log(must(t, d, 0, "image", "build").Stdout)
	files := must(t, d, 0, "image", "inspect", "-files", "web").Stdout
	want(t, files, `bin/python3\b`)
	for _, program := range []string{"bin/sh", "bin/dash", "bin/bash", "bin/apt", "bin/dpkg", "bin/pip"} {
		if strings.Contains(files, program) {
			t.Errorf("the image has %s", program)
		}
	}
	t.Log(must(t, d, 0, "image", "inspect", "web").Stdout)
}
