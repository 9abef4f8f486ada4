package rig

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// PushBusybox pushes Busybox under this name to a registry without TLS.
func PushBusybox(ctx context.Context, ref string) error {
	img, err := Busybox(ctx)
	if err != nil {
		return err
	}
	return Push(ctx, ref, img)
}

// Busybox makes an image with Debian's busybox.
func Busybox(ctx context.Context) (v1.Image, error) {
	dir, err := os.MkdirTemp("", "clusterform-busybox-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	// apt downloads as an unprivileged user, who must be able to write there.
	if err := os.Chmod(dir, 0o777); err != nil {
		return nil, err
	}
	if _, err := run(ctx, dir, nil, "sh", "-ec", `
apt-get -q download busybox-static || { apt-get -q update && apt-get -q download busybox-static; }
dpkg-deb -x busybox-static_*.deb files
cd files
ln -s busybox bin/sh
mkdir -m 1777 tmp
tar --create --file=../layer.tar --owner=0 --group=0 --numeric-owner --mtime=@0 --sort=name bin tmp`); err != nil {
		return nil, err
	}
	packed, err := os.ReadFile(filepath.Join(dir, "layer.tar"))
	if err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed)), nil }
	layer, err := tarball.LayerFromOpener(open)
	if err != nil {
		return nil, err
	}
	return imageOf(empty.Image, layer, "busybox of Debian", "PATH=/bin")
}

// Push pushes an image to a registry without TLS.
func Push(ctx context.Context, ref string, img v1.Image) error {
	to, err := name.ParseReference(ref, name.Insecure)
	if err != nil {
		return err
	}
	if err := remote.Write(to, img, remote.WithContext(ctx)); err != nil {
		return fmt.Errorf("pushing %s: %w", ref, err)
	}
	return nil
}
