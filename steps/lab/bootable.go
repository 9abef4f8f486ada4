package lab

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// kernelOf is the package with the kernel for virtual machines in an archive, by what its entry
// in apt's sources names.
func kernelOf(sources string) string {
	if strings.Contains(sources, "ubuntu") {
		return "linux-image-virtual"
	}
	return "linux-image-cloud-amd64"
}

// noInitrd counts as installed, so that no initial file system is made with each kernel. What
// it would load is in the kernel itself.
const noInitrd = "linux-initramfs-tool"

const bootScriptPath = "/usr/lib/clusterform-lab/boot"

// bootScript runs before the service manager of a virtual machine. It does what the machine does
// for a container: it gives the host its own files and its address.
const bootScript = `#!/bin/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t devtmpfs devtmpfs /dev 2>/dev/null
mount -t proc proc /proc
modprobe -a -q virtio_pci virtio_net virtio_rng virtio_balloon
if ! test -e /usr/lib/clusterform-lab/booted; then
	tar --extract --file="$LAB_FILES" --directory=/ --numeric-owner --preserve-permissions && : >/usr/lib/clusterform-lab/booted
fi
ip link set lo up
ip address add "$LAB_ADDRESS" dev eth0
ip link set eth0 mtu "$LAB_MTU" up
ip route add default via "$LAB_GATEWAY"
umount /proc
unset LAB_FILES LAB_ADDRESS LAB_MTU LAB_GATEWAY
exec /sbin/init
`

// slowUnits are masked in virtual machines. Each starts a process or more, which takes most of a
// second without KVM, for something that lab hosts don't use or that the kernel does on demand.
var slowUnits = []string{"modprobe@.service", "sys-kernel-debug.mount", "sys-kernel-tracing.mount", "systemd-random-seed.service",
	"systemd-sysusers.service", "systemd-update-utmp.service", "systemd-update-utmp-runlevel.service", "systemd-journal-flush.service"}

// makeBootable adds to a base, beside its file system, a disk with the same files and the kernel.
func makeBootable(ctx context.Context, dir, root string) error {
	if err := writeIn(root, bootScriptPath, bootScript, 0o755); err != nil {
		return err
	}
	for _, unit := range slowUnits {
		if err := mask(root, "system", unit); err != nil {
			return err
		}
	}
	// Otherwise apt reads all its lists in the host, which takes half a minute without KVM.
	if _, err := run(ctx, 2*time.Minute, "", "chroot", root, "apt-cache", "gencaches"); err != nil {
		return err
	}
	kernels, err := filepath.Glob(filepath.Join(root, "boot/vmlinuz-*"))
	if err != nil || len(kernels) == 0 {
		return fail("No kernel for virtual machines", "The packages installed into %s contain no kernel.", root)
	}
	if err := os.Link(kernels[len(kernels)-1], filepath.Join(dir, "vmlinuz")); err != nil {
		return err
	}
	// The file only takes up the space of what is in it.
	_, err = run(ctx, 10*time.Minute, "", "mke2fs", "-q", "-t", "ext4", "-d", root, baseDisk(root), "20G")
	return err
}

// baseDisk is the disk beside the file system of a base.
func baseDisk(root string) string { return filepath.Join(filepath.Dir(root), "disk.ext4") }

// diskOf chooses the kind of disks whose driver is in the kernel of a base itself: those of Ubuntu
// have VirtIO there, those of Debian NVMe. name returns the name of the first or second disk.
func diskOf(root string) (device string, name func(int) string) {
	configs, _ := filepath.Glob(filepath.Join(root, "boot/config-*"))
	for _, c := range configs {
		if data, err := os.ReadFile(c); err == nil && strings.Contains(string(data), "\nCONFIG_VIRTIO_BLK=y\n") {
			return "virtio-blk-pci", func(n int) string { return []string{"vda", "vdb"}[n] }
		}
	}
	return "nvme", func(n int) string { return []string{"nvme0n1", "nvme1n1"}[n] }
}
