package lab

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// tools are the commands the lab calls and the Debian packages they come in. Those that aren't
// for every lab are named by the drivers.
var tools = []struct {
	Command, Package string
	Every            bool
}{
	{"systemd-nspawn", "systemd-container", false},
	{"mmdebstrap", "mmdebstrap", false},
	{"qemu-system-x86_64", "qemu-system-x86", false},
	{"qemu-img", "qemu-utils", false},
	{"mke2fs", "e2fsprogs", false},
	{"tar", "tar", false},
	{"genisoimage", "genisoimage", false},
	{"ip", "iproute2", true},
	{"iptables", "iptables", true},
	{"iptables-save", "iptables", true},
	{"nsenter", "util-linux", true},
	{"unshare", "util-linux", true},
	{"ssh-keygen", "openssh-client", true},
	{"ssh", "openssh-client", true},
	{"find", "findutils", true},
}

// machineFacts is what preflight looks at.
type machineFacts struct {
	OS       string // as in runtime.GOOS
	Root     bool
	ID       string   // ID and ID_LIKE of /etc/os-release
	Release  string   // PRETTY_NAME
	Missing  []string // commands of tools that are not installed
	Overlay  bool     // the lab's directory is on an overlay file system
	Dir      string
	Groups   bool // control groups can be made
	Confined bool // root may not make namespaces
}

// Instead ends every message that stops the lab on a machine.
const Instead = "Without a lab, clusterform works with any hosts that can be reached over SSH: name their addresses in host blocks."

// Preflight says what keeps a lab from running on this machine, without changing anything. It is
// part of Up.
func Preflight(spec Spec) diag.List {
	return judge(lookAtMachine(cmp.Or(spec.Dir, DefaultRoot), spec.drivers()))
}

// Obstacles is Preflight for a lab with InstallTools: it leaves out the tools.
func Obstacles(spec Spec) diag.List {
	f := lookAtMachine(cmp.Or(spec.Dir, DefaultRoot), spec.drivers())
	f.Missing = nil
	return judge(f)
}

// mayAdminister reports whether this process may make mounts and networks. Source: capabilities(7).
func mayAdminister() bool {
	const needed = 1<<12 | 1<<21 // CAP_NET_ADMIN, CAP_SYS_ADMIN
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), "CapEff:")
	var have uint64
	_, err := fmt.Sscanf(rest, "%x", &have)
	return err != nil || have&needed == needed
}

func lookAtMachine(dir string, drivers []driver) machineFacts {
	f := machineFacts{OS: runtime.GOOS, Root: os.Geteuid() == 0, Dir: dir}
	if f.OS != "linux" {
		return f
	}
	if data, err := os.ReadFile("/etc/os-release"); err == nil {
		r := osRelease(string(data))
		f.ID, f.Release = r["ID"]+" "+r["ID_LIKE"], r["PRETTY_NAME"]
	}
	for _, t := range tools {
		calls := func(d driver) bool { return slices.Contains(d.tools(), t.Command) }
		if (t.Every || slices.ContainsFunc(drivers, calls)) && !installed(t.Command) {
			f.Missing = append(f.Missing, t.Command)
		}
	}
	f.Confined = f.Root && !mayAdminister()
	for _, h := range hierarchies(cgroupRoot) {
		f.Groups = writable(h)
		if !f.Groups {
			break
		}
	}
	for existing := dir; ; existing = filepath.Dir(existing) {
		kind, err := fsMagic(existing)
		if err == nil {
			f.Overlay = kind == magicOverlay
			break
		}
		if existing == filepath.Dir(existing) {
			break
		}
	}
	return f
}

func judge(f machineFacts) diag.List {
	if f.OS != "linux" {
		return fail("The lab needs Linux", "This machine runs %s. The lab makes hosts with the Linux kernel's own containers, which exist on Linux only; a Debian or Ubuntu virtual machine is enough. %s", f.OS, Instead)
	}
	var ds diag.List
	ids := strings.Fields(f.ID)
	if !slices.Contains(ids, "debian") && !slices.Contains(ids, "ubuntu") {
		ds = append(ds, fail("The lab needs Debian or Ubuntu", "This machine runs %s. The lab builds its hosts from the machine's own apt sources, and there are none. %s", orUnknown(f.Release), Instead)...)
	}
	if !f.Root {
		ds = append(ds, fail("The lab needs root", "Network namespaces, mounts and containers can be made by root only. Run the same command with sudo; the keys it makes are given to you, so that everything else works without. %s", Instead)...)
	}
	if len(f.Missing) > 0 {
		ds = append(ds, fail("Tools for the lab are missing", "Not installed: %s. They come with:\n    apt-get install --no-install-recommends %s\n%s", strings.Join(f.Missing, ", "), strings.Join(packagesFor(f.Missing), " "), Instead)...)
	}
	if f.Root && !f.Groups {
		ds = append(ds, fail("Control groups cannot be made", "%s is missing or read-only, as inside a container without privileges. Each host needs control groups of its own; run the lab on the machine itself or in a privileged container. %s", cgroupRoot, Instead)...)
	}
	if f.Groups && f.Confined {
		ds = append(ds, fail("Namespaces cannot be made", "Root lacks CAP_SYS_ADMIN or CAP_NET_ADMIN here. "+
			"Run the lab on the machine itself or in a privileged container. %s", Instead)...)
	}
	if f.Overlay {
		ds = append(ds, fail("The lab's directory is on an overlay file system", "%s is on an overlay, as inside a Docker container, and the kernel lays no second overlay over one. Choose a directory on a volume or another disk.", f.Dir)...)
	}
	return ds
}

func orUnknown(s string) string {
	if s == "" {
		return "an unknown distribution"
	}
	return s
}

func packagesFor(commands []string) []string {
	var out []string
	for _, t := range tools {
		if slices.Contains(commands, t.Command) {
			out = append(out, t.Package)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// installTools installs the Debian packages the lab misses and returns their
// names. It does nothing where nothing is missing.
func installTools(ctx context.Context, drivers []driver, announce func(packages string)) ([]string, error) {
	f := lookAtMachine("/", drivers)
	packages := packagesFor(f.Missing)
	f.Missing, f.Overlay, f.Groups = nil, false, true // Up reports these, with all other problems
	if ds := judge(f); ds.HasErrors() || len(packages) == 0 {
		return nil, ds.Err()
	}
	announce(strings.Join(packages, " "))
	if err := Install(ctx, packages...); err != nil {
		return nil, fmt.Errorf("installing the lab's tools: %w", err)
	}
	return packages, nil
}

// Install installs Debian packages on this machine. Several processes may call it at once: they
// wait for each other, and for the daily update of a machine that was just started.
func Install(ctx context.Context, packages ...string) error {
	// apt's lists must not change while another apt reads them.
	l, err := acquire(ctx, filepath.Join(runDir, "install.lock"), nil)
	if err != nil {
		return err
	}
	defer os.Remove(runDir) // fails while a lab runs
	defer l.remove()
	for limit := time.Now().Add(5 * time.Minute); ; {
		_, err := run(ctx, 5*time.Minute, "", "apt-get", "-q", "update")
		if err == nil {
			break
		}
		// apt waits for dpkg's lock, but not for the lock of the lists.
		if !strings.Contains(err.Error(), "lists/lock") || time.Now().After(limit) {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Second):
		}
	}
	_, err = run(ctx, 15*time.Minute, "", "apt-get", append([]string{"-q", "-y", "-o", "DPkg::Lock::Timeout=120", "install", "--no-install-recommends"}, packages...)...)
	return err
}
