package lab

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Rootfs returns a tar file with a file system of the machine's own distribution: the essential
// packages, apt, and the given packages. It is for base images, not for hosts: it has no init
// system, no users of its own and no package lists. If the cache has no recent one, mmdebstrap
// makes it.
func Rootfs(ctx context.Context, cache string, maxAge time.Duration, packages ...string) (string, error) {
	in, err := gatherBase(ctx, BaseSpec{})
	if err != nil {
		return "", err
	}
	in.Packages = packages
	file := filepath.Join(cache, "rootfs-"+in.key()+".tar")
	if at, err := os.Stat(file); err == nil && time.Since(at.ModTime()) < maxAge {
		return file, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	tmp, err := os.MkdirTemp(cache, ".build-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tmp)
	out := filepath.Join(tmp, "rootfs.tar")
	if err := bootstrap(ctx, in, tmp, out, "--format=tar"); err != nil {
		return "", err
	}
	return file, os.Rename(out, file)
}

// unwanted are the paths that dpkg leaves out of packages. mmdebstrap isn't told about them: it
// would filter each archive with a separate program, which takes longer than everything else.
const unwanted = `path-exclude=/usr/share/man/*
path-exclude=/usr/share/locale/*
path-exclude=/usr/share/doc/*
# Releases of Ubuntu up to 20.04 fail where this page of bash is missing.
path-include=/usr/share/man/man7/bash-builtins.7.gz
`

// bootstrap makes a file system with mmdebstrap and keeps its notes in tmp. It runs in
// process and mount namespaces of its own, so that a build that is interrupted takes
// all its processes and mounts with it.
func bootstrap(ctx context.Context, in baseInput, tmp, target string, more ...string) error {
	sources, paths := filepath.Join(tmp, "lab.sources"), filepath.Join(tmp, "paths")
	if err := os.WriteFile(sources, []byte(in.Sources), 0o644); err != nil {
		return err
	}
	if err := os.WriteFile(paths, []byte(unwanted), 0o644); err != nil {
		return err
	}
	args := []string{"--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "mmdebstrap", "--quiet", "--mode=root", "--variant=apt",
		`--aptopt=APT::Install-Recommends "false";`, `--aptopt=Acquire::Languages "none";`, `--aptopt=Acquire::Retries "3";`, "--dpkgopt=force-unsafe-io",
		`--extract-hook=cd "$1/usr/share" && rm -rf man/* locale/* doc/* && cp ` + paths + ` "$1/etc/dpkg/dpkg.cfg.d/lab"`,
		// Java's packages link manual pages there and fail without the directory, as
		// does dash of releases of Ubuntu up to 20.04.
		`--extract-hook=mkdir -p "$1/usr/share/man/man1" "$1/usr/share/man/man7"`,
		`--essential-hook=mkdir -p "$1/usr/share/man/man1"`}
	if len(in.Packages) > 0 {
		args = append(args, "--include="+strings.Join(in.Packages, ","))
	}
	for _, a := range in.Apt {
		args = append(args, "--aptopt="+a)
	}
	_, err := runUntil(ctx, 15*time.Minute, syscall.SIGKILL, "", "unshare", append(append(args, more...), in.Suite, target, sources)...)
	return err
}
