// Package rig provides what the suites of images need on the machine itself: a real buildkitd,
// a real registry on the loopback address, base images made from Debian's packages, and runc to
// run what was built.
//
// Start starts everything, and Close ends and removes it, except for the two programs of
// BuildKit and the images: these stay in the user's cache directory under a name with their
// version. The rig needs root, a Debian or Ubuntu machine and Go.
//
// It knows steps/lab, which makes the file system of Debian, and nothing of
// clusterform's insides. Start reading at Start.
package rig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/steps/lab"
)

// Rig is what was started.
type Rig struct {
	Dir      string // for the rig alone; Close removes it
	Tools    Tools
	Registry *Registry
	Daemon   *Daemon
	note     func(string)
}

// Start makes a rig. note is told of what takes long.
func Start(ctx context.Context, note func(string)) (*Rig, error) {
	return begin(ctx, note, func(r *Rig) error { return r.AddBuildKit(ctx) })
}

// AddBuildKit starts the builder of a small rig, and adds the other base images to its registry.
func (r *Rig) AddBuildKit(ctx context.Context) (err error) {
	if err := installPackages(ctx, r.note, rootless); err != nil {
		return err
	}
	if r.Tools, err = BuildTools(ctx, r.note); err != nil {
		return err
	}
	if r.Daemon, err = r.StartDaemon(ctx, "main"); err != nil {
		return err
	}
	return r.pushBases(ctx)
}

// StartSmall makes a rig with a registry that has the image of Debian alone, and without
// BuildKit: that takes seconds where nothing is cached.
func StartSmall(ctx context.Context, note func(string)) (*Rig, error) {
	return begin(ctx, note, func(r *Rig) error { return r.PushPackages(ctx, debian) })
}

// PushPackages pushes a base image of Debian with further packages. It needs no builder.
func (r *Rig) PushPackages(ctx context.Context, ref string, packages ...string) error {
	root, err := rootfs(ctx, packages...)
	if err == nil {
		_, err = r.pushRootfs(ctx, root, ref)
	}
	return err
}

func begin(ctx context.Context, note func(string), more func(*Rig) error) (_ *Rig, err error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("buildkitd and runc need root here")
	}
	dir, err := os.MkdirTemp("", "clusterform-images-")
	if err != nil {
		return nil, err
	}
	r := &Rig{Dir: dir, note: note}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.Close())
		}
	}()
	if err := installPackages(ctx, note, packages); err != nil {
		return nil, err
	}
	if r.Registry, err = StartRegistry(filepath.Join(dir, "registry")); err != nil {
		return nil, err
	}
	return r, more(r)
}

// Close ends everything and removes it; an error names what is left.
func (r *Rig) Close() error {
	var errs []error
	if r.Daemon != nil {
		errs = append(errs, r.Daemon.Stop())
	}
	if r.Registry != nil {
		errs = append(errs, r.Registry.Stop())
	}
	if mounts := r.Mounts(); len(mounts) > 0 {
		errs = append(errs, fmt.Errorf("still mounted: %s", strings.Join(mounts, ", ")))
	} else {
		errs = append(errs, os.RemoveAll(r.Dir))
	}
	return errors.Join(errs...)
}

// Mounts lists what is mounted below the rig's directory.
func (r *Rig) Mounts() []string { return mountsBelow(r.Dir) }

func mountsBelow(dir string) []string {
	data, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return nil
	}
	var out []string
	for line := range strings.Lines(string(data)) {
		if f := strings.Fields(line); len(f) > 1 && strings.HasPrefix(f[1], dir+"/") {
			out = append(out, f[1])
		}
	}
	return out
}

// packages are Debian packages by the command that the rig calls.
var packages = map[string]string{"runc": "runc", "umoci": "umoci", "skopeo": "skopeo", "mmdebstrap": "mmdebstrap", "unshare": "util-linux"}

// rootless are the packages for a builder without root.
var rootless = map[string]string{"rootlesskit": "rootlesskit", "newuidmap": "uidmap"}

func installPackages(ctx context.Context, note func(string), packages map[string]string) error {
	var missing []string
	for _, command := range slices.Sorted(maps.Keys(packages)) {
		if _, err := exec.LookPath(command); err != nil {
			missing = append(missing, packages[command])
		}
	}
	if len(missing) == 0 {
		return nil
	}
	note("installing " + strings.Join(missing, " "))
	return lab.Install(ctx, missing...)
}

// run runs a command of the machine and returns what it wrote.
func run(ctx context.Context, dir string, env []string, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = dir, append(append(os.Environ(), "DEBIAN_FRONTEND=noninteractive"), env...)
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		text := string(out)
		if len(text) > 4000 {
			text = "…" + text[len(text)-4000:]
		}
		return string(out), fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, text)
	}
	return string(out), nil
}

// cacheDir is where what takes long to make is kept.
func cacheDir() (string, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, "clusterform-acceptance")
	return dir, os.MkdirAll(dir, 0o755)
}

// rootfs is Debian's file system, at most a month old.
func rootfs(ctx context.Context, packages ...string) (string, error) {
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	return lab.Rootfs(ctx, cache, 30*24*time.Hour, append([]string{"ca-certificates"}, packages...)...)
}
