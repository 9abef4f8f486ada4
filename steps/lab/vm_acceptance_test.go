//go:build acceptance

package lab_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps/lab"
)

// TestVirtualMachine checks what differs from a container: the kernel, and how Up repairs a host
// whose files the machine can't see. There is only one boot per repair that needs it, because a
// boot takes 20 s of processor time without KVM.
func TestVirtualMachine(t *testing.T) {
	sp := spec("cf-test-vm", "v1")
	sp.VM, sp.Cgroup1, sp.InstallTools = true, true, true
	sp.Hosts[0].Containers, sp.Base.Packages = true, []string{"docker.io", "netbase"}
	s := up(t, sp)
	if got := must(t, s, "v1", "hostname; systemd-detect-virt --container; systemctl is-system-running --wait; stat -f -c %T /sys/fs/cgroup/memory"); got != "v1\nnone\nrunning\ncgroupfs" {
		t.Errorf("the host says %q", got)
	}
	first := must(t, s, "v1", "sed -i /v1/d /etc/hosts; echo kept >/root/file; sync;", bootID)

	breakHost(t, s, "v1", breakage{script: `ip link delete $LINK; rm $DIR/told`})
	if _, err := lab.Up(t.Context(), sp, nil); err != nil {
		t.Fatal(err)
	}
	v1, _ := s.Host("v1")
	if got := must(t, s, "v1", bootID, "; getent hosts v1"); got != first+"\n"+v1.Address.String()+"      v1" {
		t.Errorf("after the link was deleted, the host says %q, and it was boot %s", got, first)
	}

	breakHost(t, s, "v1", breakage{script: `$NS ip link delete card`})
	if _, err := lab.Up(t.Context(), sp, nil); err != nil {
		t.Fatal(err)
	}
	if got := must(t, s, "v1", "cat /root/file;", bootID); got == "kept\n"+first || !strings.HasPrefix(got, "kept\n") {
		t.Errorf("after the network card was removed, the host says %q, and it was boot %s", got, first)
	}

	// A privileged container can change the kernel, and this is the host's own.
	if got := must(t, s, "v1", `tar -ch /bin/sh $(ldd /bin/sh | grep -o '/[^ ]*') 2>/dev/null | docker import - sh >/dev/null;
		docker run --rm --privileged sh /bin/sh -c 'echo 10 >/proc/sys/vm/swappiness'; sysctl -n vm.swappiness`); got != "10" {
		t.Errorf("after a privileged container, the host says %q", got)
	}
}

// cloudImage makes "debian 12.raw", a disk like those that Debian publishes for clouds, with
// cloud-init and a boot loader.
const cloudImage = `set -eu
mmdebstrap --quiet --variant=apt --aptopt='APT::Install-Recommends "false"' --dpkgopt=force-unsafe-io \
	--include=systemd-sysv,systemd-resolved,dbus,udev,openssh-server,sudo,cloud-init,netplan.io,linux-image-cloud-amd64,initramfs-tools,zstd,grub-pc-bin \
	'' root $(find /etc/apt/sources.list* -type f -size +0 -name '*.list' -o -name '*.sources')
rm root/etc/ssh/ssh_host_*
: >root/etc/machine-id
echo '/dev/vda1 / ext4 defaults 0 1' >root/etc/fstab
printf '%s\n' 'set root=(hd0,msdos1)' 'linux /vmlinuz root=/dev/vda1 console=ttyS0' 'initrd /initrd.img' boot >root/boot/commands
chroot root grub-mkimage -O i386-pc -p / -c /boot/commands -o /boot/core.img biosdisk part_msdos ext2 linux
truncate -s 3G "debian 12.raw"
echo 'start=2048, type=83' | sfdisk --quiet "debian 12.raw"
dd if=root/usr/lib/grub/i386-pc/boot.img of="debian 12.raw" bs=440 count=1 conv=notrunc status=none
dd if=root/boot/core.img of="debian 12.raw" seek=1 conv=notrunc status=none
mke2fs -q -t ext4 -d root -E offset=1048576 "debian 12.raw" 3071M`

func TestCloudImage(t *testing.T) {
	if exec.Command("apt-cache", "show", "linux-image-cloud-amd64").Run() != nil {
		t.Skip("makes an image of Debian, which this machine has no packages of")
	}
	build := exec.CommandContext(t.Context(), "sh", "-c", cloudImage)
	build.Dir = t.TempDir()
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("making an image: %v\n%s", err, out)
	}
	sp := spec("cf-test-cloud", "c1")
	sp.InstallTools, sp.Image = true, filepath.Join(build.Dir, "debian 12.raw")
	s := up(t, sp)
	if got := must(t, s, "c1", "hostname; getent hosts c1"); got != "c1\n"+s.Hosts[0].Address.String()+"      c1" {
		t.Errorf("the host says %q", got)
	}
	if got := must(t, s, lab.UserOps+"@c1", "sudo id -un"); got != "root" {
		t.Errorf("sudo gives %q", got)
	}
}
