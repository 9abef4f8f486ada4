package lab

import (
	"context"
	"os"
	"path/filepath"
	"time"
)

// quietUnits are masked: timers that would hold dpkg's lock at unpredictable times, and units
// that make no sense without a console or a network to configure.
var quietUnits = []string{"apt-daily.timer", "apt-daily-upgrade.timer", "apt-daily.service", "apt-daily-upgrade.service", "console-getty.service",
	"getty.target", "systemd-networkd-wait-online.service", "systemd-resolved.service", "systemd-timesyncd.service", "e2scrub_all.timer", "fstrim.timer"}

// furnish adds to a fresh base what all hosts share: users, trust, units.
func furnish(ctx context.Context, root string, in baseInput) error {
	chroot := func(args ...string) error {
		// The machine's TMPDIR may not exist in the chroot.
		_, err := run(ctx, 2*time.Minute, "", "env", append([]string{"-u", "TMPDIR", "chroot", root}, args...)...)
		return err
	}
	for name, text := range in.CAs {
		if err := writeIn(root, "/usr/local/share/ca-certificates/"+name, text, 0o644); err != nil {
			return err
		}
	}
	// mmdebstrap doesn't create this file, and dpkg of Ubuntu 20.04 fails without it.
	if _, err := os.Stat(filepath.Join(root, "var/lib/dpkg/available")); os.IsNotExist(err) {
		if err := writeIn(root, "/var/lib/dpkg/available", "", 0o644); err != nil {
			return err
		}
	}
	for path, text := range in.Keys {
		if err := writeIn(root, path, text, 0o644); err != nil {
			return err
		}
	}
	if err := chroot("update-ca-certificates"); err != nil {
		return err
	}
	for _, user := range []string{UserOps, UserOpsPassword} {
		if err := chroot("useradd", "--create-home", "--shell", "/bin/bash", user); err != nil {
			return err
		}
	}
	if err := writeIn(root, "/etc/sudoers.d/lab", UserOps+" ALL=(ALL:ALL) NOPASSWD: ALL\n"+UserOpsPassword+" ALL=(ALL:ALL) ALL\n", 0o440); err != nil {
		return err
	}
	manage := furnishSystemd
	if in.SysV {
		manage = furnishSysV
	}
	if err := manage(root, chroot); err != nil {
		return err
	}
	keys, err := filepath.Glob(filepath.Join(root, "etc/ssh/ssh_host_*"))
	if err != nil {
		return err
	}
	for _, k := range keys {
		if err := os.Remove(k); err != nil {
			return err
		}
	}
	if len(in.Offers) > 0 {
		if err := offerOnly(ctx, root, in.Offers); err != nil {
			return err
		}
	}
	// Empty, not "uninitialized": the latter starts the first-boot wizard.
	return writeIn(root, "/etc/machine-id", "", 0o444)
}

// furnishSysV writes an inittab without consoles. systemd-nspawn stops a host with the signal
// of Ctrl-Alt-Del, which powers the host off at once.
func furnishSysV(root string, _ func(...string) error) error {
	return writeIn(root, "/etc/inittab", `id:2:initdefault:
si::sysinit:/etc/init.d/rcS
l0:0:wait:/etc/init.d/rc 0
l1:1:wait:/etc/init.d/rc 1
l2:2:wait:/etc/init.d/rc 2
l6:6:wait:/etc/init.d/rc 6
ca:12345:ctrlaltdel:/sbin/poweroff -f
`, 0o644)
}

func furnishSystemd(root string, chroot func(...string) error) error {
	// sshd answers only when logins are allowed, so that "the port is open" means
	// that the host is ready for every user. Socket activation would answer before.
	if err := writeIn(root, "/etc/systemd/system/ssh.service.d/lab.conf", "[Unit]\nAfter=systemd-user-sessions.service\n", 0o644); err != nil {
		return err
	}
	if _, err := os.Lstat(filepath.Join(root, "etc/systemd/system/sockets.target.wants/ssh.socket")); err == nil {
		if err := chroot("sh", "-c", "systemctl disable ssh.socket && systemctl enable ssh.service"); err != nil {
			return err
		}
	}
	for _, unit := range quietUnits {
		if err := mask(root, "system", unit); err != nil {
			return err
		}
	}
	// Generators look for disks, consoles and kernel arguments whenever systemd reloads its
	// units, and each installation of a package makes it do so several times.
	generators, err := filepath.Glob(filepath.Join(root, "usr/lib/systemd/system-generators/*"))
	if err != nil {
		return err
	}
	for _, g := range generators {
		if name := filepath.Base(g); name != "systemd-sysv-generator" {
			if err := mask(root, "system-generators", name); err != nil {
				return err
			}
		}
	}
	return nil
}

// mask makes systemd ignore a unit or generator of its packages.
func mask(root, kind, name string) error {
	dir := filepath.Join(root, "etc/systemd", kind)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	path := filepath.Join(dir, name)
	if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
		return err
	}
	return os.Symlink("/dev/null", path)
}
