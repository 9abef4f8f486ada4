// Package standin builds packages of the stand-in core: doubles of mesos-master,
// mesos-agent, Marathon and Metronome for acceptance tests and quickstarts on machines that
// cannot have the vendor's packages. The packages are named and laid out like the real
// ones, with the same wrapper behaviour, units, defaults and configuration
// files; their description says what they are.
//
// Nothing outside acceptance/ may import or know it: suites build a package and
// hand its path in, as a user does with a real one. Packages are written without
// dpkg or rpm, and have the same bytes each time.
//
// Start reading at BuildDeb, then layout.go. The doubles themselves are in
// master, agent, marathon and metronome below this directory.
package standin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sort"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/acceptance/harness"
	mesosrelease "github.com/clusterform/clusterform/providers/mesos/release"
)

// Options say what to build. Only OutDir has no default.
type Options struct {
	Version string // of the software; default 1.11.0 for Mesos, 1.10.26 for Marathon, 0.6.48 for Metronome
	Release string // of the package; default 2.0.1 for Mesos, 1.debian9 and 1.el7 for Marathon
	Arch    string // as Go names it; default this machine's
	OutDir  string // is made when missing
	// Module is the directory of the source; default: that of this program's source.
	Module string
	// BuildOptions are the optional parts of Mesos whose flags exist, comma
	// separated; default USE_SSL_SOCKET,ENABLE_SECCOMP_ISOLATOR.
	BuildOptions string
}

func (o Options) withDefaults() (Options, error) {
	set := func(s *string, v string) {
		if *s == "" {
			*s = v
		}
	}
	set(&o.Version, "1.11.0")
	set(&o.Release, "2.0.1")
	set(&o.Arch, runtime.GOARCH)
	set(&o.BuildOptions, "USE_SSL_SOCKET,ENABLE_SECCOMP_ISOLATOR")
	if o.OutDir == "" {
		return o, errors.New("standin: no output directory given")
	}
	if o.Module == "" {
		root, err := harness.Root()
		if err != nil {
			return o, err
		}
		o.Module = root
	}
	return o, os.MkdirAll(o.OutDir, 0o755)
}

// BuildDeb builds a Debian package laid out like Mesosphere's, such as
// mesos_1.11.0-2.0.1_amd64.deb, and returns its path. A package in OutDir that
// was made from the same inputs is left alone.
func BuildDeb(ctx context.Context, o Options) (string, error) {
	return build(ctx, o, "deb", func(o Options) string {
		return fmt.Sprintf("mesos_%s-%s_%s.deb", o.Version, o.Release, o.Arch)
	}, func(o Options, bin, out string) error { return pack("deb", mesosphere.layout(), o, bin, out) }, mesos...)
}

// WriteEmptyDeb writes a package like that of BuildDeb, without its programs. It is only good for plans.
func WriteEmptyDeb(version, file string) error {
	l := mesosphere.layout()
	l.binaries = nil
	return pack("deb", l, Options{Version: version, Release: "1", Arch: "amd64"}, "", file)
}

// BuildRPM is BuildDeb for an rpm laid out like Apache's own, whose wrapper and
// unit call the agent by its newer name in some places and not in others.
func BuildRPM(ctx context.Context, o Options) (string, error) {
	return build(ctx, o, "rpm", func(o Options) string {
		return fmt.Sprintf("mesos-%s-%s.%s.rpm", o.Version, o.Release, rpmArchs[o.Arch])
	}, func(o Options, bin, out string) error { return pack("rpm", apache.layout(), o, bin, out) }, mesos...)
}

// BuildClusterDDeb is BuildDeb for a package laid out like ClusterD's, such as
// aventer-mesos_1.11.0-0.9.0.debian12_amd64.deb.
func BuildClusterDDeb(ctx context.Context, o Options) (string, error) {
	o.Release = cmp.Or(o.Release, "0.9.0.debian12")
	return build(ctx, o, "clusterd-deb", func(o Options) string {
		return fmt.Sprintf("aventer-mesos_%s-%s_%s.deb", o.Version, o.Release, o.Arch)
	}, func(o Options, bin, out string) error { return pack("deb", clusterD(), o, bin, out) }, mesos...)
}

// BuildMarathonDeb builds a Debian package laid out like Mesosphere's of Marathon,
// such as marathon_1.10.26-1.debian9_all.deb. It does not depend on a Java runtime.
func BuildMarathonDeb(ctx context.Context, o Options) (string, error) {
	o.Version, o.Release = cmp.Or(o.Version, "1.10.26"), cmp.Or(o.Release, "1.debian9")
	return build(ctx, o, "marathon-deb", func(o Options) string {
		return fmt.Sprintf("marathon_%s-%s_all.deb", o.Version, o.Release)
	}, func(o Options, bin, out string) error {
		return pack("deb", marathon("/lib/systemd/system", "all"), o, bin, out)
	}, "marathon")
}

// BuildMarathonRPM is BuildMarathonDeb for an rpm.
func BuildMarathonRPM(ctx context.Context, o Options) (string, error) {
	o.Version, o.Release = cmp.Or(o.Version, "1.10.26"), cmp.Or(o.Release, "1.el7")
	return build(ctx, o, "marathon-rpm", func(o Options) string {
		return fmt.Sprintf("marathon-%s-%s.noarch.rpm", o.Version, o.Release)
	}, func(o Options, bin, out string) error {
		return pack("rpm", marathon("/usr/lib/systemd/system", "all"), o, bin, out)
	}, "marathon")
}

// BuildArchive builds a tar.gz with sbin/ below mesos-<version>/, as a build from
// source gives.
func BuildArchive(ctx context.Context, o Options) (string, error) {
	return build(ctx, o, "tar", func(o Options) string {
		return fmt.Sprintf("mesos-%s-%s.tar.gz", o.Version, o.Arch)
	}, archive, mesos...)
}

// BuildMarathonArchive builds a tar.gz like a release of Marathon.
func BuildMarathonArchive(ctx context.Context, o Options) (string, error) {
	o.Version = cmp.Or(o.Version, "1.10.26")
	return release(ctx, o, "marathon")
}

// BuildMetronomeArchive builds a tar.gz like a release of Metronome.
func BuildMetronomeArchive(ctx context.Context, o Options) (string, error) {
	o.Version = cmp.Or(o.Version, "0.6.48")
	return release(ctx, o, "metronome")
}

// mesos are the doubles of one package.
var mesos = []string{"mesos-master", "mesos-agent"}

// building has a lock for each file: suites that run side by side ask for the same packages.
var building sync.Map

// build makes one package or archive with these doubles, unless it already exists and was made
// from the same inputs.
func build(ctx context.Context, o Options, kind string, name func(Options) string, write func(o Options, bin, out string) error, doubles ...string) (string, error) {
	o, err := o.withDefaults()
	if err != nil {
		return "", err
	}
	digest, err := inputs(o, kind)
	if err != nil {
		return "", err
	}
	out := filepath.Join(o.OutDir, name(o))
	lock, _ := building.LoadOrStore(out, new(sync.Mutex))
	lock.(*sync.Mutex).Lock()
	defer lock.(*sync.Mutex).Unlock()
	stamp := out + ".inputs"
	if _, err := os.Stat(out); err == nil {
		if had, err := os.ReadFile(stamp); err == nil && string(had) == digest {
			return out, nil
		}
	}
	bin, err := os.MkdirTemp("", "standin-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(bin)
	if err := compile(ctx, o, bin, doubles); err != nil {
		return "", err
	}
	tmp := out + ".tmp"
	if err := write(o, bin, tmp); err != nil {
		_ = os.Remove(tmp) // the first error says more
		return "", err
	}
	if err := os.Rename(tmp, out); err != nil {
		return "", err
	}
	return out, os.WriteFile(stamp, []byte(digest), 0o644)
}

// Binaries builds mesos-master and mesos-agent into dir. OutDir is not needed.
func Binaries(ctx context.Context, o Options, dir string) error { return compile(ctx, o, dir, mesos) }

func compile(ctx context.Context, o Options, dir string, doubles []string) error {
	if o.OutDir == "" {
		o.OutDir = dir
	}
	o, err := o.withDefaults()
	if err != nil {
		return err
	}
	args := []string{"build", "-buildvcs=false",
		"-ldflags", fmt.Sprintf("-s -w -buildid= -X main.version=%s -X main.options=%s -X main.clusterD=%s",
			o.Version, o.BuildOptions,
			mesosrelease.ClusterDRelease(o.Version+"-"+o.Release)), "-o", dir + string(filepath.Separator)}
	for _, d := range doubles {
		args = append(args, "./acceptance/standin/cmd/"+d)
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = o.Module
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+o.Arch)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("standin: building the doubles: %w\n%s", err, out)
	}
	return nil
}

// inputs digests everything that a package is made from: the sources of the
// doubles and of what they import here, the module's versions, the options.
func inputs(o Options, kind string) (string, error) {
	h := sha256.New()
	fmt.Fprintln(h, kind, o.Version, o.Release, o.Arch, o.BuildOptions, runtime.Version())
	var files []string
	for _, dir := range []string{"acceptance/standin", "providers/mesos/release", "plan/diag"} {
		err := filepath.WalkDir(filepath.Join(o.Module, dir), func(p string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if d.IsDir() && d.Name() == "testdata" {
				return fs.SkipDir
			}
			if !d.IsDir() && !strings.HasSuffix(p, "_test.go") {
				files = append(files, p)
			}
			return nil
		})
		if err != nil {
			return "", err
		}
	}
	sort.Strings(files)
	for _, f := range append(files, filepath.Join(o.Module, "go.sum")) {
		data, err := os.ReadFile(f)
		if err != nil {
			return "", err
		}
		rel, _ := filepath.Rel(o.Module, f) // both are absolute or both relative
		fmt.Fprintf(h, "%s %d\n", rel, len(data))
		h.Write(data)
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}
