package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// containers runs hosts as systemd-nspawn containers. Their file systems are overlays of the
// base, which the machine sees as well.
type containers struct{}

func (containers) String() string { return "containers" }

func (containers) tools() []string { return []string{"systemd-nspawn", "mmdebstrap"} }

func (containers) base(ctx context.Context, spec Spec, s *State, note func(stage, detail string)) error {
	if unified() {
		s.Cgroup1 = false // containers can only have what the machine has
	}
	return chooseBase(ctx, spec, s, note)
}

// disk mounts a host's file system and writes the host's own files. On a host that was set up
// before, it only updates the list of hosts. If the setup was interrupted, it writes all files
// again.
func (containers) disk(ctx context.Context, s *State, h Host, f furnishing) error {
	dir, root, done := hostDir(s.Dir, h.Name), rootDir(s.Dir, h.Name), furnishedPath(s.Dir, h.Name)
	_, err := os.Stat(done)
	furnished := err == nil
	mounted, err := rootMounted(s, h)
	if err != nil {
		return err
	}
	if !mounted || !furnished {
		if err := unmountBelow(root); err != nil {
			return err
		}
	}
	if !furnished {
		if err := clearLayers(dir); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(engineDir(s.Dir, h.Name), 0o755); err != nil {
		return err
	}
	if !mounted || !furnished {
		if err := mountLayers(s, h); err != nil {
			return err
		}
	}
	if furnished {
		return updateHosts(root, f.hosts)
	}
	if s.Cgroup1 || h.Kubelet { // with version 1, systemd in a container may miss the end of a service
		if err := writeIn(root, "/etc/systemd/system.conf.d/lab.conf", "[Manager]\nDefaultTimeoutStopSec=10s\n", 0o644); err != nil {
			return err
		}
	}
	if err := errors.Join(ownFiles(ctx, root, h, f), prepareKubelet(s, h)); err != nil {
		return err
	}
	return os.WriteFile(done, nil, 0o644)
}

func (containers) memoryLimit(h Host) int64 { return h.Memory }

// attach gives eth0 itself to the host.
func (containers) attach(ctx context.Context, s *State, h Host) error {
	inside := fmt.Sprintf("link set lo up\naddress replace %s/%d dev eth0\nlink set eth0 address %s mtu %d up\n%s\nroute replace default via %s\n",
		h.Address, s.Network.Bits(), hardwareAddress(s.Name, h.Index), s.MTU, ownRoute(s, "eth0", h.Address), s.Gateway)
	_, err := run(ctx, ipLimit, inside, "nsenter", "--net="+netnsPath(s.Dir, h.Name), "ip", "-batch", "-")
	return err
}

func (containers) command(s *State, h Host) []string {
	stop := "SIGRTMIN+3"
	if s.SysV {
		stop = "SIGINT"
	}
	settings := []string{
		"env",
		// Network settings below /proc/sys are the namespace's own; everything
		// else of /proc and /sys belongs to the machine and stays read-only.
		"SYSTEMD_NSPAWN_API_VFS_WRITABLE=network",
		// Nobody else runs from this directory, and the lock files would stay.
		"SYSTEMD_NSPAWN_LOCK=0",
	}
	args := []string{
		"systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--kill-signal=" + stop,
		"--directory=" + rootDir(s.Dir, h.Name), "--machine=" + machineName(s.Name, h.Name), "--hostname=" + h.Name,
		"--network-namespace-path=" + netnsPath(s.Dir, h.Name), "--capability=CAP_NET_ADMIN",
		"--resolv-conf=off", "--timezone=off", "--link-journal=no", "--console=read-only",
	}
	if h.Engine {
		args = append(args, "--system-call-filter=@keyring bpf", "--bind="+engineDir(s.Dir, h.Name)+":/var/lib/docker")
	}
	if h.Kubelet {
		args = append(args, "--bind="+containerdDir(s.Dir, h.Name)+":/var/lib/containerd")
	}
	switch {
	case h.Engine && (!h.Kubelet || unified()): // the kubelet needs the controllers, wherever the machine has them
		settings = append(settings, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1")
	case s.Cgroup1 || h.Kubelet:
		settings = append(settings, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=0")
	}
	return append(append(settings, args...), "--boot")
}

func (containers) whole(s *State, h Host, pids []int) bool {
	mounted, err := rootMounted(s, h)
	first := firstProcess(pids)
	return err == nil && mounted && first != 0 && sameAs(first, "ns/net", netnsPath(s.Dir, h.Name)) && sameAs(first, "root", rootDir(s.Dir, h.Name))
}

func (containers) bootTimeout() time.Duration { return 2 * time.Minute }

func (containers) settle(context.Context, *State, Host) error { return nil }

// rootMounted tells whether a host's file system is where it belongs.
func rootMounted(s *State, h Host) (bool, error) {
	return mountedOverlay(rootDir(s.Dir, h.Name), s.Base, filepath.Join(hostDir(s.Dir, h.Name), "upper"))
}
