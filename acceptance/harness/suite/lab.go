//go:build acceptance

package suite

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// Making the file system of a base takes minutes: suites share these two where they
// can.
var (
	// SmallBase only has curl, with which suites fetch files, and netbase, which Docker reads.
	SmallBase = lab.BaseSpec{Packages: []string{"curl", "netbase"}, Offers: Offers}
	// JavaBase is for ZooKeeper. A few hosts also build programs, or need the package manager
	// of the other family.
	JavaBase = JavaWith("curl", "gcc", "libc6-dev", "make", "rpm", "dnf", "createrepo-c")
	// Offers are all packages that suites install from the distribution.
	Offers = []string{"zookeeper", "zookeeperd", "tree", "docker.io", "docker-cli", "haproxy",
		"containernetworking-plugins", "prometheus-node-exporter", "graphite-carbon", "rsyslog", "docker-registry",
		"apache2-utils"}
)

// JavaWith returns a base with Java and these packages.
func JavaWith(more ...string) lab.BaseSpec {
	b := lab.JavaBase(more...)
	b.Offers = Offers
	return b
}

// NewLab makes a lab for one test and checks at its end that nothing is left.
func NewLab(t *testing.T, name string, base lab.BaseSpec, hosts ...string) *lab.State {
	t.Helper()
	var specs []lab.HostSpec
	for _, h := range hosts {
		specs = append(specs, lab.HostSpec{Name: h})
	}
	return NewLabFrom(t, LabSpec(t, name, base, specs...))
}

// LabSpec describes a lab whose hosts have what a real Mesos needs, if the suites run on one.
func LabSpec(t *testing.T, name string, base lab.BaseSpec, hosts ...lab.HostSpec) lab.Spec {
	t.Helper()
	real, err := RealMesos()
	if err != nil {
		t.Fatal(err)
	}
	base.Packages = append(slices.Clone(base.Packages), real.Needs...)
	// Agents that were built after the release of 1.11.0 may have its number, and refuse hosts with both cgroups.
	return lab.Spec{Name: name, InstallTools: true, Base: base, Cgroup1: real.File != "", Hosts: hosts}
}

// NewLabFrom is NewLab for any spec.
func NewLabFrom(t *testing.T, spec lab.Spec) *lab.State {
	t.Helper()
	if allRecent {
		return NewRecentLab(t, spec)
	}
	return newLab(t, spec)
}

func newLab(t *testing.T, spec lab.Spec) *lab.State {
	t.Helper()
	name := spec.Name
	LockLab(t, name)
	// A killed run may have left its hosts, with its changes on them.
	if err := lab.Down(t.Context(), name, lab.DownOptions{}, func(lab.Event) {}); err != nil {
		t.Fatalf("lab down before lab up: %v", err)
	}
	began := time.Now()
	s, err := lab.Up(t.Context(), spec, func(lab.Event) {})
	spend(t, booting, began)
	t.Cleanup(func() {
		defer spend(t, removing, time.Now())
		ctx := context.Background()
		if err := lab.Down(ctx, name, lab.DownOptions{}, func(lab.Event) {}); err != nil {
			t.Errorf("lab down: %v", err)
		}
		left, err := lab.Leftovers(ctx, name, "")
		if err != nil || len(left) > 0 {
			t.Errorf("the lab left something behind: %v %v", left, err)
		}
	})
	if err != nil {
		t.Fatalf("lab up: %v", err)
	}
	t.Logf("%d hosts up after %v", len(spec.Hosts), time.Since(began).Round(100*time.Millisecond))
	return s
}

// LockLab waits until no other run of the suites uses the lab of this name: two at the same time
// would change and remove each other's hosts. The lock is released when its process ends.
func LockLab(t *testing.T, name string) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(os.TempDir(), "clusterform-acceptance-"+name+".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
		return
	}
	t.Logf("another run uses the lab %s; waiting for its end", name)
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
}

// Address returns the IP address of a lab host.
func Address(t *testing.T, s *lab.State, host string) string {
	t.Helper()
	h, ok := s.Host(host)
	if !ok {
		t.Fatalf("no host %s", host)
	}
	return h.Address.String()
}

// Host returns the lab host with a name.
func Host(t *testing.T, s *lab.State, name string) lab.Host {
	t.Helper()
	h, ok := s.Host(name)
	if !ok {
		t.Fatalf("no host %s", name)
	}
	return h
}

// RealMesos is a Debian package of the real Mesos that fleets have instead of the stand-in
// core: its file is in CLUSTERFORM_ACCEPTANCE_MESOS.
var RealMesos = sync.OnceValues(func() (standin.Package, error) {
	file := os.Getenv("CLUSTERFORM_ACCEPTANCE_MESOS")
	if file == "" {
		return standin.Package{}, nil
	}
	mesos, err := standin.PackageOf(context.Background(), file, standin.Options{})
	mesos.Needs = append(mesos.Needs, "lsb-release", "unzip") // for a real Marathon beside it
	return mesos, err
})
