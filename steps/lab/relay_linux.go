package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Relay joins two TAP devices with a delay, as the file says that Up wrote for
// a host, until the context ends or a device goes. Up starts a process of its
// own for it, see Spec.RelayCommand.
func Relay(ctx context.Context, configFile string) error {
	data, err := os.ReadFile(configFile)
	if err != nil {
		return err
	}
	var c relayConfig
	if err := json.Unmarshal(data, &c); err != nil {
		return fmt.Errorf("reading %s: %w", configFile, err)
	}
	for _, g := range c.Groups {
		if err := os.MkdirAll(g, 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(g, "cgroup.procs"), []byte("0"), 0o644); err != nil {
			return err
		}
	}
	outer, err := openTap(c.Outer)
	if err != nil {
		return err
	}
	defer outer.Close()
	inner, err := openTap(c.Inner)
	if err != nil {
		return err
	}
	defer inner.Close()
	ended := make(chan error, 2)
	go func() { ended <- pass(outer, inner, c.Delay) }()
	go func() { ended <- pass(inner, outer, c.Delay) }()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case err := <-ended:
		return err
	}
}

// openTap makes a TAP device that lives as long as the file.
func openTap(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("opening /dev/net/tun: %w", err)
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("making the network device %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), "/dev/net/tun"), nil
}
