//go:build acceptance

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// binary is the clusterform under test, built once by TestMain.
var binary string

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "clusterform-acceptance-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	root, err := harness.Root()
	if err == nil {
		binary, err = harness.Build(context.Background(), root, dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	if err := suites.obey(root); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// Making the file system of a base takes minutes: suites share these two where they
// can.
var (
	// smallBase only has curl, with which suites fetch files, and netbase, which Docker reads.
	smallBase = lab.BaseSpec{Packages: []string{"curl", "netbase"}, Offers: offers}
	// javaBase is for ZooKeeper. A few hosts also build programs, or need the package manager
	// of the other family.
	javaBase = java("curl", "gcc", "libc6-dev", "make", "rpm", "dnf", "createrepo-c")
	// offers are all packages that suites install from the distribution.
	offers = []string{"zookeeper", "zookeeperd", "tree", "docker.io", "haproxy", "containernetworking-plugins", "prometheus-node-exporter", "graphite-carbon", "rsyslog"}
)

func java(more ...string) lab.BaseSpec {
	b := lab.JavaBase(more...)
	b.Offers = offers
	return b
}

// newLab makes a lab for one test and checks at its end that nothing is left.
func newLab(t *testing.T, name string, base lab.BaseSpec, hosts ...string) *lab.State {
	t.Helper()
	var specs []lab.HostSpec
	for _, h := range hosts {
		specs = append(specs, lab.HostSpec{Name: h})
	}
	return newLabAs(t, specOf(t, name, base, specs...))
}

// specOf describes a lab whose hosts have what a real Mesos needs, if the suites run on one.
func specOf(t *testing.T, name string, base lab.BaseSpec, hosts ...lab.HostSpec) lab.Spec {
	t.Helper()
	real, err := realMesos()
	if err != nil {
		t.Fatal(err)
	}
	base.Packages = append(slices.Clone(base.Packages), real.Needs...)
	return lab.Spec{Name: name, InstallTools: true, Base: base, Cgroup1: standin.WantsCgroup1(real.Version), Hosts: hosts}
}

// newLabAs is newLab for any spec.
func newLabAs(t *testing.T, spec lab.Spec) *lab.State {
	t.Helper()
	name := spec.Name
	alone(t, name)
	// A killed run may have left its hosts, with its changes on them.
	if err := lab.Down(t.Context(), name, lab.DownOptions{}, func(lab.Event) {}); err != nil {
		t.Fatalf("lab down before lab up: %v", err)
	}
	began := time.Now()
	s, err := lab.Up(t.Context(), spec, func(lab.Event) {})
	t.Cleanup(func() {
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

// alone waits until no other run of the suites uses the lab of this name: two at the same time
// would change and remove each other's hosts. The lock is released when its process ends.
func alone(t *testing.T, name string) {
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

// at makes a directory with a configuration for clusterform to run in.
func at(t *testing.T, files map[string]string) harness.Dir {
	t.Helper()
	d := harness.Dir{Binary: binary, Path: t.TempDir()}
	for n, text := range files {
		if err := d.Write(n, text); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

// must runs clusterform and wants this exit status.
func must(t *testing.T, d harness.Dir, code int, args ...string) harness.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	http.DefaultClient.CloseIdleConnections() // they would count as users of what the run stops
	r := d.Run(ctx, args...)
	if r.Code != code {
		t.Fatalf("want exit status %d: %s", code, r)
	}
	lastSaid(t, r)
	t.Logf("clusterform %s: exit %d after %v", strings.Join(args, " "), r.Code, r.Elapsed.Round(10*time.Millisecond))
	return r
}

// latest holds what clusterform said last in each test that runs.
var latest sync.Map

// lastSaid logs clusterform's last output when a test fails, because the state of a host seldom
// explains the failure.
func lastSaid(t *testing.T, r harness.Result) {
	if _, again := latest.Swap(t.Name(), r); again {
		return
	}
	t.Cleanup(func() {
		if r, _ := latest.LoadAndDelete(t.Name()); t.Failed() {
			t.Logf("the last that clusterform said here: %s", r)
		}
	})
}

// on runs a shell command on a host without clusterform.
func on(t *testing.T, s *lab.State, host, script string) string {
	t.Helper()
	out, err := harness.On(t.Context(), s, host, script)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// want fails unless every pattern is found in the text.
func want(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile("(?s)" + p).MatchString(text) {
			t.Errorf("%q is not found in:\n%s", p, text)
		}
	}
}

// snapshot lists every path of a host with type, mode, owner, size, mtime and
// link target: what a plan must not change, and what destroy must restore.
// Places that a running system writes to by itself are left out.
func snapshot(t *testing.T, s *lab.State, host string, times bool) string {
	t.Helper()
	format := "%p %y %m %u %g %l"
	if times {
		format += " %s %T@"
	}
	return on(t, s, host, `find / -xdev \( -path /proc -o -path /sys -o -path /run -o -path /dev -o -path /tmp -o -path /var/tmp -o -path /var/log -o -path /var/cache -o -path /var/lib/systemd -o -path /var/lib/apt -o -path /root/.ssh \) -prune -o -printf '`+format+`\n' | sort`)
}

// difference lists the lines that only one of two snapshots has.
func difference(before, after string) string {
	count := map[string]int{}
	for _, l := range strings.Split(before, "\n") {
		count[l]--
	}
	for _, l := range strings.Split(after, "\n") {
		count[l]++
	}
	var out []string
	for l, n := range count {
		if n < 0 {
			out = append(out, "- "+l)
		} else if n > 0 {
			out = append(out, "+ "+l)
		}
	}
	slices.Sort(out)
	return strings.Join(out, "\n")
}

// secretIn searches a planted secret in every file below the directories.
func secretIn(t *testing.T, planted string, dirs ...string) {
	t.Helper()
	for _, d := range dirs {
		filepath.WalkDir(d, func(p string, e os.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return nil
			}
			if b, err := os.ReadFile(p); err == nil && strings.Contains(string(b), planted) {
				t.Errorf("the planted secret is in %s", p)
			}
			return nil
		})
	}
}
