package lab

import (
	"errors"
	"os"
	"path/filepath"
)

// A kubelet expects a machine of its own. A container gets what it misses: writable control groups with all
// controllers, a real file system for images, and its own copies of the kernel settings that the kubelet insists on.

// kubeletControllers are those of version 1 in which only hosts with a kubelet have groups of their own.
var kubeletControllers = []string{"cpuset", "devices", "freezer", "blkio", "hugetlb", "net_cls", "perf_event"}

// kubeletGroups returns the groups with this path below cgroupParent that exist in these controllers.
func kubeletGroups(path ...string) (out []string) {
	for _, c := range kubeletControllers {
		dir := filepath.Join(cgroupRoot, c, cgroupParent, filepath.Join(path...))
		if _, err := os.Stat(dir); err == nil {
			out = append(out, dir)
		}
	}
	return out
}

// ensureKubeletGroups makes those groups for a host.
func ensureKubeletGroups(lab string, h Host) error {
	for _, c := range kubeletControllers {
		root := filepath.Join(cgroupRoot, c)
		if _, err := os.Stat(filepath.Join(root, "tasks")); err != nil || !h.Kubelet {
			continue
		}
		parent := filepath.Join(root, cgroupParent)
		err := os.MkdirAll(parent, 0o755)
		if c == "cpuset" { // a new set is empty, unless its parent passes its own on
			for _, name := range []string{"cpuset.cpus", "cpuset.mems"} {
				all, unread := os.ReadFile(filepath.Join(root, name))
				err = errors.Join(err, unread, os.WriteFile(filepath.Join(parent, name), all, 0o644))
			}
			err = errors.Join(err, os.WriteFile(filepath.Join(parent, "cgroup.clone_children"), []byte("1"), 0o644))
		}
		if err = errors.Join(err, os.MkdirAll(filepath.Join(parent, lab, h.Name), 0o755)); err != nil {
			return err
		}
	}
	return nil
}

const kubeletScript = `#!/bin/sh
set -e
for group in /sys/fs/cgroup/*; do
	if [ ! -L "$group" ] && mountpoint -q "$group"; then mount -o remount,rw,bind "$group"; fi
done
[ -e /dev/kmsg ] || ln -s /dev/null /dev/kmsg
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
	kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
	copy=$(mktemp -p /run)
	echo "${setting#*=}" >"$copy"
	mount --bind "$copy" "/proc/sys/${setting%=*}"
done
`

const kubeletUnit = `[Unit]
Description=Prepare a lab host for the kubelet
DefaultDependencies=no
After=local-fs.target
Before=sysinit.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/lab-kubelet
`

// prepareKubelet adds the files of a container that runs a kubelet.
func prepareKubelet(s *State, h Host) error {
	if !h.Kubelet {
		return nil
	}
	root := rootDir(s.Dir, h.Name)
	return errors.Join(os.MkdirAll(containerdDir(s.Dir, h.Name), 0o755),
		writeIn(root, "/usr/local/sbin/lab-kubelet", kubeletScript, 0o755),
		writeIn(root, "/etc/systemd/system/lab-kubelet.service", kubeletUnit, 0o644),
		writeIn(root, "/etc/systemd/system/sysinit.target.d/lab.conf", "[Unit]\nWants=lab-kubelet.service\n", 0o644))
}
