package standin

import (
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
	files, err := assemble(bin, dirs, programs, links)
	if err != nil {
		return err
	}
	archive, err := tarGz("", files)
	if err != nil {
		return err
	}
	return os.WriteFile(out, archive, 0o644)
}
