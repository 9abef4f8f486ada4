package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/plan/programs"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/image"
)

// imageBench is what the measurements of images share.
type imageBench struct {
	*rig.Rig
	dir, binary string
	runs        int
}

// imagesCommand measures builds against buildctl solving the same graph, plans of images
// that did not change, many images that share a stage, and commits.
func imagesCommand(ctx context.Context, args []string) (err error) {
	flags := newFlags("images")
	runs := flags.Int("runs", 5, "runs of each; the median counts")
	binary := flags.String("binary", "", "clusterform to measure; it is built from the sources by default")
	only := flags.String("only", "", "one part: builds, unchanged, sharing, tracing or commits")
	if err := flags.Parse(args); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "clusterform-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	built, err := workDir(ctx, dir, *binary)
	if err != nil {
		return err
	}
	b := imageBench{dir: dir, binary: built.Binary, runs: *runs}
	if b.Rig, err = rig.Start(ctx, func(s string) { fmt.Println(s) }); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	parts := map[string]func(context.Context) error{"builds": b.builds, "unchanged": b.unchanged, "sharing": b.sharing,
		"tracing": b.tracing, "commits": b.commits}
	names := slices.Sorted(maps.Keys(parts))
	if *only != "" {
		names = []string{*only}
	}
	for _, name := range names {
		if parts[name] == nil {
			return fmt.Errorf("-only: there is no part %q", name)
		}
		if err := parts[name](ctx); err != nil {
			return err
		}
		fmt.Println()
	}
	return nil
}

// at writes a configuration into a directory of its own, with a separate cache for clusterform.
func (b imageBench) at(name, text string) (harness.Dir, error) {
	d := harness.Dir{Binary: b.binary, Path: filepath.Join(b.dir, name), Env: []string{"BUILDKIT_HOST=" + b.Daemon.Address, "XDG_CACHE_HOME=" + filepath.Join(b.dir, name+"-kept"), "SOURCE_DATE_EPOCH=1700000000"}}
	return d, d.Write("main.cf.hcl", text)
}

// builds compares clusterform with buildctl and the same graph: a build from nothing, and one
// for which the builder has all steps in its cache.
func (b imageBench) builds(ctx context.Context) error {
	d, err := b.at("builds", fmt.Sprintf(`
image "app" {
  from = "scratch"
  stage "one" {
    from = "%[1]s/gcc:12"
    copy {
      source = "data"
      to     = "/src/"
    }
    run { command = "for i in 1 2 3 4 5 6; do sha256sum /src/* | sha256sum; done >/sums" }
  }
  stage "two" {
    from = "%[1]s/debian:12"
    run { command = "dd if=/dev/zero bs=1M count=20 2>/dev/null | sha256sum >/zero" }
  }
  copy {
    from   = "one"
    source = "/sums"
    to     = "/sums"
  }
  copy {
    from   = "two"
    source = "/zero"
    to     = "/zero"
  }
  output "oci" { path = "../builds-out" }
}
`, b.Bases()))
	if err != nil {
		return err
	}
	for i := range 1000 {
		if err := d.Write(fmt.Sprintf("data/%04d", i), strings.Repeat(fmt.Sprintf("%d\n", i), 1000)); err != nil {
			return err
		}
	}
	graph, local, err := b.graph(ctx, d.Path)
	if err != nil {
		return err
	}
	forget := func(context.Context) error {
		return errors.Join(os.RemoveAll(filepath.Join(b.dir, "builds-out")), os.RemoveAll(filepath.Join(b.dir, "builds-kept")))
	}
	prune := func(ctx context.Context) error {
		_, err := b.Buildctl(ctx, "prune", "--all")
		return errors.Join(forget(ctx), err)
	}
	// Remove earlier results, but keep what clusterform knows about files: the builder keeps
	// the same knowledge.
	warmed := func(context.Context) error {
		return errors.Join(os.RemoveAll(filepath.Join(b.dir, "builds-out")), os.RemoveAll(filepath.Join(b.dir, "builds-kept", "clusterform", "images")))
	}
	ours := func(ctx context.Context) error { return succeeded(d.Run(ctx, "image", "build")) }
	// Both make the same bytes, since rewrite-timestamp resets the times of files.
	theirs := func(ctx context.Context) error {
		cmd := exec.CommandContext(ctx, b.Tools.Buildctl, "--addr", b.Daemon.Address, "build", "--progress=plain", "--local", local+"="+d.Path,
			"--output", "type=oci,tar=false,rewrite-timestamp=true,oci-mediatypes=true,dest="+filepath.Join(b.dir, "builds-out"), "--opt", "build-arg:SOURCE_DATE_EPOCH=1700000000")
		cmd.Stdin = bytes.NewReader(graph)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	}
	cold, err := measure(ctx, b.runs, contender{"cold: clusterform image build", prune, ours}, contender{"cold: buildctl build", prune, theirs})
	if err != nil {
		return err
	}
	warm, err := measure(ctx, 3*b.runs, contender{"warm: clusterform image build", warmed, ours}, contender{"warm: buildctl build", warmed, theirs})
	if err != nil {
		return err
	}
	fmt.Println()
	verdict("cold: clusterform / buildctl", ratio(cold[0], cold[1]), 1.05, true)
	verdict("warm: clusterform / buildctl", ratio(warm[0], warm[1]), 1.05, true)
	return nil
}

// graph is the LLB of the only image of a configuration, as buildctl reads it, and
// what the builder calls its context.
func (b imageBench) graph(ctx context.Context, dir string) ([]byte, string, error) {
	res, ds := eval.Load(eval.Options{Dir: dir, Providers: all.Providers()})
	if err := ds.Err(); err != nil {
		return nil, "", err
	}
	for _, r := range res.Desired.Resources {
		s, ok := r.Spec.(image.Image)
		if !ok {
			continue
		}
		platform := ocispecs.Platform{OS: "linux", Architecture: runtime.GOARCH}
		img, err := images.NewGraph(platform, resolve, loader(ctx)).Image(s.Product.Recipe, platform)
		if err != nil {
			return nil, "", err
		}
		def, err := img.Marshal(ctx)
		if err != nil {
			return nil, "", err
		}
		data, err := def.ToPB().MarshalVT()
		return data, s.Product.Recipe.Context.LocalName(), err
	}
	return nil, "", errors.New("there is no image")
}

func resolve(ref string, _ ocispecs.Platform) (images.Base, error) {
	n, err := name.ParseReference(ref)
	if err != nil {
		return images.Base{}, err
	}
	img, err := remote.Image(n)
	if err != nil {
		return images.Base{}, err
	}
	d, err := img.Digest()
	if err != nil {
		return images.Base{}, err
	}
	config, err := img.RawConfigFile()
	return images.Base{Digest: digest.Digest(d.String()), Config: config}, err
}

// unchanged plans 20 images with 10,000 files together of which none changed.
func (b imageBench) unchanged(ctx context.Context) error {
	d, err := b.at("unchanged", fmt.Sprintf(`
image "app" {
  count   = 20
  from    = "%s/debian:12"
  context = "context/${count.index}"
  copy {
    source = "."
    to     = "/srv/"
  }
  output "oci" { path = "../unchanged-out/${count.index}" }
}
`, b.Bases()))
	if err != nil {
		return err
	}
	for i := range 20 {
		for j := range 500 {
			if err := d.Write(fmt.Sprintf("context/%d/%d/%d.txt", i, j%10, j), strings.Repeat(fmt.Sprintf("%d of %d\n", j, i), 400)); err != nil {
				return err
			}
		}
	}
	if err := succeeded(d.Run(ctx, "image", "build")); err != nil {
		return err
	}
	best := time.Duration(-1)
	for range b.runs {
		cmd := d.Command(ctx, "plan", "-detailed-exitcode")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("plan: %w\n%s", err, out)
		}
		if used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(); best < 0 || used < best {
			best = used
		}
	}
	verdict("plan of 20 unchanged images: s of CPU", best.Seconds(), 0.3, true)
	return nil
}

// sharing builds ten images that begin with one stage that takes long.
func (b imageBench) sharing(ctx context.Context) error {
	text := func(n int) string {
		return fmt.Sprintf(`
image "base" {
  from = "%s/gcc:12"
  run { command = "sleep 2; sha256sum /usr/bin/* >/sums" }
}

image "app" {
  count = %d
  from  = image.base
  run { command = "sleep 0.5; echo ${count.index} >/number" }
  output "oci" { path = "../sharing-out/${count.index}" }
}
`, b.Bases(), n)
	}
	one, err := b.at("sharing-one", text(1))
	if err != nil {
		return err
	}
	ten, err := b.at("sharing-ten", text(10))
	if err != nil {
		return err
	}
	prune := func(ctx context.Context) error {
		_, err := b.Buildctl(ctx, "prune", "--all")
		return errors.Join(err, os.RemoveAll(filepath.Join(b.dir, "sharing-out")), os.RemoveAll(filepath.Join(b.dir, "sharing-one-kept")), os.RemoveAll(filepath.Join(b.dir, "sharing-ten-kept")))
	}
	run := func(d harness.Dir) func(context.Context) error {
		return func(ctx context.Context) error { return succeeded(d.Run(ctx, "image", "build", "app")) }
	}
	t, err := measure(ctx, b.runs, contender{"ten images that share a stage", prune, run(ten)}, contender{"one of them", prune, run(one)})
	if err != nil {
		return err
	}
	fmt.Println()
	verdict("ten images / one", ratio(t[0], t[1]), 1.3, true)
	return nil
}

func loader(ctx context.Context) images.Load {
	return func(p *programs.Program) ([]byte, error) {
		return p.Bytes(ctx, func(text string) { fmt.Println(text) })
	}
}
