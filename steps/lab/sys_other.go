//go:build !linux

package lab

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// The lab runs on Linux only; preflight says so before any of these is reached.

var errNotLinux = errors.New("not available on this operating system")

const (
	magicOverlay = 0
	magicTmpfs   = 0
	magicNsfs    = 0
)

func tryLock(*os.File) (bool, error)                       { return false, errNotLinux }
func tryShare(*os.File) (bool, error)                      { return false, errNotLinux }
func own(*os.File) (bool, error)                           { return false, errNotLinux }
func owned(*os.File) (bool, error)                         { return false, errNotLinux }
func mountOverlay(lower, upper, work, target string) error { return errNotLinux }
func mountTmpfs(string) error                              { return errNotLinux }
func unmount(string) error                                 { return errNotLinux }
func fsMagic(string) (int64, error)                        { return 0, errNotLinux }
func writable(string) bool                                 { return false }
func detach(*exec.Cmd)                                     {}
func dieTogether(*exec.Cmd, syscall.Signal)                {}
func kill(int) error                                       { return errNotLinux }

// Relay is what the lab delays packets with, on Linux.
func Relay(context.Context, string) error { return errNotLinux }
