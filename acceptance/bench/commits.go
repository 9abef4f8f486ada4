package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
)

//go:embed testdata/apps.txtar
var appFiles string

// appImages takes the repository, the lines of a take block, and a cache block.
const appImages = `
image "dockerfile" {
  dockerfile {}
  tags = ["%[1]s:dockerfile"]
  %[3]s
}

image "original" {
  dockerfile {}
}

image "shrink" {
  shrink {
    from    = image.original
    without = ["documentation", "caches", "headers", "static-libraries", "build-tools", "unneeded-packages"]
  }
  tags  = ["%[1]s:shrink"]
  allow = ["untested"]
  %[3]s
}

image "take" {
  from = "scratch"
  take {
    from = image.original
    %[2]s
  }
  template "settings" {
    content   = "name=$NAME"
    to        = "/run/app/settings"
    variables = { NAME = { default = "a" } }
  }
  tags  = ["%[1]s:take"]
  allow = ["untested"]
  %[3]s
}
`

// repository is an app in Git.
type repository struct {
	imageBench
	harness.Dir
	app, ref string
	files    map[string]string
	commits  int
}

// commits measures what a commit of one line costs, beside buildctl with the same Dockerfile.
func (b imageBench) commits(ctx context.Context) error {
	for _, app := range []string{"python", "java", "node", "python-package", "node-package"} {
		r := &repository{imageBench: b, app: app, ref: b.Registry.Host + "/" + app, files: map[string]string{},
			Binary: b.binary, Path: filepath.Join(b.dir, app),
			Env: []string{"BUILDKIT_HOST=" + b.Daemon.Address,
				"XDG_CACHE_HOME=" + filepath.Join(b.dir, app+"-kept")}}
		for _, f := range txtar.Parse([]byte(strings.ReplaceAll(appFiles, "BASES", b.Bases()))).Files {
			if path.Dir(f.Name) == app {
				r.files[path.Base(f.Name)] = string(f.Data)
			}
		}
		parts := []func(context.Context) error{r.warm, r.starts, r.fresh}
		if strings.HasSuffix(app, "-package") {
			parts = []func(context.Context) error{r.upgrade}
		}
		for _, part := range parts {
			if err := part(ctx); err != nil {
				return fmt.Errorf("%s: %w", app, err)
			}
		}
		fmt.Println()
	}
	return nil
}

func (r *repository) configure(cache string) {
	r.files["main.cf.hcl"] = fmt.Sprintf(appImages, r.ref, r.files["take"], cache)
}

func (r *repository) commit(ctx context.Context) error {
	r.commits++
	for file, text := range r.files {
		text = strings.Replace(text, "VERSION", strconv.Itoa(r.commits), 1)
		if was, _ := os.ReadFile(filepath.Join(r.Path, file)); string(was) != text {
			if err := r.Write(file, text); err != nil {
				return err
			}
		}
	}
	git := exec.CommandContext(ctx, "sh", "-c",
		"git init -q && git add . && git -c user.name=bench -c user.email=bench@example.com commit -qm edit")
	git.Dir = r.Path
	if out, err := git.CombinedOutput(); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// builderOf returns what builds and pushes the image with a tag.
func (r *repository) builderOf(tag string, buildctl ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		if tag != "buildctl" {
			return succeeded(r.Run(ctx, "image", "build", tag))
		}
		_, err := r.Buildctl(ctx, append([]string{"build", "--frontend=dockerfile.v0", "--local=context=" + r.Path,
			"--local=dockerfile=" + r.Path, "--output=type=image,push=true,name=" + r.ref + ":buildctl"},
			buildctl...)...)
		return err
	}
}

// commitCost is that of a commit. The CPU time includes the builder's.
type commitCost struct {
	wall, cpu time.Duration
	layers    int
	bytes     int64 // of the new layers
}

// warm builds commits on a builder that has built the one before.
func (r *repository) warm(ctx context.Context) error {
	r.configure("")
	tags := []string{"buildctl", "dockerfile", "shrink", "take"}
	costs := map[string][]commitCost{}
	for range r.runs + 1 {
		for _, tag := range tags {
			c, err := r.costOf(ctx, tag)
			if err != nil {
				return fmt.Errorf("%s: %w", tag, err)
			}
			costs[tag] = append(costs[tag], c)
		}
	}
	median := map[string]commitCost{}
	for _, tag := range tags {
		later := slices.SortedFunc(slices.Values(costs[tag][1:]),
			func(a, b commitCost) int { return cmp.Compare(a.cpu, b.cpu) })
		c := later[len(later)/2]
		median[tag] = c
		fmt.Printf("%-44s %s   CPU %s   new layers: %d, with %d bytes\n",
			r.app+", a commit: "+tag, short(c.wall), short(c.cpu), c.layers, c.bytes)
	}
	peer := median["buildctl"]
	verdict("dockerfile, less 1 s / buildctl", ratio(median["dockerfile"].wall-time.Second, peer.wall), 1.5, true)
	verdict("dockerfile: new layers", float64(median["dockerfile"].layers), float64(peer.layers), true)
	verdict("shrink: s of CPU more than buildctl", (median["shrink"].cpu - peer.cpu).Seconds(), 2, true)
	verdict("take: s of CPU more than buildctl", (median["take"].cpu - peer.cpu).Seconds(), 2, true)
	return nil
}

// upgrade builds commits that change one of the app's packages.
func (r *repository) upgrade(ctx context.Context) (err error) {
	r.configure("")
	costs := map[string]commitCost{}
	for _, tag := range []string{"buildctl", "take", "buildctl", "take"} {
		if costs[tag], err = r.costOf(ctx, tag); err != nil {
			return fmt.Errorf("%s: %w", tag, err)
		}
	}
	verdict(r.app+": pushed bytes, take / buildctl", float64(costs["take"].bytes)/float64(costs["buildctl"].bytes),
		0.25, true)
	return nil
}

func (r *repository) costOf(ctx context.Context, tag string) (c commitCost, err error) {
	if err := r.commit(ctx); err != nil {
		return c, err
	}
	before, _ := r.layers(ctx, tag) // the first build has none
	began, used := time.Now(), r.usedCPU()
	if err := r.builderOf(tag)(ctx); err != nil {
		return c, err
	}
	c.wall, c.cpu = time.Since(began), r.usedCPU()-used
	after, err := r.layers(ctx, tag)
	for _, layer := range after {
		if !slices.ContainsFunc(before, func(old v1.Descriptor) bool { return old.Digest == layer.Digest }) {
			c.layers, c.bytes = c.layers+1, c.bytes+layer.Size
		}
	}
	return c, err
}

// usedCPU is the time of the builder, and of the commands that have ended.
func (r *repository) usedCPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage) // the arguments are valid
	return time.Duration(usage.Utime.Nano()+usage.Stime.Nano()) + r.Daemon.CPU()
}

func (r *repository) layers(ctx context.Context, tag string) ([]v1.Descriptor, error) {
	ref, err := name.ParseReference(r.ref + ":" + tag)
	if err != nil {
		return nil, err
	}
	img, err := remote.Image(ref, remote.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	m, err := img.Manifest()
	if err != nil {
		return nil, err
	}
	return m.Layers, nil
}

// starts compares the CPU time until the first answer with that of buildctl's image.
func (r *repository) starts(ctx context.Context) error {
	least := map[string]time.Duration{}
	for _, tag := range []string{"buildctl", "dockerfile", "shrink", "take"} {
		layout := filepath.Join(r.dir, r.app+"-"+tag)
		pull := exec.CommandContext(ctx, "skopeo", "copy", "--src-tls-verify=false", "docker://"+r.ref+":"+tag,
			"oci:"+layout+":1")
		if out, err := pull.CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		for range 2 * r.runs {
			used, err := r.firstAnswer(ctx, layout)
			if err != nil {
				return fmt.Errorf("%s: %w", tag, err)
			}
			least[tag] = min(used, cmp.Or(least[tag], used))
		}
	}
	for _, tag := range []string{"dockerfile", "shrink", "take"} {
		verdict("CPU of the start: "+tag+" / buildctl", ratio(least[tag], least["buildctl"]), 1.1, true)
	}
	return nil
}

func (r *repository) firstAnswer(ctx context.Context, layout string) (used time.Duration, err error) {
	port, err := rig.FreePort()
	if err != nil {
		return 0, err
	}
	c, err := r.Unpack(ctx, layout, "1", []string{fmt.Sprint("PORT=", port)})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, c.Remove()) }()
	if err := c.Start(); err != nil {
		return 0, err
	}
	if err := c.Answers(ctx, port); err != nil {
		return 0, err
	}
	res, err := (&http.Client{Timeout: time.Minute}).Get(fmt.Sprint("http://127.0.0.1:", port))
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(string(answer) + "ms")
}

// fresh builds commits on a builder and a machine that have only the cache in the registry.
func (r *repository) fresh(ctx context.Context) error {
	r.configure(fmt.Sprintf("cache \"registry\" {\nref = \"%s:cache\"\nmode = \"max\"\n}", r.ref))
	theirCache := "type=registry,ref=" + r.ref + ":their-cache"
	ours := r.builderOf("dockerfile")
	theirs := r.builderOf("buildctl", "--import-cache="+theirCache, "--export-cache="+theirCache+",mode=max")
	if err := cmp.Or(r.commit(ctx), ours(ctx), theirs(ctx)); err != nil {
		return err
	}
	forget := func(ctx context.Context) error {
		_, err := r.Buildctl(ctx, "prune", "--all")
		return errors.Join(err, os.RemoveAll(filepath.Join(r.dir, r.app+"-kept")), r.commit(ctx))
	}
	t, err := measure(ctx, r.runs, contender{r.app + ", a fresh builder: dockerfile", forget, ours},
		contender{r.app + ", a fresh builder: buildctl", forget, theirs})
	if err == nil {
		verdict("fresh builder: dockerfile / buildctl", ratio(t[0], t[1]), 1.3, true)
	}
	return err
}
