package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

// Where labs and bases live unless the Spec says otherwise.
const (
	DefaultRoot  = "/var/lib/clusterform-lab"
	DefaultCache = "/var/cache/clusterform-lab"
)

// Spec says what a lab is to be. Only Name and Hosts are needed.
type Spec struct {
	// Name is unique on the machine: lower-case letters, digits and dashes, at
	// most 20 characters.
	Name string
	// Dir keeps the lab's state and the file systems of its hosts; the default
	// is DefaultRoot/Name. It must not be on an overlay file system.
	Dir string
	// Cache keeps the base file systems, shared by all labs.
	Cache string
	// Hosts to have. Hosts of a running lab that are not named here stay.
	Hosts []HostSpec
	// Network is an IPv4 range of /28 or wider; its first address is the
	// machine's own. The zero value takes the first of 10.77.0.0/16 to
	// 10.99.0.0/16 that clashes with no route.
	Network netip.Prefix
	// Base says what the file system of the hosts is made from.
	Base BaseSpec
	// VM makes the hosts virtual machines with a kernel of their own instead of containers.
	VM bool
	// Image is the path of a cloud image, a disk with a distribution and cloud-init, that
	// virtual machines have instead of the Base.
	Image string
	// Delay is added to every packet in each direction, so that a round trip
	// takes twice as long. It applies to hosts made by this call.
	Delay time.Duration
	// RelayCommand is the command, to which the path of a file is appended, that
	// calls Relay with that path. It is needed for a Delay on kernels without
	// sch_netem only.
	RelayCommand []string
	// Cgroup1 gives hosts control groups of version 1 alone where the machine has both:
	// the agent of a real Mesos 1.12 starts with either, not with both. systemd in a
	// container is not always told there that a service's last process has ended, and
	// then waits for its time to stop, which is made short. Virtual machines can have either
	// version on any machine.
	Cgroup1 bool
	// InstallTools lets Up install the Debian packages it misses.
	InstallTools bool
	// BootTimeout is how long a host may take until its SSH server answers; the
	// default is 2 minutes, and 10 for virtual machines, which are slow without KVM.
	BootTimeout time.Duration
}

// HostSpec is one host to have.
type HostSpec struct {
	// Name is a host name, dots allowed.
	Name string
	// Address is inside the lab's network; the zero value takes the next free.
	Address netip.Addr
	// Movable: if Address is outside the network, the host gets any other.
	Movable bool
	// Memory is a limit in bytes; 0 means none, and 512 MB or more for a virtual machine. It
	// is set when the host is made.
	Memory int64
	// Delay overrides the Spec's where it is not 0.
	Delay time.Duration
	// Containers lets a container engine such as Docker run on the host: its
	// control groups are those of version 2 alone, and /var/lib/docker is a
	// directory of the machine, since no overlay can be laid over the host's own.
	Containers bool
	// Kubelet lets a node of Kubernetes run on the host, and Docker too; see kubelet.go.
	Kubelet bool
	// VM makes it a virtual machine in a lab of containers. Cgroup1 boots a virtual machine with cgroups v1.
	VM, Cgroup1 bool
}

// BaseSpec says what the file system of the hosts is made from.
type BaseSpec struct {
	// Suite is the distribution's code name; the default is the machine's own.
	Suite string
	// Sources are package sources in the form of a .sources file that take the
	// place of the machine's own, for another distribution; Suite is needed then.
	Sources string
	// SysV gives the hosts sysvinit and scripts in /etc/init.d instead of systemd.
	SysV bool
	// Packages are installed into the base besides what a host needs to boot.
	Packages []string
	// Hollow names packages that count as installed without being there: what
	// others depend on and no host of the lab uses.
	Hollow []string
	// Offers names packages that hosts may install. apt only knows these, their dependencies
	// and the installed packages, even after an update: reading the lists of a whole
	// distribution takes apt most of a second each time. None means all packages.
	Offers []string
	// MaxAge is the age from which a cached base is built anew, so that its
	// package lists do not name files the mirrors have dropped. The default is
	// 7 days. When building fails, the old base is used.
	MaxAge time.Duration
	// kernel makes the base bootable.
	kernel bool
}

// JavaBase is the base of hosts that run ZooKeeper. It includes Java, which is large, so that
// no host has to fetch it. Debian's ZooKeeper depends on all of Java, but hosts don't need the
// graphical parts.
func JavaBase(more ...string) BaseSpec {
	return BaseSpec{Packages: append([]string{"default-jre-headless", "libzookeeper-java"}, more...), Hollow: []string{"default-jre"}}
}

// Event is one step of progress; only the view prints.
type Event struct {
	// Host is empty for what concerns the whole lab.
	Host string
	// Stage is one word: tools, base, network, host, boot, ready, down, note.
	Stage string
	// Detail is for the reader.
	Detail string
	// Elapsed since Up or Down was called.
	Elapsed time.Duration
}

var (
	labName     = lazy.Compile(`^[a-z][a-z0-9-]{0,19}$`)
	hostName    = lazy.Compile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$`)
	suiteName   = lazy.Compile(`^[a-z][a-z0-9-]*$`)
	packageName = lazy.Compile(`^[a-z0-9][a-z0-9+.-]+$`)
)

// complete fills the defaults in and checks what can be checked without looking
// at the machine.
func (s Spec) complete() (Spec, diag.List) {
	ds := checkName(s.Name)
	if s.Dir == "" {
		s.Dir = filepath.Join(DefaultRoot, s.Name)
	}
	if s.Cache == "" {
		s.Cache = DefaultCache
	}
	if s.Base.MaxAge == 0 {
		s.Base.MaxAge = 7 * 24 * time.Hour
	}
	s.VM = s.VM || s.Image != ""
	// Overlay options separate paths with colons and commas.
	for _, dir := range []string{s.Dir, s.Cache} {
		if !filepath.IsAbs(dir) || filepath.Clean(dir) != dir || strings.ContainsAny(dir, ":,\\'\n ") || dir == "/" {
			ds = append(ds, fail("Unusable lab directory", "%q must be an absolute path without spaces, colons, commas, quotes and backslashes: it becomes part of mount options and scripts.", dir)...)
		}
	}
	if s.Image != "" {
		if !filepath.IsAbs(s.Image) {
			ds = append(ds, fail("Unusable path of a cloud image", "%q must be an absolute path.", s.Image)...)
		}
		if s.Base.Suite != "" || len(s.Base.Packages) > 0 {
			ds = append(ds, fail("Cloud image with other packages", "The hosts have the distribution and the packages of the image %s. Leave out the suite and the packages.", s.Image)...)
		}
	}
	if len(s.Hosts) == 0 {
		ds = append(ds, fail("A lab without hosts", "Lab %q names no host. Name at least one.", s.Name)...)
	}
	seen := map[string]bool{}
	for _, h := range s.Hosts {
		switch {
		case !hostName.MatchString(h.Name) || len(h.Name) > 63-len(machinePrefix(s.Name)):
			ds = append(ds, fail("Unusable host name", "%q is not a host name a lab can use: lower-case letters, digits, dashes and dots, at most %d characters in this lab.", h.Name, 63-len(machinePrefix(s.Name)))...)
		case seen[h.Name]:
			ds = append(ds, fail("Host named twice", "Host %q is named twice. Each host of a lab needs a name of its own.", h.Name)...)
		}
		seen[h.Name] = true
		least := int64(32)
		if s.VM || h.VM {
			least = 128 // the kernel needs some too
		}
		if h.Memory != 0 && h.Memory < least<<20 {
			ds = append(ds, fail("Memory limit too small", "Host %q is given %d bytes of memory; systemd and sshd do not start with less than %d MiB.", h.Name, h.Memory, least)...)
		}
	}
	if s.Base.Sources != "" && s.Base.Suite == "" {
		ds = append(ds, fail("Sources without a suite", "Package sources of another distribution are given, and which of its releases to make hosts of is not. Name the suite, as in noble.")...)
	}
	if s.Base.Suite != "" && !suiteName.MatchString(s.Base.Suite) {
		ds = append(ds, fail("Unusable suite", "%q is not the code name of a distribution, as in bookworm or noble.", s.Base.Suite)...)
	}
	for _, p := range slices.Concat(s.Base.Packages, s.Base.Hollow, s.Base.Offers) {
		if !packageName.MatchString(p) {
			ds = append(ds, fail("Unusable package name", "%q is not the name of a Debian package.", p)...)
		}
	}
	s.Base.Packages = slices.Sorted(slices.Values(s.Base.Packages))
	s.Base.Packages = slices.Compact(s.Base.Packages)
	return s, append(ds, checkNetwork(s)...)
}

func checkName(name string) diag.List {
	if labName.MatchString(name) {
		return nil
	}
	return fail("Unusable lab name", "%q must be lower-case letters, digits and dashes, begin with a letter and have at most 20 characters.", name)
}

func fail(summary, format string, args ...any) diag.List {
	return diag.Errorf(diag.Range{}, summary, format, args...)
}

// failHost is fail for one host.
func failHost(host, summary, format string, args ...any) diag.List {
	return diag.List{{Summary: summary, Detail: fmt.Sprintf(format, args...), Host: host}}
}

// asError makes one error of an operation that several hosts may have failed:
// nil, or the diagnostics, or wrapped errors.
func asError(ctx context.Context, ds diag.List, errs ...error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var rest []error
	for _, err := range errs {
		if l, ok := errors.AsType[diag.List](err); ok {
			ds = append(ds, l...)
		} else if err != nil {
			rest = append(rest, err)
		}
	}
	if len(rest) == 0 {
		return ds.Err()
	}
	if ds.HasErrors() {
		rest = append([]error{ds}, rest...)
	}
	return errors.Join(rest...)
}
