//go:build !linux

package kernel

import (
	"errors"
	"syscall"
)

func EndWithParent(attributes *syscall.SysProcAttr, _ syscall.Signal) *syscall.SysProcAttr {
	return attributes
}

func ResetSignal(syscall.Signal) {}

func Memory() uint64 { return 0 }

func Mount(_, _, _ string) error { return errors.ErrUnsupported }

func Detach(string) error { return errors.ErrUnsupported }
