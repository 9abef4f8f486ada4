//go:build acceptance

package mesostest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
)

// Version is the version of the core in suites that need no other.
const Version = "1.11.0"

// CorePackage builds the package of the core, once for all tests.
var CorePackage = sync.OnceValues(func() (string, error) {
	return StandIn(standin.BuildDeb, standin.Options{Version: Version})
})

// A Builder is one of the Build functions of the package standin.
type Builder func(context.Context, standin.Options) (string, error)

// StandIn returns a package of a stand-in that the suites of all packages share. Suites must not change
// the file.
func StandIn(build Builder, o standin.Options) (string, error) {
	return suite.Built("packages", func(dir string) (string, error) {
		o.OutDir = dir
		return build(context.Background(), o)
	})
}

// ClusterDPackage returns a package of the stand-in that is laid out like a release of ClusterD.
func ClusterDPackage(t *testing.T, release string) string {
	t.Helper()
	deb, err := StandIn(standin.BuildClusterDDeb, standin.Options{Release: release + ".debian12"})
	if err != nil {
		t.Fatal(err)
	}
	return deb
}

// RealPackages returns the real Mesos and the file of a real Marathon, which only work together. Both are empty for
// the stand-ins.
func RealPackages(t *testing.T) (mesos standin.Package, marathon string) {
	t.Helper()
	mesos, err := suite.RealMesos()
	if marathon = os.Getenv("CLUSTERFORM_ACCEPTANCE_MARATHON"); marathon != "" && err == nil {
		marathon, err = filepath.Abs(marathon)
	}
	if err != nil {
		t.Fatal(err)
	} else if (mesos.File == "") != (marathon == "") {
		t.Skip("set both CLUSTERFORM_ACCEPTANCE_MESOS and CLUSTERFORM_ACCEPTANCE_MARATHON, or neither")
	}
	return mesos, marathon
}

// Packages returns the real Mesos and Marathon if there are any, and otherwise the stand-ins.
func Packages(t *testing.T) (mesos standin.Package, marathon string) {
	t.Helper()
	if mesos, marathon = RealPackages(t); mesos.File != "" {
		return mesos, marathon
	}
	mesos.File, marathon = StandIns(t)
	mesos.Version = Version
	return mesos, marathon
}

// WithPackages puts those packages and the version of Mesos into a configuration that has PackagesHCL.
func WithPackages(t *testing.T, config string) string {
	t.Helper()
	mesos, marathon := Packages(t)
	return fmt.Sprintf(strings.Replace(config, Version, mesos.Version, 1), mesos.File, marathon)
}

// StandIns returns the packages of the stand-ins for Mesos and Marathon.
func StandIns(t *testing.T) (mesos, marathon string) {
	t.Helper()
	mesos, err := CorePackage()
	if err == nil {
		marathon, err = StandIn(standin.BuildMarathonDeb, standin.Options{})
	}
	if err != nil {
		t.Fatal(err)
	}
	return mesos, marathon
}

// PackageOf builds the package of a version, once for all tests. With a real package, tests
// that need another version are skipped.
func PackageOf(t *testing.T, version string) string {
	t.Helper()
	if real, err := suite.RealMesos(); err != nil {
		t.Fatal(err)
	} else if real.File != "" {
		if version != real.Version {
			t.Skipf("this is for Mesos %s, and the real one is %s", version, real.Version)
		}
		return real.File
	}
	pkg, err := StandIn(standin.BuildDeb, standin.Options{Version: version})
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

// RealFrameworks is a directory with real releases, such as marathon-1.10.26.tgz, and a plugin in
// plugin.jar and plugins.json; "" for none. They need a real Mesos.
var RealFrameworks = os.Getenv("CLUSTERFORM_ACCEPTANCE_FRAMEWORKS")

// HasMetronome reports whether suites can run jobs. Its stand-in only registers with the stand-in of Mesos.
func HasMetronome(t *testing.T) bool {
	t.Helper()
	if real, _ := RealPackages(t); real.File == "" {
		return true
	}
	_, err := os.Stat(filepath.Join(RealFrameworks, "metronome-0.6.48.tgz"))
	if err != nil {
		t.Log("no cases for jobs: there is no Metronome among the real frameworks")
	}
	return err == nil
}

// ReleaseOf returns the archive of Marathon or Metronome in a version.
func ReleaseOf(t *testing.T, name, version string) string {
	t.Helper()
	if RealFrameworks != "" {
		return filepath.Join(RealFrameworks, name+"-"+version+".tgz")
	}
	builders := map[string]Builder{"marathon": standin.BuildMarathonArchive, "metronome": standin.BuildMetronomeArchive}
	file, err := StandIn(builders[name], standin.Options{Version: version})
	if err != nil {
		t.Fatal(err)
	}
	return file
}
