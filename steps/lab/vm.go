package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/lazy"
)

// vms runs hosts as virtual machines with QEMU. Their disks are differences to one disk with the
// base, and they boot the kernel of the base.
type vms struct{}

// The network card of a virtual machine is a TAP device in the host's network namespace, which a
// bridge connects with eth0 there. So cables, delays and their repair are those of containers.
const (
	card       = "card"
	cardBridge = "bridge"
)

func (vms) String() string { return "virtual machines" }

func (vms) tools() []string {
	return []string{"mmdebstrap", "qemu-system-x86_64", "qemu-img", "mke2fs", "tar"}
}

func (vms) base(ctx context.Context, spec Spec, s *State, note func(stage, detail string)) error {
	if runtime.GOARCH != "amd64" {
		return fail("Virtual machines need an x86-64 machine", "This machine is of the kind %s. Leave out -vm to have containers. %s", runtime.GOARCH, Instead)
	}
	spec.Base.kernel = true
	return chooseBase(ctx, spec, s, note)
}

// disk puts the host's own files into an archive, which bootScript unpacks on the first boot.
func (vms) disk(ctx context.Context, s *State, h Host, f furnishing) error {
	dir, root, done := hostDir(s.Dir, h.Name), rootDir(s.Dir, h.Name), furnishedPath(s.Dir, h.Name)
	if _, err := os.Stat(done); err == nil {
		return nil
	}
	if err := errors.Join(unmountBelow(root), clearLayers(dir)); err != nil {
		return err
	}
	if err := errors.Join(mountLayers(s, h), privateDisks(s, h)); err != nil {
		return err
	}
	if err := errors.Join(ownFiles(ctx, root, h, f), unmountBelow(root)); err != nil {
		return err
	}
	if _, err := run(ctx, time.Minute, "", "tar", "--create", "--file="+extraDiskPath(s.Dir, h.Name), "--directory="+filepath.Join(dir, "upper"), "."); err != nil {
		return err
	}
	if err := newDisk(ctx, s, h, baseDisk(s.Base), "raw"); err != nil {
		return err
	}
	return errors.Join(os.WriteFile(toldPath(s.Dir, h.Name), []byte(etcHosts("", f.hosts)), 0o644), os.WriteFile(done, nil, 0o644))
}

// privateDisks makes empty files for a host's disks that only root can read: there are keys and
// passwords on them. The programs that write the disks keep the mode.
func privateDisks(s *State, h Host) error {
	return errors.Join(replaceFile(diskPath(s.Dir, h.Name), nil, 0o600), replaceFile(extraDiskPath(s.Dir, h.Name), nil, 0o600))
}

// newDisk makes a host's disk as a difference to another.
func newDisk(ctx context.Context, s *State, h Host, backing, format string, size ...string) error {
	args := append([]string{"create", "-q", "-f", "qcow2", "-b", backing, "-F", format, diskPath(s.Dir, h.Name)}, size...)
	_, err := run(ctx, time.Minute, "", "qemu-img", args...)
	return err
}

func (vms) memoryLimit(Host) int64 { return 0 } // QEMU itself needs some more than the host has

func (vms) attach(ctx context.Context, s *State, h Host) error {
	enter := []string{"nsenter", "--net=" + netnsPath(s.Dir, h.Name)}
	var batch strings.Builder
	if lookAt(ctx, cardBridge, enter...).Index == 0 {
		fmt.Fprintf(&batch, "link add %s type bridge\n", cardBridge)
	}
	if lookAt(ctx, card, enter...).Index == 0 {
		fmt.Fprintf(&batch, "tuntap add dev %s mode tap\n", card)
	}
	// The card has the host's hardware address, so eth0 needs another one.
	fmt.Fprintf(&batch, "link set eth0 address %s\n", hardwareAddress(s.Name, -2-h.Index))
	for _, l := range []string{"eth0", card} {
		fmt.Fprintf(&batch, "link set %s mtu %d master %s up\n", l, s.MTU, cardBridge)
	}
	fmt.Fprintf(&batch, "link set %s up\n", cardBridge)
	_, err := run(ctx, ipLimit, batch.String(), enter[0], append(enter[1:], "ip", "-batch", "-")...)
	return err
}

func (vms) command(s *State, h Host) []string {
	device, name := diskOf(s.Base)
	options := []string{
		"console=ttyS0", "quiet", "net.ifnames=0", "root=/dev/" + name(0), "rw", "rootflags=noinit_itable", "init=" + bootScriptPath,
		// These only cost time on a machine that nobody attacks.
		"mitigations=off", "cryptomgr.notests",
		// Under load, the kernel would find that the timer doesn't work.
		"no_timer_check",
		// Docker fails if AppArmor is on and its programs are missing.
		"lsm=yama",
		// The kernel hands these to bootScript as its environment.
		"LAB_FILES=/dev/" + name(1), fmt.Sprintf("LAB_ADDRESS=%s/%d", h.Address, s.Network.Bits()), "LAB_GATEWAY=" + s.Gateway.String(), fmt.Sprintf("LAB_MTU=%d", s.MTU),
	}
	if s.Cgroup1 || h.Cgroup1 {
		options = append(options, "systemd.unified_cgroup_hierarchy=0", "SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1",
			"systemd.legacy_systemd_cgroup_controller=1") // agents after Mesos 1.11.0 don't start with both versions
	}
	return qemu(s, h, 512, device, "-kernel", filepath.Join(filepath.Dir(s.Base), "vmlinuz"), "-append", strings.Join(options, " "))
}

// qemu is the command that runs a host with a kind of disks, and with more arguments.
func qemu(s *State, h Host, megabytes int64, disk string, more ...string) []string {
	if h.Engine {
		megabytes = 1024
	}
	if h.Kubelet {
		megabytes = 2048
	}
	if h.Memory > 0 {
		megabytes = h.Memory >> 20
	}
	args := []string{
		"nsenter", "--net=" + netnsPath(s.Dir, h.Name),
		"qemu-system-x86_64", "-name", machineName(s.Name, h.Name), "-pidfile", vmPath(s.Dir, h.Name),
		"-machine", "pc", "-cpu", "max", "-m", fmt.Sprint(megabytes), "-nodefaults", "-no-user-config", "-display", "none", "-serial", "stdio",
		"-drive", "file=" + diskPath(s.Dir, h.Name) + ",if=none,id=disk,cache=unsafe,discard=unmap", "-device", disk + ",drive=disk,serial=disk",
		"-drive", "file=" + extraDiskPath(s.Dir, h.Name) + ",if=none,id=extra,format=raw,readonly=on", "-device", disk + ",drive=extra,serial=extra",
		"-netdev", "tap,id=net,ifname=" + card + ",script=no,downscript=no", "-device", "virtio-net-pci,netdev=net,mac=" + hardwareAddress(s.Name, h.Index),
		"-device", "virtio-rng-pci", "-device", "virtio-balloon-pci,free-page-reporting=on",
	}
	if HasKVM() {
		args = append(args, "-accel", "kvm", "-smp", fmt.Sprint(runtime.NumCPU()))
	}
	// The last resort is software, where a second processor gains nothing.
	return append(append(args, "-accel", "tcg,thread=multi,tb-size=64"), more...)
}

// HasKVM reports whether this machine runs virtual machines in hardware. Some machines that are
// virtual themselves have a KVM without it, which interprets instructions and then fails.
func HasKVM() bool {
	_, err := os.Stat("/dev/kvm")
	cpu, _ := os.ReadFile("/proc/cpuinfo")
	return err == nil && hardwareKVM.Match(cpu)
}

// hardwareKVM finds the extension of Intel or AMD among the flags of a processor.
var hardwareKVM = lazy.Compile(`(?m)^flags\s*:.* (vmx|svm)\b`)

func (vms) bootTimeout() time.Duration { return 10 * time.Minute } // without KVM, under load

func (vms) whole(s *State, h Host, pids []int) bool {
	return slices.ContainsFunc(pids, func(pid int) bool {
		return sameAs(pid, "ns/net", netnsPath(s.Dir, h.Name)) && hasCard(fmt.Sprintf("/proc/%d/fdinfo", pid))
	})
}

// hasCard reports whether a process, whose open files a directory describes, is connected with
// the card. The kernel shows no name for a card that was removed.
func hasCard(fdinfo string) bool {
	files, _ := filepath.Glob(filepath.Join(fdinfo, "*"))
	return slices.ContainsFunc(files, func(f string) bool {
		data, err := os.ReadFile(f)
		return err == nil && slices.Contains(strings.Split(string(data), "\n"), "iff:\t"+card)
	})
}

// settle writes the list of hosts over SSH: the machine can't write to the disk of a host that
// runs.
func (vms) settle(ctx context.Context, s *State, h Host) error {
	list, told := etcHosts("", s.Hosts), toldPath(s.Dir, h.Name)
	if data, err := os.ReadFile(told); err == nil && string(data) == list {
		return nil
	}
	on := func(stdin, script string) (string, error) {
		argv, err := s.SSH("root@"+h.Name, script)
		if err != nil {
			return "", err
		}
		return run(ctx, 2*time.Minute, stdin, argv[0], argv[1:]...)
	}
	before, err := on("", "test ! -e /etc/hosts || cat /etc/hosts")
	if err != nil {
		return err
	}
	if _, err := on(etcHosts(before, s.Hosts), "cat >/etc/hosts"); err != nil {
		return err
	}
	return os.WriteFile(told, []byte(list), 0o644)
}
