package rig

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/gofrs/flock"
)

// BuildKit is the version of the programs that are built.
const BuildKit = "v0.35.1"

// Tools are the programs of BuildKit.
type Tools struct {
	Dir                 string // has both, to be put into PATH
	Buildkitd, Buildctl string
}

// BuildTools builds buildkitd and buildctl, or finds them in the cache. BuildKit
// cannot be installed by "go install", since its go.mod excludes versions; as tools
// of a module of their own both can be built.
func BuildTools(ctx context.Context, note func(string)) (Tools, error) {
	cache, err := cacheDir()
	if err != nil {
		return Tools{}, err
	}
	dir := filepath.Join(cache, "buildkit-"+BuildKit+"-"+runtime.Version())
	t := Tools{Dir: dir, Buildkitd: filepath.Join(dir, "buildkitd"), Buildctl: filepath.Join(dir, "buildctl")}
	// One run builds the tools, and the others wait for it.
	lock := flock.New(filepath.Join(cache, "buildkit.lock"))
	if _, err := lock.TryLockContext(ctx, time.Second); err != nil {
		return Tools{}, err
	}
	defer lock.Close()
	if _, err := os.Stat(dir); err == nil {
		return t, nil
	}
	note("building BuildKit " + BuildKit + "; this takes about two minutes, once")
	tmp, err := os.MkdirTemp(cache, ".build-")
	if err != nil {
		return Tools{}, err
	}
	defer os.RemoveAll(tmp)
	if err := os.WriteFile(filepath.Join(tmp, "go.mod"), []byte("module tools\n\ngo 1.27\n"), 0o644); err != nil {
		return Tools{}, err
	}
	const path = "github.com/moby/buildkit/cmd/"
	env := []string{"CGO_ENABLED=0", "GOWORK=off", "GOFLAGS="}
	if _, err := run(ctx, tmp, env, "go", "get", "-tool", path+"buildkitd@"+BuildKit, path+"buildctl@"+BuildKit); err != nil {
		return Tools{}, err
	}
	out := filepath.Join(tmp, "out")
	if _, err := run(ctx, tmp, env, "go", "build", "-trimpath", "-ldflags=-s", "-o", out+"/", "tool"); err != nil {
		return Tools{}, err
	}
	return t, os.Rename(out, dir)
}

// unpackDocker keeps the daemon of Debian 13 and its containerd. Its runc needs a newer C library
// than Debian 12 has, so the machine's own is used.
const unpackDocker = `archive=$(apt-get indextargets --format '$(REPO_URI)' | grep -m 1 '/debian/*$')
mmdebstrap --quiet --variant=extract --include=docker.io trixie root "$archive"
mkdir out
mv root/usr/sbin/dockerd root/usr/bin/containerd root/usr/bin/containerd-shim-runc-v2 out`

// docker26 returns a directory of the cache with the programs of Docker 26.
func docker26(ctx context.Context, note func(string)) (string, error) {
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "docker-26")
	lock := flock.New(dir + ".lock")
	if _, err := lock.TryLockContext(ctx, time.Second); err != nil {
		return "", err
	}
	defer lock.Close()
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	note("unpacking Docker 26 from Debian 13, once")
	tmp, err := os.MkdirTemp(cache, ".build-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tmp)
	if _, err := run(ctx, tmp, nil, "sh", "-ec", unpackDocker); err != nil {
		return "", err
	}
	return dir, os.Rename(filepath.Join(tmp, "out"), dir)
}
