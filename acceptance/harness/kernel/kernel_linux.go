package kernel

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// EndWithParent makes a child process get a signal when its parent ends. It returns attributes.
func EndWithParent(attributes *syscall.SysProcAttr, signal syscall.Signal) *syscall.SysProcAttr {
	attributes.Pdeathsig = signal
	return attributes
}

// ResetSignal gives a signal its default action, in place of the Go runtime's handler.
func ResetSignal(signal syscall.Signal) {
	var action [32]byte // struct sigaction with SIG_DFL
	unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(signal), uintptr(unsafe.Pointer(&action)), 0, 8, 0, 0)
}

// Memory returns the machine's memory in bytes.
func Memory() uint64 {
	var host syscall.Sysinfo_t
	_ = syscall.Sysinfo(&host) // it only fails for a bad pointer
	return uint64(host.Totalram) * uint64(host.Unit)
}

// Mount mounts a file system that has no device.
func Mount(kind, dir, options string) error { return syscall.Mount(kind, dir, kind, 0, options) }

// Detach unmounts a file system, even if it is in use.
func Detach(dir string) error { return syscall.Unmount(dir, syscall.MNT_DETACH) }
