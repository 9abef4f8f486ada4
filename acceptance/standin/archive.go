package standin

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"os"
	"path"
	"path/filepath"
)

// archive writes a source installation of Mesos as a tar.gz. The agent only looks for its launcher there.
func archive(o Options, bin, out string) error {
	root := "mesos-" + o.Version + "/"
	for name, text := range map[string]string{"mesos-containerizer": "#!/bin/sh\n", "libmesos.so": libraryText} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte(text), 0o755); err != nil {
			return err
		}
	}
	return tarball(bin, out,
		[]string{root, root + "bin/", root + "etc/mesos/", root + "lib/", root + "libexec/mesos/", root + "sbin/"},
		[]string{root + "lib/libmesos.so", root + "libexec/mesos/mesos-containerizer", root + "sbin/mesos-agent",
			root + "sbin/mesos-master"},
		map[string]string{root + "sbin/mesos-slave": "mesos-agent"})
}

// release builds a tar.gz with bin/ below <name>-<version>/, as the releases of Marathon and
// Metronome have it. It doesn't need a Java runtime.
func release(ctx context.Context, o Options, name string) (string, error) {
	root := name + "-" + o.Version + "/"
	return build(ctx, o, name+"-tar", func(Options) string { return path.Base(root) + ".tar.gz" }, func(_ Options, bin, out string) error {
		return tarball(bin, out, []string{root, root + "bin/"}, []string{root + "bin/" + name}, nil)
	}, name)
}

// tarball writes a tar.gz with directories, programs that lie in bin under their last names,
// and links.
func tarball(bin, out string, dirs, programs []string, links map[string]string) error {
	f, err := os.Create(out)
	if err != nil {
		return err
	}
	defer f.Close()
	z := gzip.NewWriter(f)
	t := tar.NewWriter(z)
	for _, d := range dirs {
		if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: d, Mode: 0o755, ModTime: epoch}); err != nil {
			return err
		}
	}
	for _, p := range programs {
		data, err := os.ReadFile(filepath.Join(bin, path.Base(p)))
		if err != nil {
			return err
		}
		if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: p, Mode: 0o755, Size: int64(len(data)), ModTime: epoch}); err != nil {
			return err
		}
		if _, err := t.Write(data); err != nil {
			return err
		}
	}
	for name, to := range links {
		if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: to, Mode: 0o777, ModTime: epoch}); err != nil {
			return err
		}
	}
	if err := t.Close(); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return f.Close()
}
