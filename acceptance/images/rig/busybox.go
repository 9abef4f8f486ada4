package rig

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// PushBusybox makes an image with Debian's busybox, and pushes it under this name to a registry
// without TLS.
func PushBusybox(ctx context.Context, ref string) error {
	dir, err := os.MkdirTemp("", "clusterform-busybox-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	// apt downloads as an unprivileged user, who must be able to write there.
	if err := os.Chmod(dir, 0o777); err != nil {
		return err
	}
	if _, err := run(ctx, dir, nil, "sh", "-ec", `
apt-get -q download busybox-static
dpkg-deb -x busybox-static_*.deb files
cd files
ln -s busybox bin/sh
mkdir -m 1777 tmp
tar --create --file=../layer.tar --owner=0 --group=0 --numeric-owner --mtime=@0 --sort=name bin tmp`); err != nil {
		return err
	}
	layer, err := tarball.LayerFromFile(filepath.Join(dir, "layer.tar"))
	if err != nil {
		return err
	}
	img, err := imageOf(empty.Image, layer, "busybox of Debian", "PATH=/bin")
	if err != nil {
		return err
	}
	to, err := name.ParseReference(ref, name.Insecure)
	if err != nil {
		return err
	}
	if err := remote.Write(to, img, remote.WithContext(ctx)); err != nil {
		return fmt.Errorf("pushing %s: %w", ref, err)
	}
	return nil
}
